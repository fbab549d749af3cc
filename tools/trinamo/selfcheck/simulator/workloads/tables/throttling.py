"""The throttling workload: more requests than a provisioned table allows, and than one item of an on-demand table does.

1. In no span of time is more admitted than the rate and one burst, and one more burst for each change of the leader. A split
   gives a key range a new burst as well. Every request here costs what it reserves, so a lost debit excuses nothing.
2. A write that was throttled or left unprocessed has no effect, and one that was acknowledged has.
3. The usage of the cluster is the sum of ConsumedCapacity, plus at most the cost of requests whose answers were lost.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, ClassVar, Final, NamedTuple

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Outcome,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

RATED: Final = "rated"
HOT: Final = "hot"
READ_UNITS: Final = 4
WRITE_UNITS: Final = 8
PARTITION_LIMIT: Final = 12
TABLE_BURST_S: Final = 300
PARTITION_BURST_S: Final = 2
DEBT_MAX: Final = 4  # a transaction of two items is admitted with the last fraction of a unit
CLOCK_ERROR: Final = 1.05  # the clock of a node may run faster, and that of the creator of a table lag
SKEW_S: Final = 0.5
SCAN_UNITS_MAX: Final = 1_000

_ACTS: Final = ("put", "batch", "transact", "get", "add", "add", "add")
_COUNTER: Final = {"k": {"S": "counter"}}
_RATED_TABLE: Final = {
    **declare(RATED, "k"),
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in "kg"],
    "BillingMode": "PROVISIONED",
    "ProvisionedThroughput": {"ReadCapacityUnits": READ_UNITS, "WriteCapacityUnits": WRITE_UNITS},
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-g",
            "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
            "ProvisionedThroughput": {"ReadCapacityUnits": 1, "WriteCapacityUnits": 3},
        }
    ],
}


class Admission(NamedTuple):
    """Units that were admitted between two times, and the number of bursts that the limit had had at each."""

    sent: float
    answered: float
    units: float
    bursts_before: int
    bursts_after: int


def excess(admitted: Sequence[Admission], rate: float, burst_s: float, created: float) -> str | None:
    """Describe a span of time in which too much was admitted, if there is one. No burst is older than its table."""
    by_answer = sorted(admitted, key=lambda each: each.answered)
    for first in admitted:
        units = 0.0
        for last in (each for each in by_answer if each.sent >= first.sent):
            units += last.units
            changes = last.bursts_after - first.bursts_before
            bursts = [(first.sent, 1), (last.answered, changes)]
            saved_s = sum(count * min(burst_s, 1 + SKEW_S + at - created) for at, count in bursts)
            allowed = rate * CLOCK_ERROR * (last.answered - first.sent + saved_s) + DEBT_MAX * (1 + changes)
            if units > allowed:
                return (
                    f"{units:g} units were admitted from {first.sent:.3f} to {last.answered:.3f}, where {rate:g} per "
                    f"second and {1 + changes} bursts allow {allowed:.1f}"
                )
    return None


class Throttling(Workload):
    """Puts items with new keys in all ways, reads, and increments one counter."""

    tables: ClassVar = (_RATED_TABLE, declare(HOT, "k"))
    needs_whole_cluster: ClassVar = True
    needs_steady_clock: ClassVar = True
    partition_limit: ClassVar = PARTITION_LIMIT
    expected_errors: ClassVar = ("ProvisionedThroughputExceededException", "ThrottlingException")

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._created = 0.0
        self._admitted: dict[str, list[Admission]] = {"reads": [], "writes": [], "increments": []}
        self._written: dict[str, bool | None] = {}  # None: perhaps
        self._increments: Counter[bool | None] = Counter()
        self._reported = 0.0
        self._unreported_max = 0.0

    async def setup(self) -> None:
        self._created = self.context.now()
        await super().setup()

    async def act(self, client: str, node: NodeId) -> None:
        match self.context.rng.choice(_ACTS):
            case "get":
                await self._get(client, node)
            case "add":
                await self._add(client, node)
            case how:
                await self._put(client, node, how)

    async def _get(self, client: str, node: NodeId) -> bool:
        request = {"TableName": RATED, "Key": _COUNTER, "ConsistentRead": True}
        return isinstance(await self._send(client, node, "GetItem", request, "reads", 1), Done)

    async def _add(self, client: str, node: NodeId) -> bool:
        add = {"UpdateExpression": "ADD v :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        request = {"TableName": HOT, "Key": _COUNTER, **add}
        outcome = await self._send(client, node, "UpdateItem", request, "increments", 1)
        self._increments[_was_done(outcome)] += 1
        return isinstance(outcome, Done)

    async def _put(self, client: str, node: NodeId, how: str) -> bool:
        keys = [
            f"k{len(self._written) + number}" for number in range({"put": 1, "transact": 2, "batch": 3}[how])
        ]
        self._written |= dict.fromkeys(keys)
        items = [
            {"k": {"S": key}} | ({"g": {"S": key}} if self.context.rng.random() < 0.4 else {}) for key in keys
        ]
        request: dict[str, Any]
        if how == "put":
            operation, request = "PutItem", {"TableName": RATED, "Item": items[0]}
        elif how == "batch":
            puts = [{"PutRequest": {"Item": item}} for item in items]
            operation, request = "BatchWriteItem", {"RequestItems": {RATED: puts}}
        else:
            actions = [{"Put": {"TableName": RATED, "Item": item}} for item in items]
            operation, request = (
                "TransactWriteItems",
                {"TransactItems": actions, "ClientRequestToken": keys[0]},
            )
        outcome = await self._send(client, node, operation, request, "writes", 3 * len(keys))
        self._written |= dict.fromkeys(keys, _was_done(outcome))
        for left in (
            outcome.answer.get("UnprocessedItems", {}).get(RATED, ()) if isinstance(outcome, Done) else ()
        ):
            self._written[left["PutRequest"]["Item"]["k"]["S"]] = False
        return isinstance(outcome, Done)

    async def _send(
        self,
        client: str,
        node: NodeId,
        operation: str,
        request: dict[str, Any],
        limit: str | None,
        cost_max: float,
    ) -> Outcome:
        """Send a request, and record what it has consumed, also under a `limit`."""
        sent, bursts = self.context.now(), self._bursts(limit)
        patience_s = PATIENCES_S[-1] if client == "recovery" else 0.0
        outcome = await self.ask(
            client, node, operation, request | {"ReturnConsumedCapacity": "INDEXES"}, patience_s
        )
        if isinstance(outcome, Done):
            consumed = outcome.answer["ConsumedCapacity"]
            [consumed] = consumed if isinstance(consumed, list) else [consumed]
            self._reported += consumed["CapacityUnits"]
            is_replay = "ReadCapacityUnits" in consumed  # the router has sent the transaction again
            if limit is not None and not is_replay:
                units = consumed["Table"]["CapacityUnits"]
                self._admitted[limit].append(
                    Admission(sent, self.context.now(), units, bursts, self._bursts(limit))
                )
        elif isinstance(outcome, Unknown):
            self._unreported_max += cost_max
        return outcome

    def _bursts(self, limit: str | None) -> int:
        leaders, partitions = self.context.leaders_and_partitions(HOT if limit == "increments" else RATED)
        return leaders + partitions if limit == "increments" else leaders

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(lambda: self._get("recovery", node))  # noqa: B023  # awaited at once
            await self.until(lambda: self._add("recovery", node))  # noqa: B023
            await self.until(lambda: self._put("recovery", node, "put"))  # noqa: B023

    async def check(self) -> list[str]:
        found = [*self._lost_or_invented(await self._scan(RATED)), *self._miscounted(await self._scan(HOT))]
        limits = (
            ("reads", READ_UNITS, TABLE_BURST_S, self._created),
            ("writes", WRITE_UNITS, TABLE_BURST_S, self._created),
            ("increments", PARTITION_LIMIT, PARTITION_BURST_S, self._created - PARTITION_BURST_S),
        )
        for name, *limit in limits:
            if (described := excess(self._admitted[name], *limit)) is not None:
                found.append(f"{name}: {described}")
        used = self.context.units_used()
        if not self._reported <= used <= self._reported + self._unreported_max:
            found.append(
                f"the usage is {used:g} units, but ConsumedCapacity was {self._reported:g}, and lost responses "
                f"consumed at most {self._unreported_max:g}"
            )
        return found

    async def _scan(self, table: str) -> list[dict[str, Any]]:
        items: list[dict[str, Any]] = []
        request: dict[str, Any] = {"TableName": table, "ConsistentRead": True}
        while True:
            outcome = await self._send(
                "recovery", self.context.live()[0], "Scan", request, None, SCAN_UNITS_MAX
            )
            if not isinstance(outcome, Done):
                await self.context.sleep(POLL_S)
                continue
            items += outcome.answer["Items"]
            if "LastEvaluatedKey" not in outcome.answer:
                return items
            request["ExclusiveStartKey"] = outcome.answer["LastEvaluatedKey"]

    def _lost_or_invented(self, items: Sequence[dict[str, Any]]) -> Iterator[str]:
        present = {item["k"]["S"] for item in items}
        for key, written in self._written.items():
            if written is not None and written != (key in present):
                yield (
                    f"{key} was acknowledged, but is missing"
                    if written
                    else f"{key} was rejected, but exists"
                )

    def _miscounted(self, items: Sequence[dict[str, Any]]) -> Iterator[str]:
        value, least = sum(int(item["v"]["N"]) for item in items), self._increments[True]
        if not least <= value <= least + self._increments[None]:
            yield f"the counter is {value}, after {least} increments and {self._increments[None]} of unknown outcome"


def _was_done(outcome: Outcome) -> bool | None:
    return None if isinstance(outcome, Unknown) else isinstance(outcome, Done)
