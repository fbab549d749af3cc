"""Finds the test's assertions that have failed in callers, although a handler, a future or a task has kept the error.

For example, a test asserts in a callback, and the code under test calls it inside `except Exception`. The test would pass.
So a hook passes each new `AssertionError` to `FailedAssertions.add`, and the driver looks at them after the run.
An assertion of the code under test is left to that code's handlers.
"""

import linecache
import re
from types import CodeType, FrameType
from typing import Final

from trinamo.testing.callers.lines import ProjectFiles
from trinamo.testing.patches.frames import ASSERTING_PACKAGES, package_of
from trinamo.testing.simulation.records import TEST
from trinamo.testing.simulation.virtual.threads import current_thread

_EXPECTS: Final = re.compile(r"\b(except|raises|suppress)\b.*\b(AssertionError|fail\.Exception)\b")


class FailedAssertions:
    """`source` is the file of the test function. It counts as test code, whatever its name."""

    def __init__(self, files: ProjectFiles, source: str) -> None:
        self._files = files
        self._source = source
        self._created: list[tuple[str, BaseException]] = []

    def add(self, error: BaseException, frame: FrameType) -> None:
        """Keep an error that `frame` is creating, if a caller runs a line of test code there."""
        thread = current_thread()
        if thread is None or thread.is_killed or thread.owner.name == TEST:
            return
        # A helper such as `assertEqual` creates the error in its own frame, so go on to the line that has called it.
        while frame.f_back is not None and package_of(frame) in ASSERTING_PACKAGES:
            frame = frame.f_back
        line = self._files.line(frame.f_code, frame.f_lineno, frame.f_globals)
        if frame.f_code.co_filename == self._source or (line is not None and line.in_test):
            self._created.append((thread.owner.name, error))

    def first_swallowed(self) -> tuple[str, BaseException] | None:
        """Return a caller and its error. A traceback begins with the function that has caught the error."""
        for owner, error in self._created:
            if error.__traceback__ is not None and not _expects_assertion(error.__traceback__.tb_frame):
                return owner, error
        return None


def _expects_assertion(catcher: FrameType) -> bool:
    """A handler that names `AssertionError` catches it on purpose, for example to poll."""
    return any(map(_EXPECTS.search, source_of(catcher.f_code)))


def source_of(code: CodeType) -> list[str]:
    """Return the lines of a function that have code, in any order."""
    numbers = {number for _, _, number in code.co_lines() if number is not None}
    return [linecache.getline(code.co_filename, number) for number in numbers]
