"""Tells whether the patches and the environment of a test are still those under which it has made a call.

An earlier call of a test can be caller B of a race. But if it was made inside a `with mock.patch(...)` that has ended, a repeat
would run the real code in place of the mock. So it is made again only while `active_patches` returns the same value as then.
"""

import functools
from collections.abc import Hashable
from contextlib import suppress
from os import environ, getcwd
from typing import Any

import pytest

from trinamo.testing.patches.support import patch_when_imported, replace
from trinamo.testing.patches.unittest import MOCK_MODULES, patch_methods

_started: list[int] = []
"""The `id` of each active patch of `unittest.mock`."""
_changes = 0
"""Counts the changes and undos of pytest's `monkeypatch`. Its patches are not tracked singly, so any such call makes a difference."""


def active_patches() -> Hashable:
    """Return a value that differs if a patch, the working directory or an environment variable differs."""
    folder = None
    with suppress(OSError):  # the test has deleted it
        folder = getcwd()
    return tuple(_started), _changes, folder, hash(tuple(environ.items()))


@functools.cache
def watch_patches() -> None:
    """Install the patches, which stay for the life of the process."""
    for name in MOCK_MODULES:
        patch_when_imported(name, _follow_mock, "chaos cannot tell when a patch ends")
    for name in "setattr", "delattr", "setitem", "delitem", "undo":
        _count_calls(pytest.MonkeyPatch, name)


def _follow_mock(module: Any) -> None:
    for owner, begin, end in patch_methods(module):
        _follow(owner, begin, end)


def _follow(owner: type, begin: str, end: str) -> None:
    """Wrap the two methods that begin and end a kind of patch, to keep `_started` up to date."""
    start, stop = getattr(owner, begin), getattr(owner, end)

    @replace(owner, begin)
    def on_start(patch: Any) -> Any:
        __tracebackhide__ = True
        result = start(patch)
        _started.append(id(patch))
        return result

    @replace(owner, end)
    def on_stop(patch: Any, *error: Any) -> Any:
        with suppress(ValueError):  # the patch began before this wrapper was installed, or is stopped twice
            _started.remove(id(patch))
        return stop(patch, *error)


def _count_calls(owner: type, name: str) -> None:
    """Wrap a method so that each of its calls adds to `_changes`."""
    original = getattr(owner, name)

    @replace(owner, name)
    def counted(*arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        global _changes
        _changes += 1
        return original(*arguments, **named)
