"""Notices in pytest's summary.

They are not warnings, because those fail a run with `-W error` or `--max-warnings`, and `--disable-warnings` hides them.
"""

from typing import Any, Final

import pytest

_NAME: Final = "trinamo-notices"


class Notices:
    """Shows equal notices once, also if they come from several workers."""

    def __init__(self) -> None:
        self._texts: set[str] = set()

    def add(self, text: str) -> None:
        self._texts.add(text)

    @pytest.hookimpl(trylast=True)  # the hooks of the project can still cause notices
    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if (output := getattr(session.config, "workeroutput", None)) is not None:
            output[_NAME] = list(self._texts)

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._texts.update(getattr(node, "workeroutput", {}).get(_NAME, ()))

    def pytest_terminal_summary(self, terminalreporter: Any) -> None:
        for text in sorted(self._texts):
            terminalreporter.write_line(f"trinamo: {text}", yellow=True)


def notices_of(config: pytest.Config) -> Notices:
    """Return the notices of a run. The first call registers their hooks."""
    notices: Notices | None = config.pluginmanager.get_plugin(_NAME)
    if notices is None:
        config.pluginmanager.register(notices := Notices(), _NAME)
    return notices
