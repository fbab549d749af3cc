"""The fast path of a cluster: it gives the answers of the general path, or has no effect."""

import itertools
from collections import Counter
from collections.abc import Iterator
from functools import partial
from typing import Any

import orjson
import pytest
import structlog.testing
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, limit_sizes, replica, running, until
from trinamo.cluster import Router
from trinamo.cluster.announcements import UNCONFIRMED_MAX_S
from trinamo.gateway.http.protocol import DYNAMODB, FAST_OPERATIONS, ApiRequest, Done, StartFast
from trinamo.gateway.memory_budget import SMALL_SIZE
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.evaluation.registry import EVALUATORS
from trinamo.partition.messages.requests import Write
from trinamo.partition.reads import feed_progress
from trinamo.partition.reads.reads import Reads
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.world.stream import READY_MAX

Json = dict[str, Any]
Result = bytes | ApiError | None

NAMES, VALUES = "ExpressionAttributeNames", "ExpressionAttributeValues"
ONE: Json = {"N": "1"}
KEY: Json = {"pk": {"S": "a"}, "sk": ONE}
ADD_ONE: Json = {"UpdateExpression": "ADD n :one", VALUES: {":one": ONE}}
OTHER_REGION = "eu-west-1"
ITEM_OPERATIONS = FAST_OPERATIONS - {"Query"}  # `test_fast_query.py` compares the paths of a Query


def request(operation: str, members: Json, region: str = HERE.region) -> ApiRequest:
    parameters = orjson.loads(orjson.dumps({"TableName": "tab", **members}))  # a copy: operations change it
    return ApiRequest(operation, DYNAMODB, parameters, HERE.account, region)


def increment(key: Json = KEY) -> ApiRequest:
    return request("UpdateItem", {"Key": key, **ADD_ONE})


def begin(start: StartFast, given: ApiRequest) -> trio.MemoryReceiveChannel[Result]:
    sender, receiver = trio.open_memory_channel[Result](1)
    start([(given, sender.send_nowait)])
    return receiver


async def fast(cluster: Cluster, given: ApiRequest) -> Result:
    return await begin(cluster.start_fast, given).receive()


def response(result: bytes | ApiError | None) -> tuple[int, bytes]:
    assert result is not None, "the request was left to the general path"
    return (200, result) if isinstance(result, bytes) else (result.status, result.body())


async def create(cluster: Cluster, region: str = HERE.region, *, indexed: bool = False) -> None:
    def keys(partition: str, sort: str) -> list[Json]:
        return [{"AttributeName": partition, "KeyType": "HASH"}, {"AttributeName": sort, "KeyType": "RANGE"}]

    table: Json = {"TableName": "tab", "BillingMode": "PAY_PER_REQUEST", "KeySchema": keys("pk", "sk")}
    types = {"pk": "S", "sk": "N"}
    if indexed:
        types["text"] = "S"
        for kind, schema in ("Local", keys("pk", "text")), ("Global", keys("text", "sk")):
            index = {"IndexName": kind, "KeySchema": schema, "Projection": {"ProjectionType": "ALL"}}
            table[f"{kind}SecondaryIndexes"] = [index]
    definitions = [{"AttributeName": name, "AttributeType": code} for name, code in types.items()]
    await cluster.ask("CreateTable", {**table, "AttributeDefinitions": definitions}, region)
    view = cluster.nodes[0].view
    await until(cluster, lambda: all(each.status is TableStatus.ACTIVE for each in view.tables.values()))


async def scan(cluster: Cluster, region: str = HERE.region, **members: str) -> Any:
    return (await cluster.ask("Scan", {"TableName": "tab", **members}, region))["Items"]


async def assert_nothing_in_flight(cluster: Cluster) -> None:
    with trio.fail_after(1):
        async with cluster.barrier.closed():
            assert not any(slot.node and slot.node.fast_path.in_flight for slot in cluster.slots)


# Both paths

STORED: Json = {**KEY, "n": {"N": "7"}, "text": {"S": "old"}, "list": {"L": [ONE, {"S": "\n" * 5_000}]}}
"""It costs more than one read unit, and its JSON would cost another."""
BAD_KEYS: list[Any] = [
    {"pk": {"S": "a"}},
    {**KEY, "pk": {"S": ""}},
    {**KEY, "pk": ONE},
    {**KEY, "sk": {"N": "one"}},
    {**KEY, "sk": {}},
    None,
    [],
]
KEYS: list[Json] = [KEY, {"sk": {"N": "02.0"}, "pk": {"S": "a"}}]
ATTRIBUTES: list[Json] = [
    {"text": {"S": "é" * 300}, "map": {"M": {"b": {"B": "YQ=="}, "l": {"L": [{"NULL": True}]}}}},
    {"numbers": {"NS": ["10", "2.50"]}, "strings": {"SS": ["b", "a"]}, "n": {"N": "1e2"}},
    {"text": ONE},
    {"strings": {"SS": ["a", "a"]}},
    {"n": {"N": "1", "S": None}},
]
UPDATES: list[Json] = [
    {},
    {"UpdateExpression": "SET #t = :t REMOVE n", NAMES: {"#t": "text"}, VALUES: {":t": {"S": "new"}}},
    {"UpdateExpression": "SET n = absent + n"},
    {"UpdateExpression": "SET sk = n"},
    {"UpdateExpression": "SET"},
    {"AttributeUpdates": {"n": {"Action": "ADD", "Value": ONE}}},
    {"AttributeUpdates": {"text": {"Action": "ADD", "Value": ONE}}},
]
OPTIONS: list[Json] = [
    {},
    *({"ReturnConsumedCapacity": value} for value in ("NONE", "TOTAL", "INDEXES", "ALL", None)),
    *({"TableName": name} for name in ("absent", "", 1)),
    {NAMES: {"#unused": "n"}},
    {"Unknown": 1},
]
READ_OPTIONS: list[Json] = [
    {"ConsistentRead": True, "ReturnConsumedCapacity": "TOTAL"},
    {"ConsistentRead": "yes"},
    {"ProjectionExpression": "n, #l[0]", NAMES: {"#l": "list"}},
    {"ProjectionExpression": "absent"},
    {"ProjectionExpression": "pk.inner"},
    {"AttributesToGet": ["n"]},
]
WRITE_OPTIONS: list[Json] = [
    *(
        {"ReturnValues": value}
        for value in ("NONE", "ALL_OLD", "ALL_NEW", "UPDATED_OLD", "UPDATED_NEW", None)
    ),
    {"ReturnValues": "ALL_NEW", "ReturnConsumedCapacity": "INDEXES"},
    {"ReturnValues": "ALL_NEW", "ConditionExpression": "n < sk"},
    {"ReturnItemCollectionMetrics": "SIZE"},
    {"ConditionExpression": "n > sk"},
    {"ConditionExpression": "n < sk", "ReturnValuesOnConditionCheckFailure": "ALL_OLD"},
    {"ConditionExpression": "n = :absent"},
    {"Expected": {"n": {"Exists": False}}},
]


def cases() -> Iterator[tuple[str, Json]]:
    """Yield valid and invalid requests, for an item that exists and for one that does not."""
    for operation in sorted(ITEM_OPERATIONS):
        member = "Item" if operation == "PutItem" else "Key"
        update = ADD_ONE if operation == "UpdateItem" else {}
        options = OPTIONS + (READ_OPTIONS if operation == "GetItem" else WRITE_OPTIONS)
        for key, option in itertools.product(KEYS, options):
            yield operation, {member: key, **update, **option}
        yield from ((operation, {member: key}) for key in BAD_KEYS)
    for key, option in itertools.product(KEYS, ({}, {"ReturnConsumedCapacity": "INDEXES"})):
        yield from (("PutItem", {"Item": key | attributes, **option}) for attributes in ATTRIBUTES)
        yield from (("UpdateItem", {"Key": key, **update, **option}) for update in UPDATES)


@pytest.mark.slow
@pytest.mark.parametrize("indexed", [False, True])
async def test_both_paths_give_the_same_answers_and_store_the_same_items(
    autojump_clock: MockClock, indexed: bool
) -> None:
    """Each path has its table, in a Region of its own. Before each request, both tables hold only `STORED`."""
    regions = HERE.region, OTHER_REGION
    reset = {"tab": [{"PutRequest": {"Item": STORED}}, {"DeleteRequest": {"Key": KEYS[1]}}]}
    answered: Counter[tuple[str, int]] = Counter()
    items = None
    async with running(nodes=1) as cluster:
        for region in regions:
            await create(cluster, region, indexed=indexed)
        for case in cases():
            for region in regions if items != [STORED] else ():
                await cluster.ask("BatchWriteItem", {"RequestItems": reset}, region)
            with structlog.testing.capture_logs() as logs:
                result = await fast(cluster, request(*case))
            assert not [line for line in logs if line["log_level"] == "error"], case
            items = await scan(cluster)
            if result is None:
                assert items == [STORED], case
                continue
            answered[case[0], response(result)[0]] += 1
            assert response(result) == response(await cluster.handle(request(*case, OTHER_REGION))), case
            assert items == await scan(cluster, OTHER_REGION), case
        await assert_nothing_in_flight(cluster)
    assert all(answered[operation, 200] >= 10 for operation in ITEM_OPERATIONS), answered
    assert all(answered[operation, 400] for operation in ITEM_OPERATIONS - {"GetItem"}), answered


@pytest.mark.parametrize("size", [1, SMALL_SIZE + 1])
async def test_a_write_returns_its_item_and_only_a_large_one_needs_a_task(
    autojump_clock: MockClock, size: int
) -> None:
    old = {**KEY, "note": {"S": "x" * size}}
    new = {**old, "n": ONE}
    refused = {"ConditionExpression": "n < sk", "ReturnValuesOnConditionCheckFailure": "ALL_OLD"}
    async with running() as cluster:
        await create(cluster)
        await cluster.handle(request("PutItem", {"Item": old}))
        await trio.sleep(0.5)
        update = begin(
            cluster.start_fast, request("UpdateItem", {"Key": KEY, **ADD_ONE, "ReturnValues": "ALL_NEW"})
        )
        assert update.statistics().current_buffer_used == (size == 1)
        assert orjson.loads(response(await update.receive())[1]) == {"Attributes": new}
        _, body = response(await fast(cluster, request("DeleteItem", {"Key": KEY, **refused})))
        assert orjson.loads(body)["Item"] == new
        _, body = response(await fast(cluster, request("PutItem", {"Item": KEY, "ReturnValues": "ALL_OLD"})))
        assert orjson.loads(body) == {"Attributes": new}
        await assert_nothing_in_flight(cluster)


async def test_a_write_reaches_the_indexes_and_the_followers(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster, indexed=True)
        assert await fast(cluster, request("PutItem", {"Item": STORED})) == b"{}"
        assert await scan(cluster, IndexName="Local") == await scan(cluster, IndexName="Global") == [STORED]
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        follower, written = replica(cluster, "n3", route.partition), trio.current_time()
        await until(cluster, lambda: follower.state.applied.counts[0] == 1)
        assert trio.current_time() - written < 0.3


@pytest.mark.slow
async def test_the_leader_may_be_on_another_node(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        await cluster.faults.transfer("tab", "n2")
        assert await fast(cluster, increment()) == b"{}"
        _, body = response(await fast(cluster, request("GetItem", {"Key": KEY})))
        assert orjson.loads(body) == {"Item": {**KEY, "n": ONE}}


async def test_shared_tables_have_the_fast_path_in_every_region(autojump_clock: MockClock) -> None:
    async with running(nodes=1, shared=True) as cluster:
        await create(cluster)
        assert await fast(cluster, request("PutItem", {"Item": KEY}, OTHER_REGION)) == b"{}"
        assert await scan(cluster) == [KEY]


# What is left to the general path


async def test_a_large_item_is_left_to_the_general_path(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        await create(cluster)
        await cluster.handle(request("PutItem", {"Item": {**KEY, "text": {"S": "x" * SMALL_SIZE}}}))
        assert await fast(cluster, request("GetItem", {"Key": KEY})) is None


async def test_in_realistic_mode_only_strong_reads_take_the_fast_path(autojump_clock: MockClock) -> None:
    async with running(nodes=1, mode="realistic") as cluster:
        await create(cluster)
        assert await fast(cluster, request("GetItem", {"Key": KEY})) is None
        assert await fast(cluster, request("GetItem", {"Key": KEY, "ConsistentRead": True})) == b"{}"


async def test_injected_faults_are_not_bypassed(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        await create(cluster)
        cluster.faults.throttle()
        assert await fast(cluster, increment()) is None
        cluster.faults.clear()
        assert await fast(cluster, increment()) == b"{}"


async def test_during_a_fault_all_requests_that_arrive_together_are_left_to_the_general_path(
    autojump_clock: MockClock,
) -> None:
    async with running(nodes=1) as cluster:
        await create(cluster)
        cluster.faults.throttle()
        results: list[Result] = []
        cluster.start_fast([(increment(), results.append) for _ in range(3)])
        assert results == [None] * 3


async def test_the_isolation_of_accounts_is_not_bypassed(autojump_clock: MockClock) -> None:
    cluster = Cluster(Config(nodes=1, auth={}))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        await create(cluster)
        foreign = request("PutItem", {"TableName": HERE.arn, "Item": KEY})
        foreign.account = "111111111111"
        assert await fast(cluster, foreign) is None
        nursery.cancel_scope.cancel()


async def test_the_barrier_waits_for_a_write_and_holds_back_the_next(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        await create(cluster)
        first = begin(cluster.start_fast, increment())
        with trio.fail_after(1):
            async with cluster.barrier.closed():
                assert first.receive_nowait() == b"{}"
                assert await fast(cluster, increment()) is None


async def test_a_deleted_table_is_forgotten(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        for _ in range(2):
            await create(cluster)
            assert await fast(cluster, increment()) == b"{}"
            assert await scan(cluster) == [{**KEY, "n": ONE}]
            await cluster.ask("DeleteTable", {"TableName": "tab"})
            assert await fast(cluster, increment()) is None


async def test_a_view_of_the_catalog_is_not_used_long_after_it_was_confirmed(
    autojump_clock: MockClock,
) -> None:
    async with running(nodes=1) as cluster:
        await create(cluster)
        autojump_clock.jump(2 * UNCONFIRMED_MAX_S)
        assert await fast(cluster, increment()) is None


async def test_writes_during_a_split_take_effect_once(autojump_clock: MockClock) -> None:
    keys = [{**KEY, "pk": {"S": str(number)}} for number in range(8)]
    async with running(nodes=1, split_bytes=50) as cluster:
        await create(cluster)
        view, rounds = cluster.nodes[0].view, 0
        for key in keys:
            await cluster.handle(request("PutItem", {"Item": key}))
        splitting, partitions = trio.Event(), len(view.tables[HERE].partitions)
        view.subscribe(lambda _: splitting.set())
        with trio.fail_after(60):
            await splitting.wait()
            while len(view.tables[HERE].partitions) == partitions:
                rounds += 1
                autojump_clock.jump(0.01)
                for key in keys:
                    result = await fast(cluster, increment(key)) or await cluster.handle(increment(key))
                    assert result == b"{}"
        assert [item["n"] for item in await scan(cluster)] == [{"N": str(rounds)}] * len(keys)


# Failures


async def test_a_write_that_is_refused_is_left_to_the_general_path(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        replica(cluster, "n1", route.partition).transfer(cluster.nodes[1].id)
        assert await fast(cluster, increment()) is None
        assert await scan(cluster) == []


async def test_after_a_crash_a_read_is_repeated_and_a_write_is_not(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create(cluster)
        await cluster.faults.transfer("tab", "n2")
        write = begin(cluster.start_fast, increment())
        read = begin(cluster.start_fast, request("GetItem", {"Key": KEY}))
        cluster.nodes[0].crash()
        assert response(await write.receive())[0] == 500
        assert await read.receive() is None
        await assert_nothing_in_flight(cluster)


@pytest.mark.slow
async def test_a_node_without_a_replica_forgets_a_leader_that_is_silent(autojump_clock: MockClock) -> None:
    """No Raft message tells such a node about the next leader."""
    async with running(nodes=4) as cluster:
        await create(cluster)
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        [gateway] = [node for node in cluster.nodes if node.id not in route.replicas]
        silent = max(route.replicas[1:])
        await cluster.faults.transfer("tab", silent)
        await gateway.handle(increment())
        assert gateway.router.leader(route.partition) == silent
        cluster.faults.pause(silent)
        assert response(await begin(gateway.fast_path.start, increment()).receive())[0] == 500
        assert gateway.router.leader(route.partition) is None


async def test_writes_to_several_partitions_are_committed_without_a_task(autojump_clock: MockClock) -> None:
    async with running(partitions=4) as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        results: list[Result] = []
        keys = [{**KEY, "pk": {"S": str(number)}} for number in range(READY_MAX)]
        cluster.start_fast([(increment(key), results.append) for key in keys])
        assert results == [b"{}"] * READY_MAX
        assert cluster.barrier.is_idle
        assert len(await scan(cluster)) == READY_MAX


async def test_a_write_whose_replica_fails_in_its_evaluation_has_an_unknown_outcome(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The replica runs in the task of the caller, which must not get its exception."""
    async with running() as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        begin_time = trio.current_time()
        with monkeypatch.context() as patch, structlog.testing.capture_logs() as logs:
            patch.setitem(EVALUATORS, Write, lambda _request, _evaluation: 1 / 0)
            assert response(await fast(cluster, increment()))[0] == 500
        assert trio.current_time() == begin_time
        assert [line["event"] for line in logs] == ["replica failed"]
        assert await cluster.handle(increment()) == b"{}"


@pytest.mark.slow
@pytest.mark.parametrize(("far_behind_bytes", "passes"), [(0, 100), (feed_progress.FAR_BEHIND_BYTES, 300)])
async def test_an_index_keeps_up_with_all_writes_that_a_node_accepts(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, far_behind_bytes: int, passes: int
) -> None:
    """Otherwise many connections would be throttled after some seconds. It gives way only until it is far behind."""
    monkeypatch.setattr(feed_progress, "FAR_BEHIND_BYTES", far_behind_bytes)
    async with running() as cluster:
        await create(cluster, indexed=True)
        table = cluster.nodes[0].view.tables[HERE]
        index = replica(cluster, "n1", table.indexes[0].partitions[0].partition)
        results: list[Result] = []
        ready: list[tuple[ApiRequest, Done]] = []
        for number in range(passes * READY_MAX):
            item = {**KEY, "sk": {"N": str(number)}, "text": {"S": "a"}, "note": {"S": "x" * 800}}
            ready.append((request("PutItem", {"Item": item}), results.append))
            if len(ready) == READY_MAX:
                cluster.start_fast(ready)
                ready = []
                await trio.lowlevel.checkpoint()
        assert set(results) == {b"{}"}
        assert len(results) - index.state.applied.counts[0] < 1_000 + far_behind_bytes // 800


@pytest.mark.slow
@pytest.mark.parametrize("failing", ["source", "done", "router"])
async def test_an_exception_leaves_no_request_of_its_batch_without_a_result(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, failing: str
) -> None:
    results: list[Result] = []

    def fail(*_: object) -> None:
        raise ZeroDivisionError

    def requests() -> Iterator[tuple[ApiRequest, Done]]:
        yield increment(), results.append
        if failing == "done":
            yield request("GetItem", {}), fail
        yield increment(), results.append
        if failing == "source":
            fail()

    async with running() as cluster:
        await create(cluster)
        with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):  # noqa: PT012
            if failing == "router":
                patch.setattr(Router, "call_once", fail)
            cluster.start_fast(requests())
        await until(cluster, lambda: cluster.barrier.is_idle)
        assert cluster.nodes[0].fast_path.in_flight == 0
        statuses = Counter(None if each is None else response(each)[0] for each in results)
        expected = {"source": {None: 2}, "done": {None: 1, 200: 1}, "router": {None: 1, 500: 1}}
        assert statuses == expected[failing]


def put(key: int, size: int, **members: Any) -> ApiRequest:
    item = {**KEY, "sk": {"N": str(key)}, "note": {"S": "x" * size}}
    return request("PutItem", {"Item": item, "ReturnConsumedCapacity": "TOTAL", **members})


@pytest.mark.slow
async def test_puts_that_arrive_together_share_a_message_and_get_their_own_answers(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    evaluate, sizes = EVALUATORS[Write], []
    monkeypatch.setitem(
        EVALUATORS, Write, lambda write, context: sizes.append(len(write.writes)) or evaluate(write, context)
    )
    async with running() as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        refused = put(3, 1, ConditionExpression="attribute_exists(pk)")
        given = [put(1, 2_500), put(2, 1_500), refused, put(1, 1), put(1, 2)]
        results: dict[int, Result] = {}
        cluster.start_fast([(each, partial(results.__setitem__, at)) for at, each in enumerate(given)])
        await assert_nothing_in_flight(cluster)
        assert sizes == [4, 1]
        assert response(results.pop(2))[0] == 400
        units = {at: orjson.loads(each)["ConsumedCapacity"]["CapacityUnits"] for at, each in results.items()}
        assert units == {0: 3, 1: 2, 3: 3, 4: 1}
        assert [len(item["note"]["S"]) for item in await scan(cluster)] == [2, 1_500]


@pytest.mark.slow
@pytest.mark.parametrize("gateway", [0, 1], ids=["leader", "follower"])
async def test_gets_that_arrive_together_share_a_message_and_get_their_own_items(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, gateway: int
) -> None:
    read, counts = Reads.get, []
    async with running() as cluster:
        await create(cluster)
        for key, size in (1, 10), (2, 20), (3, 2_000):
            await cluster.handle(put(key, size))
        await trio.sleep(0.5)
        monkeypatch.setattr(Reads, "get", lambda self, get: counts.append(len(get.keys)) or read(self, get))
        limit_sizes(cluster, answer_bytes_max=1_000)
        given = [request("GetItem", {"Key": {**KEY, "sk": {"N": str(key)}}}) for key in (2, 9, 1, 3, 1)]
        results: dict[int, Result] = {}
        waiting = [(each, partial(results.__setitem__, at)) for at, each in enumerate(given)]
        cluster.start_fast(waiting, cluster.nodes[gateway])
        assert cluster.barrier.is_idle == (len(results) == len(given))
        await assert_nothing_in_flight(cluster)
        assert max(counts) == len(given)
        assert results.pop(4) is None, "the answer was full, so the general path reads this key"
        assert results.pop(1) == b"{}"
        sizes = {at: len(orjson.loads(each)["Item"]["note"]["S"]) for at, each in results.items()}
        assert sizes == {0: 20, 2: 10, 3: 2_000}


async def test_gets_whose_read_fails_are_left_to_the_general_path(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running() as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        results: list[Result] = []
        with monkeypatch.context() as patch, structlog.testing.capture_logs():
            patch.setattr(Reads, "get", lambda _self, _get: 1 / 0)
            cluster.start_fast([(request("GetItem", {"Key": KEY}), results.append) for _ in range(2)])
        assert results == [None, None]
        await assert_nothing_in_flight(cluster)


async def test_all_puts_of_a_message_whose_answer_is_lost_have_an_unknown_outcome(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running() as cluster:
        await create(cluster)
        await trio.sleep(0.5)
        results: list[Result] = []
        with monkeypatch.context() as patch, structlog.testing.capture_logs():
            patch.setitem(EVALUATORS, Write, lambda _request, _evaluation: 1 / 0)
            cluster.start_fast([(put(key, 1), results.append) for key in range(3)])
            await assert_nothing_in_flight(cluster)
        assert [response(each)[0] for each in results] == [500] * 3
