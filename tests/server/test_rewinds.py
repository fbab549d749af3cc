"""A reset undoes the writes to a table with a stream or PITR in place, and leaves no trace of them."""

import time

import pytest
import time_machine
import trio

from dynamodb.support.backing_up import defined, keys
from server.runs import STREAM, Run, running
from trinamo.cluster.router import Router
from trinamo.partition.messages.rewind import Rewind
from trinamo.server.triggers import triggers
from trinamo.server.triggers.functions import FunctionFailed
from trinamo.server.triggers.triggers import TriggerSpec
from trinamo.triggers import mapping_of

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
ALL = {"Projection": {"ProjectionType": "ALL"}}
GSI = {
    "AttributeDefinitions": defined("pk", "v"),
    "GlobalSecondaryIndexes": [{"IndexName": "by_value", "KeySchema": keys("v"), **ALL}],
}
SEEDS = {"a": "x", "b": "y"}
RECORDS = [("a", None, "old"), ("a", "old", "x"), ("b", None, "y")]
HOUR_S = 3_600


async def prepare(user, run, **definition):
    """Take a checkpoint of a table with a stream and PITR, and return the table's ID."""
    await user.create(**STREAM, **definition)
    await trio.sleep(3)  # for realistic mode
    await user.UpdateContinuousBackups(TableName="tab", **RECOVERY)
    await user.write(a="old")
    await user.write(**SEEDS)
    await run.take()
    return await user.described("TableId")


async def state_of(user):
    return await user.described("TableId"), await user.items(ConsistentRead=True), await user.records()


async def items_at(user, at):
    found = await user.control("GET", "past", table="tab", at=repr(at))
    return {each["then"]["pk"]["S"]: each["then"]["v"]["S"] for each in found["items"] if each["then"]}


def stored_sizes(user):
    """Return the bytes of the feed and of the history in each replica."""
    states = (replica.state for node in user.cluster.nodes for replica in node.host.replicas.values())
    return [(each.feed.size, each.history.totals.size) for each in states]


@pytest.mark.parametrize(
    ("settings", "definition"),
    [
        ({}, GSI),
        pytest.param({}, {}, marks=pytest.mark.slow),
        pytest.param({"partitions": 3}, GSI, marks=pytest.mark.slow),
        pytest.param({"mode": "realistic", "nodes": 3}, GSI, marks=pytest.mark.slow),
    ],
    ids=["index", "plain", "partitions", "realistic"],
)
async def test_a_reset_keeps_the_table_and_nothing_of_the_test(autojump_clock, settings, definition):
    async with running(**settings) as (user, run):
        table_id = await prepare(user, run, **definition)
        await trio.sleep(2)
        sizes = stored_sizes(user)
        for _ in range(2):
            await user.write(a="test", b=None, c="test", d="test")
            await user.write(d=None)
            during = time.time()
            await run.back()
            assert await state_of(user) == (table_id, SEEDS, RECORDS)
            assert await items_at(user, during) == SEEDS
            if definition:
                assert await user.items(IndexName="by_value") == SEEDS
        await trio.sleep(2)
        assert stored_sizes(user) == sizes


@pytest.mark.slow
async def test_a_reset_restores_a_local_index_and_large_items(autojump_clock):
    async def put(number, text):
        item = {"pk": {"S": "p"}, "sk": {"S": str(number)}, "v": {"S": text[0]}, "text": {"S": text}}
        await user.PutItem(TableName="tab", Item=item)

    async def entries():
        found = await user.Scan(TableName="tab", IndexName="by_value")
        return [each["v"]["S"] for each in found["Items"]], len(await user.records())

    index = {
        "IndexName": "by_value",
        "KeySchema": keys("pk", "v"),
        "Projection": {"ProjectionType": "KEYS_ONLY"},
    }
    async with running() as (user, run):
        await user.create(
            KeySchema=keys("pk", "sk"),
            AttributeDefinitions=defined("pk", "sk", "v"),
            LocalSecondaryIndexes=[index],
            StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
        )
        for number in range(9):
            await put(number, "s" * 390_000)
        await run.take()
        before = await user.described("TableId"), await entries()
        for number in range(10):
            await put(number, "test")
        await run.back()
        assert (await user.described("TableId"), await entries()) == before


@pytest.mark.slow
@pytest.mark.parametrize("is_other_run", [False, True])
async def test_a_later_checkpoint_has_its_records_after_a_return_to_an_earlier_one(
    autojump_clock, is_other_run
):
    async with running() as (user, run):
        await prepare(user, run)
        earlier = run.latest
        await user.write(c="later")
        later_run = await Run.begin(run.perform) if is_other_run else run
        later = await later_run.take()
        await run.back(earlier)
        assert await user.records() == RECORDS
        await later_run.back(later)
        assert await user.records() == [*RECORDS, ("c", None, "later")]


@pytest.mark.slow
async def test_a_late_rewind_leaves_the_next_test_alone(autojump_clock, monkeypatch):
    async def remembered(router, route, request):
        if isinstance(request, Rewind):
            sent.append((router, route, request))
        return await call(router, route, request)

    sent, call = [], Router.call
    monkeypatch.setattr(Router, "call", remembered)
    async with running() as (user, run):
        await prepare(user, run)
        await user.write(a="first")
        await run.back()
        await user.write(a="second")
        [arguments] = sent
        await call(*arguments)
        assert (await user.items())["a"] == "second"
        assert ("a", "x", "second") in await user.records()


@pytest.mark.slow
@pytest.mark.parametrize("hours", [0, 5, 30, -30])
@pytest.mark.parametrize("ends_first", [True, False], ids=["ended", "still frozen"])
@pytest.mark.parametrize("owns_cluster", [True, False])
async def test_a_freeze_leaves_no_trace_in_the_stream_or_the_history(
    autojump_clock, hours, ends_first, owns_cluster
):
    async def reset_and_check():
        await run.back(owns_cluster=owns_cluster)
        await trio.sleep(3)  # the retention acts meanwhile
        assert (await user.items(), await user.records()) == (SEEDS, RECORDS)
        described = await user.DescribeStream(StreamArn=await user.described("LatestStreamArn"))
        assert len(described["StreamDescription"]["Shards"]) == 1
        assert await items_at(user, time.time()) == SEEDS

    async with running() as (user, run):
        await prepare(user, run)
        with time_machine.travel(int(time.time()) + 1 + hours * HOUR_S, tick=False):
            await user.write(a="test")
            if ends_first:
                await trio.sleep(3)
            else:
                await reset_and_check()
        if ends_first:
            await reset_and_check()


@pytest.mark.slow
async def test_the_plugin_keeps_a_table_after_a_freeze_in_the_past(autojump_clock):
    async with running() as (user, run):
        table_id = await prepare(user, run)
        with time_machine.travel(time.time() - 1_000 * HOUR_S, tick=False):
            await user.write(a="test")
        await run.back(owns_cluster=True)
        assert await state_of(user) == (table_id, SEEDS, RECORDS)


@pytest.mark.slow
async def test_a_table_is_replaced_only_once_after_a_fixture_has_split_it(autojump_clock):
    async with running() as (user, run):
        await prepare(user, run)
        await user.control("POST", "split", table="tab")
        await trio.sleep(3)
        await run.take()
        states = []
        for _ in range(2):
            await user.write(a="test", z="test")
            await run.back()
            states.append(await state_of(user))
        assert states == [(states[0][0], SEEDS, RECORDS)] * 2


@pytest.mark.slow
async def test_a_data_directory_gets_no_rewind(autojump_clock, tmp_path):
    """Its format has no such log command."""
    async with running(data=tmp_path) as (user, run):
        table_id = await prepare(user, run)
        await user.write(a="test")
        await run.back()
        new_id, *contents = await state_of(user)
        assert (new_id != table_id, contents) == (True, [SEEDS, RECORDS])


def with_trigger(monkeypatch, seen, **mapping):
    """Return the settings of a server whose trigger lists the values that it has processed, and fails for "poison"."""

    async def function(event, _):
        values = [each["dynamodb"].get("NewImage", {}).get("v", {}).get("S") for each in event["Records"]]
        if "poison" in values:
            raise FunctionFailed("poison")
        seen.extend(values)

    monkeypatch.setattr(triggers, "url_function", lambda _: function)
    mapping = mapping_of(starting_position="TRIM_HORIZON", **mapping)
    return {"triggers": (TriggerSpec("tab", "http://127.0.0.1:9", mapping),)}


@pytest.mark.parametrize(
    ("left", "wait_s", "mapping"),
    [
        ("poison", 1, {}),
        pytest.param("unread", 0, {"batching_window_s": 5}, marks=pytest.mark.slow),
        pytest.param("in the window", 1, {"batching_window_s": 5}, marks=pytest.mark.slow),
        pytest.param("poison", 1, {"batch_size": 1}, marks=pytest.mark.slow),
    ],
    ids=str,
)
async def test_a_trigger_gets_neither_the_reverts_nor_what_a_test_has_left(
    autojump_clock, monkeypatch, left, wait_s, mapping
):
    seen = []
    async with running(**with_trigger(monkeypatch, seen, **mapping)) as (user, run):
        table_id = await prepare(user, run, **GSI)
        for _ in range(2):
            await user.write(a=left, c=left)
            await trio.sleep(wait_s)
            await run.back()
            await user.write(b="next")
            await user.cluster.triggers.catch_up()
            await run.back()
        await trio.sleep(10)
        assert seen == ["old", "x", "y", "next", "next"]
        assert await state_of(user) == (table_id, SEEDS, RECORDS)


@pytest.mark.slow
async def test_a_trigger_gets_no_undone_record_from_a_follower(autojump_clock, monkeypatch):
    seen = []
    settings = with_trigger(monkeypatch, seen, batching_window_s=5)
    async with running(mode="realistic", nodes=3, **settings) as (user, run):
        await prepare(user, run)
        for _ in range(8):  # each read goes to a random replica
            await user.write(a="in the window")
            await trio.sleep(1)
            await run.back()
            await trio.sleep(6)
        assert seen == ["old", "x", "y"]


@pytest.mark.slow
async def test_a_trigger_keeps_its_place_among_the_records_of_a_checkpoint(autojump_clock, monkeypatch):
    seen = []
    mapping = {"bisect_on_error": True, "batching_window_s": 5}
    async with running(**with_trigger(monkeypatch, seen, **mapping)) as (user, run):
        await user.create(**STREAM)
        await user.write(a="x", b="poison", c="y")
        await trio.sleep(10)
        await run.take()
        await user.write(d="test")
        await run.back()
        await trio.sleep(10)
        [trigger] = user.cluster.triggers.show()
        assert (seen, len(trigger["blocked"])) == (["x"], 1)
