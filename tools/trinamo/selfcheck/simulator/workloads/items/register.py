"""The register workload: clients put, put on a condition, delete and read a few items.

The history of each key must be linearizable (`trinamo.selfcheck.simulator.checks.checker`).

A key with several writes of unknown outcome is no longer used. Each of them may take effect at any later moment, so the
checker would have to try more and more orders.
"""

from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.checker import violations
from trinamo.selfcheck.simulator.checks.history import Kind, Operation, OperationHistory
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    ConditionFailed,
    Done,
    Outcome,
    Refused,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "registers"
TABLE_DECLARATION: Final = declare(TABLE, "k")
_KINDS: Final = (
    Kind.PUT,
    Kind.PUT,
    Kind.PUT_IF_ABSENT,
    Kind.PUT_IF_ABSENT,
    Kind.DELETE,
    Kind.GET,
    Kind.GET,
    Kind.GET,
)


class Register(Workload):
    """Items that are put, deleted and read, and their history."""

    tables: ClassVar = (TABLE_DECLARATION,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.history = OperationHistory()
        self.keys = Keys("k", context.keys)
        self.written: set[tuple[str, str]] = set()
        """All keys and values that some request wrote."""
        self._values = 0

    async def act(self, client: str, node: NodeId) -> None:
        draw = self.context.rng.choice
        await self._ask(client, node, draw(_KINDS), draw(self.keys.used), draw(PATIENCES_S))

    async def responds(self) -> None:
        for node in self.context.live():
            for key in list(self.keys.used):
                for kind in (Kind.PUT, Kind.GET):
                    while (await self._ask("recovery", node, kind, key)).returned is None:
                        await self.context.sleep(POLL_S)

    async def check(self) -> list[str]:
        return [*self.violations, *map(str, violations(self.history))]

    async def _ask(
        self, client: str, node: NodeId, kind: Kind, key: str, patience_s: float = PATIENCES_S[-1]
    ) -> Operation:
        """Send one request, and record its outcome."""
        value = None
        if kind in (Kind.PUT, Kind.PUT_IF_ABSENT):
            self._values += 1
            value = f"v{self._values}"
            self.written.add((key, value))
        operation = self.history.invoke(client, kind, key, value)
        outcome = await self.send(operation, node, patience_s)
        self._conclude(operation, outcome)
        return operation

    async def send(self, operation: Operation, node: NodeId, patience_s: float) -> Outcome:
        """Send the request of an operation."""
        return await self.sender.ask(operation.client, node, *request_of(operation), patience_s)

    def _conclude(self, operation: Operation, outcome: Outcome) -> None:
        match outcome:
            case Done(answer):
                self.history.complete(operation, seen=_seen(answer))
            case ConditionFailed():
                self.history.complete(operation, met=False)
            case Refused():
                self.history.discard(operation)
            case Unknown() if operation.kind is not Kind.GET:
                self.keys.on_unknown_outcome(operation.key)
            case Unknown():
                pass  # a read without an answer has no effect


def request_of(operation: Operation) -> tuple[str, dict[str, Any]]:
    """Return the name and the parameters of an operation's request."""
    key = {"k": {"S": operation.key}}
    match operation.kind:
        case Kind.GET:
            return "GetItem", {"TableName": TABLE, "Key": key, "ConsistentRead": True}
        case Kind.DELETE:
            return "DeleteItem", {"TableName": TABLE, "Key": key}
        case Kind.PUT:
            return "PutItem", {"TableName": TABLE, "Item": _item(operation)}
        case Kind.PUT_IF_ABSENT:
            condition = "attribute_not_exists(k)"
            return "PutItem", {"TableName": TABLE, "Item": _item(operation), "ConditionExpression": condition}


def _item(operation: Operation) -> dict[str, Any]:
    return {"k": {"S": operation.key}, "v": {"S": operation.value}}


def _seen(answer: dict[str, Any]) -> str | None:
    item = answer.get("Item")
    if item is None:
        return None
    seen: str = item["v"]["S"]
    return seen
