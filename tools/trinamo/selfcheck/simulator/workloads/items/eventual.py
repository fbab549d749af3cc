"""The eventual workload: counters that grow by one, with strongly and eventually consistent reads by all operations.

In settled mode (docs/design/routing.md):

1. A read of the table sees every increment that was acknowledged before the read was sent, and none that was sent after the read
   ended, whether it asked for consistency or not, by whatever operation.
2. A read of a global index sees no increment from the future. It also sees every acknowledged one, unless it took as long as
   the database may wait for the index. The latter is judged only after all faults: during faults a read need not wait.

In realistic mode strongly consistent reads promise the same. Other reads of the table miss only increments that were
acknowledged less than `STALE_MAX_S` before. After all faults, all ways of reading agree in both modes.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, Done, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "gauges"
INDEX: Final = "by-group"
INDEX_WAIT_S: Final = 1.8  # a read waits two seconds for its index, of a clock that may be fast
ROUNDS: Final = 6  # increments, each followed by a read, after all faults
STALE_MAX_S: Final = 5.0
"""In realistic mode. A replica answers for 2 s after it last heard a leader, and a deposed leader takes a while to notice."""
AGREED_WITHIN_S: Final = 20.0

_DECLARED: Final = declare(TABLE, "k")


@attrs.frozen
class Way:
    """A way of reading one gauge."""

    operation: str
    parameters: Callable[[str], dict[str, Any]]
    items: Callable[[dict[str, Any]], list[dict[str, Any]]]
    strong: bool = False
    indexed: bool = False


def _items(answer: dict[str, Any]) -> list[dict[str, Any]]:
    items: list[dict[str, Any]] = answer["Items"]
    return items


def _condition(name: str, key: str) -> dict[str, Any]:
    return {
        "KeyConditionExpression": f"{name} = :{name}",
        "ExpressionAttributeValues": {f":{name}": {"S": key}},
    }


WAYS: Final[Mapping[str, Way]] = {
    "get": Way(
        "GetItem",
        lambda key: {"TableName": TABLE, "Key": {"k": {"S": key}}},
        lambda answer: [answer["Item"]] if "Item" in answer else [],
    ),
    "strong get": Way(
        "GetItem",
        lambda key: {"TableName": TABLE, "Key": {"k": {"S": key}}, "ConsistentRead": True},
        lambda answer: [answer["Item"]] if "Item" in answer else [],
        strong=True,
    ),
    "batch": Way(
        "BatchGetItem",
        lambda key: {"RequestItems": {TABLE: {"Keys": [{"k": {"S": key}}]}}},
        lambda answer: list(answer["Responses"][TABLE]),
    ),
    "query": Way("Query", lambda key: {"TableName": TABLE, **_condition("k", key)}, _items),
    "scan": Way("Scan", lambda _: {"TableName": TABLE}, _items),
    "statement": Way(
        "ExecuteStatement",
        lambda key: {"Statement": f'SELECT * FROM "{TABLE}" WHERE k = ?', "Parameters": [{"S": key}]},
        _items,
    ),
    "index": Way(
        "Query",
        lambda key: {"TableName": TABLE, "IndexName": INDEX, **_condition("g", key)},
        _items,
        indexed=True,
    ),
}


@attrs.define(eq=False)
class Step:
    """An increment that may have been done."""

    sent: int
    answered: int | None = None
    answered_at: float = float("inf")
    """The time of its answer."""


@attrs.frozen
class Observation:
    """The value of a gauge in a read, which had to include all increments acknowledged before the time `fresh_until`."""

    way: str
    sent: int
    answered: int
    value: int
    fresh_until: float


@attrs.define(eq=False)
class Gauge:
    """The history of one gauge."""

    key: str
    steps: list[Step] = attrs.Factory(list)
    observations: list[Observation] = attrs.Factory(list)

    def violations(self) -> list[str]:
        """Return the violations in the history."""
        found: list[str] = []
        for sight in self.observations:
            least = sum(
                step.answered is not None
                and step.answered < sight.sent
                and step.answered_at <= sight.fresh_until
                for step in self.steps
            )
            most = sum(step.sent < sight.answered for step in self.steps)
            if not least <= sight.value <= most:
                found.append(
                    f"gauge {self.key}: {sight.way} showed {sight.value} at {sight.sent}..{sight.answered}, "
                    f"where {least} steps had been taken, and {most} were tried"
                )
        return found


class Eventual(Workload):
    """Counters, and all ways to read them."""

    judges_realistic: ClassVar = True
    tables: ClassVar = (
        {
            **_DECLARED,
            "AttributeDefinitions": [
                {"AttributeName": "k", "AttributeType": "S"},
                {"AttributeName": "g", "AttributeType": "S"},
            ],
            "GlobalSecondaryIndexes": [
                {
                    "IndexName": INDEX,
                    "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
        },
    )

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.keys = Keys("gauge", context.keys)
        self.gauges: dict[str, Gauge] = {}

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        key = rng.choice(self.keys.used)
        if rng.random() < 0.4:
            await self._step(client, node, key)
        else:
            await self._read(client, node, key, rng.choice(list(WAYS)))

    async def responds(self) -> None:
        for node in self.context.live():
            for key in list(self.keys.used):
                await self.until(partial(self._step, "recovery", node, key))
            for way in WAYS:
                await self.until(partial(self._answered, node, self.keys.used[0], way))

    async def check(self) -> list[str]:
        rng = self.context.rng
        for _ in range(ROUNDS):
            key = rng.choice(self.keys.used)
            await self.until(partial(self._step, "recovery", rng.choice(self.context.live()), key))
            way = rng.choice([way for way in WAYS if WAYS[way].indexed or self.context.settled])
            await self._read("recovery", rng.choice(self.context.live()), key, way, whole=True)
        wrong = [fault for gauge in self.gauges.values() for fault in gauge.violations()]
        return [*wrong, *await self._disagreements()]

    async def _disagreements(self) -> list[str]:
        begin = self.context.now()
        while True:
            found = [each for key in self.keys.used for each in await self._compared(key)]
            if not found or self.context.now() - begin > AGREED_WITHIN_S:
                return found
            await self.context.sleep(POLL_S)

    async def _compared(self, key: str) -> list[str]:
        """Compare the values of one gauge from all nodes and by all ways of reading."""
        seen = {
            (node, way): await self._read("recovery", node, key, way)
            for node in self.context.live()
            for way in WAYS
        }
        return [f"gauge {key} is seen as {seen}"] if len(set(seen.values())) > 1 else []

    def _gauge(self, key: str) -> Gauge:
        return self.gauges.setdefault(key, Gauge(key))

    async def _step(self, client: str, node: NodeId, key: str) -> bool:
        parameters = {
            "TableName": TABLE,
            "Key": {"k": {"S": key}},
            "UpdateExpression": "SET g = :g ADD n :one",
            "ExpressionAttributeValues": {":g": {"S": key}, ":one": {"N": "1"}},
        }
        step = Step(self.sender.next_moment())
        steps = self._gauge(key).steps
        steps.append(step)
        outcome = await self.ask(client, node, "UpdateItem", parameters)
        match outcome:
            case Done():
                step.answered, step.answered_at = self.sender.next_moment(), self.context.now()
            case Refused():
                steps.remove(step)
            case _:
                self.keys.on_unknown_outcome(key)
        return isinstance(outcome, Done)

    async def _answered(self, node: NodeId, key: str, way: str) -> bool:
        return await self._read("recovery", node, key, way) is not None

    async def _read(
        self, client: str, node: NodeId, key: str, name: str, *, whole: bool = False
    ) -> int | None:
        way = WAYS[name]
        sent, begin = self.sender.next_moment(), self.context.now()
        outcome = await self.ask(client, node, way.operation, way.parameters(key))
        if not isinstance(outcome, Done):
            return None
        fresh_until = begin if way.strong or self.context.settled else begin - STALE_MAX_S
        waited = self.context.now() - begin >= INDEX_WAIT_S
        if way.indexed and (waited or not whole or not self.context.settled):
            fresh_until = 0.0
        values = [int(item["n"]["N"]) for item in way.items(outcome.answer) if item["k"]["S"] == key]
        value = values[0] if values else 0
        self._gauge(key).observations.append(
            Observation(name, sent, self.sender.next_moment(), value, fresh_until)
        )
        return value
