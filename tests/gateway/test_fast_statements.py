"""A statement on the fast path has the response, the receipt and the usage that it has on the general path."""

import itertools

import orjson
import pytest
import structlog.testing

from cluster.clusters import HERE, running
from gateway.test_fast_path import (
    KEY,
    ONE,
    assert_nothing_in_flight,
    begin,
    create,
    fast,
    request,
    response,
    scan,
)
from gateway.test_fast_query import fill
from server.test_sandbox_tables import PLAIN, SEEDS, keys_of, sandbox, start_fast
from trinamo.gateway.memory_budget import SMALL_SIZE

BY_KEY = "WHERE pk = ? AND sk = ?"
SELECT = f"SELECT * FROM tab {BY_KEY}"
INSERT = "INSERT INTO tab VALUE {'pk': ?, 'sk': ?, 'text': 'new'}"
DELETE = f"DELETE FROM tab {BY_KEY} RETURNING ALL OLD *"
FAST = [
    SELECT,
    f'SELECT "text", absent FROM tab {BY_KEY}',
    f"UPDATE tab SET \"text\" = 'changed' {BY_KEY} AND \"text\" = 't0' RETURNING MODIFIED OLD *",
    INSERT,
    DELETE,
]
GENERAL = [
    f"{SELECT} AND note < 'a'",
    f"SELECT pk.a FROM tab {BY_KEY}",
    f'SELECT * FROM tab."Local" {BY_KEY}',
    f'SELECT * FROM "{HERE.arn}" {BY_KEY}',
    f"UPDATE tab SET n = absent + 1 {BY_KEY} AND",
    f"EXISTS({SELECT})",
]
SORT_VALUES = [ONE, {"N": "04.0"}, {"N": "9"}, {"S": "1"}]
OPTIONS = [
    {"Limit": 1, "ReturnValuesOnConditionCheckFailure": "ALL_OLD"},
    {"ConsistentRead": True, "ReturnConsumedCapacity": "INDEXES"},
    {"NextToken": "none"},
]


def statement(text, sort=ONE, **members):
    given = request("ExecuteStatement", {"Statement": text, "Parameters": [KEY["pk"], sort], **members})
    del given.parameters["TableName"]
    return given


async def perform_all(*, is_fast):
    """Return the response and the receipt of each case, the usage of all, and the items afterward."""
    results, answered = [], set()
    async with running(nodes=1) as cluster:
        await fill(cluster)
        for text, sort, option in itertools.product(GENERAL + FAST, SORT_VALUES, OPTIONS):
            given = statement(text, sort, **option)
            result = await fast(cluster, given) if is_fast else None
            if result is not None:
                answered.add(text)
            results.append((response(result or await cluster.handle(given)), given.receipt))
        assert answered == set(FAST if is_fast else ())
        usage = cluster.meter.snapshot()
        return results, usage.counts, usage.keys, await scan(cluster)


async def test_both_paths_give_the_same_responses_and_count_the_same_usage(autojump_clock):
    with structlog.testing.capture_logs() as logs:
        assert await perform_all(is_fast=True) == await perform_all(is_fast=False)
    assert not [line for line in logs if line["log_level"] == "error"]


async def test_a_large_item_is_read_on_the_general_path_and_deleted_only_once(autojump_clock):
    item = {**KEY, "note": {"S": "x" * SMALL_SIZE}}
    async with running(nodes=1) as cluster:
        await fill(cluster, [item])
        assert await fast(cluster, statement(SELECT)) is None
        assert orjson.loads(await fast(cluster, statement(DELETE))) == {"Items": [item]}


async def test_in_realistic_mode_only_a_strong_select_takes_the_fast_path(autojump_clock):
    async with running(nodes=1, mode="realistic") as cluster:
        await create(cluster)
        assert await fast(cluster, statement(SELECT)) is None
        assert await fast(cluster, statement(SELECT, ConsistentRead=True)) == b'{"Items":[]}'


async def test_after_a_crash_a_select_is_repeated_and_an_insert_is_not(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        await cluster.faults.transfer("tab", "n2")
        write, read = (begin(cluster.start_fast, statement(text)) for text in (INSERT, SELECT))
        cluster.nodes[0].crash()
        assert response(await write.receive())[0] == 500
        assert await read.receive() is None
        await assert_nothing_in_flight(cluster)


@pytest.mark.slow
@pytest.mark.parametrize("ignored", [{}, {"TableName": "other"}])
async def test_a_reset_of_a_sandbox_undoes_a_statement(autojump_clock, frozen_wall_clock, ignored):
    async with sandbox() as box:
        await box.Scan(**PLAIN)
        await box.do("reset")
        results = start_fast(
            box, box.id, "ExecuteStatement", Statement="DELETE FROM plain WHERE pk = 'a'", **ignored
        )
        await box.do("reset")
        assert results == [b'{"Items":[]}']
        assert await keys_of(box) == SEEDS
