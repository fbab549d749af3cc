"""Restores the lists that the project's last hooks could flush. Those hooks pass the gate, because they may upload results."""

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest

from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos.isolation.exit_handlers import may_have_buffers
from trinamo.testing.side_effects.objects import Snapshot

_LAST_HOOKS: Final = ("pytest_sessionfinish", "pytest_terminal_summary", "pytest_unconfigure")


def project_hooks(config: pytest.Config, sources: ProjectSources, *names: str) -> list[Any]:
    """Return the project's functions that implement these hooks."""
    hooks = (each.function for name in names for each in getattr(config.hook, name).get_hookimpls())
    return [each for each in hooks if sources.is_own(str(getattr(each, "__module__", "")))]


class HookBuffers:
    """The lists and deques that those hooks can reach."""

    def __init__(self, config: pytest.Config, sources: ProjectSources) -> None:
        self._config = config
        self._sources = sources
        self._buffers: list[Any] = []
        self._additions: list[tuple[Any, object]] = []

    @contextmanager
    def restored_afterward(self) -> Iterator[None]:
        self._buffers = self._find()
        snapshot = Snapshot(self._buffers)
        try:
            yield
        finally:
            kept = [(each, item) for each, item in self._additions if id(item) in map(id, list(each))]
            snapshot.restore()
            for each, item in kept:
                each.append(item)
            self._buffers, self._additions = [], []

    @contextmanager
    def keeping_additions(self) -> Iterator[None]:
        """Keep what the block adds to a buffer, such as a container that a hook must stop."""
        sizes = [(each, len(each)) for each in self._buffers]
        try:
            yield
        finally:
            self._additions += [(each, item) for each, size in sizes for item in list(each)[size:]]

    def _find(self) -> list[Any]:
        hooks = project_hooks(self._config, self._sources, *_LAST_HOOKS)
        modules = [getattr(each, "__globals__", {}) for each in hooks]
        own = {id(value) for module in modules for value in module.values()}  # such as the results so far
        reached = Snapshot.of(modules, may_have_buffers).reached
        return [each for each in reached if type(each) in (list, deque) and id(each) not in own]
