"""The hooks of `dynamodb_endpoint`: they refuse a run that cannot use the server, and name the writes that stay there."""

import sys
from collections.abc import Callable, Sequence
from typing import Final

import pytest

from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.shared.backends import NO_ACCOUNT, RunningServer

NAMES_MAX: Final = 10


class ServerHooks:
    """`will_begin` says whether these tests use the server, and whether the server responds."""

    def __init__(self, server: RunningServer, will_begin: Callable[[Sequence[pytest.Item]], bool]) -> None:
        self._server = server
        self._will_begin = will_begin
        server.on_failure = self._print_failure

    @pytest.hookimpl(tryfirst=True)  # before pytest-xdist starts its workers
    def pytest_sessionstart(self, session: pytest.Session) -> None:
        config = session.config
        has_workers = config.pluginmanager.has_plugin("dsession") and config.option.tx != ["popen"]
        if not (self._server.has_own_account or has_workers or config.option.collectonly):
            raise pytest.UsageError(NO_ACCOUNT)
        if has_workers and self._server.is_started:
            raise pytest.UsageError(
                "a request during the import of conftest.py comes before the workers' sandboxes, so they would undo each"
                " other's writes: send it in a fixture"
            )

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        config = session.config
        if not config.option.collectonly:
            self._server.on_failure = lambda reason: notices_of(config).add(self._failure(reason))
            if self._will_begin(session.items) and (problem := self._server.mismatch()):
                raise pytest.UsageError(
                    f"dynamodb_endpoint: {problem}"
                )  # otherwise each test would fail with it

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self._server.note_phase(is_in_test=True)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_teardown(self) -> None:
        self._server.note_phase(is_in_test=False)

    def pytest_keyboard_interrupt(self) -> None:
        self._server.note_phase(is_in_test=False)  # the fixtures are then torn down without the hook above

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Add the notices now. The restore follows the summary, because later hooks may still use the tables."""
        server, notices = self._server, notices_of(session.config)
        server.on_failure = self._print_failure
        if server.run is None:
            return
        if watched := server.run.changed_outside():
            notices.add(
                f"the writes to {_tables(watched)} in your own account at {server.url} stay. If they are a test's,"
                " its subprocess has that URL and its own keys. Let it read AWS_ENDPOINT_URL_DYNAMODB."
            )
        if (reason := server.run.failure) is not None:
            server.run.failure = None
            notices.add(self._failure(reason))
            if server.is_confirmed and session.exitstatus == pytest.ExitCode.OK:
                session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def _failure(self, reason: str) -> str:
        return f"this run could not undo its writes at {self._server.url}: {reason}"

    def _print_failure(self, reason: str) -> None:
        print(f"trinamo: {self._failure(reason)}", file=sys.stderr)  # the summary is over


def _tables(names: Sequence[str]) -> str:
    more = f" and {len(names) - NAMES_MAX:,} more" if len(names) > NAMES_MAX else ""
    return f"the table{'s' * (len(names) > 1)} {', '.join(names[:NAMES_MAX])}{more}"
