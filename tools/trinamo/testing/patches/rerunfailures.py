"""Lets pytest-rerunfailures decide on reruns, while chaos runs each attempt. All options of that plugin therefore apply.

Both plugins want to run the test themselves. So chaos calls the other plugin's hook, and replaces the `runtestprotocol` with
which that plugin runs one attempt.
"""

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest

from trinamo.testing.patches.support import checked

_MODULE: Final = "pytest_rerunfailures"
_HAS_RUN: Final = pytest.StashKey[bool]()


def run_with_reruns(
    item: pytest.Item, nextitem: pytest.Item | None, attempt: Callable[[], list[pytest.TestReport]]
) -> bool:
    """Return whether the plugin has run a test. `attempt` runs it once, and returns the reports for the plugin to publish."""
    plugin: Any = sys.modules.get(_MODULE)
    if plugin is None or not item.config.pluginmanager.is_registered(plugin):
        return False
    original = None
    with checked(_MODULE, "chaos ignores --reruns"):
        original, _ = plugin.runtestprotocol, plugin.get_reruns_count  # `without_reruns` needs the second
    if original is None:  # a name is missing, and `checked` has reported it
        return False

    def run_attempt(*_: Any, **_named: Any) -> list[pytest.TestReport]:
        plugin.runtestprotocol = original  # the test may run pytest itself
        item.stash[_HAS_RUN] = True
        reports = attempt()
        plugin.runtestprotocol = run_attempt
        return reports

    plugin.runtestprotocol = run_attempt
    try:
        return bool(plugin.pytest_runtest_protocol(item, nextitem))
    finally:
        plugin.runtestprotocol = original


@contextmanager
def without_reruns(item: Any) -> Iterator[None]:
    """Mark this run of a test as its last. After a failure, the plugin would otherwise skip the teardown of shared fixtures."""
    if not item.stash.get(_HAS_RUN, False):
        yield
        return
    attempts = item.execution_count
    # The plugin counts a test's attempts in `execution_count`, and expects no rerun once that exceeds the allowed reruns.
    item.execution_count = sys.modules[_MODULE].get_reruns_count(item) + 1
    try:
        yield
    finally:
        item.execution_count = attempts  # --fail-on-flaky reads it at the end of the session
