"""Empties the lists, dicts and sets of a test's module that the test has filled, before that test runs again.

A test that collects values at module or class level would otherwise see those of both runs. Only containers that began empty are
restored, because older contents may come from fixtures that have ended.

The first pass calls `begin_test` and `end_test` around the ordinary run. The second pass calls `empty` before each further
run, inside `refilled_afterward`.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from types import ModuleType
from typing import Any

from trinamo.testing.side_effects.objects import IsOwn


class CollectedValues:
    """The containers that one test has found empty and left filled."""

    def __init__(self) -> None:
        self._containers: list[Any] = []

    def begin_test(self, module: ModuleType | None) -> None:
        """Note the empty containers of the test's module and of its classes."""
        if module is None:  # a plugin has made the test
            return
        members = list(vars(module).values())
        classes = [each for each in members if issubclass(type(each), type)]
        for member_class in classes:
            if member_class.__module__ == module.__name__:
                members += vars(member_class).values()
        self._containers = [each for each in members if type(each) in (list, dict, set) and not each]

    def end_test(self, module: ModuleType | None, is_own: IsOwn) -> None:
        """Keep those that the test has filled, unless another module of the project has them too."""
        filled = {id(each): each for each in self._containers if each}
        if filled:  # an imported container may be a registry that the application fills only once
            for name, other in list(sys.modules.items()):
                if other is not module and is_own(name):
                    for value in list(vars(other).values()):
                        filled.pop(id(value), None)
        self._containers = list(filled.values())

    def empty(self) -> None:
        for each in self._containers:
            each.clear()

    @contextmanager
    def refilled_afterward(self) -> Iterator[None]:
        """Put back the values that the block has not replaced. Later tests have added some, and may need them."""
        saved = [(each, each.copy()) for each in self._containers]
        try:
            yield
        finally:
            for container, values in saved:
                if isinstance(container, list):
                    container.extend(values[len(container) :])
                else:
                    container.update(values | container)  # for a dict, the block's own values win
