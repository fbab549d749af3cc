"""Bugs in the replication of global tables."""

import pytest

from sim.planted.planting import plant, rewrite, whole_cluster
from trinamo.cluster import global_tables
from trinamo.partition.evaluation import feed_commands, replication, writes
from trinamo.supervisor.feed.peer_workers import PeerWorker
from trinamo.supervisor.regions import stable_time

CALM = whole_cluster("regions", nodes=3, faults=("heal",))
SPLITS = whole_cluster("regions", nodes=3, faults=("splits",), pause_mean_s=0.5)


@plant("a write of another Region wins by arriving last", CALM)
def _arrival_wins(patch: pytest.MonkeyPatch) -> None:
    patch.setattr(replication, "wins", lambda stamp, held: stamp != held)


@plant("a stamp is the time of the leader's clock, whatever it replaces", CALM)
def _wall_clock_stamps(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, writes.change_stamped_item, "evaluation.timestamp(time_of(stamp))", "pass")
    rewrite(patch, writes._new_stamp, "0 if replaced is None else time_of(replaced)", "0")


@plant("the delete of a missing item is not sent to other Regions", CALM)
def _missing_item_not_deleted(patch: pytest.MonkeyPatch) -> None:
    rewrite(
        patch,
        writes.write,
        "commands = commands or (DeleteItem(each.key, 0),)",
        "commands = commands or evaluation.commands.pop() and ()",
    )


@plant("a split copies items without their stamps and tombstones", SPLITS)
def _split_drops_stamps(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, feed_commands.apply_index_changes, "stamps = dict(request.stamps)", "stamps = {}")


@plant("a time is stable before the other Regions have its writes", CALM)
def _tombstones_go_early(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, stable_time.advance_stable_time, "pairs * 2", "()")


@plant("a detached Region gets no resync", CALM)
def _no_resync(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, PeerWorker._resync, "if is_copy or _is_responsible(link, row[3])", "if is_copy")


@plant("the writes of a Region that has left stay where they have arrived", CALM)
def _no_relay(patch: pytest.MonkeyPatch) -> None:
    rewrite(patch, global_tables._regroup, "old.generation + has_left", "old.generation")
