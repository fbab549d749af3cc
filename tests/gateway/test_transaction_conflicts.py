"""With `transaction_conflicts`, requests meet a running transaction within one partition. These tests run in virtual time."""

from contextlib import asynccontextmanager
from functools import partial

import pytest
import trio

import trinamo.testing
from trinamo.client import connect
from trinamo.gateway.transaction_conflicts import HOLD_MAX_S, HOLD_MIN_S
from trinamo.model.requests.errors import ApiError
from trinamo.server.calls import call
from trinamo.server.nodes.request_router import pinned_node

TABLE = {
    "TableName": "polls",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
UPDATE = "UPDATE polls SET x = 1 WHERE id = 'a'"


def key(id_):
    return {"TableName": "polls", "Key": {"id": {"S": id_}}}


def add(id_):
    return key(id_) | {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}


def vote(*ids, **members):
    return "TransactWriteItems", {"TransactItems": [{"Update": add(each)} for each in ids], **members}


def puts(*ids):
    return {"polls": [{"PutRequest": {"Item": {"id": {"S": each}}}} for each in ids]}


async def outcome(cluster, request, node=None, **options):
    """Return the response, the reasons of a canceled transaction, or the code of another error."""
    pinned_node.set(node)
    try:
        return await cluster.request(*request, **options)
    except ApiError as error:
        return [each["Code"] for each in (error.members or {}).get("CancellationReasons", ())] or error.code
    finally:
        pinned_node.set(None)


async def count(cluster, id_="a"):
    return int((await cluster.request("GetItem", key(id_) | {"ConsistentRead": True}))["Item"]["n"]["N"])


@asynccontextmanager
async def running(**options):
    async with trinamo.testing.cluster(**{"transaction_conflicts": True, "seed": 1} | options) as cluster:
        await cluster.load(TABLE)
        yield cluster


@asynccontextmanager
async def during(cluster, request, node=None):
    """Run the block while a transaction holds its items."""
    async with trio.open_nursery() as nursery:
        nursery.start_soon(outcome, cluster, request, node)
        await trio.sleep(HOLD_MIN_S / 5)
        yield nursery


async def test_each_operation_meets_a_transaction_of_another_node_as_on_aws(autojump_clock):
    false = {"ConditionCheck": key("c") | {"ConditionExpression": "attribute_exists(id)"}}
    conflict, canceled = "TransactionConflictException", ["TransactionConflict"]
    cases = [
        (vote("b", "a"), ["None", "TransactionConflict"]),
        (("TransactWriteItems", {"TransactItems": [{"Delete": key("a")}, false]}), [*canceled, "ConditionalCheckFailed"]),
        (("TransactGetItems", {"TransactItems": [{"Get": key("a")}, {"Get": key("b")}]}), [*canceled, "None"]),
        (("ExecuteTransaction", {"TransactStatements": [{"Statement": UPDATE}]}), canceled),
        (("ExecuteTransaction", {"TransactStatements": [{"Statement": "SELECT * FROM polls WHERE id = 'a'"}]}), canceled),
        (("PutItem", {"TableName": "polls", "Item": {"id": {"S": "a"}}}), conflict),
        (("UpdateItem", add("a")), conflict),
        (("DeleteItem", key("a")), conflict),
        (("ExecuteStatement", {"Statement": UPDATE}), conflict),
        (("BatchWriteItem", {"RequestItems": puts("a")}), {"UnprocessedItems": puts("a")}),
        (("BatchWriteItem", {"RequestItems": puts("d", "a")}), {"UnprocessedItems": puts("a")}),
        (("GetItem", key("d")), {"Item": {"id": {"S": "d"}}}),
        (("GetItem", key("b")), {}),
        (vote("e"), {}),
    ]  # fmt: skip
    async with running() as cluster:
        for request, expected in cases:
            async with during(cluster, vote("a"), "n1"):
                assert await outcome(cluster, request, "n2") == expected, request
        async with during(cluster, vote("a")):
            batch = await outcome(cluster, ("BatchExecuteStatement", {"Statements": [{"Statement": UPDATE}]}))
            assert batch["Responses"][0]["Error"]["Code"] == "TransactionConflict"
            assert await count(cluster) == len(cases)
        assert await count(cluster) == len(cases) + 1
        assert repr(cluster._cluster.node_config.held_items) == "<HeldItems 0 held>"


@pytest.mark.slow
async def test_a_checked_item_is_held_and_single_writes_reject_only_transactions(autojump_clock):
    check = {"ConditionCheck": key("a") | {"ConditionExpression": "attribute_not_exists(id)"}}
    async with running() as cluster:
        async with during(cluster, ("TransactWriteItems", {"TransactItems": [check]})):
            assert await outcome(cluster, ("UpdateItem", add("a"))) == "TransactionConflictException"
        cluster.faults.delay_frames(ms=20)
        async with during(cluster, ("UpdateItem", add("a"))) as nursery:
            nursery.start_soon(outcome, cluster, ("UpdateItem", add("a")))
            assert await outcome(cluster, vote("b", "a")) == ["None", "TransactionConflict"]
        assert await count(cluster) == 2
        async with during(cluster, ("UpdateItem", add("a"))):
            read = "TransactGetItems", {"TransactItems": [{"Get": key("a")}]}
            assert await outcome(cluster, read) == ["TransactionConflict"]


@pytest.mark.slow
async def test_a_repeated_token_is_never_canceled_until_a_reset_frees_it(autojump_clock):
    first = vote("a", ClientRequestToken="first")
    async with running() as cluster:
        async with during(cluster, first, "n1"):
            assert await outcome(cluster, first, "n2") == "TransactionInProgressException"
        async with during(cluster, vote("a")):
            assert await outcome(cluster, first, "n3") == {}
        assert await count(cluster) == 2
        await cluster.reset()
        await cluster.load(TABLE)
        async with during(cluster, vote("a")):
            assert await outcome(cluster, first) == ["TransactionConflict"]
        assert await outcome(cluster, first) == {}
        assert await count(cluster) == 2


@pytest.mark.slow
@pytest.mark.parametrize("freed_by", ["restore", "reset", "time"])
async def test_a_repetition_holds_nothing_until_its_token_is_free(freed_by, autojump_clock):
    first, update = vote("a", ClientRequestToken="first"), ("UpdateItem", add("a"))
    async with running() as cluster:
        snapshot = await cluster.snapshot()
        assert await outcome(cluster, first, "n1") == {}
        for rival in update, vote("a"):
            async with during(cluster, first, "n2"):
                assert await outcome(cluster, rival, "n3") == {}
        assert await count(cluster) == 3
        if freed_by == "restore":
            await cluster.restore(snapshot)
        elif freed_by == "reset":
            await cluster.reset()
            await cluster.load(TABLE)
        else:
            await cluster.clock.advance(601)
        async with during(cluster, first):
            assert await outcome(cluster, update) == "TransactionConflictException"
        assert await count(cluster) == (4 if freed_by == "time" else 1)


@pytest.mark.slow
async def test_a_retry_without_a_pause_ends_in_virtual_time(autojump_clock):
    requests = [
        vote("a"),
        ("UpdateItem", add("a")),
        ("BatchWriteItem", {"RequestItems": puts("a")}),
        ("TransactGetItems", {"TransactItems": [{"Get": key("a")}]}),
    ]
    async with running() as cluster:
        for request in requests:
            async with during(cluster, vote("a")):
                first, *_, last = [await outcome(cluster, request) for _ in range(4)]
            assert first != last, request
            assert isinstance(last, dict)
            assert not last.get("UnprocessedItems")


@pytest.mark.slow
async def test_a_fault_hits_its_own_item_of_a_batch_with_a_held_item(autojump_clock):
    async with running() as cluster:
        cluster.faults.unprocessed(table="polls", key={"id": "x"})
        async with during(cluster, vote("a")):
            response = await outcome(cluster, ("BatchWriteItem", {"RequestItems": puts("a", "x", "y")}))
        assert response == {"UnprocessedItems": puts("a", "x")}


@pytest.mark.slow
@pytest.mark.parametrize("ending", ["cancel", "crash", "pause"])
async def test_a_caller_that_cannot_finish_releases_its_items(ending, autojump_clock):
    async with running() as cluster:
        [*_, follower] = sorted(
            {"n1", "n2", "n3"} - {each["leader"] for each in (await cluster.describe())["partitions"]}
        )
        other = "n1" if follower != "n1" else "n2"
        async with during(cluster, vote("a"), follower) as nursery:
            if ending == "pause":
                cluster.faults.pause(follower)
                assert (
                    await outcome(cluster, ("UpdateItem", add("a")), other) == "TransactionConflictException"
                )
                await trio.sleep(HOLD_MAX_S)
            elif ending == "crash":
                await cluster.faults.crash(follower)
            if ending != "cancel":
                assert await outcome(cluster, ("UpdateItem", add("a")), other) == {}
            nursery.cancel_scope.cancel()
        assert await outcome(cluster, vote("a"), other) == {}


@pytest.mark.slow
async def test_accounts_regions_and_the_servers_own_writes_do_not_conflict(autojump_clock):
    async with running() as cluster:
        server = cluster._cluster
        ask = partial(call, server.layers.engine)
        for sender in (server.account, "eu-west-1"), ("111122223333", "us-east-1"):
            await ask("CreateTable", TABLE, sender)
            await ask("Scan", {"TableName": "polls"}, sender)
            async with during(cluster, vote("a")):
                assert await ask(*vote("a"), sender, background=False) == {}
        async with during(cluster, vote("a")):
            assert await server.ask("UpdateItem", add("a"), background=True) == {}
        assert await count(cluster) == 4


@pytest.mark.slow
async def test_the_replicas_of_a_global_table_do_not_conflict(autojump_clock):
    async with running() as cluster:
        replica = {"TableName": "polls", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}
        await cluster.request("UpdateTable", replica)
        await trio.sleep(5)
        async with during(cluster, vote("a", "b")):
            assert await outcome(cluster, ("UpdateItem", add("a")), region="eu-west-1") == {}
        assert "Item" in await outcome(cluster, ("GetItem", key("b")), region="eu-west-1")


@pytest.mark.slow
async def test_a_snapshot_is_saved_and_restored_among_transactions(autojump_clock):
    async with running() as cluster:
        async with during(cluster, vote("a")):
            snapshot = await cluster.snapshot()
        async with during(cluster, vote("a")):
            await cluster.restore(snapshot)
        async with during(cluster, vote("a")):
            assert await outcome(cluster, vote("a")) == ["TransactionConflict"]
        assert await count(cluster) == 2


@pytest.mark.slow
@pytest.mark.parametrize(
    "options", [{}, {"nodes": 1}, {"throttling": True}, {"mode": "realistic", "partitions": 3}]
)
async def test_our_client_retries_conflicts_and_lost_responses_and_counts_each_vote_once(
    options, autojump_clock
):
    async with running(**options) as cluster, connect(cluster) as db:
        lost = cluster.faults.drop_reply(operation="TransactWriteItems", count=3)
        async with trio.open_nursery() as nursery:
            for number in range(8):
                nursery.start_soon(db.call, *vote("a", ClientRequestToken=f"vote {number}"))
        assert (await count(cluster), lost.fired) == (8, 3)


@pytest.mark.slow
async def test_by_default_nothing_conflicts_within_one_partition(autojump_clock):
    async with running(transaction_conflicts=False) as cluster:
        async with trio.open_nursery() as nursery:
            for _ in range(8):
                nursery.start_soon(outcome, cluster, vote("a"))
        assert await count(cluster) == 8
        assert "transaction_conflicts" not in await cluster.describe()
