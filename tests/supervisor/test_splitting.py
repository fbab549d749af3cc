"""While partitions are split, requests, indexes and streams go on as if there were one partition."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from itertools import count
from typing import Any

import attrs
import pytest
import trio
from structlog.testing import capture_logs
from trio.testing import MockClock

from cluster.clusters import HERE, crash, restart, running, spec, until
from trinamo.actor import Envelope, Reply, Request
from trinamo.base import NodeId, NotLeader, PartitionId, WrongEpoch
from trinamo.cluster import CatalogView, PartitionRecord, Router, Unroutable
from trinamo.cluster.transitions import complete_index
from trinamo.gateway.clustered.items import ClusterItems
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.database import Action, Put, Token
from trinamo.model.requests.token_content import TokenContent
from trinamo.model.tables.keys import KeyAttribute, KeySchema, encode_put_key
from trinamo.model.tables.specs import BillingMode, TableSpec, TableStatus
from trinamo.model.values.items import encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition import Replica
from trinamo.partition.messages.indexes import ApplyIndexChanges, Backfill
from trinamo.partition.messages.requests import Get, ItemWrite, WriteKind
from trinamo.partition.messages.splits import EndRange, SubtractMoved
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction
from trinamo.raft import RaftCore
from trinamo.server.control.splits import split_table
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.splits.split_points import find_split_key
from trinamo.wire import Message

G = KeyAttribute("g", "S")
COUNT = 30


async def ask(cluster: Cluster, operation: str, **parameters: Any) -> dict[str, Any]:
    return await cluster.ask(operation, {"TableName": "tab", **parameters})


async def create(cluster: Cluster, **settings: Any) -> None:
    await ask(
        cluster,
        "CreateTable",
        AttributeDefinitions=[{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "g")],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        BillingMode="PAY_PER_REQUEST",
        GlobalSecondaryIndexes=[
            {
                "IndexName": "by-g",
                "KeySchema": [{"AttributeName": "g", "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
        ],
        StreamSpecification={"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"},
        **settings,
    )


async def put(cluster: Cluster, pk: int, value: int) -> None:
    await ask(cluster, "PutItem", Item={"pk": {"S": str(pk)}, "g": {"S": "x"}, "v": {"N": str(value)}})


async def values(cluster: Cluster, **query: Any) -> dict[int, int]:
    """Return the value of every item that a Scan, or a Query of the index, returns. None is returned twice."""
    found: dict[int, int] = {}
    parameters: dict[str, Any] = {"Limit": 7, **query}
    while True:
        page = await ask(cluster, "Query" if query else "Scan", **parameters)
        for item in page["Items"]:
            pk = int(item["pk"]["S"])
            assert pk not in found
            found[pk] = int(item["v"]["N"])
        if "LastEvaluatedKey" not in page:
            return found
        parameters["ExclusiveStartKey"] = page["LastEvaluatedKey"]


async def indexed(cluster: Cluster) -> dict[int, int]:
    return await values(
        cluster,
        IndexName="by-g",
        KeyConditionExpression="g = :g",
        ExpressionAttributeValues={":g": {"S": "x"}},
    )


async def split(cluster: Cluster, index: str | None = None) -> list[PartitionRecord]:
    return await split_table(cluster, "tab", index=index)


async def led(cluster: Cluster, route: PartitionRecord) -> Replica:
    """Return the leader of a partition."""

    def leaders() -> list[Replica]:
        replicas = [one.host.replicas.get(route.partition) for one in cluster.nodes]
        return [each for each in replicas if each is not None and each.core.committed_in_term]

    await until(cluster, lambda: bool(leaders()))
    return leaders()[0]


async def stream(cluster: Cluster) -> dict[int, list[int]]:
    """Read the whole stream, each shard after its parent. Returns the values of each item, in the order of reading."""
    arn = (await ask(cluster, "DescribeTable"))["Table"]["LatestStreamArn"]
    shards = (await cluster.ask("DescribeStream", {"StreamArn": arn}))["StreamDescription"]["Shards"]
    found: dict[int, list[int]] = {}
    last: dict[int, str] = {}
    done: set[str] = set()
    while len(done) < len(shards):
        ready = [
            each
            for each in shards
            if each["ShardId"] not in done and each.get("ParentShardId") in {None, *done}
        ]
        assert ready, shards
        shard = ready[0]["ShardId"]
        request = {"StreamArn": arn, "ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
        iterator = (await cluster.ask("GetShardIterator", request))["ShardIterator"]
        while iterator is not None:
            answer = await cluster.ask("GetRecords", {"ShardIterator": iterator})
            for each in answer["Records"]:
                change = each["dynamodb"]
                pk = int(change["Keys"]["pk"]["S"])
                assert change["SequenceNumber"] > last.get(pk, "")
                last[pk] = change["SequenceNumber"]
                found.setdefault(pk, []).append(int(change["NewImage"]["v"]["N"]))
            iterator = answer.get("NextShardIterator") if answer["Records"] else None
        done.add(shard)
    return found


@asynccontextmanager
async def in_use(
    cluster: Cluster, written: dict[int, int], read: Callable[[], Awaitable[None]]
) -> AsyncIterator[None]:
    """Write the next value of all items again and again, and call `read` as often, until the block ends."""
    used = True

    async def write() -> None:
        while used:
            for pk in written:
                await put(cluster, pk, written[pk] + 1)
                written[pk] += 1
                await trio.sleep(0.001)  # virtual time passes only while nothing runs

    async def read_again() -> None:
        while used:
            await read()
            await trio.sleep(0.001)

    async with trio.open_nursery() as nursery:
        nursery.start_soon(write)
        nursery.start_soon(read_again)
        yield
        used = False


@pytest.mark.slow
async def test_a_split_is_invisible_to_reads_writes_indexes_and_streams(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        written = dict.fromkeys(range(COUNT), 0)
        for pk in written:
            await put(cluster, pk, 0)

        async def read() -> None:
            assert (await values(cluster)).keys() == written.keys()
            described = (await ask(cluster, "DescribeTable"))["Table"]
            assert described["ItemCount"] == COUNT

        async with in_use(cluster, written, read):
            for _ in range(3):
                await split(cluster)
                await trio.sleep(0.1)
        partitions = cluster.nodes[0].view.tables[HERE].partitions
        assert len(partitions) == 4
        assert [one.end for one in partitions[:-1]] == [one.start for one in partitions[1:]]
        assert await values(cluster) == written
        assert await indexed(cluster) == written
        seen = await stream(cluster)
        assert seen == {pk: list(range(last + 1)) for pk, last in written.items()}
        states = [(await led(cluster, one)).state for one in partitions]
        await until(cluster, lambda: not any(state.has_moved_items() for state in states))
        assert (await ask(cluster, "DescribeTable"))["Table"]["ItemCount"] == COUNT


async def test_a_split_of_an_index_is_invisible_to_its_readers(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        written = dict.fromkeys(range(COUNT), 0)
        for pk in written:
            await put(cluster, pk, 0)

        async def read() -> None:
            before = dict(written)
            found = await indexed(cluster)
            assert found.keys() == written.keys()
            assert all(found[pk] >= before[pk] for pk in before)

        async with in_use(cluster, written, read):
            for _ in range(2):
                await split(cluster, "by-g")
                await split(cluster)  # the partitions of a table and its index are split independently
        index = cluster.nodes[0].view.tables[HERE].indexes[0]
        assert len(index.partitions) == 3
        assert await indexed(cluster) == written
        states = [(await led(cluster, one)).state for one in index.partitions]
        await until(cluster, lambda: not any(state.has_moved_items() for state in states))
        assert sum(state.applied.counts[0] for state in states) == COUNT
        await until(cluster, lambda: not any(state.settings.feed or state.feed.size for state in states))


@pytest.mark.slow
@pytest.mark.parametrize("index", [None, "by-g"])
@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_split_continues_after_a_crash(
    autojump_clock: MockClock, name: str, index: str | None
) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(split, cluster, index)
            await trio.sleep(0.005)
            await crash(cluster, name)
            await restart(cluster, name)
        await put(cluster, 0, 1)
        assert await values(cluster) == {**dict.fromkeys(range(COUNT), 0), 0: 1}
        assert await indexed(cluster) == await values(cluster)


@pytest.mark.slow
async def test_a_partition_is_split_when_it_is_too_large(autojump_clock: MockClock) -> None:
    async with running(split_bytes=100) as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        await until(cluster, lambda: len(cluster.nodes[0].view.tables[HERE].partitions) >= 3)
        assert await values(cluster) == dict.fromkeys(range(COUNT), 0)


@pytest.mark.slow
async def test_a_transaction_that_meets_a_split_writes_all_items_once(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        database = cluster.nodes[0].database
        table = await database.tables.get(HERE)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        done, splitting = 0, True

        def action(pk: int) -> Action:
            item = {"pk": {"S": str(pk)}, "v": {"N": str(done + 1)}}
            return Action(
                table, Put(encode_put_key(table.spec.keys, item), encode_item(item), item_size(item))
            )

        async def transact() -> None:
            nonlocal done
            while splitting:
                token = Token("a", "b", str(done), TokenContent(b""))
                assert (
                    await database.transactions.write([action(pk) for pk in range(COUNT)], token)
                ).committed
                again = await database.transactions.write([action(pk) for pk in range(COUNT)], token)
                assert (again.committed, again.repeated) == (True, True)
                done += 1
                await trio.sleep(0.001)

        async with trio.open_nursery() as nursery:
            nursery.start_soon(transact)
            for _ in range(3):
                await split(cluster)
            splitting = False
        assert done
        assert await values(cluster) == dict.fromkeys(range(COUNT), done)


@pytest.mark.slow
async def test_a_partition_is_split_although_some_item_is_always_locked(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        await put(cluster, 0, 0)
        router, route = cluster.nodes[0].router, cluster.nodes[0].view.tables[HERE].partitions[0]
        end = b"\x40"  # most keys are beyond it

        async def lock_without_a_pause(first: int) -> None:
            for number in count(first, 2):
                transaction, key = number.to_bytes(16), bytes([0x80 + first])
                check = ItemWrite(WriteKind.CHECK, key, b"", 0)
                await router.call(route, PrepareTransaction(route.epoch, transaction, (check,), b"x"))
                await trio.sleep(0.001)
                await router.call(route, FinishTransaction(route.epoch, transaction, commit=False))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(lock_without_a_pause, 0)
            await trio.sleep(0.0105)
            nursery.start_soon(lock_without_a_pause, 1)
            await trio.sleep(0.01)
            with trio.fail_after(1):
                while True:
                    if (await router.call(route, EndRange(route.epoch, end))).done:
                        break
                    await trio.sleep(0.002)
            nursery.cancel_scope.cancel()


@pytest.mark.slow
async def test_a_transaction_waits_while_a_split_waits_for_another_one(autojump_clock: MockClock) -> None:
    """It would otherwise fail with a conflict, although no other transaction uses its items."""
    async with running() as cluster:
        await create(cluster)
        router, route = cluster.nodes[0].router, cluster.nodes[0].view.tables[HERE].partitions[0]

        def prepare(number: int) -> PrepareTransaction:
            check = ItemWrite(WriteKind.CHECK, bytes([0x80 + number]), b"", 0)
            return PrepareTransaction(route.epoch, bytes([number] * 16), (check,), b"x")

        assert (await router.call(route, prepare(1))).accepted
        assert not (await router.call(route, EndRange(route.epoch, b"\x40"))).done
        assert (await router.call(route, prepare(2))).accepted


@pytest.mark.slow
async def test_a_replica_without_all_copied_items_answers_no_reads(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        _, new = await split(cluster)
        leader = await led(cluster, new)
        follower = next(one for one in cluster.nodes if one.id != leader.host.node)
        assert new.origin is not None
        assert 0 < new.origin.copied <= leader.state.applied.index

        async def read(after: int) -> Message:
            request = Get(new.epoch, (new.start,), strong=False, after=after)
            deadline = cluster.clock.monotonic() + 5
            return await follower.system.ask(follower.id, new.partition, request, deadline).wait()

        await until(
            cluster, lambda: follower.host.replicas[new.partition].state.applied == leader.state.applied
        )
        await read(new.origin.copied)
        with pytest.raises(NotLeader):
            await read(leader.state.applied.index + 1)


@pytest.mark.slow
async def test_an_index_is_split_before_a_key(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        first, second = await split_table(cluster, "tab", {"g": {"S": "x"}}, "by-g")
        entries = [(await led(cluster, each)).state.applied.counts[0] for each in (first, second)]
        assert entries == [0, COUNT]
        for key, index in (({"pk": {"S": "x"}}, "by-g"), ({"g": {"N": "1"}}, "by-g"), (None, "by-h")):
            with pytest.raises(BadControlRequest):
                await split_table(cluster, "tab", key, index)


@pytest.mark.slow
async def test_a_late_request_does_not_move_the_end_of_the_range_back(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        router, route = cluster.nodes[0].router, cluster.nodes[0].view.tables[HERE].partitions[0]
        for end in (b"\x80", b"\x40", b"\x80"):
            assert (await router.call(route, EndRange(route.epoch, end))).done
        assert (await led(cluster, route)).state.end == b"\x40"


@pytest.mark.slow
async def test_a_read_that_is_confirmed_after_the_range_ended_is_refused(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Until then another partition may have changed the item, and this one may have purged it."""
    async with running() as cluster:
        await create(cluster)
        route = cluster.nodes[0].view.tables[HERE].partitions[0]
        replica = await led(cluster, route)
        monkeypatch.setattr(RaftCore, "lease_valid", lambda *_: False)
        reply: Reply[Any] = Reply(cluster.clock.monotonic() + 5)
        replica.receive([Envelope(replica.host.node, Get(route.epoch, (b"\x80",)), reply)])
        assert replica._read_index_queue
        replica.state.end = b"\x40"
        with pytest.raises(WrongEpoch):
            await reply.wait()


@pytest.mark.slow
async def test_local_indexes_are_split_with_their_table(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await ask(
            cluster,
            "CreateTable",
            AttributeDefinitions=[
                {"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "l")
            ],
            KeySchema=[
                {"AttributeName": "pk", "KeyType": "HASH"},
                {"AttributeName": "sk", "KeyType": "RANGE"},
            ],
            BillingMode="PAY_PER_REQUEST",
            LocalSecondaryIndexes=[
                {
                    "IndexName": "by-l",
                    "KeySchema": [
                        {"AttributeName": "pk", "KeyType": "HASH"},
                        {"AttributeName": "l", "KeyType": "RANGE"},
                    ],
                    "Projection": {"ProjectionType": "KEYS_ONLY"},
                }
            ],
        )
        for pk in range(10):
            await ask(cluster, "PutItem", Item={"pk": {"S": str(pk)}, "sk": {"S": "s"}, "l": {"S": "l"}})
        before = (await ask(cluster, "DescribeTable"))["Table"]
        parts = [await led(cluster, one) for one in await split(cluster)]
        for _ in range(2):  # before and after the moved items are purged
            after = (await ask(cluster, "DescribeTable"))["Table"]
            for counted in ("ItemCount", "TableSizeBytes", "LocalSecondaryIndexes"):
                assert after[counted] == before[counted]
            await until(cluster, lambda: not any(part.state.has_moved_items() for part in parts))
        assert all(part.state.applied.counts[2] for part in parts)
        assert len((await ask(cluster, "Scan", IndexName="by-l"))["Items"]) == 10


@pytest.mark.slow
async def test_a_large_collection_is_split_in_the_middle(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        database = cluster.nodes[0].database
        keys = KeySchema(KeyAttribute("pk", "S"), KeyAttribute("sk", "N"))
        await database.tables.create(
            HERE, TableSpec("tab", keys.attributes, keys, BillingMode.PAY_PER_REQUEST)
        )
        table = await database.tables.get(HERE)
        puts: list[Put] = []
        for sk in range(400):
            item = {"pk": {"S": "a"}, "sk": {"N": str(sk)}}
            puts.append(Put(encode_put_key(keys, item), encode_item(item), 100))
        await database.items.write_many(table, puts)
        parts = await split(cluster)
        counts = [(await led(cluster, one)).state.applied.counts[0] for one in parts]
        assert counts == [200, 200]


@pytest.mark.slow
async def test_a_node_with_an_old_view_waits_for_the_index_of_the_new_partition(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        one = cluster.nodes[0]
        table, old = await one.database.tables.get(HERE), CatalogView(one.view.topology)
        assert one.view.counters is not None
        old.replace(one.view.counters, one.view.tables)
        router = Router(one.world.clock, one.world.random, one.system, one.host, old)
        items = ClusterItems(one.world.clock, old, router)
        await split(cluster)
        waited = False

        async def wait_for_index() -> None:
            nonlocal waited
            await items.wait_for_index(table, "by-g")
            waited = True

        async with trio.open_nursery() as nursery:
            nursery.start_soon(wait_for_index)
            await trio.sleep(0.1)
            assert not waited, "the old view lacks the new partition"
            old.replace(one.view.counters, one.view.tables)
        assert not items.index_wait_timeouts


@pytest.mark.slow
async def test_a_shard_is_shown_as_closed_only_with_both_children(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        router, route = cluster.nodes[0].router, cluster.nodes[0].view.tables[HERE].partitions[0]
        arn = (await ask(cluster, "DescribeTable"))["Table"]["LatestStreamArn"]
        children: list[str] = []

        async def describe() -> None:
            described = await cluster.ask("DescribeStream", {"StreamArn": arn})
            shards = described["StreamDescription"]["Shards"]
            children.extend(each["ShardId"] for each in shards if "ParentShardId" in each)

        async with trio.open_nursery() as nursery:
            assert (await router.call(route, EndRange(route.epoch, b"\x80"))).done
            nursery.start_soon(describe)
            await trio.sleep(0.1)
            record = cluster.nodes[0].view.tables[HERE]
            await cluster.nodes[0].catalog.begin_split(record.table_id, b"\x80")
        assert len(children) == 2


@pytest.mark.slow
async def test_an_index_is_not_complete_if_a_partition_was_split_meanwhile(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        before = cluster.nodes[0].view.tables[HERE]
        index = attrs.evolve(before.indexes[0], status=TableStatus.CREATING)
        await split(cluster)
        record = attrs.evolve(cluster.nodes[0].view.tables[HERE], indexes=(index,))
        assert complete_index(record, index.index_id, before.partitions) == record
        assert complete_index(record, index.index_id, record.partitions) != record


@pytest.mark.slow
async def test_a_copy_continues_after_an_error(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    call, asked = Router.call, list[type[Message]]()

    async def call_with_errors(self: Router, route: PartitionRecord, request: Request[Message]) -> Message:
        asked.append(type(request))
        if isinstance(request, ApplyIndexChanges) and asked.count(ApplyIndexChanges) in (1, 3):
            raise Unroutable("no leader")
        return await call(self, route, request)

    async with running() as cluster:
        database = cluster.nodes[0].database
        await database.tables.create(HERE, spec())
        table = await database.tables.get(HERE)
        items = [{"pk": {"S": str(pk)}} for pk in range(1000)]
        puts = [Put(encode_put_key(table.spec.keys, item), encode_item(item), 10) for item in items]
        await database.items.write_many(table, puts)
        monkeypatch.setattr(Router, "call", call_with_errors)
        await split(cluster)
        assert asked.count(Backfill) <= 6  # about 500 items move, 100 with each request


@pytest.mark.slow
async def test_the_next_leader_continues_the_copy(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    call, recorded = Router.call, list[bytes]()

    async with running() as cluster:
        await create(cluster)
        database = cluster.nodes[0].database
        table = await database.tables.get(HERE)
        items = [{"pk": {"S": str(pk)}} for pk in range(1000)]
        puts = [Put(encode_put_key(table.spec.keys, item), encode_item(item), 10) for item in items]
        await database.items.write_many(table, puts)
        source = await led(cluster, cluster.nodes[0].view.tables[HERE].partitions[0])

        async def call_and_transfer(
            self: Router, route: PartitionRecord, request: Request[Message]
        ) -> Message:
            answer = await call(self, route, request)
            if isinstance(request, Backfill):
                recorded.append(request.start)
                if len(recorded) == 4:
                    source.transfer(NodeId("n2"))
            return answer

        monkeypatch.setattr(Router, "call", call_and_transfer)
        _, new = await split(cluster)
        assert (await led(cluster, new)).state.applied.counts[0] > 400
        assert len(set(recorded)) < len(recorded), "another worker has begun again"
        assert len(recorded) <= 9  # about 500 items move, 100 with each request


@pytest.mark.slow
async def test_changes_are_copied_while_a_transaction_has_a_lock(autojump_clock: MockClock) -> None:
    """Otherwise all of them are left when the range has ended, and requests wait longer."""
    async with running() as cluster:
        await create(cluster)
        router, route = cluster.nodes[0].router, cluster.nodes[0].view.tables[HERE].partitions[0]
        check = ItemWrite(WriteKind.CHECK, b"\xff", b"", 0)
        await router.call(route, PrepareTransaction(route.epoch, bytes(16), (check,), b"x"))
        await cluster.nodes[0].catalog.begin_split(cluster.nodes[0].view.tables[HERE].table_id, b"\x00\x01")
        await until(cluster, lambda: bool(cluster.nodes[0].view.tables[HERE].splits))
        new = await led(cluster, cluster.nodes[0].view.tables[HERE].splits[0].partition)
        await trio.sleep(0.1)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        with trio.fail_after(0.5):
            await until(cluster, lambda: new.state.applied.counts[0] == COUNT)
        await router.call(route, FinishTransaction(route.epoch, bytes(16), commit=False))


@pytest.mark.slow
async def test_a_table_may_be_deleted_while_the_key_of_a_split_is_chosen(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    deleted = False
    async with running(split_bytes=100) as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)

        async def find_slowly(router: Router, route: PartitionRecord, **options: bool) -> bytes | None:
            nonlocal deleted
            found = await find_split_key(router, route, **options)
            await cluster.nodes[0].catalog.remove(lambda _: True)
            deleted = True
            return found

        monkeypatch.setattr("trinamo.supervisor.splits.split_by_size.find_split_key", find_slowly)
        with capture_logs() as logs:
            await until(cluster, lambda: deleted)
            await trio.sleep(0.1)
        assert not [each for each in logs if each["event"] == "actor failed"]


@pytest.mark.slow
async def test_a_split_leaves_no_copies_in_the_feed_of_a_stream(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        old = await led(cluster, cluster.nodes[0].view.tables[HERE].partitions[0])
        before = old.state.feed.size
        await split(cluster)
        await trio.sleep(0.1)  # the index must have passed them too
        assert old.state.feed.size == before


@pytest.mark.slow
async def test_a_large_partition_with_one_item_is_left_alone(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Each attempt to split it would wake its group."""
    read: list[PartitionId] = []

    async def find_and_count(router: Router, route: PartitionRecord, **options: bool) -> bytes | None:
        read.append(route.partition)
        return await find_split_key(router, route, **options)

    monkeypatch.setattr("trinamo.supervisor.splits.split_by_size.find_split_key", find_and_count)
    async with running(split_bytes=1) as cluster:
        await create(cluster)
        await put(cluster, 0, 0)
        await trio.sleep(60)
        partitions = [each.partition for each in cluster.nodes[0].view.tables[HERE].all_partitions]
        assert sorted(read) == sorted(partitions)  # of the table and of its index


@pytest.mark.slow
async def test_the_caller_of_a_split_gets_its_answer_although_nodes_crash(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        router, route = cluster.nodes[1].router, cluster.nodes[0].view.tables[HERE].partitions[0]
        check = ItemWrite(WriteKind.CHECK, b"\xff", b"", 0)
        await router.call(route, PrepareTransaction(route.epoch, bytes(16), (check,), b"x"))
        with trio.fail_after(30):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(split, cluster)
                await until(cluster, lambda: bool(cluster.nodes[0].view.tables[HERE].splits))
                await crash(cluster, "n1")
                await router.call(route, FinishTransaction(route.epoch, bytes(16), commit=False))


@pytest.mark.slow
async def test_an_index_has_new_writes_soon_after_a_split(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 0)
        await split(cluster)
        for pk in range(COUNT):
            await put(cluster, pk, 1)
        begin = cluster.clock.monotonic()
        assert await indexed(cluster) == dict.fromkeys(range(COUNT), 1)
        assert cluster.clock.monotonic() - begin < 0.05


@pytest.mark.slow
async def test_stale_reads_return_the_items_that_a_split_has_moved(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        written = dict.fromkeys(range(COUNT), 0)
        for pk in written:
            await put(cluster, pk, 0)
        cluster.faults.stale_reads(lag_ms=30_000)
        await trio.sleep(60)
        for index in (None, "by-g"):
            await split(cluster, index)
            assert await values(cluster) == written
            assert await indexed(cluster) == written
        await put(cluster, 0, 1)
        assert await values(cluster) == written


@pytest.mark.slow
async def test_an_advance_of_the_clock_deletes_expired_items_that_are_moving(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    call = Router.call

    async def call_slowly(self: Router, route: PartitionRecord, request: Request[Message]) -> Message:
        if isinstance(request, SubtractMoved):
            await trio.sleep(0.5)  # the range of the old partition has ended
        return await call(self, route, request)

    async with running() as cluster:
        await create(cluster)
        expiry = {"Enabled": True, "AttributeName": "expiry"}
        await ask(cluster, "UpdateTimeToLive", TimeToLiveSpecification=expiry)
        second = int(cluster.wall_clock.now()) + 86_400
        for pk in range(COUNT):
            await ask(cluster, "PutItem", Item={"pk": {"S": str(pk)}, "expiry": {"N": str(second)}})
        monkeypatch.setattr(Router, "call", call_slowly)
        async with trio.open_nursery() as nursery:
            nursery.start_soon(split, cluster)
            await trio.sleep(0.2)
            await cluster.wall_clock.advance(86_401)
            assert (await ask(cluster, "Scan"))["Count"] == 0


@pytest.mark.slow
async def test_the_copy_keeps_up_with_many_writes(autojump_clock: MockClock) -> None:
    """If it copied fewer changes than are written meanwhile, each slice of items would take longer than the one before."""
    async with running() as cluster:
        one = cluster.nodes[0]
        await one.database.tables.create(HERE, spec())
        table = await one.database.tables.get(HERE)

        async def write(items: int, value: int) -> None:
            made = [{"pk": {"S": str(pk)}, "v": {"N": str(value)}} for pk in range(items)]
            puts = [Put(encode_put_key(table.spec.keys, item), encode_item(item), 10) for item in made]
            await one.database.items.write_many(table, puts)

        await write(500, 0)
        await one.catalog.begin_split(one.view.tables[HERE].table_id, b"\x00\x01")
        cluster.faults.delay_frames(ms=5)
        for value in range(1, 60):
            await write(100, value)
            if len(one.view.tables[HERE].partitions) == 2:
                break
        assert len(one.view.tables[HERE].partitions) == 2
        assert await values(cluster) == {pk: value if pk < 100 else 0 for pk in range(500)}


@pytest.mark.slow
async def test_the_parts_of_a_partition_prefer_different_leaders(autojump_clock: MockClock) -> None:
    """A hot partition gains nothing from a split if the same process leads both parts."""
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        for pk in range(6):
            old, new = await split_table(cluster, "tab", key={"pk": {"S": str(pk)}})
            assert new.replicas[0] != old.replicas[0]
            routes = cluster.nodes[0].view.tables[HERE].partitions
            assert len({route.replicas[0] for route in routes}) == min(3, len(routes))
