"""The writes workload: every item ends with its last acknowledged value, although the network holds frames for seconds.

A client writes a new item twice. As an SDK does, it repeats each write until that is acknowledged, and it does not time out.
So a first value that returns is a write that arrived after its 500 (docs/design/routing.md, rule 12).
"""

import math
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "writes"
FIRST, LAST = "new", "paid"
OPERATIONS: Final = ("PutItem", "PutItem", "BatchWriteItem", "TransactWriteItems")


def _request(operation: str, item: dict[str, Any]) -> dict[str, Any]:
    """Return the parameters with which one of `OPERATIONS` puts an item."""
    put = {"TableName": TABLE, "Item": item}
    match operation:
        case "BatchWriteItem":
            return {"RequestItems": {TABLE: [{"PutRequest": {"Item": item}}]}}
        case "TransactWriteItems":
            return {"TransactItems": [{"Put": put}]}
        case _:
            return put


class Writes(Workload):
    """Each key has one client, and is never written again after its last value."""

    tables: ClassVar = (declare(TABLE, "k"),)
    needs_whole_cluster: ClassVar = True
    judges_late_writes: ClassVar = True

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._keys: list[str] = []

    async def act(self, client: str, node: NodeId) -> None:
        key = f"k{len(self._keys)}"
        self._keys.append(key)
        for value in FIRST, LAST:
            while not await self._write(client, node, key, value):
                await super().think()
                node = self.context.rng.choice(self.context.live())

    async def think(self) -> None:
        """Spread the budget of requests over a whole seed."""
        await self.context.sleep(self.context.rng.uniform(0, 6 * self.context.think_mean_s))
        await super().think()

    async def _write(self, client: str, node: NodeId, key: str, value: str) -> bool:
        operation = self.context.rng.choice(OPERATIONS)
        request = _request(operation, {"k": {"S": key}, "v": {"S": value}})
        outcome = await self.ask(client, node, operation, request, math.inf)
        return isinstance(outcome, Done) and not outcome.answer.get("UnprocessedItems")

    async def responds(self) -> None:
        for node in self.context.live():
            await self.act("recovery", node)

    async def check(self) -> list[str]:
        stored = await self._scan()
        return [
            f"{key} was last acknowledged as {LAST}, but is {stored.get(key, 'missing')}"
            for key in self._keys
            if stored.get(key) != LAST
        ]

    async def _scan(self) -> dict[str, str]:
        stored: dict[str, str] = {}
        request: dict[str, Any] = {"TableName": TABLE, "ConsistentRead": True}
        while True:
            page = await self.sender.send_until_done("Scan", request)
            stored |= {item["k"]["S"]: item["v"]["S"] for item in page["Items"]}
            if "LastEvaluatedKey" not in page:
                return stored
            request = request | {"ExclusiveStartKey": page["LastEvaluatedKey"]}
