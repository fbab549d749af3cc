"""Notices in pytest's summary.

They are not warnings, because those fail a run with `-W error` or `--max-warnings`, and `--disable-warnings` hides them.
"""

from typing import Any, Final

import pytest

_NAME: Final = "trinamo-notices"


class Notices:
    """Shows equal notices once, also if they come from several workers."""

    def __init__(self) -> None:
        self._tests: dict[str, set[str]] = {}  # by text

    def add(self, text: str) -> None:
        self._tests.setdefault(text, set())

    def add_for_test(self, text: str, test: str) -> None:
        """Add a notice that ends with "in", one of its tests, and the number of the others."""
        self._tests.setdefault(text, set()).add(test)

    @pytest.hookimpl(trylast=True)  # the hooks of the project can still cause notices
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_NAME] = {text: list(tests) for text, tests in self._tests.items()}

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        for text, tests in getattr(node, "workeroutput", {}).get(_NAME, {}).items():
            self._tests.setdefault(text, set()).update(tests)

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        for text, tests in sorted(self._tests.items()):
            others = f" and {len(tests) - 1} more" if len(tests) > 1 else ""
            ending = f" in {min(tests)}{others}." if tests else ""
            terminalreporter.write_line(f"trinamo: {text}{ending}", yellow=True)


def notices_of(config: pytest.Config) -> Notices:
    """Return the notices of a run. The first call registers their hooks."""
    notices: Notices | None = config.pluginmanager.get_plugin(_NAME)
    if notices is None:
        config.pluginmanager.register(notices := Notices(), _NAME)
    return notices
