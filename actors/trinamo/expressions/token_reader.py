"""Tokens and how a parser reads them; shared by the parsers of expressions and of PartiQL.

Each language has a pattern of its own with a named group for each kind of token. Blank, tab, CR and LF separate tokens.
A character that begins no token is a token of kind `BAD`, so that only the parser reports errors.

A word may be a keyword, a function or an attribute name; only the parser can tell.
"""

import re
from collections.abc import Callable
from typing import Final, NamedTuple

WORD: Final = "word"
SYMBOL: Final = "symbol"
BAD: Final = "bad"
END: Final = "end"


class Token(NamedTuple):
    """The text between `start` and `end`. The last token of every text is an empty one of kind `END`."""

    kind: str
    text: str
    start: int
    end: int


def scan(pattern: re.Pattern[str], text: str, end_text: str) -> list[Token]:
    """Return the tokens of a text and `END`, which is shown as `end_text` in errors."""
    found = [
        Token(match.lastgroup or BAD, match[0], match.start(), match.end())
        for match in pattern.finditer(text)
    ]
    end = found[-1].end if found else 0
    found.append(Token(END, end_text, end, end))
    return found


class TokenReader:
    """The position of a parser among the tokens of its text."""

    def __init__(self, text: str, tokens: list[Token]) -> None:
        self.text = text
        self.tokens = tokens
        self.at = 0
        self.nesting = 0  # nested constructs around the position; the parser sets a limit

    @property
    def token(self) -> Token:
        """The next token."""
        return self.tokens[self.at]

    def unexpected_token(self) -> Exception:
        """Return the syntax error of a token that cannot be where it is."""
        raise NotImplementedError

    def next_is(self, *symbols: str) -> bool:
        """Whether one of these symbols comes next."""
        return self.token.kind == SYMBOL and self.token.text in symbols

    def next_is_call(self) -> bool:
        """Whether a function name and its parenthesis come next."""
        return self.token.kind == WORD and self.tokens[self.at + 1].text == "("

    def symbol(self, text: str) -> bool:
        """Consume this symbol if it comes next."""
        if self.next_is(text):
            self.at += 1
            return True
        return False

    def expect_symbol(self, text: str) -> None:
        """Consume this symbol. Raises a syntax error if another token comes next."""
        if not self.symbol(text):
            raise self.unexpected_token()

    def keyword(self, word: str) -> bool:
        """Consume this keyword if it comes next."""
        if self.token.kind == WORD and self.token.text.upper() == word:
            self.at += 1
            return True
        return False

    def series[T](self, rule: Callable[[], T]) -> tuple[T, ...]:
        """Parse one or more elements, separated by commas."""
        found = [rule()]
        while self.symbol(","):
            found.append(rule())
        return tuple(found)
