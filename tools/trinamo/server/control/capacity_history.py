"""The provisioned capacity of tables and global indexes over time, as the nodes of a process have seen it."""

from collections import deque
from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.cluster.records import TableRecord
from trinamo.model.tables.specs import BillingMode, IndexSpec, TableSpec, Throughput
from trinamo.node.node import Node
from trinamo.usage.charges import Resource
from trinamo.usage.report import BillingSettings, Capacity

CHANGES_KEPT: Final = 100  # of each; DynamoDB allows 27 decreases a day


class CapacityHistory:
    """Follows the catalog, which has only the present capacity."""

    def __init__(self) -> None:
        self._tables: dict[str, tuple[int, dict[str, deque[Capacity]]]] = {}
        """By the id of a table: the last version of its record, and the capacities by index; "" is the table."""

    def follow(self, node: Node) -> None:
        node.view.subscribe(partial(self._on_change, node))

    def _on_change(self, node: Node, table_id: str | None) -> None:
        routes = node.view.routes
        for each in (*routes, *self._tables) if table_id is None else (table_id,):
            if each in routes:
                self._note(routes[each].record, node.world.clock.wall())
            else:
                self._tables.pop(each, None)

    def _note(self, record: TableRecord, now: float) -> dict[str, deque[Capacity]]:
        version, before = self._tables.get(record.table_id, (-1, {}))
        if record.version <= version:
            return before
        after: dict[str, deque[Capacity]] = {}
        for index, provisioned, _ in _throughputs(record):
            changes = after[index] = before.get(index) or deque(maxlen=CHANGES_KEPT)
            if not changes or changes[-1][1:] != (provisioned.read, provisioned.write):
                changes.append(Capacity(now, provisioned.read, provisioned.write))
        self._tables[record.table_id] = record.version, after
        return after

    def settings(self, record: TableRecord, now: float) -> Iterator[tuple[Resource, BillingSettings]]:
        """Yield the settings of a table and of its global indexes."""
        capacities = self._note(record, now)
        for changes in capacities.values():
            if changes[-1].since > now:  # the clock was set back
                for position, change in enumerate(list(changes)):
                    changes[position] = change._replace(since=min(change.since, now))
        for index, _, limit in _throughputs(record):
            owner = record.index(index) if index else record
            if owner is not None and index in capacities:
                partitions = [each.partition for each in owner.partitions]
                yield (
                    Resource(record.address, index),
                    BillingSettings(
                        record.spec.table_class, capacities[index], limit.read, limit.write, partitions
                    ),
                )


def _throughputs(record: TableRecord) -> Iterator[tuple[str, Throughput, Throughput]]:
    """Yield the name, the provisioned units and the limit on demand, of the table and of each global index."""
    spec, none = record.spec, Throughput()
    provisioned = spec.billing_mode is BillingMode.PROVISIONED
    owners: dict[str, TableSpec | IndexSpec] = {"": spec, **{each.name: each for each in spec.global_indexes}}
    for name, each in owners.items():
        yield name, (each.throughput or none) if provisioned else none, each.on_demand or none
