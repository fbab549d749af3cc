"""Reads the code around the lines of a request, in any language.

The server cannot see what a call returns. So it cannot tell from requests whether code has dropped a cursor or has passed it
on. The text of the functions on the stack can: a function passes on only what it names, or what it hands over whole. Functions
are found by their indentation. When in doubt, the answers here lead to no finding.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Final

import attrs

from trinamo.findings.model import Location
from trinamo.findings.testcode import TestCode
from trinamo.server.layers.accepts import accepted_by_line, statement, without_comments

FILE_SIZE_MAX: Final = 2 << 20  # a larger file is a bundle

_FUNCTION: Final = re.compile(
    r"\s*(?!\s|(if|elif|while|switch|catch|except|try|else|do|(async )?(with|for)|return|await|new|throw|yield)\b)"
    r"(.*\b(function\b\*?\s*\w|def |func |fn |fun )"  # with a keyword
    r"|[\w\s.]*\w(\s*:[^=]+)?\s*[=:]\s*(async\b|function\b|(<.*>)?\(.*=>|\($)"  # an assigned function
    r"|[\w\s<>\[\],?*#]*\w\s*(<.*>)?\(.*$(?<![;)]))"  # a method
)
_ASSIGNED: Final = re.compile(r"\s*(?:[\w<>\[\]]+\s+)*?(\w+)(?:, \w+)?\s*(?::[^=]+)?:?=(?![=>])")
_ARROW: Final = re.compile(r"\s*(async\s*)?(\w+|(<[^(]*>)?\(.*\)(\s*:[^=]+)?)\s*=>", re.DOTALL)
_PICKED: Final = re.compile(
    r"\)\s*[?!]?(\.(items|count|responses|map|length)\b|\[.(Items|Count|Responses))", re.IGNORECASE
)
_LEAVES: Final = re.compile(r"\b(return|continue|break)\b(?!.*\berr\b)")  # but not with Go's error
_FAILS: Final = re.compile(r"\s*(raise\b|throw\b|return\b.*(\b4\d\d\b|\bErr[A-Z]|errors\.New))")


@attrs.frozen
class _File:
    """`code` has the same lines without comments."""

    lines: Sequence[str]
    code: Sequence[str]
    accepted: dict[int, frozenset[str]]

    def function(self, index: int) -> range:
        """Return the lines of the innermost named function around a line, or else the whole file."""
        first = next((each for each in self._enclosing(index) if self._begins_function(each)), None)
        return range(len(self.code)) if first is None else self._block(first)

    def statement(self, index: int) -> range:
        return statement(self.code, index)

    def following(self, index: int) -> Iterator[str]:
        """Yield the first lines of the later statements in the block of a line, up to one that may leave it."""
        statement = self.statement(index)
        indent = _indent(self.code[statement.start])
        previous = self.text(statement)
        for text in filter(_opens, self.code[statement.stop :]):
            if _indent(text) < indent or _LEAVES.search(previous):
                return
            if _indent(text) == indent:
                yield text
            previous = text

    def text(self, lines: range) -> str:
        return "\n".join(self.code[lines.start : lines.stop])

    def _begins_function(self, index: int) -> bool:
        return bool(_FUNCTION.match(self.code[index].rstrip()[:300]))

    def _enclosing(self, index: int) -> Iterator[int]:
        indent = _indent(self.code[index])
        for each in range(index - 1, -1, -1):
            if _opens(self.code[each]) and _indent(self.code[each]) < indent:
                indent = _indent(self.code[each])
                yield each

    def _block(self, first: int) -> range:
        indent, later = _indent(self.code[first]), range(first + 1, len(self.code))
        ends = (each for each in later if _opens(self.code[each]) and _indent(self.code[each]) <= indent)
        return range(first, next(ends, len(self.code)))


class Sources:
    """The files of a project. A file outside its `root` is never read."""

    def __init__(self, root: Path, test_code: TestCode = TestCode()) -> None:
        self._test_code = test_code
        self._root = root.resolve()
        self._files: dict[str, _File | None] = {}

    def located(self, line: Location) -> Location:
        """Return a line with its code, by which a baseline knows it."""
        if (file := self._file(line)) is None:
            return line
        code = file.lines[line.line - 1].strip()[:300]
        earlier = file.lines[file.function(line.line - 1).start : line.line - 1]
        return attrs.evolve(line, code=code, occurrence=sum(each.strip() == code for each in earlier))

    def accepted(self, lines: Sequence[Location]) -> set[str]:
        """Return the names in comments `chaos: accept …` in or above the statements at these lines."""
        files = ((self._file(each), each.line) for each in lines)
        return {name for file, number in files if file for name in file.accepted.get(number, ())}

    def mentions(self, lines: Sequence[Location], pattern: re.Pattern[str]) -> bool | None:
        """Whether a function on the stack has the pattern. None if none can be read."""
        texts = self._functions(lines)
        return any(map(pattern.search, texts)) if texts else None

    def code_at(self, lines: Sequence[Location]) -> str:
        """Return the functions on a stack that are not test code, without their comments."""
        own = [each for each in lines if not each.in_test and each.path not in self._test_code]
        return "\n".join(self._functions(own))

    def fails_after(self, lines: Sequence[Location]) -> bool:
        """Whether a function on the stack goes on to raise an error, or to return one, whatever the response is."""
        files = ((self._file(line), line.line - 1) for line in lines)
        return any(_FAILS.match(text) for file, index in files if file for text in file.following(index))

    def dropped_at(self, lines: Sequence[Location], member: re.Pattern[str]) -> Location | bool:
        """Return the line at which a member of the response is dropped, False if it is passed on, and True if that is unknown."""
        for line in lines:
            if (file := self._file(line)) is None:
                return True
            function, statement = file.function(line.line - 1), file.statement(line.line - 1)
            if not member.search(file.text(function)) and not _hands_over(file, function, statement):
                return line
        return not lines

    def _functions(self, lines: Sequence[Location]) -> list[str]:
        return [file.text(file.function(line.line - 1)) for line in lines if (file := self._file(line))]

    def _file(self, line: Location) -> _File | None:
        if line.path not in self._files:
            self._files[line.path] = self._read(line.path)
        file = self._files[line.path]
        return file if file is not None and line.line <= len(file.lines) else None

    def _read(self, name: str) -> _File | None:
        try:
            path = (self._root / name).resolve()
            if (
                not path.is_relative_to(self._root)
                or not path.is_file()
                or path.stat().st_size > FILE_SIZE_MAX
            ):
                return None
            text = path.read_text(encoding="utf-8", errors="replace")
        except (OSError, ValueError):
            return None
        return _File(text.split("\n"), without_comments(name, text), accepted_by_line(name, text))


def _hands_over(file: _File, function: range, statement: range) -> bool:
    """Whether the value of a statement is returned or used as a whole, and not only through its members."""
    text = file.text(statement)
    if "Promise.all" in text:  # its result is a list of the values
        return True
    if (assigned := _ASSIGNED.match(text)) is not None and not _PICKED.search(text):
        if _ARROW.match(text, assigned.end()):  # the name is that of a function, which returns the value
            return True
        whole = rf"(?<![\w\"'])(?<![^.]\.){assigned[1]}\b(?!\s*[?!]?[.\[]|\s*=[^=]|\s*:)"
        return bool(re.search(whole, file.text(range(statement.stop, function.stop))))
    if unpacked := re.match(r"\s*(const|let|var)\s*\{[^}]*\}", text):
        return "..." in unpacked[0]
    is_discarded = re.match(r"\s*(await )?[\w.]+\((?!.*\bawait\b)", text, re.DOTALL)
    return not is_discarded and not _PICKED.search(text)


def _indent(line: str) -> int:
    return len(line) - len(line.lstrip())


def _opens(line: str) -> bool:
    """False for an empty line, and for one that ends a block or a list of parameters."""
    return bool(line.strip()) and not line.lstrip().startswith((")", "}", "]", ">", "{"))
