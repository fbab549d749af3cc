"""The renewal of a partition: one log entry erases all its rows and begins the next epoch (docs/design/spares.md).

    RANGE  "epoch"    the epoch 8, once it differs from that in the replica's record

1. After that entry, no request of an earlier epoch is evaluated or answered. The leader rejects writes as soon as it has
   proposed the entry.
2. The leader lists the rows while no other entry is pending, so the list is complete.
3. The entry ends its `StateUpdate`. The replica then opens its state again, so it keeps nothing of the old rows in memory.
"""

from collections.abc import Sequence
from typing import Final

from trinamo.base import ProposalDropped, frozen
from trinamo.lsm.layout import Kind
from trinamo.partition.evaluation.evaluation import Evaluation
from trinamo.partition.messages.renewal import Renew, Renewed
from trinamo.partition.state.command import Command, PendingValue
from trinamo.partition.state.settings_commands import ChangeSettings
from trinamo.partition.state.state_machine import EPOCH
from trinamo.partition.state.state_update import StateUpdate
from trinamo.partition.state.stored import Value
from trinamo.wire import Message

ROWS_MAX: Final = 2_000  # all replicas apply the entry without a pause
_KINDS_OF_RAFT: Final = (Kind.MEMBERSHIP, Kind.APPLIED)


@frozen
class Erase(Command):
    """Deletes all rows of the partition, given as (kind, key), and begins an epoch."""

    epoch: int
    rows: Sequence[tuple[int, bytes]]

    def apply(self, update: StateUpdate) -> None:
        update.erase(self.rows)
        update.put(Kind.RANGE, EPOCH, self.epoch.to_bytes(8))

    def pending(self) -> list[PendingValue]:
        return [(Kind.RANGE, EPOCH, Value(0, self.epoch.to_bytes(8)))]


def renew(request: Renew, evaluation: Evaluation) -> Message:
    """Erase the partition, unless it has reached the epoch. Raises `ProposalDropped` while other entries are pending."""
    if evaluation.epoch >= request.epoch:
        return Renewed(True)
    if not evaluation.pending.is_empty or evaluation.commands:
        raise ProposalDropped("earlier writes are not applied yet")
    rows: list[tuple[int, bytes]] = []
    size = 0
    for kind, key in evaluation.state.keyspace.keys():  # noqa: SIM118  # it is no dict
        if kind not in _KINDS_OF_RAFT:
            rows.append((kind, key))
            size += len(key)
            if len(rows) > ROWS_MAX or size > evaluation.limits.entry_bytes_max:
                return Renewed(False)
    evaluation.add(Erase(request.epoch, rows))
    if request.settings:
        evaluation.add(ChangeSettings(request.settings))
    evaluation.epoch = request.epoch
    return Renewed(True)
