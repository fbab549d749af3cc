"""Reads JSON of any length value by value, and knows the line of each.

Python's parser reads the values. This module only steps through the arrays and objects around them.
"""

import json
import re
from collections.abc import Iterable, Iterator
from typing import Any, Final

from trinamo.formats.errors import InvalidFile
from trinamo.formats.streams import LINE_SIZE_MAX, PIECE_SIZE, SEPARATORS_MAX
from trinamo.item_files.changes import listed
from trinamo.item_files.values import Digits, NotPlainJson, reject_constant

_NOT_BLANK: Final = re.compile(r"[^ \t\r\n]")
_TOKEN_MAX: Final = 16  # so near the end of the buffer, a word, number or escape may only be cut off
_ADVICE: Final = {
    "/": "JSON does not allow comments",
    "'": "JSON requires double quotes",
    "“": "JSON requires straight quotes",
    "": "the file ends too early",
}


class TooLarge(Exception):
    """A value is longer than the caller's limit. Nothing was consumed."""


def repeated_names(names: Iterable[str], where: str) -> InvalidFile:
    """Return the error for an object that has different values for one name."""
    return InvalidFile(
        f"{where}: an object repeats {listed(names)}: keep one value, or separate two objects with `}}, {{`"
    )


class JsonStream:
    """A position in a JSON text. Numbers are `Digits`. All methods raise `InvalidFile`."""

    def __init__(self, pieces: Iterator[str], name: str) -> None:
        self.name = name
        self._repeated: dict[str, None] = {}  # in the value that `look` returned
        self._decoder = json.JSONDecoder(
            parse_int=Digits,
            parse_float=Digits,
            parse_constant=reject_constant,
            object_pairs_hook=self._object,
        )
        self._pieces = pieces
        self._text = ""
        self._at = 0
        self._dropped = 0  # characters before `_text`
        self._line = 1  # at `_counted`
        self._counted = 0
        self._line_start = 0  # of the first line in `_text`, which may have begun before it

    @property
    def offset(self) -> int:
        """The number of characters consumed."""
        return self._dropped + self._at

    def where(self) -> str:
        """Return the file and the line of the position."""
        self._line += self._text.count("\n", self._counted, self._at)
        self._counted = self._at
        return f"{self.name}:{self._line}"

    def peek(self) -> str:
        """Skip blanks, and return the next character, or nothing at the end."""
        while (found := _NOT_BLANK.search(self._text, self._at)) is None:
            self._at = len(self._text)
            if not self._read():
                return ""
        self._at = found.start()
        return found[0]

    def begins_with(self, pattern: re.Pattern[str]) -> bool:
        """Return whether the next value begins like this."""
        self.peek()
        if len(self._text) - self._at < PIECE_SIZE // 16:
            self._read()
        return pattern.match(self._text, self._at) is not None

    def look(self, size_max: int) -> tuple[Any, int]:
        """Return the next value and its length, without consuming it. Raises `TooLarge`."""
        self.peek()
        while True:
            self._repeated.clear()
            try:
                value, end = self._decoder.raw_decode(self._text, self._at)
            except json.JSONDecodeError as error:
                cut = error.pos + _TOKEN_MAX > len(self._text) or error.msg.startswith("Unterminated")
                if cut and len(self._text) - self._at > size_max:
                    raise TooLarge from None
                if cut and sum(self._text.count(each, self._at) for each in ",[{") > 3 * SEPARATORS_MAX:
                    raise InvalidFile(
                        f"{self.where()}: more than {SEPARATORS_MAX:,} values in one JSON value"
                    ) from None
                if not (cut and self._read()):
                    raise self._syntax_error(error.msg, error.pos) from None
            except NotPlainJson as error:
                raise InvalidFile(f"{self.where()}: {error}") from None
            except RecursionError:
                raise InvalidFile(f"{self.where()}: it is nested too deeply") from None
            else:
                if not (isinstance(value, Digits) and end + _TOKEN_MAX > len(self._text) and self._read()):
                    return value, end - self._at

    def skip(self, length: int) -> None:
        """Consume the value that `look` returned."""
        if self._repeated:
            raise repeated_names(self._repeated, self.where())
        self._at += length

    def value(self, size_max: int = LINE_SIZE_MAX) -> Any:
        """Consume and return the next value."""
        try:
            value, length = self.look(size_max)
        except TooLarge:
            raise InvalidFile(
                f"{self.where()}: more than {LINE_SIZE_MAX >> 20} MB in one JSON value"
            ) from None
        self.skip(length)
        return value

    def documents(self) -> Iterator[None]:
        """Stop at each value of the file, for the caller to consume it. Commas may stand between them."""
        if self.peek() not in ("{", "[", "", *_ADVICE):
            raise InvalidFile(f"{self.name} contains neither JSON lines nor a JSON value with items")
        while self.peek():
            yield
            self._accept(",")

    def elements(self) -> Iterator[int]:
        """Stop at each element of the next array, for the caller to consume it. Yields 1, 2, and so on."""
        return self._entries("[", "]")

    def members(self) -> Iterator[str]:
        """Stop at the value of each member of the next object, for the caller to consume it. Yields the names."""
        for _ in self._entries("{", "}"):
            if self.peek() != '"':
                raise self._syntax_error("Expecting property name enclosed in double quotes", self._at)
            name = self.value()
            self._expect(":")
            yield name

    def _object(self, pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        found = dict(pairs)
        if len(found) < len(pairs):
            self._repeated |= dict.fromkeys(name for name, value in pairs if value != found[name])
        return found

    def _entries(self, opening: str, closing: str) -> Iterator[int]:
        self._expect(opening)
        number = 0
        while not self._accept(closing):
            if number:
                self._expect(",")
            number += 1
            self.peek()
            yield number

    def _accept(self, character: str) -> bool:
        found = self.peek() == character
        self._at += found
        return found

    def _expect(self, character: str) -> None:
        if not self._accept(character):
            raise self._syntax_error(f"Expecting '{character}'", self._at)

    def _read(self) -> bool:
        """Double the text that is not consumed, so that a long value is not parsed often. Return False at the end."""
        pieces, size = [], 0
        for piece in self._pieces:
            pieces.append(piece)
            size += len(piece)
            if size >= len(self._text) - self._at:
                break
        if not pieces:
            return False
        self.where()
        self._line_start = self._start_of_line(self._at) - self._at
        self._dropped += self._at
        self._text = "".join([self._text[self._at :], *pieces])
        self._at = self._counted = 0
        return True

    def _start_of_line(self, at: int) -> int:
        return self._text.rfind("\n", 0, at) + 1 or self._line_start

    def _syntax_error(self, cause: str, at: int) -> InvalidFile:
        if cause.startswith("Illegal trailing comma"):  # the error points at the comma
            at = len(self._text) - len(self._text[at + 1 :].lstrip())
        found = self._text[at : at + 1]
        if found in ("]", "}") and self._text[:at].rstrip().endswith(","):
            cause = "JSON does not allow a comma after the last element"
        elif cause.startswith("Expecting"):
            cause = _ADVICE.get(found, cause)
        self._at = at
        column = at - self._start_of_line(at) + 1
        return InvalidFile(
            f"{self.where()}: this is not JSON, at column {column}: {cause.removesuffix(' at')}"
        )
