"""Bugs in global tables."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.faults.regions import RegionFaults
from trinamo.partition.evaluation.feed_commands import apply_index_changes
from trinamo.partition.evaluation.replication import wins

BUGS = (
    Bug(
        "the write that arrives last wins",
        wins,
        old="stamp > held",
        new="stamp != held",
        scenario=whole_cluster("regions"),
        reason="the Regions hold|in the cycle",
    ),
    Bug(
        "a split copies items without their stamps",
        apply_index_changes,
        old="dict(request.stamps)",
        new="{}",
        scenario=Directed("supervisor.test_replication", "test_stamps_and_tombstones_move_with_a_split"),
        reason=r"assert await table.scan\(US\) == await table.scan\(EU\)",
    ),
    Bug(
        "one Region is a quorum of a table with strong consistency",
        RegionFaults.cut,
        old=" if voter != other]",
        new="]",
        scenario=whole_cluster("strong", chaos_s=3.0),
        reason="was cut off, and responded to",
    ),
)
