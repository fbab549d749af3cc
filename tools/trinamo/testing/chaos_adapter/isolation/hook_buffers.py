"""Takes the data of repeats out of the lists that the project's last hooks could flush.

A `pytest_sessionfinish` in conftest.py passes the gate, because it may upload results. It may also flush a buffer of the
application, such as a list of metrics. So the lists and deques that such hooks can reach are restored after the second pass.
"""

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

import pytest

from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos_adapter.isolation.exit_handlers import may_have_buffers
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
        """Each buffer with an item that must survive the restoration."""

    @contextmanager
    def restored_afterward(self) -> Iterator[None]:
        """After the block, give each buffer its present contents again, and what `keeping_additions` has kept."""
        self._buffers = self._find()
        snapshot = Snapshot(self._buffers)
        try:
            yield
        finally:
            # An addition that the second pass has removed again, such as a Docker container that it has stopped, stays removed.
            kept = [(buffer, item) for buffer, item in self._additions if id(item) in map(id, list(buffer))]
            snapshot.restore()
            for buffer, item in kept:
                buffer.append(item)
            self._buffers, self._additions = [], []

    @contextmanager
    def keeping_additions(self) -> Iterator[None]:
        """Keep what the block adds to a buffer. The block is the setup of a fixture that is known to have side effects.

        Such a fixture may start a Docker container, and list it for a hook to stop. That entry stands for a real resource,
        not for the data of a repeat.
        """
        sizes = [(buffer, len(buffer)) for buffer in self._buffers]
        try:
            yield
        finally:
            self._additions += [(buffer, item) for buffer, size in sizes for item in list(buffer)[size:]]

    def _find(self) -> list[Any]:
        """Return the buffers that can be reached from the globals of the hooks' modules.

        A list that is itself such a global is no buffer of the application, but the hook's own data.
        """
        hooks = project_hooks(self._config, self._sources, *_LAST_HOOKS)
        modules = [getattr(each, "__globals__", {}) for each in hooks]
        # An example of a hook's own data is a list of the results so far.
        own_globals = {id(value) for module in modules for value in module.values()}
        reached = Snapshot.of(modules, may_have_buffers).reached
        return [each for each in reached if type(each) in (list, deque) and id(each) not in own_globals]
