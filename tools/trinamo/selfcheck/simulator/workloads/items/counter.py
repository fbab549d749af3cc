"""The counter workload: increments by `ADD`, and increments on the condition that the value is still the one that was read.

1. An `ADD` returns the value that it made. No two return the same one. The value lies between the number of increments
   that were acknowledged before the request, and the number that were sent before its answer. The same holds for
   strongly consistent reads.
2. At the end a counter is the number of acknowledged increments, plus at most those of unknown outcome.
3. Exactly one conditional increment changes `v` to `v + 1`. So at the end each smaller value was changed by exactly one
   increment: an acknowledged one, or one of unknown outcome.
"""

from collections.abc import Iterable
from functools import partial
from typing import Any, ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import (
    ConditionFailed,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "counters"
_ACTS: Final = ("add", "add", "add", "swap", "swap", "swap", "read")


@attrs.define(eq=False)
class Increment:
    """One increment that may have been carried out, and when (`RequestSender.next_moment`)."""

    sent: int
    answered: int | None = None
    """The moment of its acknowledgement, if there was one."""
    value: int | None = None
    """The value that an `ADD` returned."""
    seen: int | None = None
    """The value in the condition of a conditional increment."""


@attrs.frozen
class Observation:
    """The result of a strongly consistent read."""

    sent: int
    answered: int
    value: int


@attrs.define(eq=False)
class CounterHistory:
    """The history of one counter."""

    key: str
    increments: list[Increment] = attrs.Factory(list)
    observations: list[Observation] = attrs.Factory(list)

    def violations(self) -> list[str]:
        """Return the violations in the history."""
        answered = [each for each in self.increments if each.answered is not None]
        found = [*self._out_of_bounds(), *_twice(each.value for each in answered if each.value is not None)]
        found += _twice(each.seen for each in answered if each.seen is not None)
        if self.observations and any(each.seen is not None for each in self.increments):
            found += self._unexplained(max(sight.value for sight in self.observations))
        return [f"counter {self.key}: {each}" for each in found]

    def _out_of_bounds(self) -> Iterable[str]:
        values = [
            (each.sent, each.answered, each.value, 1) for each in self.increments if each.value is not None
        ]
        values += [(sight.sent, sight.answered, sight.value, 0) for sight in self.observations]
        for sent, answered, value, own in values:
            assert answered is not None
            least = own + sum(each.answered is not None and each.answered < sent for each in self.increments)
            most = sum(each.sent < answered for each in self.increments)
            if not least <= value <= most:
                yield f"{value} was returned at {sent}..{answered}, where {least}..{most} was possible"

    def _unexplained(self, last: int) -> Iterable[str]:
        """Yield the values that changed although no increment can have changed them."""
        left = {each.seen for each in self.increments}
        for value in range(last):
            if value not in left:
                yield f"it is {last}, but no increment can have changed it from {value}"


def _twice(values: Iterable[int]) -> Iterable[str]:
    met: set[int] = set()
    for value in values:
        if value in met:
            yield f"two increments reported the same value {value}"
        met.add(value)


class Counter(Workload):
    """Counters of both kinds. A key begins with its kind."""

    tables: ClassVar = (declare(TABLE, "k"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.added = Keys("add", max(1, context.keys // 2))
        self.swapped = Keys("swap", max(1, context.keys - context.keys // 2))
        self.histories: dict[str, CounterHistory] = {}

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        match rng.choice(_ACTS):
            case "add":
                await self._add(client, node, rng.choice(self.added.used))
            case "swap":
                await self._swap(client, node, rng.choice(self.swapped.used))
            case _:
                await self._read(client, node, rng.choice([*self.added.used, *self.swapped.used]))

    async def responds(self) -> None:
        for node in self.context.live():
            for key in self.added.used:
                await self.until(partial(self._add, "recovery", node, key))
            for key in self.swapped.used:
                await self.until(partial(self._swap, "recovery", node, key))

    async def check(self) -> list[str]:
        for key in sorted(self.histories):
            sent = self.sender.next_moment()
            answer = await self.sender.send_until_done("GetItem", _get(key))
            self._history(key).observations.append(
                Observation(sent, self.sender.next_moment(), _value(answer.get("Item")))
            )
        return [*self.violations, *(fault for tale in self.histories.values() for fault in tale.violations())]

    def _history(self, key: str) -> CounterHistory:
        return self.histories.setdefault(key, CounterHistory(key))

    async def _add(self, client: str, node: NodeId, key: str) -> bool:
        parameters = {
            "TableName": TABLE,
            "Key": {"k": {"S": key}},
            "UpdateExpression": "ADD n :one",
            "ExpressionAttributeValues": {":one": {"N": "1"}},
            "ReturnValues": "UPDATED_NEW",
        }
        increment = Increment(self.sender.next_moment())
        outcome = await self._increment(client, node, key, increment, parameters, self.added)
        if isinstance(outcome, Done):
            increment.value = _value(outcome.answer["Attributes"])
        return isinstance(outcome, Done)

    async def _swap(self, client: str, node: NodeId, key: str) -> bool:
        """Read a counter, and increment it if it is unchanged."""
        seen = await self._read(client, node, key)
        if seen is None:
            return False
        parameters = {
            "TableName": TABLE,
            "Key": {"k": {"S": key}},
            "UpdateExpression": "SET n = :next",
            "ConditionExpression": "n = :seen" if seen else "attribute_not_exists(n)",
            "ExpressionAttributeValues": {":next": {"N": str(seen + 1)}}
            | ({":seen": {"N": str(seen)}} if seen else {}),
        }
        increment = Increment(self.sender.next_moment(), seen=seen)
        outcome = await self._increment(client, node, key, increment, parameters, self.swapped)
        if isinstance(outcome, ConditionFailed) and all(
            each.seen != seen for each in self._history(key).increments
        ):
            self.violations.append(
                f"counter {key}: a condition failed, but nothing has changed it from {seen}"
            )
        return isinstance(outcome, Done | ConditionFailed)

    async def _increment(
        self,
        client: str,
        node: NodeId,
        key: str,
        increment: Increment,
        parameters: dict[str, Any],
        keys: Keys,
    ) -> Outcome:
        increments = self._history(key).increments
        increments.append(increment)
        outcome = await self.ask(client, node, "UpdateItem", parameters)
        match outcome:
            case Done():
                increment.answered = self.sender.next_moment()
            case ConditionFailed() | Refused():
                increments.remove(increment)
            case _:
                keys.on_unknown_outcome(key)
        return outcome

    async def _read(self, client: str, node: NodeId, key: str) -> int | None:
        sent = self.sender.next_moment()
        outcome = await self.ask(client, node, "GetItem", _get(key))
        if not isinstance(outcome, Done):
            return None
        value = _value(outcome.answer.get("Item"))
        self._history(key).observations.append(Observation(sent, self.sender.next_moment(), value))
        return value


def _get(key: str) -> dict[str, Any]:
    return {"TableName": TABLE, "Key": {"k": {"S": key}}, "ConsistentRead": True}


def _value(attributes: dict[str, Any] | None) -> int:
    return 0 if attributes is None else int(attributes["n"]["N"])
