"""What a simulation needs from the program that runs the test. The pytest plugin replaces this default."""

import os
import shlex
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from trinamo.testing.callers.lines import ProjectFiles
    from trinamo.testing.shared.options import Options

REPLAY_VARIABLE: Final = "TRINAMO_REPLAY"


class TestRunner:
    """A script, unittest or any other runner. It does not remember failures."""

    __test__ = False
    name = ""
    """Tells apart the tests that share a function."""
    shares_models = True

    def files(self) -> "ProjectFiles":
        from trinamo.testing.callers.lines import ProjectFiles

        return ProjectFiles(Path.cwd(), ["test*.py"])

    def declared(self) -> "Sequence[Options]":
        """Return the other declarations of tables. Earlier ones take precedence."""
        return ()

    def replay_token(self) -> str | None:
        return os.environ.get(REPLAY_VARIABLE) or None

    def replay_command(self, token: str) -> str:
        return f"{REPLAY_VARIABLE}={token} {shlex.join([sys.executable, *sys.orig_argv[1:]])}"

    def last_failure(self, function: str) -> str | None:
        return None

    def remember_failure(self, function: str, token: str | None) -> None:
        """None means that the function has passed."""

    def mark_output(self) -> Callable[[], None]:
        """Return a function that drops the output that has been captured since this call."""
        return lambda: None

    def report_pass(self, function: str, summary: str) -> None:
        print(f"simulate: {function} {summary}", file=sys.stderr)


_runners = [TestRunner()]


def current_runner() -> TestRunner:
    return _runners[-1]


@contextmanager
def running(runner: TestRunner) -> Iterator[None]:
    _runners.append(runner)
    try:
        yield
    finally:
        _runners.remove(runner)
