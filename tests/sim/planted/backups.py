"""Bugs in PITR and backups. Each breaks one rule of docs/design/backups.md."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed
from trinamo.cluster.past import _lineage
from trinamo.partition.evaluation.transactions import finish
from trinamo.partition.reads.past import _row
from trinamo.partition.state.state_update import StateUpdate

BUGS = (
    Bug(
        "a deletion leaves no version",
        StateUpdate.change_item,
        old="old != item:",
        new="old != item and item is not None:",
        scenario=Directed("supervisor.test_table_copies", "test_every_moment_can_be_read_across_splits"),
        reason=r"assert await state_at\(cluster, at\) == wanted",
    ),
    Bug(
        "a restore reads an item's last version and not the one at the requested time",
        _row,
        old="in versions:",
        new="in reversed(versions):",
        scenario=Directed("supervisor.test_table_copies", "test_every_moment_can_be_read_across_splits"),
        reason=r"assert await state_at\(cluster, at\) == wanted",
    ),
    Bug(
        "a restore misses the versions from before a split",
        _lineage,
        old="(origin := route.origin) is not None",
        new="(origin := None) is not None",
        scenario=Directed("supervisor.test_table_copies", "test_every_moment_can_be_read_across_splits"),
        reason=r"assert await state_at\(cluster, at\) == wanted",
    ),
    Bug(
        "each partition records a transaction at the time of its own finish",
        finish,
        old="SetTime(request.committed_us)",
        new="SetTime(0)",
        scenario=Directed(
            "supervisor.test_table_copies", "test_a_transaction_is_whole_at_a_moment_between_its_two_finishes"
        ),
        reason=r"assert await state_at\(cluster, between\)",
    ),
)
