"""The scan workload: clients read many items page by page, while others write.

1. A Scan, whole or in segments, and a Query, forward or backward, show each item that existed during the whole read
   exactly once, and no item that did not exist at any moment of it.
2. Each item has a count that grows. A strongly consistent read shows a count that the item had during the read.
3. A Query shows its items in the order of their sort keys.
"""

from collections.abc import Iterable, Sequence
from functools import partial
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.lifetimes import Change, Lifetime, RangeRead
from trinamo.selfcheck.simulator.workloads.requests import (
    POLL_S,
    ConditionFailed,
    Done,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "things"
INITIAL: Final = 12  # so that the first reads already have several pages
THINGS_MAX: Final = 40
SEGMENTS_MAX: Final = 4
PAGE_MAX: Final = 7
PAGE_ATTEMPTS_MAX: Final = 8  # then a reader gives up
_ACTS: Final = ("put", "put", "delete", "count", "count", "count", "scan", "query", "segments")


@attrs.define(eq=False)
class Thing:
    """An item with its keys, and when it existed."""

    group: str
    number: int
    lifetime: Lifetime

    @property
    def name(self) -> str:
        return f"{self.group}/{self.number}"


class Scan(Workload):
    """Groups of items that are put, changed and deleted, and reads of many items."""

    tables: ClassVar = (declare(TABLE, "g", "n", "N"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.groups = [f"g{number}" for number in range(context.keys)]
        self.things: list[Thing] = []
        self.passages: list[tuple[str | None, RangeRead]] = []
        """The reads of each group, and of all."""
        self._numbers = 0

    async def setup(self) -> None:
        await super().setup()
        for number in range(INITIAL):
            await self._put("recovery", self.context.live()[0], self.groups[number % len(self.groups)])

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        match rng.choice(_ACTS):
            case "put" if len(self._there()) < THINGS_MAX:
                await self._put(client, node, rng.choice(self.groups))
            case "delete" if len(self._there()) > INITIAL:
                await self._delete(client, node, rng.choice(self._there()))
            case "scan":
                await self._scan(client, node)
            case "segments":
                await self._scan_segments(client, node)
            case "query":
                await self._query(client, node, rng.choice(self.groups))
            case _:
                there = self._there()
                if there:
                    await self._count(client, node, rng.choice(there))

    async def responds(self) -> None:
        for node in self.context.live():
            for group in self.groups:
                await self.until(partial(self._put, "recovery", node, group))
                await self.until(partial(self._query, "recovery", node, group))
            await self.until(partial(self._scan, "recovery", node))

    async def check(self) -> list[str]:
        for node in self.context.live():
            await self.until(partial(self._scan_segments, "recovery", node))
            for group in self.groups:
                await self.until(partial(self._query, "recovery", node, group))
        return [*self.violations, *self._violations()]

    def _violations(self) -> Iterable[str]:
        lifetimes = {thing.name: thing.lifetime for thing in self.things}
        of_group = {
            group: {thing.name: thing.lifetime for thing in self.things if thing.group == group}
            for group in self.groups
        }
        for group, passage in self.passages:
            yield from passage.violations(lifetimes if group is None else of_group[group])

    def _there(self) -> Sequence[Thing]:
        return [thing for thing in self.things if thing.lifetime.removal_sent is None]

    # Writes

    async def _put(self, client: str, node: NodeId, group: str) -> bool:
        self._numbers += 1
        thing = Thing(group, self._numbers, Lifetime(self.sender.next_moment()))
        self.things.append(thing)
        item = {**_key(thing), "c": {"N": "0"}, "padding": {"S": "." * self.context.rng.randrange(100)}}
        outcome = await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": item})
        match outcome:
            case Done():
                thing.lifetime.put_answered = self.sender.next_moment()
            case Refused():
                self.things.remove(thing)
        return isinstance(outcome, Done)

    async def _delete(self, client: str, node: NodeId, thing: Thing) -> None:
        """Delete an item that certainly exists: a late put could restore another one."""
        if thing.lifetime.put_answered is None:
            return
        sent = thing.lifetime.removal_sent = self.sender.next_moment()
        outcome = await self.ask(client, node, "DeleteItem", {"TableName": TABLE, "Key": _key(thing)})
        match outcome:
            case Done():
                thing.lifetime.removed(sent, self.sender.next_moment())
            case Refused():
                thing.lifetime.removal_sent = None

    async def _count(self, client: str, node: NodeId, thing: Thing) -> None:
        """Add one to an item's count, on the condition that it exists: else an update would restore a deleted item."""
        change = Change(self.sender.next_moment())
        thing.lifetime.changes.append(change)
        parameters = {
            "TableName": TABLE,
            "Key": _key(thing),
            "UpdateExpression": "ADD c :one",
            "ConditionExpression": "attribute_exists(c)",
            "ExpressionAttributeValues": {":one": {"N": "1"}},
        }
        outcome = await self.ask(client, node, "UpdateItem", parameters)
        if isinstance(outcome, Done):
            change.answered = self.sender.next_moment()
        elif isinstance(outcome, Refused | ConditionFailed):
            thing.lifetime.changes.remove(change)
        if isinstance(outcome, ConditionFailed) and thing.lifetime.throughout(
            change.sent, self.sender.next_moment()
        ):
            self.violations.append(f"a condition failed, but {thing.name} existed all the time")

    # Reads

    async def _scan(self, client: str, node: NodeId) -> bool:
        begin = self.sender.next_moment()
        items = await self._pages(client, node, "Scan", {})
        return self._note("a scan", None, begin, items)

    async def _scan_segments(self, client: str, node: NodeId) -> bool:
        total = self.context.rng.randint(1, SEGMENTS_MAX)
        begin = self.sender.next_moment()
        found: list[list[dict[str, Any]] | None] = []

        async def read(segment: int) -> None:
            found.append(
                await self._pages(client, node, "Scan", {"Segment": segment, "TotalSegments": total})
            )

        async with trio.open_nursery() as nursery:
            for segment in range(total):
                nursery.start_soon(read, segment)
        items = None if None in found else [item for some in found for item in some or []]
        return self._note(f"a scan in {total} segments", None, begin, items)

    async def _query(self, client: str, node: NodeId, group: str) -> bool:
        forward = self.context.rng.random() < 0.5
        parameters = {
            "KeyConditionExpression": "g = :g",
            "ExpressionAttributeValues": {":g": {"S": group}},
            "ScanIndexForward": forward,
        }
        begin = self.sender.next_moment()
        items = await self._pages(client, node, "Query", parameters)
        numbers = [int(item["n"]["N"]) for item in items or []]
        if numbers != sorted(numbers, reverse=not forward):
            self.violations.append(f"a query of {group} returned the order {numbers}")
        return self._note(f"a query of {group}", group, begin, items)

    def _note(self, what: str, group: str | None, begin: int, items: list[dict[str, Any]] | None) -> bool:
        if items is not None:
            shown = tuple((f"{item['g']['S']}/{item['n']['N']}", int(item["c"]["N"])) for item in items)
            self.passages.append((group, RangeRead(what, begin, self.sender.next_moment(), shown)))
        return items is not None

    async def _pages(
        self, client: str, node: NodeId, operation: str, parameters: dict[str, Any]
    ) -> list[dict[str, Any]] | None:
        """Return all items, reading each page from the first node that answers; None if no node does."""
        items: list[dict[str, Any]] = []
        page = {"TableName": TABLE, "ConsistentRead": True, **parameters}
        attempts = PAGE_ATTEMPTS_MAX
        while attempts:
            limit = self.context.rng.randint(1, PAGE_MAX)
            outcome = await self.ask(client, node, operation, {**page, "Limit": limit})
            if isinstance(outcome, Done):
                attempts = PAGE_ATTEMPTS_MAX
                items += outcome.answer["Items"]
                if "LastEvaluatedKey" not in outcome.answer:
                    return items
                page["ExclusiveStartKey"] = outcome.answer["LastEvaluatedKey"]
                continue
            attempts -= 1
            await self.context.sleep(POLL_S)
            node = self.context.rng.choice(self.context.live() or [node])  # any answer will do
        return None


def _key(thing: Thing) -> dict[str, Any]:
    return {"g": {"S": thing.group}, "n": {"N": str(thing.number)}}
