"""Takes the objects of our modules out of the garbage collector's work.

Otherwise every full collection of a run visits them, and so do the collections when pytest and Python exit. `gc.freeze` also freezes
the project's objects, whose cycles are then never collected. So it is called only once, and between two tests.
"""

import gc
import sys
from collections.abc import Generator
from contextlib import ExitStack

import pytest

from trinamo.base.collector import importing
from trinamo.testing.shared.cluster import SharedCluster


class Freezing:
    """Freezes all objects at the end of the first test for which the shared cluster was running."""

    _has_frozen = False  # once in a process, even if pytest runs several times in it

    def __init__(self, shared: SharedCluster) -> None:
        self._shared = shared
        self._importing = ExitStack()
        self._is_last_test = False

    def pause_until_collected(self, config: pytest.Config) -> None:
        """Pause the garbage collector while pytest imports the project."""
        self._importing.enter_context(importing())
        config.add_cleanup(self._importing.close)

    @pytest.hookimpl(wrapper=True)
    def pytest_collection(self) -> Generator[None, object, object]:
        with self._importing:
            return (yield)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, nextitem: pytest.Item | None) -> None:
        self._is_last_test = nextitem is None

    def pytest_runtest_logfinish(self) -> None:
        if not Freezing._has_frozen and self._shared.cluster is not None:
            Freezing._has_frozen = True
            _let_hypothesis_register()
            # A full collection is for the sake of later tests, which could notice garbage that stays.
            gc.collect(1 if self._is_last_test else 2)
            gc.freeze()


def _let_hypothesis_register() -> None:
    """Hypothesis registers its random generator on first use, and warns if only frozen objects refer to it."""
    entropy = sys.modules.get("hypothesis.internal.entropy")
    if (deterministic := getattr(entropy, "deterministic_PRNG", None)) is not None:
        with deterministic():
            pass
