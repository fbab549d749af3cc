"""The background workload: clients that never stop writing must not starve background work (`trinamo.world.turns`).

One table has a GSI, TTL, a full stream and a full history. After the faults, clients write on until each kind of work has dealt
with the items that were written before them.
"""

from collections.abc import Awaitable, Callable
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, Done, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

TABLE: Final = "busy"
INDEX: Final = "by-group"
PADDING: Final = 200
WRITERS: Final = 3
WRITE_PAUSE_S: Final = 0.05
CHECK_S: Final = 0.5
STARVED_S: Final = 20.0  # each kind needs about two seconds, and more after a change of the leader
KEPT: Final = "kept"
EXPIRED: Final = "expired"

_DECLARATION: Final = declare(TABLE, "k") | {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("k", "group")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": INDEX,
            "KeySchema": [{"AttributeName": "group", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "KEYS_ONLY"},
        }
    ],
    "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
}


class Background(Workload):
    """Items that expire at once, and two marked items whose fate shows the progress of background work."""

    tables: ClassVar = (_DECLARATION,)
    needs_whole_cluster = True
    needs_steady_clock = True
    feed_bytes = 4_000
    history_bytes = 12_000
    takes_turns: ClassVar = False

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._written = 0
        self._first_restorable_at = 0.0

    async def prepare(self) -> None:
        time_to_live = {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "at"}}
        recovery = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
        await self._send("UpdateContinuousBackups", recovery)
        request = {"TableName": TABLE, **time_to_live}  # a second one would be refused
        await self.ask("setup", self.context.live()[0], "UpdateTimeToLive", request, PATIENCES_S[-1])

    async def _send(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        return await self.sender.send_until_done(operation, {"TableName": TABLE, **parameters})

    def _item(self, key: str, *, expires: bool = True) -> dict[str, Any]:
        expiry = {"at": {"N": str(int(self.context.wall()) - 60)}} if expires else {}
        return {"k": {"S": key}, "group": {"S": key}, "padding": {"S": "x" * PADDING}, **expiry}

    async def act(self, client: str, node: NodeId) -> None:
        await self._put(client, node)

    async def _put(self, client: str, node: NodeId) -> bool:
        self._written += 1
        request = {"TableName": TABLE, "Item": self._item(f"k{self._written}")}
        return isinstance(await self.ask(client, node, "PutItem", request), Done)

    async def responds(self) -> None:
        for node in self.context.live():
            await self.until(lambda: self._put("recovery", node))  # noqa: B023  # awaited at once

    async def check(self) -> list[str]:
        await self._send("PutItem", {"Item": self._item(KEPT, expires=False)})
        await self._send("PutItem", {"Item": self._item(EXPIRED)})
        self._first_restorable_at = await self._restorable_at()
        unfinished: dict[str, Callable[[], Awaitable[bool]]] = {
            "the GSI": self._is_indexed,
            "TTL": self._is_expired,
            "the trimming of the stream": self._is_stream_trimmed,
            "the trimming of the history": self._is_history_trimmed,
        }
        async with trio.open_nursery() as nursery:
            for number in range(WRITERS):
                nursery.start_soon(self._write_steadily, f"w{number}")
            starved_at = self.context.now() + STARVED_S
            while unfinished and self.context.now() < starved_at:
                await self.context.sleep(CHECK_S)
                unfinished = {work: is_done for work, is_done in unfinished.items() if not await is_done()}
            nursery.cancel_scope.cancel()
        return [f"{work} starves while clients write" for work in unfinished]

    async def _write_steadily(self, client: str) -> None:
        with self.context.rng.for_task(client):
            while True:
                await self._put(client, self.context.rng.choice(self.context.live()))
                await self.context.sleep(WRITE_PAUSE_S)

    async def _is_indexed(self) -> bool:
        query = {
            "IndexName": INDEX,
            "KeyConditionExpression": "#group = :group",
            "ExpressionAttributeNames": {"#group": "group"},
            "ExpressionAttributeValues": {":group": {"S": KEPT}},
        }
        return bool((await self._send("Query", query))["Items"])

    async def _is_expired(self) -> bool:
        found = await self._send("GetItem", {"Key": {"k": {"S": EXPIRED}}, "ConsistentRead": True})
        return "Item" not in found

    async def _is_stream_trimmed(self) -> bool:
        reader = StreamReader(self.sender, TABLE)
        is_read = await reader.read_all(self.context.live()[0])  # it fails if a trim overtakes it
        return is_read and all(each["dynamodb"]["Keys"]["k"]["S"] != KEPT for each in reader.in_order())

    async def _is_history_trimmed(self) -> bool:
        return await self._restorable_at() > self._first_restorable_at

    async def _restorable_at(self) -> float:
        backups = (await self._send("DescribeContinuousBackups", {}))["ContinuousBackupsDescription"]
        return float(backups["PointInTimeRecoveryDescription"]["EarliestRestorableDateTime"])
