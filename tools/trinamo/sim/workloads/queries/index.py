"""The index workload: the register workload, with a global index.

1. The index never shows an entry that no write made.
2. After all faults, it shows the items of its table, from every node.
"""

from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.sim.workloads.items.register import TABLE, TABLE_DECLARATION, Register
from trinamo.sim.workloads.requests import PATIENCES_S, POLL_S, Done

INDEX: Final = "by-value"
READ_MEAN_S: Final = 0.3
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
