"""`--compare` finds nothing where two engines may differ, and finds what they may not."""

import orjson
import pytest
import trio

from cli.calls import error_of as cli_error_of
from cli.calls import run_in_process
from trinamo.server.compare.answers import Rule, mismatches
from trinamo.server.compare.differences import FORMAT
from trinamo.server.compare.replay import read_recorded, replay
from trinamo.server.config import Config
from trinamo.server.service.control_api import routes_of
from upstream.engines import call, error_of, front, key, names, puts, table

ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/orders"
GET = {"TableName": "orders", "Key": key(), "ConsistentRead": True}
EVENTS = {
    "TableName": "events",
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "at", "kind")],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}, {"AttributeName": "at", "KeyType": "RANGE"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "kinds",
            "KeySchema": [
                {"AttributeName": "id", "KeyType": "HASH"},
                {"AttributeName": "kind", "KeyType": "RANGE"},
            ],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "BillingMode": "PAY_PER_REQUEST",
}
QUERY = {
    "TableName": "events",
    "KeyConditionExpression": "id = :a",
    "ExpressionAttributeValues": {":a": {"S": "a"}},
}


def comparing(url, records):
    return front(url, records, "compare", temporary=True)


def shown(cluster):
    return cluster._cluster.engine.differences.show()


def paths(cluster):
    return [(each["operation"], each["mismatches"][0]["path"]) for each in shown(cluster)["differences"]]


async def read_all(cluster, operation, request):
    page = await cluster.request(operation, request)
    while "LastEvaluatedKey" in page or "NextToken" in page:
        start = (
            {"NextToken": page["NextToken"]}
            if "NextToken" in page
            else {"ExclusiveStartKey": page["LastEvaluatedKey"]}
        )
        page = await cluster.request(operation, request | start)


async def fill_events(cluster):
    await cluster.load(EVENTS)
    for at in range(7):
        item = key() | {"at": {"S": str(at)}, "kind": {"S": "xy"[at % 2]}}
        await cluster.request("PutItem", {"TableName": "events", "Item": item})


@pytest.mark.slow
@pytest.mark.parametrize(("here", "there"), [(2, 3), (5, None), (None, 2)])
async def test_the_ends_of_pages_are_no_difference(engine, tmp_path, here, there):
    async with comparing(engine.url, tmp_path) as cluster:
        await fill_events(cluster)
        for faults, items in (cluster.faults, here), (engine.faults, there):
            if items is not None:
                faults.small_pages(items=items)
        for more in {}, {"Limit": 4, "ReturnConsumedCapacity": "TOTAL"}:
            before = shown(cluster)["compared"]
            await read_all(cluster, "Query", QUERY | more)
            await read_all(cluster, "Query", QUERY | more | {"IndexName": "kinds"})
            await read_all(cluster, "Scan", {"TableName": "events", **more})
            await read_all(cluster, "ExecuteStatement", {"Statement": "SELECT * FROM events", **more})
            assert shown(cluster)["compared"] >= before + 4
        assert paths(cluster) == []


@pytest.mark.slow
@pytest.mark.parametrize("limit", [{}, {"Limit": 2}])
async def test_the_pages_of_a_select_by_keys_are_compared_as_a_whole(engine, tmp_path, limit):
    select = {"Statement": f"SELECT * FROM events WHERE id IN {list('bcdefghijklamnopqrstuvw')}", **limit}
    async with comparing(engine.url, tmp_path) as cluster:
        await fill_events(cluster)
        await read_all(cluster, "ExecuteStatement", select)
        assert paths(cluster) == []
        assert (await routes_of(cluster._cluster).perform("GET", "differences", {}))["partial_reads"] == 0


@pytest.mark.slow
async def test_the_report_counts_reads_that_were_not_checked_for_missing_items(engine, tmp_path):
    scan = {"TableName": "events", "Limit": 3}
    async with comparing(engine.url, tmp_path) as cluster:
        await fill_events(cluster)
        await read_all(cluster, "Scan", scan)
        await cluster.request("Scan", {"TableName": "events"})
        await cluster.request("Query", QUERY | {"Limit": 3})
        assert (await routes_of(cluster._cluster).perform("GET", "differences", {}))["partial_reads"] == 0
        await cluster.request("Scan", scan)
        await read_all(cluster, "Scan", scan | {"Segment": 0, "TotalSegments": 1})
        assert "not checked for missing items: 2, " in "\n".join(await cluster._cluster.engine.finish())


@pytest.mark.slow
async def test_faults_and_snapshots_leave_both_in_the_same_state(engine, tmp_path):
    add = {
        "TableName": ARN,
        "Key": key(),
        "UpdateExpression": "ADD n :n",
        "ExpressionAttributeValues": {":n": {"N": "1"}},
    }
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        for verb in "throttle", "fail_before", "fail_after", "drop_reply", "conflict":
            cluster.faults.add(verb, count=1)
            await call(cluster, "UpdateItem", add)
        cluster.faults.unprocessed(items=2, count=1)
        await cluster.request("BatchWriteItem", puts("orders", 5))
        snapshot = await cluster.snapshot()
        engine.faults.unprocessed(items=2, count=1)
        engine.faults.throttle(operation="PutItem", count=1)
        await cluster.request("BatchWriteItem", puts("orders", 9) | {"ReturnConsumedCapacity": "TOTAL"})
        await cluster.request("PutItem", {"TableName": "orders", "Item": key("b")})
        for count in 11, 4:
            before = shown(cluster)["compared"]
            assert (await cluster.request("Scan", {"TableName": "orders"}))["Count"] == count
            assert (shown(cluster)["compared"], paths(cluster)) == (before + 1, [])
            await cluster.reset(snapshot)
        assert list(shown(cluster)["not_compared"].values()) == [6]


async def test_invalid_requests_and_the_arns_of_streams_make_no_difference(engine, tmp_path):
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
    async with comparing(engine.url, tmp_path) as cluster:
        created = (await cluster.request("CreateTable", table("orders", **stream)))["TableDescription"]
        for arn in (
            "",
            f"{ARN}!",
            f"{ARN}/index/a",
            ARN.replace("aws", "aws-cn"),
            created["LatestStreamArn"],
            ARN,
        ):
            await call(cluster, "TagResource", {"ResourceArn": arn, "Tags": [{"Key": "a", "Value": "b"}]})
        statements = ["nonsense", "/* comment */ SELECT * FROM orders WHERE id = 'a'"]
        await call(
            cluster, "BatchExecuteStatement", {"Statements": [{"Statement": each} for each in statements]}
        )
        await call(cluster, "ExecuteStatement", {"Statement": statements[1]})
        assert (paths(cluster), shown(cluster)["compared"]) == ([], 7)


@pytest.mark.slow
async def test_an_item_that_has_expired_only_here_is_no_difference(engine, tmp_path):
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        specification = {"Enabled": True, "AttributeName": "until"}
        await cluster.request(
            "UpdateTimeToLive", {"TableName": "orders", "TimeToLiveSpecification": specification}
        )
        until = {"until": {"N": f"{cluster._cluster.wall_clock.now() + 3600:.0f}"}}
        await cluster.request("PutItem", {"TableName": "orders", "Item": key() | until})
        await cluster.clock.advance("2h")
        assert await cluster.request("GetItem", GET) == {}
        assert (paths(cluster), list(shown(cluster)["not_compared"].values())) == ([], [1])


@pytest.mark.slow
async def test_a_changed_item_is_found_and_its_file_repeats_it_offline(engine, tmp_path):
    engine.load(table("orders"))
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"), table("unrelated"))
        assert await call(cluster, "BatchWriteItem", puts("orders", 3)) == (200, b'{"UnprocessedItems":{}}')
        [copy] = (name for name in names(engine) if name.endswith("-orders"))
        engine.request("PutItem", {"TableName": copy, "Item": key()})
        for _ in range(2):
            assert await cluster.request("GetItem", GET) == {}
        await read_all(cluster, "Scan", {"TableName": "orders", "Limit": 2, "ConsistentRead": True})
        delete = {"TableName": "orders", "Key": key(), "ConditionExpression": "attribute_exists(id)"}
        await error_of(cluster, "DeleteItem", delete)
        await cluster.request("Scan", {"TableName": "orders"})
        assert paths(cluster) == [("GetItem", "Item"), ("Scan", "Items"), ("DeleteItem", "Error")]
        first = shown(cluster)["differences"][0]
        assert (first["count"], first["mismatches"]) == (
            2,
            [{"path": "Item", "trinamo": "(missing)", "other": key()}],
        )
        assert shown(cluster)["not_compared"]["an earlier write succeeded at only one endpoint"] == 1
        files = [cluster._cluster.engine.differences.file(number) for number in (1, 2, 3)]
    assert [each["operation"] for each in files[0]["requests"]] == [
        "CreateTable",
        "BatchWriteItem",
        "GetItem",
    ]
    for file in files:
        found = await replay(read_recorded(orjson.dumps(file)))
        assert [each.show() for each in found] == file["mismatches"]
        file["answers"]["other"] = file["answers"]["trinamo"]
        assert await replay(read_recorded(orjson.dumps(file))) == []
    assert engine.request("Scan", {"TableName": "orders"})["Count"] == 0


@pytest.mark.slow
async def test_an_endpoint_that_does_not_answer_fails_no_request(engine, tmp_path):
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        lost = engine.faults.drop_reply(operation="PutItem")
        await cluster.request("PutItem", {"TableName": "orders", "Item": key()})
        assert await cluster.request("GetItem", GET) == {"Item": key()}
        assert shown(cluster)["not_compared"] == {
            "the other endpoint did not respond, or throttled the request": 2
        }
        assert (lost.fired, paths(cluster)) == (1, [])


async def test_a_write_with_a_503_is_not_repeated(engine, tmp_path):
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        failed = engine.faults.fail_after(operation="PutItem", error="ServiceUnavailable", count=2)
        await cluster.request("PutItem", {"TableName": "orders", "Item": key()})
        assert failed.fired == 1


@pytest.mark.slow
@pytest.mark.parametrize(
    ("operation", "read"),
    [
        ("Query", QUERY | {"IndexName": "kinds", "Limit": 2}),
        ("ExecuteStatement", {"Statement": "SELECT * FROM events WHERE id = 'a' ORDER BY \"at\""}),
    ],
)
async def test_another_order_is_a_difference_where_one_was_asked_for(engine, tmp_path, operation, read):
    async with comparing(engine.url, tmp_path) as cluster:
        await fill_events(cluster)
        await cluster.request(operation, read)
        assert paths(cluster) == []
        mirror = cluster._cluster.engine.mirror
        send = mirror.engine.send

        async def backwards(operation, parameters):
            page = orjson.loads(await send(operation, parameters))
            return orjson.dumps(page | {"Items": page["Items"][::-1]})

        mirror.engine.send = backwards
        await cluster.request(operation, read)
        assert [name for name, _ in paths(cluster)] == [operation]


async def test_what_the_prefix_changes_is_no_difference(engine, tmp_path):
    async with comparing(engine.url, tmp_path) as cluster:
        for start in 5, "a", "orders":
            await call(cluster, "ListTables", {"ExclusiveStartTableName": start})
        await cluster.request("CreateTable", table("x" * 255))
        assert paths(cluster) == []
        assert shown(cluster)["not_compared"] == {"the table name is too long for the prefix": 1}


@pytest.mark.slow
@pytest.mark.parametrize("depth", [251, 300])
async def test_a_write_that_is_nested_too_deeply_to_be_kept_is_counted(engine, tmp_path, depth):
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        body = b'{"TableName":"orders","Item":{"id":{"S":"a"}},"Unknown":%b}' % (b"[" * depth + b"]" * depth)
        assert await cluster.call("PutItem", body) == (200, b"{}")
        await cluster.request("GetItem", GET)
        assert paths(cluster) == []
        assert shown(cluster)["not_compared"] == {"a request is nested too deeply": 2}


async def test_a_write_that_is_cancelled_between_both_makes_no_difference(engine, tmp_path):
    async with comparing(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        mirror = cluster._cluster.engine.mirror
        send = mirror.engine.send
        with trio.CancelScope() as scope:

            async def cancel(*_):
                scope.cancel()
                await trio.sleep_forever()

            mirror.engine.send = cancel
            await cluster._cluster.ask("PutItem", {"TableName": "orders", "Item": key()})
        mirror.engine.send = send
        assert await cluster.request("GetItem", GET) == {"Item": key()}
        assert paths(cluster) == []


def consumed(index, units):
    return {"ConsumedCapacity": {"GlobalSecondaryIndexes": {index: {"CapacityUnits": units}}}}


def event(kind, at):
    return {"kind": {"S": kind}, "at": {"S": at}}


@pytest.mark.parametrize(
    ("ours", "theirs", "rule", "differs"),
    [
        ({"Item": {"a": {"SS": ["x", "y"]}}}, {"Item": {"a": {"SS": ["y", "x"]}}}, Rule(), False),
        ({"Item": {"a": {"L": [{"S": "x"}, {"S": "y"}]}}}, {"Item": {"a": {"L": [{"S": "y"}, {"S": "x"}]}}}, Rule(), True),
        ({"Item": {"TableId": {"S": "x"}}}, {"Item": {"TableId": {"S": "y"}}}, Rule(), True),
        ({"Item": {"a": {"S": "x"}}}, {"Item": {"a": {"S": "(not compared)"}}}, Rule(), True),
        ({"Item": {"a": {"N": "1"}}}, {"Item": {"a": {"N": "1.0"}}}, Rule(), True),
        ({"Table": {"TableId": "x", "TableArn": ARN}}, {"Table": {"TableId": "y", "TableArn": ARN.replace("0", "1")}}, Rule(), False),
        ({"Table": {"TableId": "x"}}, {"Table": {}}, Rule(), True),
        ({"Items": [event("x", "1"), event("x", "2")]}, {"Items": [event("x", "2"), event("x", "1")]}, Rule(), True),
        ({"Items": [event("x", "1"), event("x", "2")]}, {"Items": [event("x", "2"), event("x", "1")]}, Rule("all", ["kind"]), False),
        ({"Items": [event("x", "1"), event("y", "2")]}, {"Items": [event("y", "2"), event("x", "1")]}, Rule("all", ["kind"]), True),
        ({"Items": [event("x", "1")]}, {"Items": [event("y", "2"), event("x", "1")]}, Rule("some", []), False),
        ({"Items": [event("x", "1")]}, {"Items": [event("y", "2")]}, Rule("some", []), True),
        ({"Items": [event("x", "1")]}, {"Items": [event("y", "2"), event("x", "1")]}, Rule("some", ["kind"]), True),
        ({"Items": [event("x", "1")]}, {"Items": [event("x", "2"), event("x", "1")]}, Rule("some", ["kind"]), False),
        (consumed("Status", 1), consumed("Status", 2), Rule(), True),
        (consumed("byDateTime", 1), consumed("byDateTime", 2), Rule(), True),
    ],
)  # fmt: skip
def test_only_what_dynamodb_leaves_open_may_differ(ours, theirs, rule, differs):
    assert bool(mismatches(ours, theirs, rule)) is differs


@pytest.mark.slow
def test_real_differences_of_moto_are_named_and_repeated_by_the_command(moto_url, tmp_path, monkeypatch):
    async def run():
        async with comparing(moto_url, tmp_path / "records") as cluster:
            await cluster.load(table("orders"))
            await cluster.request("PutItem", {"TableName": "orders", "Item": key() | {"n": {"N": "1.50"}}})
            await cluster.request("GetItem", GET)
            assert ("GetItem", "Item.n.N") in paths(cluster)
            return await cluster._cluster.engine.finish()

    monkeypatch.chdir(tmp_path)
    assert "to repeat it offline: trinamo replay trinamo-difference.json" in trio.run(run)
    result = run_in_process("replay", "trinamo-difference.json")
    assert result.status == 1
    assert (
        result.lines[0]
        == f"the response to request 1, CreateTable, differs from the response from {moto_url}"
    )


@pytest.mark.parametrize("text", ["", "[]", '{"requests": [{"operation": "ImportTable", "parameters": {}}]}'])
def test_replay_refuses_other_files(tmp_path, text):
    (tmp_path / "file").write_text(text)
    assert "this is not a difference file" in cli_error_of("replay", str(tmp_path / "file"), status=2)


def test_replay_refuses_a_file_that_is_nested_too_deeply():
    file = {
        "format": FORMAT,
        "other": "http://127.0.0.1:1",
        "settings": {"wording": Config().wording},
        "requests": [{"operation": "ListTables", "parameters": {}}],
        "rule": {},
        "answers": {"other": {"TableNames": "here"}},
    }
    assert read_recorded(orjson.dumps(file)).requests == [("ListTables", {})]
    with pytest.raises(ValueError, match="not a difference file"):
        read_recorded(orjson.dumps(file).replace(b'"here"', b"[" * 300 + b"]" * 300))
