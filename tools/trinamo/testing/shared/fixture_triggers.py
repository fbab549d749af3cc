"""Lets the trigger of a class, module or session fixture serve each test that requests the fixture.

A reset ends all triggers. Afterward, these begin again at the end of their streams.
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
    """Only the plugin's own resets count. After a test has called `reset`, it expects no trigger."""


class FixtureTriggers:
    """The triggers that live fixtures have added."""

    def __init__(self) -> None:
        self._kept: list[_Kept] = []

    def __len__(self) -> int:
        return len(self._kept)

    def add(self, fixture: Scope, trigger: "ThreadTrigger") -> None:
        self._kept.append(_Kept(fixture, trigger))

    def end_setup(self, fixture: Scope) -> None:
        for each in self._kept:
            if each.fixture is fixture:
                each.trigger._keep_counts()

    def note_return(self) -> None:
        """The cluster has returned to a checkpoint."""
        for each in self._kept:
            each.may_have_ended = True

    def serve(self, cluster: "ThreadCluster", requested: Collection[str]) -> None:
        """Renew the triggers of the requested fixtures, and end the other renewals."""
        for each in self._kept:
            if each.fixture.name not in requested:
                each.may_have_ended |= each.trigger._end_renewal(cluster)
        for each in reversed(self._kept):  # of two triggers with one name, the later one counts
            if each.may_have_ended and each.fixture.name in requested:
                each.trigger._renew(cluster)
                each.may_have_ended = False

    def unfinished(self, cluster: "ThreadCluster", requested: Collection[str]) -> set[str]:
        """Return the requested fixtures whose triggers have records left."""
        serving = (each for each in self._kept if each.fixture.name in requested)
        return {each.fixture.name for each in serving if each.trigger._has_undelivered(cluster)}

    def end(self, cluster: "ThreadCluster | None", fixture: Scope) -> None:
        ended = [each for each in self._kept if each.fixture is fixture]
        for each in ended:
            self._kept.remove(each)
            if cluster is not None:
                each.trigger._end_renewal(cluster)
