"""Tokens of expressions.

Words `[A-Za-z][A-Za-z0-9_]*`, name placeholders `#name`, value placeholders `:value`, unsigned integers, and the
symbols `= <> < <= > >= + - , . ( ) [ ]`. There are no literals, comments or quotes.
"""

import re
from typing import Final

from trinamo.expressions.token_reader import Token, scan

NAME: Final = "name"
VALUE: Final = "value"
INTEGER: Final = "integer"

_TOKEN = re.compile(
    r"(?P<word>[A-Za-z][A-Za-z0-9_]*)"
    r"|(?P<name>\#[A-Za-z0-9_]+)"
    r"|(?P<value>:[A-Za-z0-9_]+)"
    r"|(?P<integer>[0-9]+)"
    r"|(?P<symbol><>|<=|>=|[=<>+\-,.()\[\]])"
    r"|(?P<bad>[^ \t\r\n])"
)


def tokenize(text: str) -> list[Token]:
    """Return the tokens of an expression; see `scan`."""
    return scan(_TOKEN, text, "<EOF>")


def window(tokens: list[Token], at: int, text: str) -> str:
    """Return the text from the token before `at` to the one after it, as syntax errors show it."""
    if len(tokens) == 1:
        return text  # only blanks
    first = tokens[max(at - 1, 0)]
    last = tokens[min(at + 1, len(tokens) - 1)]
    return text[first.start : last.end]
