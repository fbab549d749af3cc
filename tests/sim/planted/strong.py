"""Bugs in global tables with strong consistency."""

import pytest

from sim.planted.planting import plant, rewrite, whole_cluster
from trinamo.faults.regions import RegionFaults
from trinamo.gateway.clustered.items import ClusterItems
from trinamo.partition.messages.requests import Get
from trinamo.supervisor.regions import journals

CALM = whole_cluster("strong", nodes=3, faults=("heal",))


@plant("a strong read of a strong table is answered by the replica of its Region", CALM)
def _strong_read_is_local(patch: pytest.MonkeyPatch) -> None:
    rewrite(
        patch,
        ClusterItems._get_all,
        "table = await self._strong.find(table)",
        "await self._strong.find(table)",
    )
    patch.setattr(Get, "needs_all_writes", lambda _: False)


@plant("a Region counts itself among those that it reaches, and needs no other", CALM)
def _one_region_is_a_quorum(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, RegionFaults.cut, " if voter != other]", "]")


@plant("a journal is removed before the last replica has its writes", CALM)
def _journal_goes_early(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, journals.end_journal, "for peer in journal.peers:", "for peer in ():")
