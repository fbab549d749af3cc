"""Creates the initial tables of a sandbox, when they are first needed.

All sandboxes have the same initial tables, so their items are validated and encoded only once. A table is created late,
but must look as if it had existed since the sandbox was created or reset. So its PITR history is backdated, and its
stream keeps its ARN.
"""

from collections.abc import Iterator, Mapping, Sequence
from copy import deepcopy
from functools import partial
from typing import TYPE_CHECKING, Final, NamedTuple

import attrs
import trio

from trinamo.base import DeadlineExceeded
from trinamo.cluster import TableRecord
from trinamo.gateway.database import Delete, Put, Table
from trinamo.gateway.operations.items import put_item
from trinamo.model.requests.shapes import read_request
from trinamo.model.tables.specs import TableAddress
from trinamo.node.node import Node
from trinamo.partition.reads.reads import ROWS_PER_SLICE
from trinamo.supervisor.feed.partition_settings import configure_all
from trinamo.usage.charges import Resource
from trinamo.usage.report import BillingSettings, Capacity
from trinamo.world import Clock

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable

UNPROCESSED_PAUSE_S: Final = 0.02

Rows = Mapping[bytes, Put]


class Moment(NamedTuple):
    """A time on the wall clock, and on the timeline of writes."""

    wall: float
    timestamp_us: int


class Seeds:
    """The declarations of the initial tables, and their encoded items."""

    def __init__(self, tables: Sequence["InitialTable"] = ()) -> None:
        self.tables = tables
        self.by_name: dict[str, list[InitialTable]] = {}
        """Several Regions may have a table of the same name."""
        for table in tables:
            self.by_name.setdefault(table.name, []).append(table)
        self._rows: dict[int, Rows] = {}  # by the id() of a table

    def billing_of(self, address: TableAddress) -> Iterator[tuple[Resource, BillingSettings]]:
        """Yield the billing settings of a pending table and of its GSIs, for reports of usage."""
        # Prefer the declaration for this Region. A replica has none of its own.
        creation = max(self.by_name[address.name], key=lambda each: each.region == address.region).creation
        for table_or_index in creation, *(creation.get("GlobalSecondaryIndexes") or ()):
            units, limits = (
                table_or_index.get("ProvisionedThroughput") or {},
                table_or_index.get("OnDemandThroughput") or {},
            )
            # The table has had this capacity since time 0. A capacity of None means on demand.
            capacity = Capacity(
                0.0, units.get("ReadCapacityUnits") or None, units.get("WriteCapacityUnits") or None
            )
            maximums = limits.get("MaxReadRequestUnits"), limits.get("MaxWriteRequestUnits")
            settings = BillingSettings(creation.get("TableClass"), [capacity], *maximums, ())
            yield Resource(address, table_or_index.get("IndexName", "")), settings

    async def create(
        self, node: Node, clock: Clock, address: TableAddress, since: Moment, labels: dict[str, str]
    ) -> dict[TableAddress, Rows]:
        """Create the tables of one name as if they had existed `since` then, and return their items.

        A stream gets the label that `labels` has for its Region, or adds its label there. So its ARN survives resets.
        The requests pass neither layers nor faults, and are no usage. Raises `ValueError` and operating errors.
        """
        from trinamo.server.init.loader import InitialLoader

        created: dict[TableAddress, Rows] = {}

        async def fill(initial: "InitialTable", region: str) -> None:
            table = await node.database.tables.get(address._replace(region=region))
            await _keep_stream_label(node, table.address, labels)
            rows = created[table.address] = await self._rows_of(initial, table)
            await write_all(node, clock, table, list(rows.values()))

        loader = InitialLoader(node.handle, clock, address.region, account=address.account, fill=fill)
        await loader.load(self.by_name[address.name])
        if not created:  # the loader gives no items to a table that exists
            raise DeadlineExceeded(f"an earlier attempt to create the table {address.name} ended late")
        await _backdate_histories(node, address, since)
        return created

    async def _rows_of(self, initial: "InitialTable", table: Table) -> Rows:
        if id(initial) not in self._rows:
            rows = {}
            for number, item in enumerate(initial.items, 1):
                request = read_request(put_item.SHAPE, {"TableName": initial.name, "Item": deepcopy(item)})
                put = put_item.make_put(request, put_item.check(request), table)
                rows[put.key] = Put(put.key, put.item, put.size)
                if number % ROWS_PER_SLICE == 0:
                    await trio.lowlevel.checkpoint()
            self._rows[id(initial)] = rows
        return self._rows[id(initial)]


async def write_all(node: Node, clock: Clock, table: Table, puts: Sequence[Put | Delete]) -> None:
    """Write items in order, past all layers and faults.

    `write_many` returns None for each write that it has not performed. Those are sent again after a pause.
    """
    for start in range(0, len(puts), ROWS_PER_SLICE):
        left = puts[start : start + ROWS_PER_SLICE]
        while None in (results := await node.database.items.write_many(table, left)):
            left = [put for put, result in zip(left, results, strict=True) if result is None]
            await clock.sleep_until(clock.monotonic() + UNPROCESSED_PAUSE_S)


async def _keep_stream_label(node: Node, address: TableAddress, labels: dict[str, str]) -> None:
    """Give a new stream the label that `labels` has for its Region. If there is none yet, note the present label there."""
    record = node.view.tables.get(address)
    if record is None or record.spec.stream_label is None:
        return
    label = labels.setdefault(address.region, record.spec.stream_label)

    def relabeled(table: TableRecord) -> TableRecord:
        streams = tuple(attrs.evolve(each, label=label) for each in table.streams)
        return attrs.evolve(table, spec=attrs.evolve(table.spec, stream_label=label), streams=streams)

    if label != record.spec.stream_label:
        await node.catalog.update(record.table_id, relabeled)
        # Pass the changed record on to the table's partitions.
        await configure_all(node.router, node.view.tables.get(address, record))


async def _backdate_histories(node: Node, address: TableAddress, since: Moment) -> None:
    """Let a test restore to a time before its first request. The items were written before PITR began, so they have no history."""

    def with_history() -> list[TableRecord]:
        owned = node.view.owned_by(address.account)
        return [each for each in owned if each.spec.name == address.name and each.keeps_history]

    # Wait until the history has begun and the catalog has its real start, which is then overwritten.
    while any(each.history_is_pending for each in with_history()):
        await node.view.wait_change()
    for table in with_history():
        await node.catalog.update(table.table_id, partial(_backdated, since))


def _backdated(since: Moment, table: TableRecord) -> TableRecord:
    if table.spec.recovery is None:
        return table
    spec = attrs.evolve(table.spec, recovery=attrs.evolve(table.spec.recovery, enabled_at=since.wall))
    return attrs.evolve(table, spec=spec, history_since_us=since.timestamp_us)
