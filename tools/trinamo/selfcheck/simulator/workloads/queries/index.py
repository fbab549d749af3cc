"""The index workload: the register workload, with a global index.

1. The index never shows an entry that no write made.
2. After all faults, it shows the items of its table, from every node.
3. In settled mode it shows an acknowledged write at once, on every node, unless that node reports that it has stopped waiting.
"""

from itertools import count
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.items.register import TABLE, TABLE_DECLARATION, Register
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, POLL_S, Done

INDEX: Final = "by-value"
READ_MEAN_S: Final = 0.3
PROBED_KEYS: Final = 8  # so that they are in several partitions
PROJECTED_WITHIN_S: Final = 15.0  # a read waits for its index for two seconds only


class Index(Register):
    """Registers, and an index of their values."""

    tables: ClassVar = (
        {
            **TABLE_DECLARATION,
            "AttributeDefinitions": [
                {"AttributeName": "k", "AttributeType": "S"},
                {"AttributeName": "v", "AttributeType": "S"},
            ],
            "GlobalSecondaryIndexes": [
                {
                    "IndexName": INDEX,
                    "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
        },
    )

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(self._watch, until)
        if self.context.settled:
            nursery.start_soon(self._probe, until)

    async def _probe(self, until: float) -> None:
        """Write items that no client writes, and look for each one in the index."""
        context, numbers = self.context, count()
        keys = [f"probed{next(numbers)}" for _ in range(PROBED_KEYS)]
        while context.now() < until:
            slot, value = context.rng.randrange(PROBED_KEYS), f"p{next(numbers)}"
            if not await self._put(keys[slot], value):
                keys[slot] = f"probed{next(numbers)}"  # the write may still take effect
            elif nodes := context.live():
                await self._look_for(context.rng.choice(nodes), keys[slot], value)
            await context.sleep(context.rng.expovariate(1 / READ_MEAN_S))

    async def _put(self, key: str, value: str) -> bool:
        nodes = self.context.live()
        if not nodes:
            return False
        self.written.add((key, value))
        put = {"TableName": TABLE, "Item": {"k": {"S": key}, "v": {"S": value}}}
        return isinstance(
            await self.sender.ask("prober", self.context.rng.choice(nodes), "PutItem", put), Done
        )

    async def _look_for(self, node: NodeId, key: str, value: str) -> None:
        condition = {"KeyConditionExpression": "v = :v", "ExpressionAttributeValues": {":v": {"S": value}}}
        timeouts = self.context.index_wait_timeouts()
        outcome = await self.sender.ask(
            "prober", node, "Query", {"TableName": TABLE, "IndexName": INDEX, **condition}
        )
        has_waited = self.context.index_wait_timeouts() == timeouts
        if isinstance(outcome, Done) and has_waited and not outcome.answer["Items"]:
            self.violations.append(f"from {node}, the index lacks the acknowledged write of {value} to {key}")

    async def _watch(self, until: float) -> None:
        """Read the index from time to time."""
        context = self.context
        while context.now() < until:
            nodes = context.live()
            if nodes:
                self._compare(await self._rows(context.rng.choice(nodes), INDEX))
            await context.sleep(context.rng.expovariate(1 / READ_MEAN_S))

    def _compare(self, rows: set[tuple[str, str]] | None) -> None:
        for row in sorted((rows or set()) - self.written):
            self.violations.append(f"the index shows {row}, which was never written")

    async def check(self) -> list[str]:
        wrong = await super().check()
        begin = self.context.now()
        while differences := await self._differences():
            if self.context.now() - begin > PROJECTED_WITHIN_S:
                return [*wrong, *differences]
            await self.context.sleep(POLL_S)
        return wrong

    async def _differences(self) -> list[str]:
        found: list[str] = []
        for node in self.context.live():
            table, index = await self._rows(node), await self._rows(node, INDEX)
            if table is None or table != index:
                found.append(f"from {node}, the table holds {table} and its index {index}")
        return found

    async def _rows(self, node: NodeId, index: str | None = None) -> set[tuple[str, str]] | None:
        """Return the keys and values in the index, or in the table by a strongly consistent read; None without an answer."""
        parameters: dict[str, Any] = {"TableName": TABLE}
        parameters |= {"ConsistentRead": True} if index is None else {"IndexName": index}
        outcome = await self.sender.ask("watcher", node, "Scan", parameters, PATIENCES_S[-1])
        if not isinstance(outcome, Done):
            return None
        return {(item["k"]["S"], item["v"]["S"]) for item in outcome.answer["Items"]}  # few keys: one page
