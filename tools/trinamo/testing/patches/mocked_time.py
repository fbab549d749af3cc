"""Reads a mock of `time.time` without calling it."""

import time
from collections.abc import Iterator


def has_list_of_times() -> bool:
    """Whether each call uses up a value that is meant for the code under test."""
    return isinstance(getattr(time.time, "side_effect", None), Iterator)


def fixed_time() -> float | None:
    """Return the number that the mock always returns, if there is one."""
    clock = time.time
    value = getattr(clock, "_mock_return_value", None)  # reading `return_value` can change a mock
    return value if isinstance(value, int | float) and getattr(clock, "side_effect", None) is None else None
