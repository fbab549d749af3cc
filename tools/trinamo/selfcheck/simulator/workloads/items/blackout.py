"""The blackout workload: the machine of `trinamo dev --data DIR --durability os` loses power, and each node's log is cut at another place.

The last writes before a failure may be lost. The rules of the power workload hold, and the database stays consistent:

1. A transaction is in both of its tables, or in neither.
2. The GSI and the table's replica in another Region have exactly the items of the table.
3. The stream has exactly one record of each item.
"""

from collections import Counter
from collections.abc import Iterable
from typing import Any, ClassVar, Final

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.items.power import INDEX, INDEXED, TABLE, Power, put_of, scan_keys
from trinamo.selfcheck.simulator.workloads.requests import Done, RegionSenders, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.sim.names import REGION

RECEIPTS: Final = "receipts"
OTHER_REGION: Final = "eu-west-1"
CATCH_UP_S: Final = 10.0  # for the other Region to receive the last writes
BURST: Final = 8  # requests in a row, so that causes and their effects are within one tick of Raft
_PAIRED: Final = "paired-"  # begins the keys that transactions write
_STREAM: Final = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


class Blackout(Power):
    """Writes each key once. A transaction writes its key to two tables."""

    tables: ClassVar = ({**INDEXED, "StreamSpecification": _STREAM}, declare(RECEIPTS, "k"))
    has_one_machine: ClassVar = True

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._senders = RegionSenders(self.sender, [OTHER_REGION], TABLE)

    async def prepare(self) -> None:
        await self.until(self._add_region)

    async def _add_region(self) -> bool:
        described = await self._senders.send(OTHER_REGION, "DescribeTable")
        if isinstance(described, Done):
            return bool(described.answer["Table"]["TableStatus"] == "ACTIVE")
        await self._senders.send(
            REGION, "UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": OTHER_REGION}}]
        )
        return False

    async def act(self, client: str, node: NodeId) -> None:
        for _ in range(BURST // 2):
            await super().act(client, node)
            await self._transact(client, node)

    async def think(self) -> None:
        """Spread the budget of requests over a whole seed."""
        await self.context.sleep(self.context.rng.uniform(0, 6 * BURST * self.context.think_mean_s))
        await super().think()

    async def _transact(self, client: str, node: NodeId) -> bool:
        key, sent_at = _PAIRED + self._new_key(), self.context.now()
        request = {"TransactItems": [{"Put": put_of(key, table)} for table in (TABLE, RECEIPTS)]}
        return self._record([key], sent_at, await self.ask(client, node, "TransactWriteItems", request))

    async def check(self) -> list[str]:
        deadline = self.context.now() + CATCH_UP_S
        found = await self._find_inconsistencies()
        while found and self.context.now() < deadline:
            await self.context.sleep(1.0)
            found = await self._find_inconsistencies()
        return found + await super().check()

    async def _find_inconsistencies(self) -> list[str]:
        consistent: dict[str, Any] = {"TableName": TABLE, "ConsistentRead": True}
        stored = await scan_keys(self.sender, consistent)
        receipts = await scan_keys(self.sender, consistent | {"TableName": RECEIPTS})
        paired = {key for key in stored if key.startswith(_PAIRED)}
        found = [f"the transaction {key} is in only one table" for key in sorted(paired ^ receipts)]
        copies: dict[str, Iterable[str]] = {
            "the GSI": await scan_keys(self.sender, {"TableName": TABLE, "IndexName": INDEX}),
            "the other Region": await scan_keys(self._senders[OTHER_REGION], consistent),
            "the stream": await self._read_stream(),
        }
        for name, keys in copies.items():
            missing, surplus = Counter(stored) - Counter(keys), Counter(keys) - Counter(stored)
            if missing or surplus:
                found.append(
                    f"{name} differs from the table: it lacks {sorted(missing)}, and adds {sorted(surplus)}"
                )
        return found

    async def _read_stream(self) -> list[str]:
        reader = StreamReader(self.sender, TABLE)
        await self.until(lambda: reader.read_all(self.context.live()[0]))
        return [each["dynamodb"]["Keys"]["k"]["S"] for shard in reader.records.values() for each in shard]
