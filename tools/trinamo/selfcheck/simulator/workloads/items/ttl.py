"""The ttl workload: items expire soon, late or never, or are given more time, and a stream records who deleted them.

1. No item is deleted before it expires, by the wall clock of any node. Items without an expiry, or with a later one, stay.
2. After all faults, every expired item is deleted.
3. The stream has one record of each such deletion, which names the service, and no other such record.
"""

import math
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    ConditionFailed,
    Done,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "expiring"
SOON_MEAN_S: Final = 3.0
LATE_S: Final = 100_000
LAST_MOMENT_S: Final = 2.0
GONE_WITHIN_S: Final = 25.0
_KEPT: Final = ("never", "late", "text", "milliseconds")


@attrs.define(eq=False)
class ExpiringItem:
    """An item that is put once, and when it expires."""

    key: str
    at: float | None
    """By the wall clock; None for never."""
    answered: bool = False
    is_rejected: bool = False
    removed: int = 0
    """The number of clients' deletes that were not rejected."""
    doubtful: bool = False
    """True if it is unknown whether it was given more time."""
    requested_at: float = math.inf
    """The expiry in the last update."""


class Ttl(Workload):
    """Items that expire."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
        },
    )

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.items: list[ExpiringItem] = []

    async def setup(self) -> None:
        await super().setup()
        specification = {"Enabled": True, "AttributeName": "at"}
        request = {"TableName": TABLE, "TimeToLiveSpecification": specification}
        await self.ask("setup", self.context.live()[0], "UpdateTimeToLive", request, PATIENCES_S[-1])

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        choice = rng.random()
        if choice < 0.5 or not self.items:
            await self._put(client, node)
        elif choice < 0.7:
            await self._look(client, node, rng.choice(self.items))
        elif choice < 0.8:
            await self._prolong(client, node, rng.choice(self.items[-10:]))
        elif choice < 0.9:
            await self._prolong_at_last_moment(client, node)
        else:
            await self._delete(client, node, rng.choice(self.items[-10:]))

    async def _put(self, client: str, node: NodeId) -> None:
        context = self.context
        kind = context.rng.choice(("soon", "soon", "soon", *_KEPT))
        key = f"{kind}{len(self.items)}"
        soon = int(context.wall() + context.rng.expovariate(1 / SOON_MEAN_S))
        times: dict[str, dict[str, str] | None] = {
            "soon": {"N": str(soon)},
            "late": {"N": str(soon + LATE_S)},
            "milliseconds": {"N": str(soon * 1000)},
            "text": {"S": str(soon)},
            "never": None,
        }
        at = times[kind]
        item = ExpiringItem(key, soon if kind == "soon" else None)
        self.items.append(item)
        put: dict[str, Any] = {"k": {"S": key}} | ({} if at is None else {"at": at})
        outcome = await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": put})
        item.answered = isinstance(outcome, Done)
        item.is_rejected = isinstance(outcome, Refused)

    async def _look(self, client: str, node: NodeId, item: ExpiringItem) -> None:
        if not item.answered or item.removed:
            return
        request = {"TableName": TABLE, "Key": {"k": {"S": item.key}}, "ConsistentRead": True}
        outcome = await self.ask(client, node, "GetItem", request)
        if isinstance(outcome, Done) and "Item" not in outcome.answer and self._must_be_there(item):
            self.violations.append(f"{item} was missing at {self.context.wall()}")

    def _must_be_there(self, item: ExpiringItem) -> bool:
        if not item.answered or item.removed:
            return False
        if item.at is None:
            return True
        earliest = min(item.at, item.requested_at) if item.doubtful else item.at
        return earliest > self.context.wall() + self.context.wall_error_s

    async def _prolong_at_last_moment(self, client: str, node: NodeId) -> None:
        """Give the next item that expires more time at about the moment at which it expires."""
        rng, wall = self.context.rng, self.context.wall()
        next_ones = [
            each for each in self.items if each.at is not None and wall < each.at < wall + LAST_MOMENT_S
        ]
        if next_ones:
            item = rng.choice(next_ones)
            assert item.at is not None, "it was chosen by that"
            await self.context.sleep(max(0.0, item.at - wall + rng.uniform(-0.3, 0.3)))
            await self._prolong(client, node, item)

    async def _prolong(self, client: str, node: NodeId, item: ExpiringItem) -> None:
        """Give an item more time, a little or a lot, if it still exists."""
        if item.at is None or not item.answered or item.removed or item.doubtful:
            return
        late = self.context.rng.random() < 0.5
        more = LATE_S if late else 1 + self.context.rng.expovariate(1 / SOON_MEAN_S)
        at = int(self.context.wall() + more)
        request = {
            "TableName": TABLE,
            "Key": {"k": {"S": item.key}},
            "UpdateExpression": "SET #at = :at",
            "ConditionExpression": "attribute_exists(k)",
            "ExpressionAttributeNames": {"#at": "at"},
            "ExpressionAttributeValues": {":at": {"N": str(at)}},
        }
        item.doubtful, item.requested_at = True, at
        outcome = await self.ask(client, node, "UpdateItem", request)
        if isinstance(outcome, Done):
            item.at, item.doubtful = None if late else at, False
        elif not isinstance(outcome, Unknown):
            item.doubtful = False
        if isinstance(outcome, ConditionFailed) and self._must_be_there(item):
            self.violations.append(f"{item} was missing at {self.context.wall()}, for an update")

    async def _delete(self, client: str, node: NodeId, item: ExpiringItem) -> None:
        item.removed += 1
        request = {"TableName": TABLE, "Key": {"k": {"S": item.key}}}
        if isinstance(await self.ask(client, node, "DeleteItem", request), Refused):
            item.removed -= 1

    async def responds(self) -> None:
        for node in self.context.live():

            async def answered(node: NodeId = node) -> bool:
                request = {"TableName": TABLE, "Item": {"k": {"S": "probe"}}}
                return isinstance(await self.ask("recovery", node, "PutItem", request, PATIENCES_S[-1]), Done)

            await self.until(answered)

    async def check(self) -> list[str]:
        begin = self.context.now()
        while wrong := await self._wrong():
            if self.context.now() - begin > GONE_WITHIN_S:
                break
            await self.context.sleep(5 * POLL_S)
        return [*self.violations, *wrong]

    async def _wrong(self) -> list[str]:
        node = self.context.live()[0]
        # The time of the scan: reading the stream may take half a minute.
        wall, error = self.context.wall(), self.context.wall_error_s
        held = await self._held(node)
        reader = StreamReader(self.sender, TABLE)
        if held is None or not await reader.read_all(node):
            return [f"{node} does not respond"]
        wrong = [
            f"{item} has expired, but still existed at {wall}"
            for item in self.items
            if item.at is not None and not item.doubtful and item.key in held and item.at < wall - error - 5
        ]
        wrong += [
            f"{item} was missing at {wall}"
            for item in self.items
            if self._must_be_there(item) and item.key not in held
        ]
        wrong += [
            f"{item} was rejected, but exists" for item in self.items if item.is_rejected and item.key in held
        ]
        return wrong + self._misnamed(reader, held)

    def _misnamed(self, reader: StreamReader, held: set[str]) -> list[str]:
        """Return what the stream says wrongly about deletions."""
        items = {item.key: item for item in self.items}
        went: list[str] = []
        removed: list[str] = []
        for record in reader.in_order():
            if record["eventName"] == "REMOVE":
                key = record["dynamodb"]["Keys"]["k"]["S"]
                (went if "userIdentity" in record else removed).append(key)
        wrong = [f"{key} expired twice" for key in set(went) if went.count(key) > 1]
        wrong += [
            f"{key} expired, but had no expiry time"
            for key in went
            if items[key].at is None and not items[key].doubtful
        ]
        wrong += [
            f"the stream shows that a user deleted {key}, but none did"
            for key in removed
            if not items[key].removed
        ]
        wrong += [
            f"{item.key} is missing, but the stream does not show its deletion"
            for item in self.items
            if item.answered and item.key not in held and item.key not in (*went, *removed)
        ]
        return wrong

    async def _held(self, node: NodeId) -> set[str] | None:
        held: set[str] = set()
        request: dict[str, Any] = {"TableName": TABLE, "ConsistentRead": True}
        while True:
            outcome = await self.sender.ask("recovery", node, "Scan", request, PATIENCES_S[-1])
            if not isinstance(outcome, Done):
                return None
            held |= {item["k"]["S"] for item in outcome.answer["Items"]}
            if "LastEvaluatedKey" not in outcome.answer:
                return held
            request["ExclusiveStartKey"] = outcome.answer["LastEvaluatedKey"]
