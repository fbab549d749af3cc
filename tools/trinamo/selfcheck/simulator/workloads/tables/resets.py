"""The resets workload: test suites that create tables, use them and reset, while other clients still use the old tables.

New tables take the partitions of removed ones (docs/design/spares.md). No two tables have the same name, and each item names its table.

1. A table, its index and its stream show no item of another table, and its description counts none.
2. A table shows every write that was acknowledged before the read.
3. No two tables have the same TableId.
4. A transaction's token is free again after its table was removed.
"""

from collections.abc import Iterable
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    Done,
    Outcome,
    Refused,
    RegionSenders,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import REGION

SUITES: Final = {"c0": REGION, "c1": "eu-west-1"}
"""The clients that run tests, each in its own Region. The other clients use the tables of both."""
_INDEX: Final = {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("k", "table")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by_table",
            "KeySchema": [{"AttributeName": "table", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}
_STREAM: Final = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


@attrs.define
class _Table:
    region: str
    name: str
    has_index: bool
    has_stream: bool
    sent: int = 0
    acknowledged: set[str] = attrs.Factory(set)

    def next_item(self) -> dict[str, Any]:
        self.sent += 1
        return {"k": {"S": f"{self.name}/{self.sent}"}, "table": {"S": self.name}}


class Resets(Workload):
    """Two suites, each of which resets its own Region."""

    tables: ClassVar = ()
    needs_whole_cluster = True
    expected_errors: ClassVar = (
        NOT_FOUND,
        "IdempotentParameterMismatchException",
    )  # `_transact` reports the second

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._senders = RegionSenders(self.sender, [SUITES["c1"]], "")
        self._latest: dict[str, _Table] = {}  # by Region; it may have been removed
        self._created = 0
        self._names: dict[str, str] = {}  # by TableId

    def metrics(self) -> Metrics:
        return self._senders.metrics()

    async def act(self, client: str, node: NodeId) -> None:
        if client in SUITES:
            await self._run_test(client, SUITES[client])
        elif self._latest:
            table = self.context.rng.choice(list(self._latest.values()))
            await self.context.rng.choice((self._put, self._put, self._scan))(table)

    async def responds(self) -> None:
        await self.until(lambda: self._run_test("recovery", REGION))

    async def check(self) -> list[str]:
        for table in self._latest.values():
            await self._inspect(table)
        return self.violations

    async def _run_test(self, client: str, region: str) -> bool:
        """Reset a Region, and create and use a table. Returns whether a write succeeded."""
        if not isinstance(
            await self.sender.control(client, "reset", {"region": region}, PATIENCES_S[-1]), Done
        ):
            return False
        self._created += 1
        rng = self.context.rng
        table = _Table(region, f"test{self._created}", rng.random() < 0.6, rng.random() < 0.3)
        definition = declare(table.name, "k") | (_INDEX if table.has_index else {})
        # It is sent only once. After a late reset, a second request could create another table of this name.
        if not isinstance(
            await self._send(table, "CreateTable", **definition, **(_STREAM if table.has_stream else {})),
            Done,
        ):
            return False
        self._latest[region] = table
        await self._transact(table)
        is_written = await self._put(table)
        await self._inspect(table)
        return is_written

    async def _send(self, table: _Table, operation: str, **parameters: Any) -> Outcome:
        return await self._senders.send(table.region, operation, **{"TableName": table.name, **parameters})

    async def _put(self, table: _Table) -> bool:
        item = table.next_item()
        is_done = isinstance(await self._send(table, "PutItem", Item=item), Done)
        if is_done:
            table.acknowledged.add(item["k"]["S"])
        return is_done

    async def _transact(self, table: _Table) -> None:
        items = [table.next_item(), table.next_item()]
        actions = [{"Put": {"TableName": table.name, "Item": item}} for item in items]
        match await self._send(
            table, "TransactWriteItems", TransactItems=actions, ClientRequestToken="always"
        ):
            case Done():
                table.acknowledged.update(item["k"]["S"] for item in items)
            case Refused("IdempotentParameterMismatchException"):
                self.violations.append(f"{table.name} met the token of a table that a reset had removed")

    async def _scan(self, table: _Table) -> None:
        expected = set(table.acknowledged)
        if isinstance(outcome := await self._send(table, "Scan", ConsistentRead=True), Done):
            shown = self._check_items(table, "a scan", outcome.answer["Items"])
            if lost := expected - shown:
                self.violations.append(f"{table.name} lacks {sorted(lost)}")

    async def _inspect(self, table: _Table) -> None:
        await self._scan(table)
        if table.has_index and isinstance(
            outcome := await self._send(table, "Scan", IndexName="by_table"), Done
        ):
            self._check_items(table, "the index", outcome.answer["Items"])
        if isinstance(outcome := await self._send(table, "DescribeTable"), Done):
            described = outcome.answer["Table"]
            for part in (described, *described.get("GlobalSecondaryIndexes", ())):
                if part["ItemCount"] > table.sent:
                    self.violations.append(
                        f"{table.name} counts {part['ItemCount']} items after {table.sent} writes"
                    )
            if (first := self._names.setdefault(described["TableId"], table.name)) != table.name:
                self.violations.append(f"{table.name} has the TableId of {first}")
        if table.has_stream and (nodes := self.context.live()):
            reader, node = (
                StreamReader(self._senders[table.region], table.name),
                self.context.rng.choice(nodes),
            )
            if await reader.find(node) and reader.readable:
                await reader.read(node, reader.readable[0], limit=100, pages=1)
            for records in reader.records.values():
                self._check_items(table, "the stream", (each["dynamodb"]["Keys"] for each in records))

    def _check_items(self, table: _Table, source: str, items: Iterable[dict[str, Any]]) -> set[str]:
        """Note a violation if some items are of another table. Returns the keys."""
        keys = {item["k"]["S"] for item in items}
        if foreign := sorted(key for key in keys if not key.startswith(f"{table.name}/")):
            self.violations.append(f"{source} of {table.name} shows items of another table: {foreign}")
        return keys
