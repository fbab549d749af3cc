"""The append workload: clients append unique values to lists, and read them.

    SET l = list_append(l, :v), returning the new list        the same on the condition of a size        a strongly consistent read

Each request is a transaction on one item. `checks/anomalies.py` finds what no serial order in real time explains.
"""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.anomalies import Append as Appended
from trinamo.selfcheck.simulator.checks.anomalies import (
    Read,
    Step,
    Transaction,
    TransactionOutcome,
    anomalies,
)
from trinamo.selfcheck.simulator.workloads.keys import Keys
from trinamo.selfcheck.simulator.workloads.requests import (
    ConditionFailed,
    Done,
    Outcome,
    Refused,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "lists"
LONG: Final = 40  # elements; then another list is used, since each answer has the whole list
_ACTS: Final = ("append", "append", "append if", "read")


class Append(Workload):
    """Lists of unique values, and the transactions that made them."""

    tables: ClassVar = (declare(TABLE, "k"),)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.history: list[Transaction] = []
        self.keys = Keys("l", context.keys)
        self._sizes: dict[str, int] = {}
        """The length of each list when it was last read."""

    async def act(self, client: str, node: NodeId) -> None:
        draw = self.context.rng.choice
        await self._do(client, node, draw(_ACTS), draw(self.keys.used))

    async def responds(self) -> None:
        for node in self.context.live():
            for key in self.keys.used:
                await self.until(partial(self._does, node, "append", key))

    async def _does(self, node: NodeId, act: str, key: str) -> bool:
        return isinstance(await self._do("recovery", node, act, key), Done)

    async def check(self) -> list[str]:
        for key in self.keys.all_used:
            await self.until(partial(self._does, self.context.live()[0], "read", key))
        final = {
            step.key: step.seen for each in self.history for step in each.steps if isinstance(step, Read)
        }
        return [*self.violations, *map(str, anomalies(self.history, final=final))]

    async def _do(self, client: str, node: NodeId, act: str, key: str) -> Outcome:
        number = len(self.history)
        value, expected = f"v{number}", self._sizes.get(key, 0)
        steps: list[Step] = [] if act == "read" else [Appended(key, value)]
        transaction = Transaction(f"T{number}", self.sender.next_moment(), steps)
        self.history.append(transaction)
        if act == "read":
            request: dict[str, Any] = {"TableName": TABLE, "Key": {"k": {"S": key}}, "ConsistentRead": True}
            outcome = await self.ask(client, node, "GetItem", request)
        else:
            outcome = await self.ask(client, node, "UpdateItem", self._request(act, key, value, expected))
        transaction.returned = self.sender.next_moment()
        match outcome:
            case Done(answer):
                item = answer.get("Item") if act == "read" else answer["Attributes"]
                seen = elements_of(item)
                transaction.outcome, transaction.steps = (
                    TransactionOutcome.COMMITTED,
                    [*steps, Read(key, seen)],
                )
                self._sizes[key] = len(seen)
                if act == "append if" and len(seen) not in (1, expected + 1):
                    self.violations.append(f"{transaction} on the condition that there were {expected}")
                if len(seen) >= LONG:
                    self.keys.retire(key)
            case Refused():
                transaction.outcome = TransactionOutcome.ABORTED
            case ConditionFailed():
                transaction.outcome = TransactionOutcome.ABORTED
                self._sizes[key] = expected + 1  # another client appended first
        return outcome

    def _request(self, act: str, key: str, value: str, expected: int) -> dict[str, Any]:
        values: dict[str, Any] = {":v": {"L": [{"S": value}]}, ":none": {"L": []}}
        request: dict[str, Any] = {
            "TableName": TABLE,
            "Key": {"k": {"S": key}},
            "UpdateExpression": "SET l = list_append(if_not_exists(l, :none), :v)",
            "ReturnValues": "ALL_NEW",
        }
        if act == "append if":
            values[":n"] = {"N": str(expected)}
            request["ConditionExpression"] = "attribute_not_exists(l) OR size(l) = :n"
        return {**request, "ExpressionAttributeValues": values}


def elements_of(item: Mapping[str, Any] | None) -> tuple[str, ...]:
    """Return the elements of the list in an item; none if the item is missing."""
    values: Sequence[Mapping[str, str]] = [] if item is None else item["l"]["L"]
    return tuple([value["S"] for value in values])
