"""Trinamo in front of another engine: what passes, what is injected, and what is refused."""

import random

import orjson
import pytest
import trio

from trinamo.model.requests.signing import Credentials
from trinamo.server.control.live_cluster import NeedsNodes
from trinamo.server.layers.behaviors.at_random import RandomChaos
from trinamo.server.layers.chain import Place
from trinamo.server.upstream.forwarder import RemoteFailed
from trinamo.usage.charges import WRITE_UNITS
from upstream.engines import as_remote, call, error_of, front, ids, key, names, puts, scripted, table

PUT = {"TableName": "orders", "Item": key()}
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}


async def test_answers_and_errors_are_the_engines(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        assert await call(cluster, "PutItem", PUT) == (200, b"{}")
        assert ids(engine, "orders") == ["a"]
        failing = {
            "ConditionExpression": "attribute_not_exists(id)",
            "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
        }
        for operation, request in [
            ("GetItem", {"TableName": "orders", "Key": key()}),
            ("Scan", {"TableName": "orders", "ReturnConsumedCapacity": "TOTAL"}),
            ("Scan", {"TableName": "orders", "ReturnConsumedCapacity": "SOME"}),
            ("PutItem", PUT | failing),
            ("PutItem", {"TableName": 7}),
            ("DescribeTable", {"TableName": "none"}),
        ]:
            headers = {
                "X-Amz-Target": f"DynamoDB_20120810.{operation}",
                "Content-Type": "application/x-amz-json-1.0",
                "X-Amz-Date": "20260101T000000Z",
                "Authorization": "AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/dynamodb/aws4_request,"
                " SignedHeaders=host, Signature=0",
            }
            direct = engine.send("POST", "/", headers, orjson.dumps(request))
            assert await call(cluster, operation, request) == (direct.status, direct.body)


@pytest.mark.parametrize("chaos", [False, True])
async def test_odd_requests_get_the_engines_answers(engine, tmp_path, chaos):
    nested = b'{"M":{"a":' * 200 + b'{"S":"x"}' + b"}}" * 200
    async with front(engine.url, tmp_path, temporary=True) as cluster:
        await cluster.load(table("orders"))
        if chaos:
            at_random = RandomChaos(1e-9, random.Random(0), lambda: 0.0, lambda: 0)
            cluster._cluster.layers.set(Place.CHAOS, at_random)
        put = b'{"TableName":"orders","Item":{"id":{"S":"a"}%b}%b}'
        status, body = await cluster.call("PutItem", put % (b',"v":' + nested, b""))
        assert (status, b"Nesting Levels have exceeded" in body) == (400, True)
        assert await cluster.call("PutItem", put % (b"", b',"Unknown":' + nested)) == (200, b"{}")


async def test_usage_is_what_the_engine_has_consumed(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        await call(cluster, "PutItem", {**PUT, "Item": key() | {"text": {"S": "x" * 2500}}})
        assert cluster._cluster.meter.snapshot().total(WRITE_UNITS, table="orders") == 3
        ignored = {"Statement": 5, "Statements": [1]}
        assert await cluster.request("GetItem", {"TableName": "orders", "Key": key("b"), **ignored}) == {}


@pytest.mark.slow
async def test_a_write_without_an_answer_is_sent_once(tmp_path):
    outcomes = iter(["close", "silence", (502, b"<html>Bad Gateway</html>"), (200, b"<html>")])
    with scripted(lambda *_: next(outcomes)) as (url, received):
        async with front(url, tmp_path, answer_s=0.5) as cluster:
            for cause in "the connection closed", "did not respond":
                error = await error_of(cluster, "PutItem", PUT)
                assert error.status == 500
                assert f"sent to {url}, and may have been performed" in error.message
                assert cause in error.message
            assert await call(cluster, "PutItem", PUT) == (502, b"<html>Bad Gateway</html>")
            assert "is not DynamoDB" in (await error_of(cluster, "PutItem", PUT)).message
    assert received == ["ListTables", *["PutItem"] * 4]


async def test_an_engine_that_is_away_is_named(tmp_path):
    server = scripted(lambda *_: "close")
    url, _ = server.__enter__()
    async with front(url, tmp_path) as cluster:
        await error_of(cluster, "PutItem", PUT)
        server.__exit__(None, None, None)
        error = await error_of(cluster, "PutItem", PUT)
        assert (error.status, error.message.partition(": ")[0]) == (503, f"the request was not sent to {url}")
    with pytest.RaisesGroup(pytest.RaisesExc(RemoteFailed, match="no server is running")):
        async with front(url, tmp_path):
            pass


async def test_credentials_are_taken_out_of_errors(tmp_path):
    def quote(_, headers):
        text = f"The Canonical String should have been {headers['x-amz-security-token']} {headers['authorization']}"
        return 400, orjson.dumps({"__type": "x#InvalidSignatureException", "message": text}).replace(
            b"/", b"\\/"
        )

    credentials = Credentials("ASIAEXAMPLEKEY", "the/secret/key", "the/session/token")
    with scripted(quote) as (url, _):
        async with front(url, tmp_path, credentials=credentials) as cluster:
            error = await error_of(cluster, "PutItem", PUT)
    assert error.message.count("[redacted]") == 2
    for text in str(error), error.body().decode():
        assert "session" not in text
        assert "ASIA" not in text


async def test_endpoint_discovery_does_not_lead_past_the_server(tmp_path):
    with scripted(lambda *_: "close") as (url, received):
        async with front(url, tmp_path) as cluster:
            answer = await cluster.request("DescribeEndpoints", {"Host": "localhost:1"})
    assert (answer["Endpoints"][0]["Address"], received) == ("localhost:1", ["ListTables"])


@pytest.mark.slow
async def test_a_fault_does_not_cancel_the_retry_of_a_committed_transaction(engine, tmp_path):
    paid = {"TransactItems": [{"Put": PUT}], "ClientRequestToken": "paid"}
    taken = PUT | {"ConditionExpression": "attribute_exists(nothing)"}
    failed = {"TransactItems": [{"Put": taken}], "ClientRequestToken": "failed"}
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        await cluster.request("TransactWriteItems", paid)
        await error_of(cluster, "TransactWriteItems", failed)
        fault = cluster.faults.transaction_conflict()
        await cluster.request("TransactWriteItems", paid)
        error = await error_of(cluster, "TransactWriteItems", failed)
        assert (error.members["CancellationReasons"][0]["Code"], fault.fired) == ("TransactionConflict", 1)


async def test_faults_of_requests_have_the_effects_that_they_have_with_nodes(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        faults = cluster.faults
        faults.throttle(count=1)
        assert (await error_of(cluster, "PutItem", PUT)).code == "ThrottlingException"
        faults.fail_before(count=1)
        assert (await error_of(cluster, "PutItem", PUT)).status == 500
        faults.conflict(key=key("b"), count=1)
        actions = [{"Put": PUT}, {"Put": {**PUT, "Item": key("b")}}]
        error = await error_of(cluster, "TransactWriteItems", {"TransactItems": actions})
        assert [each["Code"] for each in error.members["CancellationReasons"]] == [
            "None",
            "TransactionConflict",
        ]
        assert ids(engine, "orders") == []
        faults.drop_reply(count=1)
        assert await call(cluster, "PutItem", PUT) is None
        faults.unprocessed(items=1, count=2)
        left = (await cluster.request("BatchWriteItem", puts("orders", 3)))["UnprocessedItems"]
        assert left == {"orders": [{"PutRequest": {"Item": key("i2")}}]}
        assert ids(engine, "orders") == ["a", "i0", "i1"]
        asked = {"orders": {"Keys": [key("i0"), key("i1")], "ConsistentRead": True}}
        assert await cluster.request("BatchGetItem", {"RequestItems": asked}) == {
            "Responses": {"orders": [key("i0")]},
            "UnprocessedKeys": {"orders": {"Keys": [key("i1")], "ConsistentRead": True}},
        }
        for size, count in ({"items": 2}, 2), ({"bytes": 1}, 1):
            faults.clear()
            faults.small_pages(**size)
            page = await cluster.request("Scan", {"TableName": "orders"})
            assert (page["Count"], "LastEvaluatedKey" in page) == (count, True)


async def test_what_needs_nodes_is_refused_in_one_sentence(engine, tmp_path):
    async with front(engine.url, tmp_path) as cluster:
        await cluster.load(table("orders"))
        for act in (
            lambda: cluster.faults.crash("n1"),
            lambda: cluster.faults.transfer("orders", "n1"),
            lambda: cluster.faults.stale_reads(lag_ms=1),
            lambda: cluster.faults.index_lag(lag_ms=1),
            lambda: cluster.faults.drop(),
            lambda: cluster.clock.advance(1),
            lambda: cluster.restore("s1"),
            lambda: cluster.reset("s1"),
            lambda: cluster.split("orders"),
            lambda: cluster.remove_node("n1"),
            cluster.snapshot,
            cluster.add_node,
        ):
            with pytest.raises(
                NeedsNodes, match="needs Trinamo's own nodes, which do not run with an upstream"
            ):
                await act()
        assert names(engine) == ["orders"]


@pytest.mark.slow
@pytest.mark.parametrize("temporary", [False, True])
async def test_a_trigger_reads_the_engines_stream(engine, tmp_path, temporary):
    seen = []

    async def handler(event):
        seen.extend(record["dynamodb"]["Keys"] for record in event["Records"])

    async with front(engine.url, tmp_path, temporary=temporary) as cluster:
        await cluster.load(table("orders", **STREAM))
        trigger = await cluster.trigger("orders", handler)
        await cluster.request("PutItem", PUT)
        with trio.fail_after(60):
            await trigger.caught_up()
    assert seen == [key()]


@pytest.mark.slow
async def test_clients_never_see_the_prefix_or_other_tables(engine, tmp_path):
    engine.load(table("orders", **STREAM), table("zebras"))
    async with (
        front(engine.url, tmp_path, temporary=True) as cluster,
        front(engine.url, tmp_path, temporary=True) as neighbour,
    ):
        await neighbour.load(table("orders"))
        await cluster.load(table("orders", **STREAM), table("items"), table("users"))
        arn = (await cluster.request("DescribeTable", {"TableName": "orders"}))["Table"]["TableArn"]
        assert arn.endswith(":table/orders")
        policy = {
            "Statement": [
                {
                    "Effect": "Allow",
                    "Principal": {"AWS": "111111111111"},
                    "Action": "dynamodb:GetItem",
                    "Resource": arn,
                }
            ]
        }
        for operation, request in [
            ("PutItem", {"TableName": arn, "Item": key("1"), "ReturnConsumedCapacity": "TOTAL"}),
            ("BatchWriteItem", puts("orders", 1)),
            ("TransactWriteItems", {"TransactItems": [{"Put": {**PUT, "Item": key("2")}}]}),
            ("ExecuteStatement", {"Statement": "INSERT INTO orders VALUE {'id': 'FROM orders'}"}),
            (
                "BatchExecuteStatement",
                {"Statements": [{"Statement": "insert into \"orders\" value {'id': '3'}"}]},
            ),
            ("ExecuteStatement", {"Statement": 'SELECT "from" FROM "orders"'}),
            ("TagResource", {"ResourceArn": arn, "Tags": [{"Key": "a", "Value": "b"}]}),
            ("PutResourcePolicy", {"ResourceArn": arn, "Policy": orjson.dumps(policy).decode()}),
            ("GetResourcePolicy", {"ResourceArn": arn}),
            ("CreateBackup", {"TableName": "orders", "BackupName": "backup"}),
        ]:
            status, body = await call(cluster, operation, request)
            assert (status, b"trinamo-" in body) == (200, False), body
        scanned = await cluster.request("Scan", {"TableName": "orders"})
        assert sorted(item["id"]["S"] for item in scanned["Items"]) == ["1", "2", "3", "FROM orders", "i0"]
        assert (await neighbour.request("Scan", {"TableName": "orders"}))["Count"] == 0
        assert ids(engine, "orders") == []
        first = await cluster.request("ListTables", {"Limit": 2})
        assert first == {"TableNames": ["items", "orders"], "LastEvaluatedTableName": "orders"}
        assert await cluster.request("ListTables", {"ExclusiveStartTableName": "orders"}) == {
            "TableNames": ["users"]
        }
        assert [each["TableName"] for each in (await cluster.request("ListStreams", {}))["Streams"]] == [
            "orders"
        ]
        assert (await neighbour.request("ListBackups", {})) == {"BackupSummaries": []}
        error = await error_of(cluster, "DescribeTable", {"TableName": "zebras"})
        assert error.message == "Requested resource not found: Table: zebras not found"
        assert (await error_of(cluster, "CreateTable", table("ab"))).code == "ValidationException"
        await cluster._cluster.engine.finish()
        await neighbour._cluster.engine.finish()
    assert names(engine) == ["orders", "zebras"]
    assert engine.request("ListBackups", {})["BackupSummaries"] == []
    assert list(tmp_path.iterdir()) == []


@pytest.mark.slow
async def test_moto_is_an_engine_although_it_has_no_ids_of_tables(moto_url, tmp_path):
    async with front(moto_url, tmp_path) as owner:
        await owner.load(table("zebras"), table("orders"))
        async with front(as_remote(moto_url), tmp_path, temporary=True) as cluster:
            await cluster.load(table("orders"))
            await cluster.request("PutItem", PUT)
            assert await cluster.request("ListTables", {}) == {"TableNames": ["orders"]}
            await cluster.reset()
        assert (await owner.request("ListTables", {}))["TableNames"] == ["zebras", "orders"]
        assert (await owner.request("Scan", {"TableName": "orders"}))["Count"] == 0
        await owner.reset()


async def test_the_token_of_a_transaction_does_not_outlast_a_reset(engine, tmp_path):
    async with front(engine.url, tmp_path, temporary=True) as cluster:
        for _ in range(2):
            await cluster.reset()
            await cluster.load(table("orders"))
            await cluster.request(
                "TransactWriteItems", {"TransactItems": [{"Put": PUT}], "ClientRequestToken": "t"}
            )
            assert (await cluster.request("Scan", {"TableName": "orders"}))["Count"] == 1
