"""Tokens of statements.

Words `[A-Za-z_$][A-Za-z0-9_$]*`, `"quoted names"`, `'strings'`, unsigned numbers, and symbols. A quote inside quotes is
doubled. Comments are `-- …` to the end of the line, and `/* … */`.
"""

import re
from typing import Final

from trinamo.expressions.token_reader import BAD, Token, scan
from trinamo.partiql import errors

QUOTED: Final = "quoted"
STRING: Final = "string"
NUMBER: Final = "number"
_COMMENT: Final = "comment"
_EXPONENT_MAX: Final = 2**31 - 1  # DynamoDB: an int of Java

_TOKEN = re.compile(
    r"(?P<comment>--[^\r\n]*|/\*(?s:.*?)\*/)"
    r"|(?P<word>[A-Za-z_$][A-Za-z0-9_$]*)"
    r'|(?P<quoted>"(?:[^"]|"")*")'
    r"|(?P<string>'(?:[^']|'')*')"
    r"|(?P<number>(?:[0-9]+(?:\.[0-9]*)?|\.[0-9]+)(?:[eE][+-]?[0-9]*)?)"
    r"|(?P<symbol><<|>>|<>|!=|<=|>=|/(?!\*)|[=<>+\-*.,:;?()\[\]{}])"
    r"|(?P<bad>[^ \t\r\n])"
)


def tokenize(text: str) -> list[Token]:
    """Return the tokens of a statement; see `scan`. Raises `ApiError` for a character that begins no token."""
    tokens = [token for token in scan(_TOKEN, text, "") if token.kind != _COMMENT]
    if any(token.kind == BAD or (token.kind == NUMBER and _has_bad_exponent(token.text)) for token in tokens):
        raise errors.not_well_formed("")
    return tokens


def _has_bad_exponent(number: str) -> bool:
    mantissa, marker, exponent = number.lower().partition("e")
    digits = exponent.lstrip("+-").lstrip("0")
    if not digits:
        return marker != "" and not exponent.endswith("0")
    fraction = (
        mantissa.partition(".")[2] if exponent.startswith("-") else ""
    )  # each digit lowers the exponent
    return len(digits) > 10 or int(digits) + len(fraction) > _EXPONENT_MAX


def unquoted(token: Token) -> str:
    """Return the content of a quoted name or a string."""
    quote = token.text[0]
    return token.text[1:-1].replace(quote * 2, quote)


def position(text: str, token: Token) -> str:
    """Return `line:column:length` of a token, counted from 1."""
    line_start = text.rfind("\n", 0, token.start) + 1
    line = text.count("\n", 0, token.start) + 1
    return f"{line}:{token.start - line_start + 1}:{token.end - token.start}"
