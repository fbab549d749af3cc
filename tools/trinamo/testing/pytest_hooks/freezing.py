"""Takes the objects of our modules out of the garbage collector's work.

Otherwise every full collection of a run visits them, and so do the collections when pytest and Python exit. `gc.freeze` also freezes
the project's objects, whose cycles are then never collected. So it is called only once, and between two tests.
"""

import gc
import sys

from trinamo.testing.shared.cluster import SharedCluster


class Freezing:
    """Freezes all objects at the end of the first test for which the shared cluster was running."""

    _has_frozen = False  # once in a process, even if pytest runs several times in it

    def __init__(self, shared: SharedCluster) -> None:
        self._shared = shared

    def pytest_runtest_logfinish(self) -> None:
        if not Freezing._has_frozen and self._shared.cluster is not None:
            Freezing._has_frozen = True
            _let_hypothesis_register()
            gc.collect()
            gc.freeze()


def _let_hypothesis_register() -> None:
    """Hypothesis registers its random generator on first use, and warns if only frozen objects refer to it."""
    entropy = sys.modules.get("hypothesis.internal.entropy")
    if (deterministic := getattr(entropy, "deterministic_PRNG", None)) is not None:
        with deterministic():
            pass
