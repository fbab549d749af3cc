"""A reset of a sandbox that undoes the writes of a test, and the cases in which it must replace the tables."""

import gc
from collections import Counter

import pytest
import trio

from dynamodb.support.backing_up import ALL, database, defined, keys
from dynamodb.support.scaling import creation, named, policy
from server.test_processes import processes
from server.test_sandboxes import INITIAL, NAMESPACES, Client, code_of
from trinamo.base import OutcomeUnknown
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.model.tables.specs import table_address
from trinamo.raft import Entry
from trinamo.server.calls import call
from trinamo.server.checkpoints import reverts
from trinamo.server.init.source import Source
from trinamo.server.init.tables import InitialTable

POSTS = {
    "TableName": "posts",
    "KeySchema": keys("pk", "sk"),
    "AttributeDefinitions": defined("pk", "sk", "g"),
    "GlobalSecondaryIndexes": [{"IndexName": "global", "KeySchema": keys("g"), "Projection": ALL}],
    "LocalSecondaryIndexes": [{"IndexName": "local", "KeySchema": keys("pk", "g"), "Projection": ALL}],
    "BillingMode": "PAY_PER_REQUEST",
}
TABLE = {"TableName": "posts"}


def key(sk):
    return {"pk": {"S": "p"}, "sk": {"S": sk}}


def post(sk, g="g"):
    return key(sk) | {"g": {"S": g}}


async def sandbox_of(db, *initial, **body):
    posts = InitialTable(Source("posts.json"), "posts", None, POSTS, (), [post(each) for each in initial])
    db.cluster.sandboxes.initial_tables = [posts, *INITIAL]
    return await Client(db.cluster).sandbox(**body)


async def posts_of(box):
    """Return the items, which the table and its indexes must agree on."""
    found = [
        sorted(each["sk"]["S"] + each["g"]["S"] for each in (await box.Scan(**TABLE, **index))["Items"])
        for index in ({}, {"IndexName": "global"}, {"IndexName": "local"})
    ]
    assert found[0] == found[1] == found[2]
    return found[0]


async def id_of(box):
    return (await box.DescribeTable(**TABLE))["Table"]["TableId"]


@pytest.mark.parametrize("settings", NAMESPACES[:2], ids=str)
async def test_a_reset_undoes_writes_of_every_kind_and_keeps_the_table(autojump_clock, settings):
    async with database(**settings) as db:
        box = await sandbox_of(db, "a", "b", "c")
        before = (await box.DescribeTable(**TABLE))["Table"]
        values = {"ExpressionAttributeValues": {":g": {"S": "x"}}}
        await box.UpdateItem(**TABLE, Key=key("a"), UpdateExpression="SET g = :g", **values)
        await box.DeleteItem(TableName=before["TableArn"], Key=key("b"))
        await box.do("checkpoint")
        await box.do("checkpoint")
        for operation, request in {
            "ExecuteStatement": {"Statement": "INSERT INTO posts VALUE {'pk': 'p', 'sk': 'd', 'g': 'g'}"},
            "BatchWriteItem": {"RequestItems": {"posts": [{"DeleteRequest": {"Key": key("c")}}]}},
            "TransactWriteItems": {"TransactItems": [{"Put": TABLE | {"Item": post("a")}}]},
        }.items():
            await getattr(box, operation)(**request)
            await box.do("reset")
            assert await posts_of(box) == ["ax", "cg"]
        await box.do("reset", checkpoint=0)
        await box.control("POST", "faults", verb="index_lag", sandbox=box.id, lag_ms=60_000)
        assert await posts_of(box) == ["ag", "bg", "cg"]
        assert (await box.DescribeTable(**TABLE))["Table"] == before
        assert (await box.delete())["usage"]["totals"]["write_units"] == 0


async def test_a_later_test_can_use_the_same_idempotency_token(autojump_clock):
    def transact(sk, token="mine"):
        return box.TransactWriteItems(
            TransactItems=[{"Put": TABLE | {"Item": post(sk)}}], ClientRequestToken=token
        )

    async with database() as db:
        box = await sandbox_of(db)
        for sk in "aab":
            await transact(sk)
            assert await posts_of(box) == [f"{sk}g"]
            assert await code_of(transact("z")) == "IdempotentParameterMismatchException"
            assert await code_of(transact("z", "x" * 37)) == "ValidationException"
            await box.do("reset")


async def changes_settings(box, _):
    await box.UpdateTimeToLive(**TABLE, TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"})


async def loses_a_response(box, _):
    await box.control("POST", "faults", verb="fail_after", sandbox=box.id, count=1)
    assert await code_of(box.PutItem(**TABLE, Item=post("y"))) == "InternalServerError"


async def reads_stale_items(box, _):
    await box.control("POST", "faults", verb="stale_reads", sandbox=box.id, lag_ms=60_000)


async def writes_much(box, monkeypatch):
    monkeypatch.setattr(reverts, "WRITES_MAX", 1)
    await box.DeleteItem(**TABLE, Key=key("a"))


@pytest.mark.slow
@pytest.mark.parametrize("test", [changes_settings, loses_a_response, reads_stale_items, writes_much])
async def test_a_reset_replaces_a_table_if_more_than_its_items_could_remain(
    autojump_clock, monkeypatch, test
):
    async with database(nodes=1) as db:
        box = await sandbox_of(db, "a")
        before = await id_of(box)
        await test(box, monkeypatch)
        await box.PutItem(**TABLE, Item=post("z"))
        await box.do("reset")
        assert await posts_of(box) == ["ag"]
        assert (after := await id_of(box)) != before
        await box.PutItem(**TABLE, Item=post("z"))
        await box.do("reset")
        assert (await posts_of(box), await id_of(box)) == (["ag"], after)


@pytest.mark.slow
async def test_the_objects_of_the_server_do_not_grow_with_the_number_of_tests(autojump_clock):
    async def objects_after(count):
        for number in range(count):
            box = await sandbox_of(db)
            await box.PutItem(**TABLE, Item=post(str(number)))
            await box.do("reset")
            await box.delete()
        await trio.sleep(5)
        table_address.cache_clear()
        gc.collect()
        kinds = Counter(map(type, gc.get_objects()))
        del kinds[Entry]  # logs are cut at a higher bound
        return sum(count for kind, count in kinds.items() if str(kind.__module__).startswith("trinamo."))

    async with database(nodes=1) as db:
        await Client(db.cluster).control("POST", "advice")
        early = await objects_after(3)
        assert await objects_after(12) - early < 12


async def test_a_lagging_index_shows_nothing_of_the_last_test(autojump_clock):
    async with database() as db:
        box = await sandbox_of(db)
        await box.PutItem(**TABLE, Item=post("z"))
        assert await posts_of(box) == ["zg"]
        await box.control("POST", "faults", verb="index_lag", lag_ms=60_000)  # a reset does not end it
        await box.do("reset")
        assert await posts_of(box) == []


async def test_a_reset_waits_for_an_index_that_its_own_test_has_delayed(autojump_clock):
    async with database() as db:
        box = await sandbox_of(db, "a")
        await box.PutItem(**TABLE, Item=post("y"))
        assert await posts_of(box) == ["ag", "yg"]
        await box.control("POST", "faults", verb="index_lag", sandbox=box.id, lag_ms=60_000)
        await box.PutItem(**TABLE, Item=post("z"))
        await trio.sleep(1)
        await box.do("reset")
        assert await posts_of(box) == ["ag"]


@pytest.mark.slow
async def test_stale_reads_show_nothing_of_a_test_that_has_ended_its_fault(autojump_clock):
    async with database() as db:
        box = await sandbox_of(db)
        stale = {"verb": "stale_reads", "sandbox": box.id, "lag_ms": 10_000}
        fault = await box.control("POST", "faults", **stale)
        await box.PutItem(**TABLE, Item=post("z"))
        await trio.sleep(11)
        await box.DeleteItem(**TABLE, Key=key("z"))
        await box.control("DELETE", f"faults/{fault['id']}")
        await box.do("reset")
        await box.control("POST", "faults", **stale)
        assert "Item" not in await box.GetItem(**TABLE, Key=key("z"))


@pytest.mark.slow
async def test_a_reset_undoes_what_auto_scaling_has_changed(autojump_clock):
    async def capacity():
        table = (await box.DescribeTable(TableName="scaled"))["Table"]
        return table["ProvisionedThroughput"]["WriteCapacityUnits"]

    def scaling(operation, request):
        return call(db.cluster.handle, f"application-autoscaling:{operation}", request, (box.id, "us-east-1"))

    async with database() as db:
        box = await sandbox_of(db)
        await box.CreateTable(**creation("scaled"))
        await scaling("RegisterScalableTarget", named("scaled") | {"MinCapacity": 5, "MaxCapacity": 12})
        await scaling("PutScalingPolicy", policy("scaled"))
        await box.do("checkpoint")
        for _ in range(3):
            for _ in range(4):
                await box.PutItem(TableName="scaled", Item={"pk": {"S": "p"}, "v": {"S": "x" * 100_000}})
            await db.advance(60)
        assert await capacity() == 12
        await box.do("reset")
        assert await capacity() == 5


@pytest.mark.slow
async def test_a_reset_that_has_failed_can_be_repeated(autojump_clock):
    async with database(nodes=3) as db:
        box = await sandbox_of(db)
        for sk in "ab":
            await box.PutItem(**TABLE, Item=post(sk))
            await box.do("checkpoint")
        for node in "n2", "n3":
            await db.cluster.faults.crash(node)
        with pytest.raises(BadControlRequest):
            await box.do("reset", checkpoint=1)
        for node in "n2", "n3":
            await db.cluster.faults.restart(node)
        await trio.sleep(5)
        await box.do("reset", checkpoint=1)
        assert await posts_of(box) == ["ag"]


@pytest.mark.slow
async def test_a_reset_does_not_rely_on_a_process_that_misses_a_step():
    async def sandboxes_of_two(step):
        if step["step"] == missed:
            raise OutcomeUnknown("the process was silent for a second")
        return await usual(step)

    def transact(client, sk):
        return client.TransactWriteItems(
            TransactItems=[{"Put": TABLE | {"Item": post(sk)}}], ClientRequestToken="mine"
        )

    async with processes() as (one, two, _):
        box = await sandbox_of(one)
        at_two = Client(two.cluster, box.key)
        functions = two.cluster.processes.functions
        usual, functions["sandboxes"] = functions["sandboxes"], sandboxes_of_two
        missed = "release"
        await box.do("reset")
        missed = None
        await box.do("reset")
        await transact(box, "a")
        assert await code_of(transact(at_two, "b")) == "IdempotentParameterMismatchException"
        await box.do("reset")
        missed = "hold"
        await at_two.PutItem(**TABLE, Item=post("z"))
        await box.do("reset")
        assert await posts_of(box) == []


async def test_the_next_test_has_the_capacity_that_the_last_one_has_spent(autojump_clock):
    large = {"TableName": "small", "Item": {"pk": {"S": "p"}, "v": {"S": "x" * 100_000}}}
    async with database(throttling=True) as db:
        box = await sandbox_of(db)
        await box.CreateTable(**creation("small", units=1))
        await box.do("checkpoint")
        for _ in range(2):
            await box.PutItem(**large)
            assert await code_of(box.PutItem(**large)) == "ProvisionedThroughputExceededException"
            await box.do("reset")


async def test_a_reset_may_keep_the_items_and_still_ends_the_faults(autojump_clock):
    async with database() as db:
        box = await sandbox_of(db, "a")
        await box.PutItem(**TABLE, Item=post("b"))
        await box.control("POST", "faults", verb="throttle", sandbox=box.id)
        assert (await box.do("reset", keep=True))["requests"] == 1
        assert await posts_of(box) == ["ag", "bg"]
        await box.do("reset")
        assert await posts_of(box) == ["ag"]
