"""Reads the code around the lines of a request, in any language.

The server cannot see what a call returns. So it cannot tell from requests whether code has dropped a cursor or has passed it
on. The text of the functions on the stack can: a function passes on only what it names, or what it hands over whole. Functions
are found by their indentation. When in doubt, the answers here lead to no finding.
"""

import re
from collections.abc import Iterator, Sequence
from pathlib import Path, PurePosixPath
from typing import Final

import attrs

from trinamo.faults.verbs import event_names
from trinamo.findings.model import Location

FILE_SIZE_MAX: Final = 2 << 20  # a larger file is a bundle
STATEMENT_LINES_MAX: Final = 60

_TEST_FILE: Final = re.compile(
    r"(^|/)(tests?|specs?|__tests__|test-?(utils|helpers))/|(^|[/._-])(test|spec|fixtures|factories|test-?(utils?|helpers?))\.\w+$"
    r"|(^|/)(test_[^/]*|conftest)\.py$|Tests?\.(java|kt|cs)$"
)
_HASH_COMMENTS: Final = frozenset({".py", ".rb", ".sh", ".ex", ".exs"})
_ACCEPT: Final = re.compile(r"(?://|#|/\*)\s*(?:chaos|advice): accept(.*)")
_STRING: Final = r""""(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'"""
_SLASH_COMMENT: Final = re.compile(rf"({_STRING}|`[^`]*`)|//[^\n]*|/\*.*?\*/", re.DOTALL)
_HASH_COMMENT: Final = re.compile(rf'""".*?"""|({_STRING})|#[^\n]*', re.DOTALL)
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


def is_test_file(path: str) -> bool:
    return bool(_TEST_FILE.search(path.replace("\\", "/")))


def comment_sign(path: str) -> str:
    return "#" if PurePosixPath(path).suffix in _HASH_COMMENTS else "//"


@attrs.frozen
class _File:
    """`code` has the same lines without comments."""

    lines: Sequence[str]
    code: Sequence[str]

    def function(self, index: int) -> range:
        """Return the lines of the innermost named function around a line, or else the whole file."""
        first = next((each for each in self._enclosing(index) if self._begins_function(each)), None)
        return range(len(self.code)) if first is None else self._block(first)

    def statement(self, index: int) -> range:
        first = index
        while first > max(0, index - STATEMENT_LINES_MAX) and self._continues(first):
            first -= 1
        last = index + 1
        while last < min(len(self.code), first + STATEMENT_LINES_MAX) and (
            _depth(self.text(range(first, last))) > 0 or self._continues(last)
        ):
            last += 1
        return range(first, last)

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

    def _continues(self, index: int) -> bool:
        return self.code[index].lstrip().startswith(".") or self.code[index - 1].rstrip().endswith(
            ("(", "=", "=>")
        )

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

    def __init__(self, root: Path) -> None:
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
        names: set[str] = set()
        for line in lines:
            if (file := self._file(line)) is not None:
                statement = file.statement(line.line - 1)
                first = statement.start
                while first and file.lines[first - 1].strip() and not file.code[first - 1].strip():
                    first -= 1
                for comment in _ACCEPT.findall("\n".join(file.lines[first : statement.stop])):
                    names = names.union(*map(event_names, re.findall(r"[\w-]+", comment)))
        return names

    def mentions(self, lines: Sequence[Location], pattern: re.Pattern[str]) -> bool | None:
        """Whether a function on the stack has the pattern. None if none can be read."""
        texts = self._functions(lines)
        return any(map(pattern.search, texts)) if texts else None

    def code_at(self, lines: Sequence[Location]) -> str:
        """Return the functions on a stack that are not test code, without their comments."""
        own = [each for each in lines if not each.in_test and not is_test_file(each.path)]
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
        comment = _HASH_COMMENT if comment_sign(name) == "#" else _SLASH_COMMENT
        code = comment.sub(lambda found: found[1] or "\n" * found[0].count("\n"), text)
        return _File(text.split("\n"), code.split("\n"))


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


def _depth(text: str) -> int:
    return text.count("(") + text.count("[") - text.count(")") - text.count("]")
