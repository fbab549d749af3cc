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

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Any:
        outcome = yield
        if outcome.excinfo is not None:
            return
        report = outcome.get_result()
        if not report.failed or not _is_twin(item):
            return
        shows_traceback = item.config.getoption("tbstyle", "auto") not in ("line", "no")
        if shows_traceback and hasattr(report.longrepr, "addsection"):
            report.longrepr.addsection("trinamo", _NOTE)
        else:
            notices_of(item.config).add(_NOTE)


def _is_twin(item: pytest.Item) -> bool:
    """Whether anyio's own fixture has given a test Trio. A project with its own `anyio_backend` has asked for Trio."""
    if not hasattr(item, "callspec") or item.callspec.params.get("anyio_backend") != "trio":
        return False
    from trinamo.testing.patches.pytest import fixture_definitions

    definitions = (fixture_definitions(item) or {}).get("anyio_backend", ())
    # Only the last definition counts, because it overrides the others.
    return any(each.func.__module__ == "anyio.pytest_plugin" for each in definitions[-1:])
