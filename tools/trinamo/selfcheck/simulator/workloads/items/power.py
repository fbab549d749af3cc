"""The power workload: one node loses the unsynced end of its log, in a cluster without fsync.

1. A write that was sent after the power failure and acknowledged is in the table at the end. Earlier writes may be lost.
2. A rejected write is not in the table.
3. A table whose creation was acknowledged exists, whenever it was created.

The table has a GSI and a stream, so that their workers meet lost entries. Their content is not checked, because it can differ
from the table after a loss (docs/design/raft.md, "What survives").
"""

import math
from collections.abc import Mapping
from functools import partial
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import (
    Done,
    Outcome,
    Refused,
    RequestSender,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "meters"
INDEX: Final = "by-value"
TABLES_MAX: Final = 3  # besides that one; each costs processor time until the end
_ACTS: Final = (*["put"] * 16, *["transact"] * 3, "create")
INDEXED: Final = {
    **declare(TABLE, "k"),
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("k", "v")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": INDEX,
            "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}


class Power(Workload):
    """Writes each key once."""

    tables: ClassVar[tuple[Mapping[str, Any], ...]] = (INDEXED,)
    needs_whole_cluster: ClassVar = True
    may_lose_writes: ClassVar = True

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._sent_at: dict[str, float] = {}  # of the acknowledged writes, by their keys
        self._rejected: set[str] = set()
        self._created: dict[str, bool] = {}  # whether it was acknowledged

    async def act(self, client: str, node: NodeId) -> None:
        act = self.context.rng.choice(_ACTS)
        if act == "transact":
            await self._transact(client, node)
        elif act == "create" and len(self._created) < TABLES_MAX:
            name = f"extra{len(self._created)}"
            self._created[name] = False
            outcome = await self.ask(client, node, "CreateTable", declare(name, "k"))
            self._created[name] = isinstance(outcome, Done)
        else:
            await self._put(client, node)

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(partial(self._put, "recovery", node))
            await self.until(partial(self._transact, "recovery", node))

    async def check(self) -> list[str]:
        failed_at = self.context.power_failed_at()
        after = -math.inf if failed_at is None else failed_at
        required = {key for key, sent_at in self._sent_at.items() if sent_at > after}
        stored = await scan_keys(self.sender, {"TableName": TABLE, "ConsistentRead": True})
        listed = await self.sender.send_until_done("ListTables", {})
        found = [f"the acknowledged write {key} is lost" for key in sorted(required - stored)]
        found += [f"the rejected write {key} is in the table" for key in sorted(self._rejected & stored)]
        for name, acknowledged in self._created.items():
            if acknowledged and name not in listed["TableNames"]:
                found.append(f"the table {name} is lost")
        return found

    async def _put(self, client: str, node: NodeId) -> bool:
        key, sent_at = self._new_key(), self.context.now()
        return self._record([key], sent_at, await self.ask(client, node, "PutItem", put_of(key)))

    async def _transact(self, client: str, node: NodeId) -> bool:
        keys, sent_at = [self._new_key(), self._new_key()], self.context.now()
        request = {"TransactItems": [{"Put": put_of(key)} for key in keys]}
        return self._record(keys, sent_at, await self.ask(client, node, "TransactWriteItems", request))

    def _new_key(self) -> str:
        return f"k{self.sender.next_moment()}"

    def _record(self, keys: list[str], sent_at: float, outcome: Outcome) -> bool:
        if isinstance(outcome, Done):
            self._sent_at.update(dict.fromkeys(keys, sent_at))
        elif isinstance(outcome, Refused):
            self._rejected.update(keys)
        return isinstance(outcome, Done)


def put_of(key: str, table: str = TABLE) -> dict[str, Any]:
    return {"TableName": table, "Item": {"k": {"S": key}, "v": {"S": key}}}


async def scan_keys(sender: RequestSender, request: dict[str, Any]) -> set[str]:
    keys: set[str] = set()
    while True:
        page = await sender.send_until_done("Scan", request)
        keys.update(item["k"]["S"] for item in page["Items"])
        if "LastEvaluatedKey" not in page:
            return keys
        request = request | {"ExclusiveStartKey": page["LastEvaluatedKey"]}
