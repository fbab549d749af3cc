"""Bugs in splits. Each breaks one rule of docs/design/splits.md."""

from sim.planted.bug import Bug
from sim.planted.scenarios import Directed, whole_cluster
from trinamo.partition import Replica
from trinamo.partition.evaluation.feed_commands import apply_index_changes
from trinamo.partition.evaluation.pending import PendingView
from trinamo.partition.evaluation.proposer import Proposer
from trinamo.partition.messages.requests import Write
from trinamo.supervisor.feed.feed_workers import FeedWorker
from trinamo.supervisor.splits.split_cancellation import give_up
from trinamo.supervisor.splits.splitting import SplitWorker

UNFINISHED_SPLIT = r"within \d+ s p\d+ of \S+ is being split"
STALE_ADMISSION = Bug(
    "a sync ends the range between the admission and the evaluation of a write",
    Proposer.evaluate,
    old="end = evaluation.end\n",
    new="end = evaluation.end != self._state.end and evaluation.end\n",
    also=[
        (
            Replica.receive,
            "self._on_peer_message(envelope, now)\n    writes: list[Envelope] = []\n    for envelope in batch:\n",
            (
                "pass\n    writes = []\n    for envelope in batch:\n"
                "        if not isinstance(envelope.message, PartitionRequest): self._on_peer_message(envelope, now)\n"
            ),
        )
    ],
    scenario=whole_cluster(
        "append", nodes=1, busy=True, keys=24, clients=16, chaos_s=5.0, faults=("splits",)
    ),
    reason=r"entry \d+ of p\d+ has \w+Item.*, beyond the end",
)
BUGS = (
    STALE_ADMISSION,
    Bug(
        "a split is stuck before it ends the old partition's range",
        SplitWorker._end_range,
        old="if (await self.context.router.call(source, request)).done:",
        new="if await clock.sleep_until(clock.monotonic() + 5):",
        scenario=whole_cluster("append", keys=12, chaos_s=2.0, faults=("splits",)),
        reason=UNFINISHED_SPLIT,
    ),
    Bug(
        "a split gets another new partition again and again",
        SplitWorker._end_range,
        old="if (await self.context.router.call(source, request)).done:",
        new="if await clock.sleep_until(clock.monotonic() + 4) or await give_up(self.context, led, split):",
        also=[(give_up, "again = not cancelled", "again = True")],
        scenario=whole_cluster("append", keys=12, chaos_s=2.0, faults=("splits",)),
        reason=UNFINISHED_SPLIT,
    ),
    Bug(
        "a split copies no items",
        apply_index_changes,
        old='not (request.splitting and evaluation.get(Kind.SETTINGS, b"") is not None)',
        new="not request.splitting",
        scenario=whole_cluster("append", keys=12, chaos_s=2.0, faults=("splits",)),
        reason="incompatible orders|lost append",
    ),
    Bug(
        "a partition accepts writes beyond the end of its range",
        Write.fits_range,
        old=" or (end and write.key >= end)",
        new="",
        scenario=whole_cluster("append", keys=12, chaos_s=3.0, think_mean_s=0.01, faults=("splits",)),
        reason=r"entry \d+ of p\d+ has PutItem.*, beyond the end",
    ),
    Bug(
        "a range ends before a lock that is proposed but not applied",
        PendingView.has_lock_from,
        old="return ",
        new="return False and ",
        scenario=Directed(
            "cluster.test_between_two_steps",
            "test_a_range_does_not_end_before_an_item_whose_lock_is_only_proposed",
        ),
        reason=r"assert not \(await ended.wait\(\)\).done",
    ),
    Bug(
        "sequence numbers start again after a split",
        SplitWorker._origin,
        old="source.log_offset + cursors.committed",
        new="0",
        scenario=Directed(
            "supervisor.test_splitting", "test_a_split_is_invisible_to_reads_writes_indexes_and_streams"
        ),
        reason=r"await stream\(cluster\): AssertionError",
    ),
    Bug(
        "a consumer waits for the parent of its partition but not for the grandparent",
        FeedWorker.has_all_earlier_changes,
        old="origin = parent.origin",
        new="origin = None",
        scenario=Directed(
            "cluster.test_between_two_steps",
            "test_an_index_gets_the_changes_of_all_ancestors_of_a_partition_first",
        ),
        reason=r"assert .*contents\(cluster, IndexName=",
    ),
)
