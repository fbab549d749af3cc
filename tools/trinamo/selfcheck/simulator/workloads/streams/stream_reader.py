"""Reading the streams of a table as a consumer does: shards, parents before children, iterators and checkpoints."""

from typing import Any, Final

import attrs

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.workloads.requests import PATIENCES_S, Done, RequestSender

READ_MEAN_S: Final = 0.2

Record = dict[str, Any]


@attrs.define(eq=False)
class StreamReader:
    """Reads the latest stream of a table, and keeps the records and its position in each shard.

    A read without an answer changes nothing, and can be repeated.
    """

    sender: RequestSender
    table: str
    arn: str | None = None
    parents: dict[str, str | None] = attrs.Factory(dict)
    """All shards, with their parents."""
    records: dict[str, list[Record]] = attrs.Factory(dict)
    """The records that were read of each shard."""
    over: set[str] = attrs.Factory(set)
    """Shards that were read to their end."""

    async def ask(self, node: NodeId, operation: str, parameters: dict[str, Any]) -> dict[str, Any] | None:
        outcome = await self.sender.ask("consumer", node, operation, parameters, PATIENCES_S[-1])
        return outcome.answer if isinstance(outcome, Done) else None

    async def find(self, node: NodeId) -> bool:
        """Find the shards of the stream. Returns whether the node answered."""
        if self.arn is None:
            streams = await self.ask(node, "ListStreams", {"TableName": self.table})
            if not streams or not streams["Streams"]:
                return False
            self.arn = streams["Streams"][-1]["StreamArn"]
        request: dict[str, Any] = {"StreamArn": self.arn}
        while True:
            answer = await self.ask(node, "DescribeStream", request)
            if answer is None:
                return False
            description = answer["StreamDescription"]
            for shard in description["Shards"]:
                self.parents[shard["ShardId"]] = shard.get("ParentShardId")
            if "LastEvaluatedShardId" not in description:
                return True
            request["ExclusiveStartShardId"] = description["LastEvaluatedShardId"]

    @property
    def readable(self) -> list[str]:
        """The shards that are not read to their end, but whose parents are."""
        return [
            shard
            for shard, parent in self.parents.items()
            if shard not in self.over and (parent not in self.parents or parent in self.over)
        ]

    async def read(self, node: NodeId, shard: str, limit: int, pages: int) -> bool:
        """Continue to read a shard, up to this many pages. Returns whether its end, or the present, was reached.

        Records are kept only if all pages were read. Else they are read again, as by a consumer that crashed.
        """
        so_far = self.records.setdefault(shard, [])
        request: dict[str, Any] = {
            "StreamArn": self.arn,
            "ShardId": shard,
            "ShardIteratorType": "TRIM_HORIZON",
        }
        if so_far:
            number = so_far[-1]["dynamodb"]["SequenceNumber"]
            request |= {"ShardIteratorType": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": number}
        answer = await self.ask(node, "GetShardIterator", request)
        if answer is None:
            return False
        iterator: str | None = answer["ShardIterator"]
        found: list[Record] = []
        present = False
        for _ in range(pages):
            page = await self.ask(node, "GetRecords", {"ShardIterator": iterator, "Limit": limit})
            if page is None:
                return False
            found += page["Records"]
            iterator = page.get("NextShardIterator")
            present = iterator is None or not page["Records"]
            if present:
                break
        so_far += found
        if iterator is None:
            self.over.add(shard)
        return present

    async def read_all(self, node: NodeId) -> bool:
        """Read all records that exist now. Returns whether the node answered."""
        done: set[str] = set()
        if not await self.find(node):
            return False
        while ready := [shard for shard in self.readable if shard not in done]:
            for shard in ready:
                if not await self.read(node, shard, 1_000, 1_000):
                    return False
                done.add(shard)
            if not await self.find(node):
                return False
        return True

    def in_order(self) -> list[Record]:
        """Return all records that were read, each shard after its parent."""
        ordered: list[str] = []
        left = list(self.parents)
        while left:
            ready = [shard for shard in left if self.parents[shard] not in left]
            assert ready, f"shards descend from one another: {self.parents}"
            ordered += ready
            left = [shard for shard in left if shard not in ready]
        return [record for shard in ordered for record in self.records.get(shard, ())]

    def violations(self) -> list[str]:
        """Return what is wrong with the records: gaps, repetitions, wrong images."""
        found: list[str] = []
        for shard, records in self.records.items():
            numbers = [int(record["dynamodb"]["SequenceNumber"]) for record in records]
            if numbers != sorted(set(numbers)):
                found.append(f"sequence numbers of {shard} do not grow: {numbers}")
        held: dict[str, Any] = {}
        last: dict[str, int] = {}
        for record in self.in_order():
            change = record["dynamodb"]
            key, number = str(change["Keys"]), int(change["SequenceNumber"])
            if number <= last.get(key, 0):
                found.append(f"{key} has the sequence number {number} after {last[key]}")
            last[key] = number
            old, new = change.get("OldImage"), change.get("NewImage")
            if old != held.get(key):
                found.append(f"{key} held {held.get(key)}, and the record says {old}: {record}")
            name = "INSERT" if old is None else "REMOVE" if new is None else "MODIFY"
            if record["eventName"] != name or (old is None and new is None):
                found.append(f"{record['eventName']} from {old} to {new}")
            held[key] = new
        return found

    def images(self) -> dict[str, Any]:
        """Return the items that the records lead to, by key."""
        held: dict[str, Any] = {}
        for record in self.in_order():
            held[str(record["dynamodb"]["Keys"])] = record["dynamodb"].get("NewImage")
        return {key: item for key, item in held.items() if item is not None}

    def differences(self, consumer: StreamReader) -> list[str]:
        """Return records that another consumer has read and that are not in the stream."""
        return [
            f"a consumer read {records} of {shard}, which holds {self.records.get(shard)}"
            for shard, records in consumer.records.items()
            if records != self.records.get(shard, [])[: len(records)]
        ]


async def consume(reader: StreamReader, name: str, until: float) -> None:
    """Act as a consumer that sometimes crashes in the middle of a shard, and continues from its checkpoint."""
    context = reader.sender.context
    with context.rng.for_task(name):
        while context.now() < until:
            nodes = context.live()
            if nodes:
                node = context.rng.choice(nodes)
                if await reader.find(node) and (ready := reader.readable):
                    limit, pages = context.rng.choice((1, 5, 1_000)), context.rng.randrange(1, 5)
                    await reader.read(node, context.rng.choice(ready), limit, pages)
            await context.sleep(context.rng.expovariate(1 / READ_MEAN_S))
