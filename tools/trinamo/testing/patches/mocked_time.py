"""Reads a test's mock of `time.time` without calling it, so that the cluster can follow the mocked time.

A call would count in the mock's `call_count`, and could use up one of its values.
"""

import time
from collections.abc import Iterator


def has_list_of_times() -> bool:
    """Whether the mock has a list as its `side_effect`. Each call then uses up a value that is meant for the code under test."""
    return isinstance(getattr(time.time, "side_effect", None), Iterator)


def fixed_time() -> float | None:
    """Return the number that the mock always returns, if there is one."""
    clock = time.time
    value = getattr(clock, "_mock_return_value", None)  # reading `return_value` can change a mock
    return value if isinstance(value, int | float) and getattr(clock, "side_effect", None) is None else None
