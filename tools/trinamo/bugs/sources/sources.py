"""Reads the code at the lines of a request, in any language. Functions are found by their indentation.

A *line* is a `Location`, whose number counts from 1. An *index* counts the lines of a file from 0.
"""

import re
from collections.abc import Iterator, Sequence
from itertools import islice, takewhile
from pathlib import Path
from typing import Final, NamedTuple

import attrs

from trinamo.bugs.findings.baseline import statement_digest
from trinamo.bugs.findings.blame import own
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.testcode import TestCode
from trinamo.bugs.sources.accepts import accepted_by_line, without_comments
from trinamo.bugs.sources.catches import (
    OWN_TYPES,
    Handler,
    drops_promise,
    hiding_handler,
    indent_of,
    statements_around,
)
from trinamo.bugs.sources.statements import on_one_line, whole_statement

FILE_SIZE_MAX: Final = 2 << 20  # a larger file is a bundle
_EQUAL_LINES_MAX: Final = 50
_COMPILED: Final = "(compiled)"  # an adapter adds it to the function of a line that has no source map

_FUNCTION: Final = re.compile(
    r"\s*(?!\s|(if|elif|while|switch|catch|except|try|else|do|(async )?(with|for)|return|await|new|throw|yield)\b)"
    r"(.*\b(function\b\*?\s*\w|def |func |fn |fun )"  # with a keyword
    r"|[\w\s.]*\w(\s*:[^=]+)?\s*[=:]\s*(async\b|function\b|(<.*>)?\(.*=>|\($)"  # an assigned function
    r"|[\w\s<>\[\],?*#]*\w\s*(<.*>)?\(.*$(?<![;)]))"  # a method
)
"""Matches the first line of a named function. Its lookahead rules out statements such as `if (...) {`, which look like a
method."""


class _Statement(NamedTuple):
    """The fields of a `Location` that describe its statement."""

    statement: str
    digest: str
    other_digests: tuple[str, ...]


@attrs.frozen
class _File:
    """A source file. `code` has its `lines` without comments, and `accepted` has the accepted names by line number."""

    lines: Sequence[str]
    code: Sequence[str]
    accepted: dict[int, frozenset[str]]
    _statements: dict[int, _Statement] = attrs.field(factory=dict, init=False)

    def function_start(self, index: int) -> int:
        """Return the first line of the innermost named function around a line, or else of the file."""
        return next((each for each in self._enclosing(index) if self._begins_function(each)), 0)

    def statement_at(self, index: int) -> _Statement:
        if index not in self._statements:
            start, lines = self.function_start(index), whole_statement(self.code, index)
            text = on_one_line(self.code[lines.start : lines.stop]) if len(lines) > 1 else ""
            code = self.lines[index].strip()
            equal = (each for each in self._function(start) if self.lines[each].strip() == code)
            others = (self._digest(start, each) for each in islice(equal, _EQUAL_LINES_MAX) if each != index)
            self._statements[index] = _Statement(text, self._digest(start, index), tuple(others))
        return self._statements[index]

    def _digest(self, function_start: int, index: int) -> str:
        lines = whole_statement(self.code, index)
        earlier = "".join(self.code[function_start : lines.start])
        return statement_digest("".join(self.code[lines.start : lines.stop]), earlier)

    def _function(self, start: int) -> range:
        """Return the indexes of the lines of the function that begins at a line, or else of the file."""
        indent = indent_of(self.code[start]) if self._begins_function(start) else -1
        later = range(start + 1, len(self.code))
        ends = (each for each in later if _opens(self.code[each]) and indent_of(self.code[each]) <= indent)
        return range(start, next(ends, len(self.code)))

    def try_statements(self, index: int) -> Iterator[list[Handler]]:
        """Yield the handlers of each `try` around a line, within its function."""
        blocks = takewhile(lambda each: not self._begins_function(each), self._enclosing(index))
        return statements_around(self.code, index, list(blocks))

    def accepted_at(self, handler: Handler) -> frozenset[str]:
        """Return the names that a comment accepts at a handler.

        A formatter may move the comment from the handler's line into its block, so the block's first line counts too.
        """
        later = (each for each in range(handler.index + 1, len(self.code)) if self.code[each].strip())
        has_block = self.code[handler.index].rstrip().endswith("{")
        indexes = handler.index, next(later, handler.index) if has_block else handler.index
        return frozenset(name for each in indexes for name in self.accepted.get(each + 1, ()))

    def _begins_function(self, index: int) -> bool:
        return bool(_FUNCTION.match(self.code[index].rstrip()[:300]))

    def _enclosing(self, index: int) -> Iterator[int]:
        """Yield the indexes of the lines that open the blocks around a line, the innermost first."""
        indent = indent_of(self.code[index])
        for earlier in range(index - 1, -1, -1):
            if _opens(self.code[earlier]) and indent_of(self.code[earlier]) < indent:
                indent = indent_of(self.code[earlier])
                yield earlier


class Sources:
    """The files of a project. A file outside its `root` is never read."""

    def __init__(self, root: Path, test_code: TestCode = TestCode()) -> None:
        self._test_code = test_code
        self._root = root.resolve()
        self._files: dict[str, _File | None] = {}

    def located(self, line: Location) -> Location:
        """Return a line with its code, by which a baseline knows it. `occurrence` counts equal lines above it in its
        function."""
        line = attrs.evolve(line, in_test=line.in_test or line.path in self._test_code)
        if (file := self._file(line)) is None:
            return line
        code = file.lines[line.line - 1].strip()[:300]
        earlier = file.lines[file.function_start(line.line - 1) : line.line - 1]
        line = attrs.evolve(line, code=code, occurrence=sum(each.strip() == code for each in earlier))
        if line.path.endswith(".py"):  # a baseline must be the same as under pytest
            return line
        return attrs.evolve(line, **file.statement_at(line.line - 1)._asdict())

    def accepted(self, lines: Sequence[Location]) -> set[str]:
        """Return the names in comments `chaos: accept …` in or above the statements at these lines."""
        files = ((self._file(each), each.line) for each in lines)
        return {name for file, number in files if file for name in file.accepted.get(number, ())}

    def with_catch(self, finding: Finding) -> Finding | None:
        """Add the handler that hides a finding's error. Return None if a comment at that handler accepts the finding."""
        if finding.kind not in OWN_TYPES:
            return finding
        frames = [
            ((depth, file), list(file.try_statements(line.line - 1)))
            for depth, line in enumerate(takewhile(self._passes_errors_on, own(finding.lines)))
            if (file := self._file(line))
        ]
        found = hiding_handler(finding.kind, frames)
        if found is None:
            return finding
        (_, file), handler = found
        if finding.kind in file.accepted_at(handler):
            return None
        catch = self._catch(finding, *found)
        # A baseline may name the handler that version 0.16 found.
        found_earlier = hiding_handler(finding.kind, frames, any_loop_retries=True)
        if found_earlier is None:
            return finding
        earlier = self._catch(finding, *found_earlier)
        return attrs.evolve(finding, catch=catch, earlier_catch=() if earlier == catch else earlier)

    def _catch(self, finding: Finding, frame: tuple[int, _File], handler: Handler) -> tuple[Location, ...]:
        """Return the line of a handler, followed by those of its callers."""
        guarded, *callers = finding.lines[frame[0] :]
        line = attrs.evolve(self.located(attrs.evolve(guarded, line=handler.index + 1)), in_test=False)
        return line, *callers

    def _passes_errors_on(self, line: Location) -> bool:
        """Whether the error of the call at a line reaches the code around it. That of a dropped promise in JavaScript
        does not."""
        file = self._file(line) if re.search(r"\.[cm]?[jt]sx?$", line.path) else None
        return not (file and drops_promise(file.code, line.line - 1))

    def _file(self, line: Location) -> _File | None:
        if line.function.endswith(_COMPILED):
            return None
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
        except OSError, ValueError:
            return None
        return _File(text.split("\n"), without_comments(name, text), accepted_by_line(name, text))


def _opens(line: str) -> bool:
    """Whether a line can open a block. An empty line cannot, and neither can one that ends a block or a list of
    parameters."""
    return bool(line.strip()) and not line.lstrip().startswith((")", "}", "]", ">", "{"))
