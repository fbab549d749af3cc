"""Tells the user which writes a run undoes at a running server, and which stay (`testing/shared/server_run.py`).

The server cannot tell a test's subprocess or application from other clients. So a run without its own account undoes their
writes too, and says so before the first test. It promises that only if it has its first checkpoint by then.
"""

import sys
from collections.abc import Callable, Sequence
from typing import Final

import pytest

from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.shared.backends import RunningServer

NAMES_MAX: Final = 10
_OWN_ACCOUNT: Final = "To give it its own account, set dynamodb_account."


class UndoneWrites:
    """`will_begin` says whether these tests use the server, and whether the server responds."""

    def __init__(self, server: RunningServer, will_begin: Callable[[Sequence[pytest.Item]], bool]) -> None:
        self._server = server
        self._will_begin = will_begin
        self._is_prepared = False
        server.on_failure = self._print_failure

    def _prepare(self, config: pytest.Config, items: Sequence[pytest.Item]) -> None:
        """Take the first checkpoint, since a test may write through an application that is running already.

        A run of only unit tests takes none, and so leaves the writes of other clients alone.
        """
        was_prepared, self._is_prepared = self._is_prepared, True
        if not was_prepared and not config.option.collectonly:
            self._server.on_failure = lambda reason: notices_of(config).add(self._failure(reason))
            if self._will_begin(items):
                if problem := self._server.mismatch():  # otherwise each test would fail with it
                    raise pytest.UsageError(f"dynamodb_endpoint: {problem}")
                if not self._server.has_own_account:
                    self._server.begin_early()

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self._prepare(session.config, session.items)

    def pytest_report_collectionfinish(
        self, config: pytest.Config, items: Sequence[pytest.Item]
    ) -> str | None:
        self._prepare(config, items)  # pytest may call either hook first
        server = self._server
        if server.has_own_account or config.option.collectonly:
            return None
        if server.run is None:
            return (
                f"trinamo: writes to {server.url} stay until a test uses Trinamo's fixtures or starts a subprocess."
                " This run then undoes the later writes to its account, also those of other clients."
                f" They may stay if pytest or the server ends early. {_OWN_ACCOUNT}"
            )
        return (
            f"trinamo: this run undoes all writes to its account at {server.url} during its tests,"
            f" also those of other clients. They stay if {server.run.exception}. {_OWN_ACCOUNT}"
        )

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
        if server.run is None or not server.will_restore:
            return
        undone, watched = server.run.changes()
        if undone and not server.has_own_account:
            notices.add(
                f"this run undoes the writes to {_tables(undone)} at {server.url}, also any of other clients."
            )
        if watched:
            notices.add(
                f"the writes to {_tables(watched)} in your own account at {server.url} stay. If they are a test's,"
                " its subprocess has that URL in its code or its files. Let it read AWS_ENDPOINT_URL_DYNAMODB."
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
