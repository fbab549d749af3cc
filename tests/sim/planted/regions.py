"""Bugs in global tables."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.cluster.global_tables import _regroup
from trinamo.faults.regions import RegionFaults
from trinamo.partition.evaluation.feed_commands import apply_index_changes
from trinamo.partition.evaluation.replication import stamp_expiry, wins
from trinamo.supervisor.regions.stable_time import advance_stable_time

_END_OF_ROUND = (
    "supervisor.test_replicated_expiries",
    "test_an_expiry_at_the_end_of_a_round_is_not_stable_before_it_is_sent",
)

BUGS = (
    Bug(
        "an expiry wins over a renewal in another Region",
        stamp_expiry,
        old="next_stamp(time_us,",
        new="next_stamp(evaluation.timestamp(time_us),",
        scenario=whole_cluster("regions"),
        reason="ends with None, which is not the last writer",
    ),
    Bug(
        "an expiry ignores the floor",
        stamp_expiry,
        old=", _expiry_floor(evaluation))",
        new=")",
        scenario=Directed(*_END_OF_ROUND, {"splits": False}),
        reason="read_stamped",
    ),
    Bug(
        "a round ends although a new partition has no expiry floor",
        advance_stable_time,
        old="if may_expire and ",
        new="if False and ",
        scenario=Directed(*_END_OF_ROUND, {"splits": True}),
        reason="read_stamped",
    ),
    Bug(
        "a new replica gets another source while the first one drains",
        _regroup,
        old="source in named",
        new="source in complete",
        scenario=whole_cluster("regions", first=1),
        reason="a new replica holds",
    ),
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
