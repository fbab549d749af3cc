"""Reads of a partition of a global table: its items with their stamps, and the state of its replication."""

from itertools import islice
from typing import Final

from trinamo.lsm.layout import ITEM, STAMP, Kind
from trinamo.model.tables.keys import prefix_end
from trinamo.partition.messages.replication import (
    LostWrite,
    ReadReplication,
    Received,
    ReplicationState,
    StampedRow,
    StampedRows,
)
from trinamo.partition.reads.feed_progress import FeedProgress
from trinamo.partition.state.replication import LOST, LOST_COUNT, RECEIVED, decode_row
from trinamo.partition.state.settings import peer_consumer, region_of
from trinamo.partition.state.state_machine import StateMachine
from trinamo.partition.state.stored import item_of, size_of
from trinamo.partition.state.view import StateView

SIZE_AT_ONCE: Final = 1 << 20  # docs/design/evaluation.md, rule 7


def read_stamped(state: StateView, start: bytes, count_max: int, *, all_items: bool = True) -> StampedRows:
    """Return the next rows from `start` on. Without `all_items`, return only those that have a stamp."""
    rows: list[StampedRow] = []
    size = 0
    for key in state.stamped_keys(start, state.end, all_items=all_items):
        stored, stamp = state.keyspace.get(ITEM, key), state.keyspace.get(STAMP, key)
        item_size, item = (0, None) if stored is None else (size_of(stored), item_of(stored))
        rows.append((key, item_size, item, b"" if stamp is None else item_of(stamp)))
        size += len(item or b"")
        if len(rows) >= count_max or size >= SIZE_AT_ONCE:
            return StampedRows(tuple(rows), key + b"\x00")
    return StampedRows(tuple(rows), None)


def read_replication(
    request: ReadReplication, state: StateMachine, progress: FeedProgress, now: float
) -> ReplicationState:
    """Return the lags, the counts and the lost writes of a partition."""
    keyspace, replication = state.keyspace, state.settings.replication
    lags_s: dict[str, float] = {}
    for peer in () if replication is None else replication.peers:
        since = progress.unsent_since(peer_consumer(peer.member))
        lags_s[region_of(peer.member)] = 0.0 if since is None else now - since
    prefix = len(keyspace.prefix(Kind.REPLICATION) + RECEIVED)
    received = {
        key[prefix:].decode(): decode_row(Received, item_of(stored))
        for key, stored in keyspace.scan(Kind.REPLICATION, RECEIVED, prefix_end(RECEIVED))
    }
    count = keyspace.get(Kind.REPLICATION, LOST_COUNT)
    last = islice(keyspace.scan(Kind.REPLICATION, LOST, prefix_end(LOST), reverse=True), request.lost_max)
    return ReplicationState(
        lags_s,
        received,
        0 if count is None else int.from_bytes(item_of(count)),
        tuple(decode_row(LostWrite, item_of(stored)) for _, stored in last),
    )
