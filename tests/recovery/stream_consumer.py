"""A consumer of streams, written with boto3 alone, which works as the Kinesis Client Library does."""

import random
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

import attrs
from botocore.exceptions import BotoCoreError, ClientError

PAUSE_SECONDS = 0.02  # after a failure
FINISHED = "finished"


@attrs.define
class Consumer:
    """Reads all shards, parents before children. The records between two checkpoints count only together."""

    streams: Any
    arn: str
    rng: random.Random
    checkpoints: dict[str, str] = attrs.field(factory=dict)
    taken: dict[str, list[dict[str, Any]]] = attrs.field(factory=lambda: defaultdict(list))
    lineage: dict[str, str | None] = attrs.field(factory=dict)
    deaths: int = 0

    def run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            try:
                self.live()
            except BotoCoreError, ClientError:
                time.sleep(PAUSE_SECONDS)
            self.deaths += 1

    def live(self) -> None:
        """Run until the next crash: find the shards, and read those whose parents are finished."""
        for shard in self.shards():
            id_, parent = shard["ShardId"], shard.get("ParentShardId")
            self.lineage[id_] = parent
            if self.checkpoints.get(id_) == FINISHED:
                continue
            if parent in self.lineage and self.checkpoints.get(parent) != FINISHED:
                continue
            self.read(id_)

    def shards(self) -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = []
        more: dict[str, Any] = {}
        while True:
            page = self.streams.describe_stream(StreamArn=self.arn, Limit=5, **more)["StreamDescription"]
            found += page["Shards"]
            if "LastEvaluatedShardId" not in page:
                return found
            more = {"ExclusiveStartShardId": page["LastEvaluatedShardId"]}

    def read(self, shard: str) -> None:
        at = self.checkpoints.get(shard)
        where = (
            {"ShardIteratorType": "TRIM_HORIZON"}
            if at is None
            else {"ShardIteratorType": "AFTER_SEQUENCE_NUMBER", "SequenceNumber": at}
        )
        answer = self.streams.get_shard_iterator(StreamArn=self.arn, ShardId=shard, **where)
        iterator: str | None = answer["ShardIterator"]
        unchecked: list[dict[str, Any]] = []
        for _ in range(self.rng.randrange(1, 6)):
            page = self.streams.get_records(ShardIterator=iterator, Limit=self.rng.choice((3, 50, 1000)))
            unchecked += page["Records"]
            iterator = page.get("NextShardIterator")
            if self.rng.random() < 0.2:
                return  # a crash: records since the last checkpoint are read again
            if iterator is None or self.rng.random() < 0.5:
                self.check(shard, unchecked, finished=iterator is None)
                unchecked = []
            if iterator is None:
                return
        self.check(shard, unchecked, finished=False)

    def check(self, shard: str, records: list[dict[str, Any]], *, finished: bool) -> None:
        self.taken[shard] += records
        if finished:
            self.checkpoints[shard] = FINISHED
        elif records:
            self.checkpoints[shard] = records[-1]["dynamodb"]["SequenceNumber"]

    def in_order(self) -> list[dict[str, Any]]:
        """Return all records, each shard after its parent."""
        done: list[str] = []
        left = sorted(self.lineage)
        while left:
            ready = [shard for shard in left if self.lineage[shard] is None or self.lineage[shard] in done]
            assert ready, "lineage has a circle, or a parent that was never seen"
            done += ready
            left = [shard for shard in left if shard not in ready]
        return [record for shard in done for record in self.taken[shard]]


@contextmanager
def working(targets: list[Any]) -> Iterator[None]:
    """Run threads, and stop them when the block ends."""
    stop = threading.Event()
    threads = [threading.Thread(target=target, args=(*args, stop, *more)) for target, args, more in targets]
    for thread in threads:
        thread.start()
    try:
        yield
    finally:
        stop.set()
        for thread in threads:
            thread.join(60.0)


def images(consumer: Consumer) -> dict[str, Any]:
    """Return the items that the records lead to."""
    found: dict[str, Any] = {}
    for record in consumer.in_order():
        name = record["dynamodb"]["Keys"]["pk"]["S"]
        if "NewImage" in record["dynamodb"]:
            found[name] = record["dynamodb"]["NewImage"]
        else:
            found.pop(name, None)
    return found


def check_history(consumer: Consumer, acknowledged: dict[str, list[int]]) -> None:
    for shard, records in consumer.taken.items():
        numbers = [int(record["dynamodb"]["SequenceNumber"]) for record in records]
        assert numbers == sorted(set(numbers)), f"sequence numbers of {shard}"
    histories: dict[str, list[dict[str, Any]]] = defaultdict(list)
    for record in consumer.in_order():
        histories[record["dynamodb"]["Keys"]["pk"]["S"]].append(record["dynamodb"])
    for name, history in histories.items():
        before: dict[str, Any] | None = None
        for change in history:
            assert change.get("OldImage") == before, f"a change of {name} is missing, twice there, or late"
            before = change.get("NewImage")
        seen = [int(change["NewImage"]["n"]["N"]) for change in history if "NewImage" in change]
        assert seen == sorted(set(seen))
        assert set(acknowledged[name]) <= set(seen), f"acknowledged, and not in the stream of {name}"
