"""Explains the failure of a test that exists only because Trio is installed.

anyio's plugin runs each async test once for every event loop that is installed. Trinamo needs Trio, so installing it gives each
such test a *twin* with the parameter `[trio]`. The twin fails if the project's code works only on asyncio.
"""

from typing import Any, Final

import pytest

from trinamo.testing.pytest_hooks.notices import notices_of

_NOTE: Final = """\
anyio's plugin added the [trio] tests because Trio is installed, which Trinamo needs.
To run your tests only on asyncio, add this to conftest.py:

@pytest.fixture(scope="session")
def anyio_backend():
    return "asyncio"
"""


class TrioTwins:
    """Adds the note to such a failure, or to the summary if pytest shows no tracebacks."""

    def __init__(self) -> None:
        self._failed_on_asyncio: dict[str, bool] = {}
        """By `_id_without_backend`. It lacks the tests that have not run on asyncio in this process."""

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: Any) -> Any:
        outcome = yield
        if outcome.excinfo is not None:
            return
        report = outcome.get_result()
        if _backend_of(item) == "asyncio":
            twin = _id_without_backend(item)
            self._failed_on_asyncio[twin] = self._failed_on_asyncio.get(twin, False) or report.failed
        if not report.failed or not _is_twin(item):
            return
        # Trio is not the cause if the test fails on asyncio too. If that is unknown, an assertion is taken to fail on both.
        is_assertion = call.excinfo is not None and call.excinfo.errisinstance(AssertionError)
        if self._failed_on_asyncio.get(_id_without_backend(item), is_assertion):
            return
        shows_traceback = item.config.getoption("tbstyle", "auto") not in ("line", "no")
        if shows_traceback and hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection("trinamo", _NOTE)
        else:
            notices_of(item.config).add(_NOTE)


def _backend_of(item: pytest.Item) -> object:
    return item.callspec.params.get("anyio_backend") if hasattr(item, "callspec") else None


def _id_without_backend(item: pytest.Item) -> str:
    """Return what the IDs of a test on asyncio and of its twin have in common."""
    return item.nodeid.replace("asyncio", "").replace("trio", "")


def _is_twin(item: pytest.Item) -> bool:
    """Whether anyio's own fixture has given a test Trio. A project with its own `anyio_backend` has asked for Trio."""
    if _backend_of(item) != "trio":
        return False
    from trinamo.testing.patches.pytest import fixture_definitions

    definitions = (fixture_definitions(item) or {}).get("anyio_backend", ())
    # Only the last definition counts, because it overrides the others.
    return any(each.func.__module__ == "anyio.pytest_plugin" for each in definitions[-1:])
