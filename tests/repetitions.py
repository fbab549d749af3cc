"""Gives the mark `soak` to the tests of `repetitions.txt`.

A new mark in a test's own file would count as a change, so `tools/test-last-release` would run the test's old form in CI.
"""

from pathlib import Path

import pytest

_LINES = Path(__file__).with_suffix(".txt").read_text(encoding="utf-8").splitlines()
REPETITIONS = frozenset(line for line in _LINES if line and not line.startswith("#"))


@pytest.hookimpl(specname="pytest_itemcollected")
def pytest_mark_repetition(item):
    if item.nodeid.removeprefix("tests/") in REPETITIONS:
        item.add_marker(pytest.mark.soak)
