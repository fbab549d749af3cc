"""The stream workload with a small `--stream-bytes`, which a busy table and a quiet table share.

1. An acknowledged write is missing from its stream only if it and the newer writes of both tables exceed a node's share.
2. The streams keep no more than all nodes may.
"""

import math
from typing import ClassVar, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import POLL_S, Done, Refused, WorkloadContext
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare

BUSY: Final = "documents"
QUIET: Final = "orders"
QUIET_RATE: Final = 0.05
PADDING: Final = {BUSY: 1_000, QUIET: 0}
OVERHEAD_MAX: Final = 200  # bytes of a record besides the padding of its two images
FEED_BYTES: Final = 24_000
HALF_FULL: Final = 7  # so many records of the busy table take a little more than half of that
TRIM_S: Final = 2.0  # nodes check the bound once a second

_STREAM: Final = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}


@attrs.define
class _Write:
    table: str
    sent_at: float
    ended_at: float = math.inf
    """It had no effect after this moment."""
    is_acknowledged: bool = False

    @property
    def size_max(self) -> int:
        return 2 * PADDING[self.table] + OVERHEAD_MAX


class FullStreams(Workload):
    """Numbered writes to two tables, and what their streams keep of them."""

    tables: ClassVar = (declare(BUSY, "k") | _STREAM, declare(QUIET, "k") | _STREAM)
    needs_whole_cluster = True
    needs_steady_clock = True
    feed_bytes = FEED_BYTES

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self._writes: list[_Write] = []

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        table = QUIET if rng.random() < QUIET_RATE else BUSY
        await self._put(client, node, table, rng.randrange(self.context.keys))

    async def _put(self, client: str, node: NodeId, table: str, key: int, patience_s: float = 0.0) -> bool:
        item = {"k": {"S": f"k{key}"}, "n": {"N": str(len(self._writes))}, "p": {"S": "x" * PADDING[table]}}
        write = _Write(table, self.context.now())
        self._writes.append(write)
        outcome = await self.ask(client, node, "PutItem", {"TableName": table, "Item": item}, patience_s)
        if isinstance(outcome, Done | Refused):
            write.ended_at = self.context.now()
        write.is_acknowledged = isinstance(outcome, Done)
        return write.is_acknowledged

    async def responds(self) -> None:
        for node in self.context.live():
            for table in BUSY, QUIET:
                await self.until(lambda: self._put("recovery", node, table, 0, 8.0))  # noqa: B023  # awaited at once

    async def check(self) -> list[str]:
        if wrong := await self._violations():
            return wrong
        for write in self._writes:
            write.ended_at = min(write.ended_at, self.context.now())
        # The skew of clocks hides the order of most writes. These leave the quiet table with the oldest record and a new one.
        await self._fill_half()
        await self.context.sleep(2 * self.context.skew_s() + TRIM_S)
        await self._fill_half()
        return await self._violations()

    async def _fill_half(self) -> None:
        for table in [QUIET] + HALF_FULL * [BUSY]:
            await self.until(lambda: self._put("check", self.context.live()[0], table, 0, 8.0))  # noqa: B023  # awaited at once

    async def _violations(self) -> list[str]:
        await self.context.sleep(TRIM_S)
        kept = await self._read(BUSY) | await self._read(QUIET)
        size_min = sum(2 * PADDING[self._writes[number].table] for number in kept)
        if size_min > FEED_BYTES * len(self.context.live()):
            return [f"the streams keep {size_min} bytes"]
        missing = [
            number for number, each in enumerate(self._writes) if each.is_acknowledged and number not in kept
        ]
        if not missing:
            return []
        newest = self._writes[missing[-1]]
        since = newest.sent_at - 2 * self.context.skew_s()
        newer_size = sum(each.size_max for each in self._writes if each.ended_at >= since)
        if newer_size > FEED_BYTES:
            return []
        return [
            f"the stream of {newest.table} lacks write {missing[-1]}, although only {newer_size} bytes are newer"
        ]

    async def _read(self, table: str) -> set[int]:
        """Return the numbers of the writes in a table's stream."""
        while True:
            reader = StreamReader(self.sender, table)  # an earlier reader's position may be trimmed
            if await reader.read_all(self.context.live()[0]):
                return {int(each["dynamodb"]["NewImage"]["n"]["N"]) for each in reader.in_order()}
            await self.context.sleep(POLL_S)
