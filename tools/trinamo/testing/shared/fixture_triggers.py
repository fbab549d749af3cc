"""Lets the trigger of a class, module or session fixture serve each test that requests the fixture.

A trigger calls a function with the records of a table's stream. The reset between two tests ends all triggers, but the
fixture does not run again. So its triggers are *renewed*: they start again at the end of their streams. A renewal ends
before a test that does not request the fixture. Tests that share one state run the trigger until the first reset anyway.

A test's trigger of the same name replaces the fixture's. If it has the same handler, it continues after the processed records.
"""

from collections.abc import Collection
from typing import TYPE_CHECKING

import attrs

from trinamo.testing.shared.parts import Scope

if TYPE_CHECKING:
    from trinamo.testing.threaded import ThreadCluster, ThreadTrigger


@attrs.define(eq=False)
class _Kept:
    fixture: Scope
    trigger: "ThreadTrigger"
    may_have_ended: bool = False
    """Whether it needs a renewal. Only the plugin's own resets set this: a test that calls `reset` expects no trigger."""


class FixtureTriggers:
    """The triggers that live fixtures have added."""

    def __init__(self) -> None:
        self._kept: list[_Kept] = []

    def __len__(self) -> int:
        return len(self._kept)

    def add(self, fixture: Scope, trigger: "ThreadTrigger") -> None:
        self._kept.append(_Kept(fixture, trigger))

    def end_setup(self, fixture: Scope) -> None:
        """Note the statistics that a fixture's triggers have after its setup. Each renewal begins with those."""
        for kept in self._kept:
            if kept.fixture is fixture:
                kept.trigger._keep_counts()

    def note_return(self) -> None:
        """The cluster has returned to a checkpoint."""
        for kept in self._kept:
            kept.may_have_ended = True

    def serve(self, cluster: "ThreadCluster", requested: Collection[str]) -> None:
        """Renew the triggers of the requested fixtures, and end the other renewals."""
        for kept in self._kept:
            if kept.fixture.name not in requested:
                # If this ends a renewal, the next test that requests the fixture needs a new one.
                kept.may_have_ended |= kept.trigger._end_renewal(cluster)
        for kept in reversed(self._kept):  # of two triggers with one name, the later one counts
            if kept.may_have_ended and kept.fixture.name in requested:
                kept.trigger._renew(cluster)
                kept.may_have_ended = False

    def unfinished(self, cluster: "ThreadCluster", requested: Collection[str]) -> set[str]:
        """Return the requested fixtures whose triggers have records left."""
        serving = (kept for kept in self._kept if kept.fixture.name in requested)
        return {kept.fixture.name for kept in serving if kept.trigger._has_undelivered(cluster)}

    def end(self, cluster: "ThreadCluster | None", fixture: Scope) -> None:
        """Forget the triggers of a fixture that has ended, and stop their renewals."""
        ended = [kept for kept in self._kept if kept.fixture is fixture]
        for kept in ended:
            self._kept.remove(kept)
            if cluster is not None:
                kept.trigger._end_renewal(cluster)
