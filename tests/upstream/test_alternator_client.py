"""The async client against the stand-in for Alternator, with tables that another client has created."""

from contextlib import asynccontextmanager

import pytest
import trio

from client import test_streams
from client.calls import test_items, test_reading, test_typed_items
from client.stage import Stage
from trinamo.client import Index, Stream, ValidationError, connect
from upstream.alternator import alternator
from upstream.relay import relayed

OWNERS = [Index("owners", {"owner": "S", "group": "S"})]
KEY = {"user": "ann", "at": 1}
LINES = [{"user": "ann", "at": at} for at in range(6)]
NOT_PORTABLE = (
    # This test compares DynamoDB's wording.
    "test_errors_of_the_service_have_their_class_and_message",
    # These inject faults into BatchWriteItem, which the stand-in performs as single writes.
    "test_unprocessed_items_are_sent_again",
    "test_items_that_stay_unprocessed_are_an_error",
    "test_items_of_a_lost_response_are_not_called_unprocessed",
    "test_a_lost_response_leaves_no_doubt_about_later_requests",
    # These use transactions.
    "test_the_fields_of_into_convert_keys_conditions_and_updates",
    "test_every_read_takes_a_union_and_the_converters_of_connect",
    "test_none_in_an_index_key_is_left_out_by_a_client_that_did_not_create_the_table",
)
SCENARIOS = {
    name: test.scenario
    for module in (test_items, test_reading, test_streams, test_typed_items)
    for name, test in vars(module).items()
    if name.startswith("test_") and hasattr(test, "scenario") and name not in NOT_PORTABLE
}


class ForeignTables(Stage):
    async def orders(self, **more):
        async with connect(self.target) as other:
            await other.table("orders").create({"user": "S", "at": "N"}, **more)
        return self.db.table("orders")


@asynccontextmanager
async def staged(serving=None):
    async with serving or alternator(delay_s=0, shards=2) as engine, connect(engine.url) as db:
        with trio.fail_after(120):
            yield engine, ForeignTables(db, engine.engine.faults, engine.url, "trio")


@pytest.mark.slow
@pytest.mark.parametrize("name", SCENARIOS)
async def test_the_tests_of_the_client_pass(autojump_clock, name):
    async with staged() as (_, stage):
        await SCENARIOS[name](stage)


@pytest.mark.parametrize("in_batch", [False, True])
async def test_none_is_left_out_of_index_keys_after_one_description(autojump_clock, in_batch):
    async with staged() as (engine, stage):
        orders = await stage.orders(indexes=OWNERS)
        engine.clear()
        for line in LINES[:2]:
            item = line | dict.fromkeys(["owner", "group", "note"])
            await (orders.batch_put([item]) if in_batch else orders.put(item))
            assert await orders.get(line) == line | {"note": None}
        assert engine.count("DescribeTable") == 1


@pytest.mark.slow
async def test_a_batch_may_repeat_an_item_or_a_key_but_not_the_key_of_another_item(autojump_clock):
    async with staged() as (_, stage):
        orders = await stage.orders()
        with pytest.raises(ValidationError, match="the items 0 and 1 have the same at and user"):
            await orders.batch_put([KEY | {"v": 1}, KEY | {"v": 2}])
        await orders.batch_put([KEY | {"v": 2}, KEY | {"v": 2}])
        assert await orders.scan().all() == [KEY | {"v": 2}]
        await orders.batch_delete([KEY, KEY])
        assert await orders.scan().all() == []


@pytest.mark.slow
@pytest.mark.parametrize("code", [None, "AccessDeniedException", "UnknownOperationException"])
async def test_a_write_that_cannot_be_corrected_has_the_error_of_the_engine(autojump_clock, code):
    async with staged() as (engine, stage):
        orders = await stage.orders(indexes=OWNERS)
        if code:
            engine.reject("DescribeTable", code)
        with pytest.raises(ValidationError, match="key attribute owner, got type N"):
            await orders.batch_put([line | {"owner": 7, "note": None} for line in LINES])
        assert engine.count("BatchWriteItem") == 1


@pytest.mark.slow
async def test_a_rejection_in_the_words_of_dynamodb_costs_no_description(autojump_clock):
    async with staged(relayed()) as (engine, stage):
        orders = await stage.orders(indexes=OWNERS)
        engine.clear()
        for wrong in (
            {"at": "x"},
            {"at": None},
            {"user": ""},
            {"user": "x" * 3000},
            {"owner": 7},
            {"": 1},
            {"owner": ""},
            {"owner": "x" * 3000, "group": "a"},
            {"text": "x" * 410_000},
        ):
            item = KEY | {"note": None} | wrong
            with pytest.raises(ValidationError):
                await orders.put(item)
            with pytest.raises(ValidationError):
                await orders.batch_put([item, LINES[0]])
            assert engine.count("DescribeTable") == 0, list(wrong)


@pytest.mark.slow
@pytest.mark.parametrize("step", [1, 2], ids=["all changes", "selected changes"])
async def test_a_consumer_that_restarts_after_every_change_gets_each_once(autojump_clock, step):
    def is_wanted(change):
        return int(change["Keys"]["at"]["N"]) % step == 0

    async with staged() as (_, stage):
        orders = await stage.orders(stream="keys")
        await orders.batch_put(LINES)
        await orders.batch_delete(LINES)
        saved, numbers = "oldest", set()
        for line in LINES[::step] * 2:
            stream = Stream(stage.db, "orders", saved, 1, wanted=is_wanted)
            change = await anext(stream)
            assert change.key == line
            numbers.add(change.number)
            saved = stream.checkpoint
        assert len(numbers) == 2
        assert await Stream(stage.db, "orders", saved, 1, wanted=is_wanted).next_changes() == []


async def test_a_batch_that_comes_back_in_another_order_is_repeated(autojump_clock):
    async with staged() as (engine, stage):
        orders = await stage.orders(stream="keys")
        await orders.batch_put(LINES)
        stream = orders.stream(start="oldest")
        await anext(stream)

        async def backward(request):
            response = await engine.ask("GetRecords", request)
            return response | {"Records": response["Records"][::-1]}

        engine.on("GetRecords", backward)
        changes = await orders.stream(start=stream.checkpoint).next_changes()
        assert [change.key for change in changes] == LINES[::-1]


async def test_an_incomplete_key_does_not_merge_other_deletes(autojump_clock):
    async with staged() as (_, stage):
        orders = await stage.orders()
        with pytest.raises(ValidationError):
            await orders.batch_delete([{"user": "ann"}, *LINES])
