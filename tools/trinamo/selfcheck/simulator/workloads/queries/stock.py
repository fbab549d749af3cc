"""The stock workload: one table after the other is filled, and then indexed, split and rewritten in quick succession.

Between these steps nobody writes. Under a steady load the next write of an item would repair a stale entry of an index, or
make a worker wait that should have waited anyway. Indexes and splits are each part of some seeds only.

1. Each item is as the last acknowledged write left it, or one of unknown outcome.
2. Every index becomes ACTIVE, and has the items of the table. Only then is the table deleted.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

ITEMS: Final = 16
OPERATIONS_OF_TABLE: Final = 50  # a table counts as so many requests: its groups and splits cost as much
THINKS_OF_PAUSE: Final = 5  # between two tables
STEP_MEAN_S: Final = 0.03  # about a backfill, or a split
SPLIT_MAX_S: Final = 3.0
SETTLED_WITHIN_S: Final = 25.0
DELETED: Final = ""  # the state of an item that is not there
_GROUP: Final = {"AttributeName": "g", "AttributeType": "S"}


class Stock(Workload):
    """Tables with few items in one collection, so that the order of their keys is known."""

    tables: ClassVar = ()
    judges_realistic: ClassVar = True
    expected_errors: ClassVar = (NOT_FOUND,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._has_indexes, self._has_splits = context.rng.random() < 0.8, context.rng.random() < 0.9
        self._tables = self._writes = 0
        self._is_filled = False
        self._acknowledged: dict[int, str] = {}
        self._doubtful: set[tuple[int, str]] = set()

    @property
    def _table(self) -> str:
        return f"stock{self._tables}"

    async def prepare(self) -> None:
        await self._begin_table()

    def start(self, nursery: trio.Nursery, until: float) -> None:
        if 0 not in self.context.muted:
            nursery.start_soon(self._client, "c0", until)

    async def _live(self, name: str, until: float) -> None:
        with trio.move_on_at(until):
            while True:
                await self.act(name, NodeId(""))
                for _ in range(THINKS_OF_PAUSE):
                    await self.think()
                while await self._differences():
                    await self.context.sleep(5 * POLL_S)
                if self._tables * OPERATIONS_OF_TABLE >= self.context.operations_max:
                    return
                self._is_filled = False
                await self._insist("DeleteTable", {"TableName": self._table}, "ResourceNotFoundException")
                await self._begin_table()

    async def act(self, client: str, node: NodeId) -> None:
        """Change the present table in a few steps."""
        rng = self.context.rng
        first = rng.choice((None, self._rewrite, self._clear))
        if first is not None:
            await self._after_pause(first)
        async with trio.open_nursery() as nursery:
            if self._has_indexes and rng.random() < 0.7:
                nursery.start_soon(self._after_pause, self._add_index)
            if self._has_splits:
                await self._after_pause(self._split)
        await self._after_pause(self._rewrite)

    async def _after_pause(self, step: Callable[[], Awaitable[object]]) -> None:
        await self.context.sleep(self.context.rng.expovariate(1 / STEP_MEAN_S))
        await step()

    async def responds(self) -> None:
        if not self._is_filled:
            await self._begin_table()
        for _ in self.context.live():
            await self.until(self._is_read)

    async def check(self) -> list[str]:
        until = self.context.now() + SETTLED_WITHIN_S
        while (wrong := await self._differences()) and not self.violations and self.context.now() < until:
            await self.context.sleep(5 * POLL_S)
        return [*self.violations, *wrong]

    # Steps

    async def _begin_table(self) -> None:
        self._tables += 1
        self._acknowledged, self._doubtful = {}, set()
        request = declare(self._table, "p", "n", "N")
        if self._has_indexes and self.context.rng.random() < 0.5:
            request["AttributeDefinitions"].append(_GROUP)
            request["GlobalSecondaryIndexes"] = [_index("first")]
        await self._insist("CreateTable", request, "ResourceInUseException")
        await self.until(lambda: self._write(range(ITEMS)))
        self._is_filled = True

    async def _rewrite(self) -> None:
        """Write half of the items, so that the others stay lost if they are, and those that were deleted."""
        await self._write([number for number in range(ITEMS) if number % 2 or not self._acknowledged[number]])

    async def _clear(self) -> None:
        """Delete most items, so that splits make empty partitions."""
        await self._write(range(ITEMS // 4, ITEMS), delete=True)

    async def _write(self, numbers: Sequence[int], *, delete: bool = False) -> bool:
        self._writes += 1
        states = {number: DELETED if delete else f"{self._writes}.{number}" for number in numbers}
        doubtful, self._doubtful = self._doubtful, self._doubtful | set(states.items())
        puts = [self._request(number, state) for number, state in states.items()]
        outcome = await self._send("BatchWriteItem", {"RequestItems": {self._table: puts}})
        if isinstance(outcome, Done | Refused):
            self._doubtful = doubtful
        if not isinstance(outcome, Done):
            return False
        unprocessed = outcome.answer["UnprocessedItems"].get(self._table, ())
        for number, state in states.items():
            if self._request(number, state) not in unprocessed:
                self._acknowledged[number] = state
        return not unprocessed

    def _request(self, number: int, state: str) -> dict[str, Any]:
        """In every second table a write moves the entry of its item in the indexes. In the others it replaces it."""
        if state == DELETED:
            return {"DeleteRequest": {"Key": _key(number)}}
        group = state if self._tables % 2 else str(number)
        return {"PutRequest": {"Item": _key(number) | {"state": {"S": state}, "g": {"S": group}}}}

    async def _add_index(self) -> None:
        update = {
            "AttributeDefinitions": [_GROUP],
            "GlobalSecondaryIndexUpdates": [{"Create": _index("late")}],
        }
        await self._send("UpdateTable", {"TableName": self._table, **update})

    async def _split(self) -> None:
        """Split the new partition again and again, or the old one."""
        rng = self.context.rng
        for number in sorted(rng.sample(range(1, ITEMS), rng.randint(1, 3)), reverse=rng.random() < 0.5):
            await self.sender.control("c0", "split", {"table": self._table, "key": _key(number)}, SPLIT_MAX_S)

    # Checks

    async def _is_read(self) -> bool:
        return await self._scan({"ConsistentRead": True}) is not None

    async def _differences(self) -> list[str]:
        """Check the items of the table, and return how its indexes still differ from it."""
        items = await self._scan({"ConsistentRead": True})
        described = await self._send("DescribeTable", {"TableName": self._table})
        if items is None or not isinstance(described, Done):
            return [f"{self._table} is not read"]
        states = dict.fromkeys(range(ITEMS), DELETED) | dict(items)
        wrong = states.items() - self._doubtful - self._acknowledged.items()
        if wrong or len(dict(items)) != len(items):
            self.violations.append(f"{self._table} has {items}, and {self._acknowledged} were acknowledged")
        for index in described.answer["Table"].get("GlobalSecondaryIndexes", ()):
            name, status = index["IndexName"], index["IndexStatus"]
            entries = await self._scan({"IndexName": name}) if status == "ACTIVE" else None
            if entries != items:
                return [f"{self._table} has {items}, and its {status} index {name} has {entries}"]
        return []

    async def _scan(self, options: dict[str, Any]) -> list[tuple[int, str]] | None:
        outcome = await self._send("Scan", {"TableName": self._table, **options})
        if not isinstance(outcome, Done):
            return None
        return sorted(
            (int(item["n"]["N"]), item["state"]["S"]) for item in outcome.answer["Items"]
        )  # one page

    async def _send(self, operation: str, parameters: dict[str, Any]) -> Outcome:
        while not (nodes := self.context.live()):
            await self.context.sleep(POLL_S)
        return await self.ask("c0", self.context.rng.choice(nodes), operation, parameters, PATIENCES_S[-1])

    async def _insist(self, operation: str, parameters: dict[str, Any], repeated: str) -> None:
        """Repeat a request until it is done, or refused with the code that says that it was done before."""
        while not isinstance(outcome := await self._send(operation, parameters), Done):
            if outcome == Refused(repeated):
                return
            await self.context.sleep(POLL_S)


def _key(number: int) -> dict[str, Any]:
    return {"p": {"S": "shelf"}, "n": {"N": str(number)}}


def _index(name: str) -> dict[str, Any]:
    return {
        "IndexName": name,
        "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
