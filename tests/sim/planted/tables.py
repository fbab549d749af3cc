"""Bugs in LSIs, item counts, TTL and named snapshots."""

from sim.planted.bug import Bug
from sim.planted.scenarios import whole_cluster
from trinamo.partition.state.item_commands import DeleteIndexEntry, ExpireItem
from trinamo.partition.state.item_counts import count_change
from trinamo.server.control.snapshot_file import SnapshotReader

BUGS = (
    Bug(
        "an LSI keeps the entry of an item's former sort key",
        DeleteIndexEntry.apply,
        old="update.delete(self.kind, self.key)",
        new="pass",
        scenario=whole_cluster("query"),
        reason="local shows",
    ),
    Bug(
        "a replaced item is counted twice",
        count_change,
        old="(old_size > 0)",
        new="(old_size > 0 and not size)",
        scenario=whole_cluster("tables"),
        reason="counts .*(which holds|and holds)",
    ),
    Bug(
        "a TTL deletion looks like a user's",
        ExpireItem.apply,
        old="EXPIRED",
        new="USER",
        scenario=whole_cluster("ttl"),
        reason="shows that a user deleted",
    ),
    Bug(
        "a named snapshot has the rows of its first table only",
        SnapshotReader.snapshot,
        old="spool, start, end)",
        new="spool, start, start if copies else end)",
        scenario=whole_cluster("snapshots"),
        reason="the tables of N.* differ",
    ),
)
