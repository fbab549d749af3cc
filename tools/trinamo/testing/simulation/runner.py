"""What a simulation needs from the program that runs the test: fixtures, declared tables, replay tokens and output.

The classes here are the defaults, for a script or unittest. The pytest plugin puts its own runner in place with `running`.
"""

import os
import sys
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from trinamo.testing.callers.lines import ProjectFiles
    from trinamo.testing.shared.options import Options
    from trinamo.testing.simulation.sim import TriggerDeclaration

REPLAY_VARIABLE: Final = "TRINAMO_REPLAY"


class RealClock:
    """Reads the real time, even if a test has mocked or frozen the clock.

    The plugin loads this module before any test can mock the clock, and freezegun does not replace attributes of classes.
    """

    read = getattr(sys.modules.get("freezegun.api"), "real_perf_counter", time.perf_counter)


class TestFixtures:
    """The function-scoped fixtures of a test. This default has none."""

    __test__ = False
    can_renew = False
    """Whether all of them can be set up again."""
    inside: Sequence[str] = ()
    """Those that each run sets up itself, so that their threads take part."""

    def renew(self) -> None:
        """Tear down those in `inside`. With `can_renew`, also set up the others anew. Raises `SimulationStopped`."""

    def keep_outside(self) -> None:
        """Empty `inside`, and set those fixtures up as usual."""

    def in_run(self, *, checks_teardown: bool) -> AbstractContextManager[None]:
        """Set up those in `inside` for a block."""
        return nullcontext()

    def drop_logs(self) -> None:
        """Empty the fixture that collects log records, which a new setup does not do."""

    def values(self) -> list[Any]:
        """Return the present values of the fixtures."""
        return []

    def updated(self, arguments: dict[str, Any]) -> dict[str, Any]:
        """Return a test's arguments with the present values of its fixtures."""
        return arguments


class TestRunner:
    """A script, unittest or any other runner. It does not remember failures."""

    __test__ = False
    name = ""
    """Tells apart the tests that share a function."""
    shares_models = True
    """Whether botocore's sessions share the service models that they have read, so that each run need not read them."""
    add_to_summary: Callable[[str], None] | None = None
    """Takes the notes about seeds. With None, they go to stderr."""

    def files(self) -> "ProjectFiles":
        from trinamo.testing.callers.lines import ProjectFiles

        return ProjectFiles(Path.cwd(), ["test*.py"])

    def declared(self) -> "Sequence[Options]":
        """Return the other declarations of tables. Earlier ones take precedence."""
        return ()

    def triggers(self, parameters: Mapping[str, str], region: str) -> Mapping[str, "TriggerDeclaration"]:
        """Return the triggers that each run begins with, by name. `parameters` are those of the templates."""
        return {}

    def fixtures(self, test: Any) -> TestFixtures:
        return TestFixtures()

    def replay_token(self) -> str | None:
        return os.environ.get(REPLAY_VARIABLE) or None

    def replay_command(self, token: str) -> str:
        from trinamo.bugs.sources.commands import runner_command
        from trinamo.bugs.sources.redaction import without_secrets

        words = [sys.executable, *without_secrets(sys.orig_argv[1:])]
        return runner_command(words, Path.cwd(), {REPLAY_VARIABLE: token})

    def last_failure(self, function: str) -> str | None:
        """Return the token with which a test function failed last time, so that the search can try it first."""
        return None

    def remember_failure(self, function: str, token: str | None) -> None:
        """None means that the function has passed."""

    def mark_output(self) -> Callable[[], None]:
        """Return a function that drops the output that has been captured since this call."""
        return lambda: None

    def show(self, function: str, line: str) -> None:
        """Print a line at once, even if the output is captured."""
        print(f"simulate: {function} {line}", file=sys.stderr, flush=True)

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
