"""The records of a table's stream at a checkpoint, so that every test after the checkpoint finds the same stream.

A restore fills the table as it was before the first record, enables the stream under its old label, and repeats the writes.
The records then have their old order, keys and images, with new shards, sequence numbers and times.
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

import attrs
import cbor2

from trinamo.base import DeadlineExceeded
from trinamo.cluster import TableRecord
from trinamo.gateway.database import Delete, Put
from trinamo.model.requests.errors import ApiError
from trinamo.model.streams.stream_records import StreamChange
from trinamo.model.streams.streams import Position, StreamName
from trinamo.model.tables.specs import PointInTimeRecovery, TableAddress
from trinamo.node.node import Node
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.partition.state.stored import encode_value
from trinamo.server.checkpoints.seeds import Rows, write_all
from trinamo.server.checkpoints.spooled_rows import RawRow, item_in, raw_rows, size_in, with_rows
from trinamo.supervisor.tables.table_snapshots import HISTORY_MAX_S, SavedTable
from trinamo.world import Clock
from trinamo.world.spool import Spool

RECORDS_MAX: Final = 10_000  # each test that writes the table pays for all of them
_READ_SIZE_MAX: Final = 1 << 20


class _Record(NamedTuple):
    """One stream record: the key, and the item before and after the write, each with its size. None means no item."""

    key: bytes
    old: bytes | None
    old_size: int
    new: bytes | None
    new_size: int


class _Image(NamedTuple):
    """An item before or after a write. `item` is None if the key has no item."""

    item: bytes | None
    size: int


_NO_ITEM: Final = _Image(None, 0)


def _image(row: RawRow | None) -> _Image:
    return _NO_ITEM if row is None else _Image(item_in(row), size_in(row))


@attrs.frozen(eq=False)
class StreamCopy:
    """The records of a stream, oldest first."""

    spool: Spool

    @classmethod
    def of(cls, records: Iterator[_Record]) -> StreamCopy:
        spool = Spool()
        while slice_ := list(islice(records, ROWS_PER_SLICE)):
            spool.append(cbor2.dumps(slice_))
        return cls(spool)

    @classmethod
    def of_initial(cls, rows: Rows) -> StreamCopy:
        """Return the records that the initial items of a table have caused."""
        return cls.of(_Record(put.key, None, 0, put.item, put.size) for put in rows.values())

    def records(self) -> Iterator[_Record]:
        for slice_ in self.spool.read(0, self.spool.end):
            yield from (_Record(*each) for each in cbor2.loads(slice_))

    def count(self) -> int:
        return sum(1 for _ in self.records())

    def applied_to(
        self,
        below: StreamCopy | None,
        before: StreamCopy | None,
        rows: Iterable[RawRow],
        written: Mapping[bytes, RawRow | None],
    ) -> StreamCopy:
        """Merge streams, as `merging` does for tables: return the records of `below`, and then those added since `before`.

        The added records have old images from another state of the table, so they are made again. `rows` are those of the
        table that gets the changes, and `written` are the changed rows as they must be in the end.
        """
        # Find the added writes. With several shards, the records of `before` need not come first, so they are counted.
        inherited = Counter(before.records() if before else ())
        writes: list[tuple[bytes, _Image]] = []
        for record in self.records():
            if inherited[record]:
                inherited[record] -= 1
            else:
                writes.append((record.key, _Image(record.new, record.new_size)))
        keys = {key for key, _ in writes} | written.keys()
        images = {row[0]: _image(row) for row in rows if row[0] in keys}
        # A write that changed nothing has no record, but it may change the table that gets the changes. So write the final
        # image of each key once more.
        writes += [
            (key, _image(written[key]) if key in written else images.get(key, _NO_ITEM))
            for key in sorted(keys)
        ]
        # Perform the writes on `images`. As in DynamoDB, only a write that changes its item makes a record.
        records = list(below.records()) if below else []
        for key, new in writes:
            old = images.get(key, _NO_ITEM)
            if old.item != new.item:
                records.append(_Record(key, *old, *new))
                images[key] = new
        return StreamCopy.of(iter(records))

    def rewound(self, copy: SavedTable) -> SavedTable:
        """Return a table as it was before the first record. It has no PITR yet, whose history must begin after the replay."""
        # The old image in the first record of each key is the row from before the stream, or None if there was none.
        first_rows: dict[bytes, RawRow | None] = {}
        for key, item, size, _, _ in self.records():
            first_rows.setdefault(key, None if item is None else (key, encode_value(0, 0, size, item)))
        # An update that was in progress (`next_spec`) counts as finished in the copy.
        record = _with_recovery(None, attrs.evolve(copy.record, spec=copy.record.target_spec, next_spec=None))
        return (
            with_rows(record, raw_rows(copy), first_rows, Spool())
            if first_rows
            else attrs.evolve(copy, record=record)
        )

    async def replay(self, node: Node, clock: Clock, original: TableRecord) -> None:
        """Repeat the writes in a table that is `rewound`. Raises operating errors and `ApiError`."""
        table = await node.database.tables.get(original.address)
        batch: dict[bytes, Put | Delete] = {}
        for key, _, _, item, size in self.records():
            # A batch has each key only once, so that the writes of one item keep their order.
            if key in batch or len(batch) == ROWS_PER_SLICE:
                await write_all(node, clock, table, list(batch.values()))
                batch = {}
            batch[key] = Delete(key) if item is None else Put(key, item, size)
        await write_all(node, clock, table, list(batch.values()))
        if (recovery := original.target_spec.recovery) is not None:
            await _begin_history(node, clock, original.address, recovery)


def _with_recovery(recovery: PointInTimeRecovery | None, table: TableRecord) -> TableRecord:
    return attrs.evolve(table, spec=attrs.evolve(table.spec, recovery=recovery))


async def _begin_history(
    node: Node, clock: Clock, address: TableAddress, recovery: PointInTimeRecovery
) -> None:
    """Enable PITR for a restored table, and wait until its history has begun."""
    view, deadline = node.view, clock.monotonic() + HISTORY_MAX_S
    if (table := view.tables.get(address)) is not None:
        await node.catalog.update(table.table_id, partial(_with_recovery, recovery))
    while (table := view.tables.get(address)) is not None and table.history_is_pending:
        if clock.monotonic() >= deadline:
            raise DeadlineExceeded("point-in-time recovery of the restored table did not begin in time")
        await view.wait_change_until(clock, deadline)


def why_not_copied(record: TableRecord) -> str:
    """Explain why a checkpoint has no copy of a table's enabled stream."""
    if record.peers:
        return "the table is global"
    if record.target_spec.destinations:
        return "the table has a Kinesis destination"
    return f"the stream had over {RECORDS_MAX:,} records, or some had expired"


async def copy_stream(node: Node, record: TableRecord) -> StreamCopy | None:
    """Return the records of a table's enabled stream. Return None if it has none, or if they cannot be repeated.

    Repeated writes would reach a Kinesis destination again. In a global table, they would lose the stamps that decide
    conflicts between Regions.
    """
    spec, streams = record.target_spec, node.database.streams
    if spec.stream_view is None or spec.stream_label is None or not record.is_visible:
        return None
    if record.peers or spec.destinations:
        return None
    if (stream := await streams.find(StreamName(record.address, spec.stream_label))) is None:
        return None
    changes: list[StreamChange] = []
    try:
        for shard in await streams.shards(stream):
            position: Position | None = shard.trim_horizon
            while position is not None and position < shard.next_position:
                read = await streams.read(
                    stream, shard.id, position, count_max=1_000, size_max=_READ_SIZE_MAX
                )
                changes += read.changes
                if len(changes) > RECORDS_MAX:
                    return None
                # `read.rest` is where to continue, or None at the end of a closed shard. In realistic mode, a replica
                # that lags also reports `caught_up`, so that ends the loop only in settled mode.
                position = None if read.caught_up and node.config.settled else read.rest
    except ApiError:  # its oldest records have just expired
        return None
    # Shards are sorted by their age, so the records of one item are in order.
    return StreamCopy.of(
        _Record(change.key, change.old, change.old_size, change.new, change.new_size) for change in changes
    )
