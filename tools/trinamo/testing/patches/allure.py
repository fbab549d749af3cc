"""Keeps hidden runs out of Allure's results. Allure records each run of a test, even if pytest gets no report of it."""

import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest


@contextmanager
def without_allure_results() -> Iterator[None]:
    """Pause the plugins of Allure that write results and attachments. Its listener stays, because the tests' steps need it."""
    manager = getattr(sys.modules.get("allure_commons"), "plugin_manager", None)
    with ExitStack() as stack:
        if manager is not None:
            for name, plugin in manager.list_name_plugin():
                if hasattr(plugin, "report_result"):
                    manager.unregister(plugin)
                    stack.callback(manager.register, plugin, name)
        yield


class NoAllureResults:
    """A plugin of pytest for a whole hidden process, in which `trinamo run --chaos` runs the tests again."""

    @pytest.hookimpl(tryfirst=True)
    def pytest_configure(self, config: pytest.Config) -> None:
        config.option.clean_alluredir = False  # it would delete the results of the ordinary execution

    def pytest_sessionstart(self, session: pytest.Session) -> None:
        folder = session.config.getoption("allure_report_dir", None)
        # If a script has deleted the results of the ordinary execution, those of this process are better than none.
        if not folder or not any(Path(folder).glob("*-result.json")):
            return
        stack = ExitStack()
        stack.enter_context(without_allure_results())
        session.config.add_cleanup(stack.close)  # before the cleanups of Allure, which expect its plugins
