"""Every stream checkpoint resumes without a gap: on a cluster, and on a service with the habits of AWS."""

# ruff: noqa: N803 - the stand-in for AWS takes the parameters of the API

import base64
import itertools
from contextlib import asynccontextmanager

import attrs
import orjson
import pytest
import trio

import trinamo.testing
from client.cancellation import CANCELED, cancel_after
from trinamo.client import CannotLoad, Stream, SystemEnvironment, connect
from trinamo.client.errors import ExpiredIterator, TrimmedData


async def drain(stream):
    """Return the keys of all changes so far. Services may return empty responses in the middle of a shard."""
    keys = []
    for _ in range(8):
        while changes := await stream.next_changes():
            keys += [change.key["n"] for change in changes]
    return keys


@asynccontextmanager
async def streamed(**options):
    async with trinamo.testing.cluster(nodes=1, **options) as cluster, connect(cluster) as db:
        table = db.table("events")
        await table.create({"n": "N"}, stream="new_and_old")
        yield cluster, table


@pytest.mark.slow
@pytest.mark.parametrize("pause", ["1s", "20m", "9h"])
async def test_latest_resumes_with_exactly_the_changes_since_it_began(autojump_clock, pause):
    async with streamed(partitions=2) as (cluster, table):
        await table.batch_put({"n": -n} for n in range(1, 9))
        stream = table.stream()
        await stream.begin()
        checkpoint = stream.checkpoint
        await table.batch_put({"n": n} for n in range(8))
        await cluster.split("events")
        await cluster.clock.advance(pause)
        await table.batch_put({"n": n} for n in range(8, 16))
        assert sorted(await drain(table.stream(start=checkpoint))) == list(range(16))
        assert sorted(await drain(stream)) == list(range(16))


@pytest.mark.slow
async def test_changes_after_latest_that_have_expired_are_an_error(autojump_clock):
    async with streamed() as (cluster, table):
        stream = table.stream()
        await stream.begin()
        await table.put({"n": 1})
        await cluster.clock.advance("25h")
        await trio.sleep(120)
        with pytest.raises(TrimmedData, check=lambda error: error.table == "events"):
            await drain(table.stream(start=stream.checkpoint))


async def test_a_checkpoint_of_an_earlier_release_resumes_without_a_gap(autojump_clock):
    async with streamed() as (_, table):
        arn = (await table.describe())["LatestStreamArn"]
        (shard,) = (await table.client.describe_stream(StreamArn=arn))["StreamDescription"]["Shards"]
        await table.put({"n": 1})
        old = {"stream": arn, "at": {shard["ShardId"]: "latest"}, "done": []}
        assert await drain(table.stream(start=base64.urlsafe_b64encode(orjson.dumps(old)).decode())) == [1]


@attrs.frozen
class Event:
    n: int
    name: str


async def test_a_change_that_cannot_be_converted_stays_until_it_is_skipped(autojump_clock):
    async with streamed() as (_, table):
        for item in (Event(1, "a"), {"n": 2}, Event(3, "c")):
            await table.put(item)
        stream = table.stream(start="oldest", into=Event)
        assert [(change.old, change.new) for change in await stream.next_changes()] == [(None, Event(1, "a"))]
        for reader in (stream, table.stream(start=stream.checkpoint, into=Event), stream):
            with pytest.raises(CannotLoad):
                await anext(reader)
        assert stream.skip().new == {"n": 2}
        assert (await anext(stream)).new == Event(3, "c")
        with pytest.raises(ValueError, match="no change to skip"):
            stream.skip()


@pytest.mark.slow
async def test_the_checkpoint_moves_past_unwanted_changes(autojump_clock):
    async with streamed() as (_, table):
        for n in range(4):
            await table.put({"n": n})
        ones = Stream(
            table.client, "events", "oldest", 1, wanted=lambda change: change["Keys"]["n"]["N"] == "1"
        )
        assert await drain(ones) == [1]
        assert await drain(table.stream(start=ones.checkpoint)) == []


async def test_skip_drops_no_change_whose_error_was_not_raised(autojump_clock):
    async with streamed() as (_, table):
        for item in (Event(1, "a"), Event(2, "b"), {"n": 3}):
            await table.put(item)
        stream = table.stream(start="oldest", into=Event)
        await anext(stream)
        with pytest.raises(ValueError, match="no change to skip"):
            stream.skip()
        assert [change.key["n"] for change in await stream.next_changes()] == [2]
        with pytest.raises(ValueError, match="no change to skip"):
            stream.skip()
        with pytest.raises(CannotLoad):
            await stream.next_changes()
        assert stream.skip().key == {"n": 3}


async def test_a_checkpoint_resumes_only_in_its_own_table(autojump_clock):
    async with streamed() as (_, table):
        other = table.client.table("events-2")
        await other.create({"n": "N"}, stream="keys")
        stream = table.stream()
        await stream.begin()
        await table.put({"n": 1})
        own_arn, other_arn = [(await each.describe())["TableArn"] for each in (table, other)]
        assert await drain(table.client.table(own_arn).stream(start=stream.checkpoint)) == [1]
        for name in "events-2", other_arn, "missing":
            wrong = table.client.table(name).stream(start=stream.checkpoint)
            for _ in range(2):
                with pytest.raises(ValueError, match="of its own table"):
                    await wrong.next_changes()


@pytest.mark.parametrize("is_recreated", [False, True])
async def test_the_end_of_a_replaced_stream_is_an_error(autojump_clock, is_recreated):
    async with streamed() as (_, table):
        stream = table.stream()
        await stream.begin()
        await table.put({"n": 1})
        await (table.drop() if is_recreated else table.alter(StreamSpecification={"StreamEnabled": False}))
        assert [change.key["n"] async for change in table.stream(start=stream.checkpoint)] == [1]
        if is_recreated:
            await table.create({"n": "N"}, stream="keys")
        else:
            await table.alter(StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})
        resumed = table.stream(start=stream.checkpoint)
        assert (await anext(resumed)).key == {"n": 1}
        with pytest.raises(TrimmedData, match="has a newer one"):
            await anext(resumed)


async def test_a_second_reader_is_rejected_and_takes_nothing_from_the_first(autojump_clock):
    async def read():
        seen.append((await anext(stream)).key["n"])

    async with streamed() as (_, table), trio.open_nursery() as nursery:
        stream, seen = table.stream(), []
        nursery.start_soon(read)
        await trio.sleep(2)
        await stream.begin()
        for second_read in stream.next_changes, stream.__anext__:
            with pytest.raises(RuntimeError, match="another task"):
                await second_read()
        await table.put({"n": 1})
    assert seen == [1]


class Aws:
    """A stream with only AWS's API. It returns empty responses within shards, and lists one shard at a time."""

    def __init__(self, *shards):
        self.shards = {}
        self.hidden = set()  # not listed yet
        self.epoch = 0  # iterators of earlier epochs have expired
        self.expiry = "ExpiredIteratorException"
        self.has_empty_pages = True
        self.numbers = itertools.count(100)
        for shard in shards:
            self.add(shard)

    def add(self, shard, parent=None):
        first = next(self.numbers)
        self.shards[shard] = {"parent": parent, "first": first, "kept": first, "records": [], "closed": False}

    def put(self, shard, *keys):
        self.shards[shard]["records"] += [(next(self.numbers), key) for key in keys]

    def split(self, shard, *children):
        self.shards[shard]["closed"] = True
        for child in children:
            self.add(child, shard)

    def trim(self, shard):
        self.shards[shard]["kept"] = next(self.numbers)

    async def call(self, operation, body, *, key="", region=""):
        await trio.lowlevel.checkpoint()
        answer = getattr(self, operation)(**orjson.loads(body))
        await trio.lowlevel.checkpoint()
        return (
            (400, orjson.dumps({"__type": answer}))
            if isinstance(answer, str)
            else (200, orjson.dumps(answer))
        )

    def DescribeTable(self, TableName):
        return {"Table": {"LatestStreamArn": "arn:aws:dynamodb:us-east-1:1:table/events/stream/1"}}

    def DescribeStream(self, StreamArn, ExclusiveStartShardId=""):
        names = sorted(name for name in self.shards.keys() - self.hidden if name > ExclusiveStartShardId)
        if not names:
            return {"StreamDescription": {"Shards": []}}
        shard = self.shards[names[0]]
        numbers = {"StartingSequenceNumber": str(shard["first"])}
        numbers |= {"EndingSequenceNumber": "999"} if shard["closed"] else {}
        listed = {"ShardId": names[0], "SequenceNumberRange": numbers}
        listed |= {"ParentShardId": shard["parent"]} if shard["parent"] else {}
        return {"StreamDescription": {"Shards": [listed], "LastEvaluatedShardId": names[0]}}

    def GetShardIterator(self, StreamArn, ShardId, ShardIteratorType, SequenceNumber=0):
        kept = self.shards[ShardId]["kept"]
        at = {
            "TRIM_HORIZON": kept,
            "LATEST": next(self.numbers),
            "AT_SEQUENCE_NUMBER": int(SequenceNumber),
            "AFTER_SEQUENCE_NUMBER": int(SequenceNumber) + 1,
        }[ShardIteratorType]
        return (
            "TrimmedDataAccessException" if at < kept else {"ShardIterator": f"{ShardId} {at} {self.epoch} 0"}
        )

    def GetRecords(self, ShardIterator, Limit=2):
        name, at, epoch, reads = (int(part) if part.isdigit() else part for part in ShardIterator.split())
        if epoch != self.epoch:
            return self.expiry
        shard = self.shards[name]
        left = [record for record in shard["records"] if record[0] >= at]
        some = left[:Limit] if reads % 2 or not self.has_empty_pages else []
        records = [
            {
                "eventName": "INSERT",
                "dynamodb": {
                    "Keys": {"n": {"N": str(n)}},
                    "SequenceNumber": str(number),
                    "ApproximateCreationDateTime": 0,
                },
            }
            for number, n in some
        ]
        if shard["closed"] and some == left:
            return {"Records": records}
        at = some[-1][0] + 1 if some else at
        return {"Records": records, "NextShardIterator": f"{name} {at} {epoch} {reads + 1}"}


@pytest.mark.slow
@pytest.mark.parametrize("expires", [False, True])
@pytest.mark.parametrize("start", ["latest", "oldest"])
async def test_a_cancellation_at_any_checkpoint_loses_and_repeats_nothing(autojump_clock, start, expires):
    async def read(stream, seen):
        await stream.begin()
        if not aws.shards["a"]["closed"]:
            aws.put("a", 1, 2, 3)
            aws.split("a", "c", "d")
            aws.put("c", 4)
            aws.put("b", 5)
        while len(seen) < 5:
            seen.append((await anext(stream)).key["n"])

    for steps in itertools.count():
        aws, seen = Aws("a", "b"), []
        async with connect(aws) as db:
            stream = db.table("events").stream(start=start)
            if await cancel_after(steps, lambda: read(stream, seen)) is not CANCELED:  # noqa: B023
                break
            aws.epoch += expires
            if aws.shards["a"]["closed"]:
                resumed = seen + await drain(db.table("events").stream(start=stream.checkpoint))
                assert sorted(resumed) == [1, 2, 3, 4, 5], steps
            else:
                with pytest.raises(ValueError, match="has not started"):
                    stream.checkpoint  # noqa: B018 - it raises
            with trio.fail_after(20):  # sooner than the next regular listing of shards
                await read(stream, seen)
            assert [n for n in seen + await drain(stream) if n != 5] == [1, 2, 3, 4], steps
    assert steps > 50


@pytest.mark.parametrize("expiry", ["ExpiredIteratorException", "ValidationException"])
async def test_latest_is_exact_while_its_iterator_lasts_and_then_repeats_rather_than_skips(
    autojump_clock, expiry
):
    aws = Aws("a")
    aws.expiry = expiry
    aws.put("a", 1)
    async with connect(aws) as db:
        stream = db.table("events").stream()
        await stream.begin()
        aws.put("a", 2, 3)
        assert await drain(db.table("events").stream(start=stream.checkpoint)) == [2, 3]
        aws.epoch += 1
        assert await drain(db.table("events").stream(start=stream.checkpoint)) == [1, 2, 3]


@pytest.mark.parametrize("polls", [0, 2, 20])
async def test_latest_in_a_long_shard_returns_no_older_change(autojump_clock, polls):
    aws = Aws("a")
    aws.has_empty_pages = False
    aws.put("a", *range(-30, 0))
    async with connect(aws) as db:
        table = db.table("events")
        stream = table.stream()
        await stream.begin()
        for _ in range(polls):  # a resumed stream continues the search
            stream = table.stream(start=stream.checkpoint)
            assert await stream.next_changes() == []
        saved = stream.checkpoint
        aws.put("a", 1)
        assert await drain(stream) == [1]
        aws.epoch += 1
        assert await drain(table.stream(start=stream.checkpoint)) == []
        if polls == 20:
            assert await drain(table.stream(start=saved)) == [1]
        else:
            with pytest.raises(ExpiredIterator, match='start="oldest"'):
                await drain(table.stream(start=saved))


async def test_shards_that_are_listed_late_are_read(autojump_clock):
    aws = Aws("a", "b", "e")
    aws.split("a", "c")
    aws.add("d", "b")  # listed before its parent is closed
    aws.hidden = {"c", "e"}
    async with connect(aws) as db:
        stream = db.table("events").stream()
        await stream.begin()
        aws.split("b")
        for n, shard in enumerate("cde"):
            aws.put(shard, n)
        aws.hidden = set()
        assert sorted(await drain(db.table("events").stream(start=stream.checkpoint))) == [0, 1, 2]


async def test_a_running_reader_notices_that_a_whole_shard_has_expired(autojump_clock):
    aws = Aws("a")
    aws.split("a")
    async with connect(aws) as db:
        stream = db.table("events").stream()
        await stream.begin()
        aws.add("c", "b")
        with pytest.raises(TrimmedData, check=lambda error: error.table == "events"):
            await drain(stream)


class Later(SystemEnvironment):
    def wall(self):
        return trio.current_time()


@pytest.mark.parametrize("start", ["latest", "oldest"])
async def test_a_shard_without_any_change_left_is_valid_for_a_day(autojump_clock, start):
    aws = Aws("a")
    aws.trim("a")
    async with connect(aws, environment=Later()) as db:
        stream = db.table("events").stream(start=start)
        await stream.begin()
        aws.put("a", 1)
        aws.epoch += 1
        assert await drain(db.table("events").stream(start=stream.checkpoint)) == [1]
        await trio.sleep(24 * 3600)
        aws.trim("a")
        with pytest.raises(TrimmedData, match="over 24 hours ago"):
            await drain(db.table("events").stream(start=stream.checkpoint))


class Paged(Aws):
    """Counts the reads of each shard. A shard returns its `empty` pages first, and then no others before its records."""

    def __init__(self, **empty):
        super().__init__(*empty)
        self.empty = empty
        self.reads = dict.fromkeys(empty, 0)

    def GetRecords(self, ShardIterator, Limit=2):
        name, at, epoch, _ = ShardIterator.split()
        self.reads[name] += 1
        if self.reads[name] <= self.empty[name]:
            return {"Records": [], "NextShardIterator": ShardIterator}
        return super().GetRecords(f"{name} {at} {epoch} 1", Limit)


async def test_a_closed_shard_is_read_through_its_empty_pages_without_a_pause(autojump_clock):
    aws = Paged(closed=20, quiet=0)
    aws.put("closed", 1)
    aws.split("closed")
    async with connect(aws) as db:
        assert len(await db.table("events").stream(start="oldest").next_changes()) == 1
    assert (trio.current_time(), aws.reads["quiet"]) == (0, 1)


async def test_a_closed_shard_that_never_ends_becomes_idle(autojump_clock):
    aws = Paged(closed=2_000)
    aws.split("closed")
    async with connect(aws) as db:
        assert await db.table("events").stream(start="oldest").next_changes() == []
    assert aws.reads["closed"] < 2_000


async def test_a_quiet_shard_keeps_its_own_pace_beside_a_busy_one(autojump_clock):
    aws = Paged(busy=0, quiet=0)
    aws.put("busy", *range(80))
    async with connect(aws) as db:
        stream = db.table("events").stream(start="oldest", poll_s=10)
        for _ in range(40):
            assert len(await stream.next_changes()) == 2
            await trio.sleep(1)
        assert (trio.current_time(), aws.reads["quiet"]) == (40, 4)
        aws.put("quiet", 99)  # not due yet, but no changes would mean that every shard is read to its end
        assert [change.key["n"] for change in await stream.next_changes()] == [99]
