"""Reads from the stack who sends a request: the code under test, or a test or fixture that arranges and asserts.

Test code is a test module, a `conftest.py`, a module of fixtures or factories, and all in a folder `tests` or `test`.
Libraries are Python's own, the SDKs and installed packages, unless the project has a package of that name. The rest is
the code under test.
"""

import fnmatch
import inspect
import linecache
import os
import sys
import sysconfig
from collections.abc import Generator, Sequence
from enum import Enum, auto
from pathlib import Path
from types import CodeType, FrameType
from typing import Any, Final

import attrs
import pytest

_SDKS: Final = frozenset({"aioboto3", "aiobotocore", "boto3", "botocore", "pynamodb", "trinamo"})
_INSTALLED: Final = frozenset({"site-packages", "dist-packages"})
_TEST_FOLDERS: Final = frozenset({"test", "tests"})
_TEST_MODULES: Final = frozenset({"conftest", "factories", "fixtures", "testing", "tests", "testutils"})
_SET_UP: Final = frozenset(
    {"setUp", "asyncSetUp", "tearDown", "asyncTearDown", "_callSetUp", "_callTearDown", "_callCleanup"}
)
_TRIGGERS: Final = "trinamo.server.triggers.functions"


class Origin(Enum):
    LIBRARY = auto()
    TEST = auto()
    UNDER_TEST = auto()


@attrs.frozen
class Line:
    """A line of the project. `path` is relative to its root, if it is in there."""

    path: str
    number: int
    in_test: bool
    code: CodeType = attrs.field(eq=False)
    globals: dict[str, Any] = attrs.field(eq=False, repr=False)

    def __str__(self) -> str:
        return f"{self.path}:{self.number}"

    @property
    def function(self) -> str:
        return self.code.co_name

    @property
    def text(self) -> str:
        return linecache.getline(self.code.co_filename, self.number).strip()


@attrs.frozen(eq=False)
class Stack:
    """The project's lines that led to a request, the innermost first."""

    lines: tuple[Line, ...]
    entry: FrameType | None
    """The frame in which the test entered the code under test. None if the innermost line is not in that code."""
    arranges: bool
    """Whether a fixture or `setUp` is running."""
    in_trigger: bool

    @property
    def under_test(self) -> bool:
        return self.entry is not None and not self.arranges


class Sources:
    """Tells the files of a project apart. `patterns` are those of its test modules. It is a plugin of pytest."""

    def __init__(self, root: Path, patterns: Sequence[str]) -> None:
        self._root = root.resolve()
        self._patterns = patterns
        self._files: dict[str, tuple[Origin, str]] = {}
        self._fixtures: set[CodeType] = set()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        """Plugins run async fixtures later, in the event loop of the test."""
        __tracebackhide__ = True
        if code := getattr(inspect.unwrap(fixturedef.func), "__code__", None):
            self._fixtures.add(code)
        return (yield)

    def stack(self) -> Stack:
        """Return the stack of the calling thread or task."""
        lines: list[Line] = []
        entry, arranges, in_trigger, in_test = None, False, False, False
        frame: FrameType | None = sys._getframe(1)
        while frame is not None:
            code, module = frame.f_code, str(frame.f_globals.get("__name__"))
            if module.startswith("_pytest."):  # what is further out has started pytest
                arranges |= module == "_pytest.fixtures"
                break
            line = self.line(code, frame.f_lineno, frame.f_globals)
            if line is not None:
                lines.append(line)
                in_test |= line.in_test
                entry = entry if in_test else frame
            of_tests = module.startswith("unittest.") or (line is not None and line.in_test)
            arranges |= code in self._fixtures or (of_tests and code.co_name in _SET_UP)
            in_trigger |= module == _TRIGGERS
            frame = frame.f_back
        return Stack(tuple(lines), entry, arranges, in_trigger)

    def line(self, code: CodeType, number: int, globals_: dict[str, Any]) -> Line | None:
        """Return a line of a function, None if that is a library's."""
        known = self._files.get(code.co_filename)
        if known is None:
            known = self._files[code.co_filename] = self._read(
                code.co_filename, str(globals_.get("__name__"))
            )
        origin, path = known
        return None if origin is Origin.LIBRARY else Line(path, number, origin is Origin.TEST, code, globals_)

    def _read(self, filename: str, module: str) -> tuple[Origin, str]:
        path, package = Path(os.path.realpath(filename)), module.partition(".")[0]
        if filename.startswith("<") or package in _SDKS:
            return Origin.LIBRARY, filename
        if not _INSTALLED.isdisjoint(path.parts):
            if not any((self._root / place / package / "__init__.py").exists() for place in ("", "src")):
                return Origin.LIBRARY, filename
        elif path.is_relative_to(os.path.realpath(sysconfig.get_path("stdlib"))):
            return Origin.LIBRARY, filename
        inside = path.is_relative_to(self._root)
        shown = path.relative_to(self._root) if inside else path
        is_test = (
            not _TEST_FOLDERS.isdisjoint([path.parent.name, *(shown.parts[:-1] if inside else ())])
            or path.stem in _TEST_MODULES
            or any(fnmatch.fnmatch(path.name, each) or path.match(each) for each in self._patterns)
        )
        return Origin.TEST if is_test else Origin.UNDER_TEST, str(shown)
