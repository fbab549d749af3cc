"""Faults select the statements of PartiQL, and tables by their ARN."""

from contextlib import asynccontextmanager

import orjson
import pytest

import trinamo.testing
from access.samples import ARN, KEY, definition
from trinamo.faults import InvalidFault
from upstream.engines import front


@asynccontextmanager
async def shop(**options):
    async with trinamo.testing.cluster(nodes=1, **options) as cluster:
        for name in "orders", "stock":
            await cluster.request("CreateTable", definition(name))
        yield cluster


async def send(cluster, operation, parameters, **caller):
    return orjson.loads((await cluster.call(operation, orjson.dumps(parameters), **caller))[1])


async def execute(cluster, text):
    return await send(cluster, "ExecuteStatement", {"Statement": text})


def inserts(*places):
    return [{"Statement": f"INSERT INTO {table} VALUE {{'id': '{id_}'}}"} for table, id_ in places]


def code_of(answer):
    return answer.get("__type", "").partition("#")[2]


async def ids(cluster, table):
    return sorted(item["id"]["S"] for item in (await cluster.request("Scan", {"TableName": table}))["Items"])


async def test_a_throttled_statement_has_the_error_of_the_same_operation_on_items(autojump_clock):
    query = {"IndexName": "by-state", "TableName": "orders"}
    async with shop() as cluster:
        cluster.faults.throttle(table="orders", index="by-state")
        error = await execute(cluster, 'SELECT * FROM orders."by-state"')
        assert error == await send(cluster, "Scan", query)
        assert error["throttlingReasons"][0]["resource"] == f"{ARN}orders/index/by-state"
        assert await execute(cluster, "SELECT * FROM orders") == {"Items": []}
        cluster.faults.throttle(key=KEY)
        error = await execute(cluster, "DELETE FROM stock WHERE id = 'a'")
        assert error == await send(cluster, "DeleteItem", {"TableName": "stock", "Key": KEY})
        assert error["throttlingReasons"][0]["reason"].startswith("TableWrite")
        assert await execute(cluster, "DELETE FROM stock WHERE id = 'b'") == {"Items": []}


@pytest.mark.parametrize(
    ("verb", "code"), [("throttle", "ThrottlingError"), ("conflict", "TransactionConflict")]
)
async def test_only_the_selected_statements_of_a_batch_or_transaction_fail(autojump_clock, verb, code):
    statements = inserts(("orders", "a"), ("stock", "a"), ("stock", "b"))
    async with shop() as cluster:
        fault = cluster.faults.add(verb, table="stock", key=KEY)
        canceled = await send(cluster, "ExecuteTransaction", {"TransactStatements": statements})
        assert [each["Code"] for each in canceled["CancellationReasons"]] == ["None", code, "None"]
        batch = await send(cluster, "BatchExecuteStatement", {"Statements": statements})
        shown = [(each["TableName"], each.get("Error", {}).get("Code")) for each in batch["Responses"]]
        assert shown == [("orders", None), ("stock", code), ("stock", None)]
        assert (await ids(cluster, "orders"), await ids(cluster, "stock"), fault.fired) == (["a"], ["b"], 2)


async def test_an_upstream_gets_only_the_statements_that_no_fault_fails(tmp_path):
    async with shop(shared=True) as engine, front(engine.url, tmp_path) as cluster:
        cluster.faults.conflict(table=f"{ARN}stock")
        statements = {"Statements": inserts(("stock", "a"), ("orders", "a"))}
        batch = await send(cluster, "BatchExecuteStatement", statements, region="eu-west-1")
        assert ["Error" in each for each in batch["Responses"]] == [True, False]
        assert (await ids(engine, "orders"), await ids(engine, "stock")) == (["a"], [])


async def test_a_batch_of_statements_that_are_all_throttled_fails_as_a_whole(autojump_clock):
    async with shop() as cluster:
        cluster.faults.throttle()
        statements = inserts(("orders", "a"), ("orders", "b"))
        assert (
            code_of(await send(cluster, "BatchExecuteStatement", {"Statements": statements}))
            == "ThrottlingException"
        )
        assert cluster.usage().report["totals"]["write_throttles"] == 2


async def test_a_conflict_leaves_an_invalid_statement_its_own_error(autojump_clock):
    async with shop() as cluster:
        cluster.faults.conflict()
        assert code_of(await execute(cluster, "UPDATE")) == "ValidationException"


async def test_a_select_can_be_stale_and_has_small_pages_on_request(autojump_clock):
    async with shop() as cluster:
        stale = cluster.faults.stale_reads(table="orders", lag_ms=60_000)
        await send(
            cluster, "BatchExecuteStatement", {"Statements": inserts(("orders", "a"), ("orders", "b"))}
        )
        assert await execute(cluster, "SELECT * FROM orders") == {"Items": []}
        cluster.faults.remove(stale.id)
        cluster.faults.small_pages(items=1)
        assert len((await execute(cluster, "SELECT * FROM orders"))["Items"]) == 2
        cluster.faults.small_pages(items=1, operation="ExecuteStatement")
        page = await execute(cluster, "SELECT * FROM orders")
        assert len(page["Items"]) == 1
        assert "NextToken" in page


@pytest.mark.parametrize(
    ("options", "failing"),
    [
        ({}, [True, False, False]),
        ({"shared": True, "regions": True}, [True, True, False]),
        ({"shared": True}, [True, True, True]),
    ],
)
async def test_an_arn_selects_one_table_for_all_callers_that_share_it(autojump_clock, options, failing):
    callers = [{}, {"key": "111111111111"}, {"region": "eu-west-1"}]
    async with trinamo.testing.cluster(nodes=1, **options) as cluster:
        cluster.faults.fail_before(table=f"{ARN}orders")
        answers = [await send(cluster, "Scan", {"TableName": "orders"}, **caller) for caller in callers]
        assert [code_of(each) == "InternalServerError" for each in answers] == failing


async def test_an_arn_selects_the_index_that_lags(autojump_clock):
    async with shop() as cluster:
        cluster.faults.index_lag(table=f"{ARN}orders", lag_ms=60_000)
        for table, count in ("orders", 0), ("stock", 1):
            await cluster.request("PutItem", {"TableName": table, "Item": {**KEY, "state": {"S": "new"}}})
            assert (await cluster.request("Scan", {"TableName": table, "IndexName": "by-state"}))[
                "Count"
            ] == count


async def test_an_arn_that_could_never_be_selected_is_rejected(autojump_clock):
    async with trinamo.testing.cluster(nodes=1) as cluster:
        with pytest.raises(InvalidFault, match="the name or the ARN of a table"):
            cluster.faults.throttle(table=f"{ARN}orders/index/by-state")
        with pytest.raises(InvalidFault, match="the name of a global table"):
            cluster.faults.replication_lag(table=f"{ARN}orders", lag_ms=1)
