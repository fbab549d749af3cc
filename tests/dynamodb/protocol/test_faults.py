"""Fault injection over HTTP, and its effects on boto3 clients."""

import time
from collections.abc import Iterator
from typing import Any

import boto3
import pytest
from botocore.config import Config
from botocore.exceptions import ClientError, ConnectionClosedError

from dynamodb.facts import fact
from dynamodb.support import clients
from dynamodb.support.calls import code_and_text, item, refusal
from dynamodb.support.server import Server, serving, wait_until

TABLE = "orders"
ON_DEMAND = "Throughput exceeds the current capacity of your table or index."
PROVISIONED = "The level of configured provisioned throughput for the table was exceeded."


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with serving() as running:
        connection = clients.connect(running.url)
        clients.create_table(connection, TABLE, sort_type="N")
        clients.create_table(connection, "other", sort_type="N")
        yield running
        assert running.stop() == 0, running.complaints()


@pytest.fixture
def db(server: Server) -> Iterator[Any]:
    """A client that does not retry. Faults and items are removed after each test."""
    client = clients.connect(server.url)
    yield client
    server.remove("faults")
    for name in (TABLE, "other"):
        for each in clients.every_item(client.scan, TableName=name):
            client.delete_item(TableName=name, Key={key: each[key] for key in ("pk", "sk")})


def patient(server: Server) -> Any:
    """A client with the default retries."""
    retries = {"total_max_attempts": 5, "mode": "standard"}
    return boto3.client(
        "dynamodb",
        endpoint_url=server.url,
        region_name="us-east-1",
        aws_access_key_id="test",
        aws_secret_access_key="test",
        config=Config(retries=retries),
    )


def listed(server: Server, id_: str) -> dict[str, Any]:
    return next(each for each in server.view("faults")["faults"] if each["id"] == id_)


def put(db: Any, sk: int, table: str = TABLE) -> Any:
    return db.put_item(TableName=table, Item=item(sk))


def get(db: Any, sk: int, **more: Any) -> Any:
    return db.get_item(TableName=TABLE, Key=item(sk), **more).get("Item")


# -- requests -------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_a_throttling_error_names_the_reason_and_the_resource(server: Server, db: Any) -> None:
    server.change("faults", verb="throttle", table=TABLE, operation="PutItem")
    error = refusal(db, "PutItem", {"TableName": TABLE, "Item": item(1)})
    code, text = code_and_text(error)
    assert (code, text.startswith(ON_DEMAND)) == ("ThrottlingException", True)
    arn = f"arn:aws:dynamodb:us-east-1:000000000000:table/{TABLE}"
    expected = [{"reason": "TableWriteKeyRangeThroughputExceeded", "resource": arn}]
    assert error.response["throttlingReasons"] == expected
    assert get(db, 1) is None
    put(db, 1, "other")


def test_a_fault_without_an_operation_affects_searches(server: Server, db: Any) -> None:
    server.change("faults", verb="throttle", table=TABLE)
    search = {"TableName": TABLE, "IndexName": "vec", "SearchVector": [{"N": "1"}], "TopK": 1}
    assert code_and_text(refusal(db, "SearchVectors", search))[0] == "ThrottlingException"


def test_throttling_of_a_provisioned_table_is_another_error(server: Server, db: Any) -> None:
    server.change("faults", verb="throttle", table=TABLE, error="ProvisionedThroughputExceededException")
    error = refusal(db, "GetItem", {"TableName": TABLE, "Key": item(1)})
    code, text = code_and_text(error)
    assert (code, text.startswith(PROVISIONED)) == ("ProvisionedThroughputExceededException", True)
    reasons = error.response["ThrottlingReasons"]
    assert [reason["reason"] for reason in reasons] == ["TableReadProvisionedThroughputExceeded"]


@pytest.mark.slow
def test_a_client_that_retries_succeeds_after_throttling(server: Server, db: Any) -> None:
    id_ = server.change("faults", verb="throttle", table=TABLE, count=2)["id"]
    answer = put(patient(server), 1)
    assert answer["ResponseMetadata"]["RetryAttempts"] == 2
    assert (listed(server, id_)["fired"], listed(server, id_)["matched"]) == (2, 3)


@pytest.mark.slow
def test_a_seed_throttles_the_same_requests_again(server: Server, db: Any) -> None:
    def fate() -> list[bool]:
        id_ = server.change("faults", verb="throttle", table=TABLE, probability=0.5, seed=7)["id"]
        fates = []
        for sk in range(20):
            try:
                put(db, sk)
                fates.append(True)
            except ClientError:
                fates.append(False)
        server.remove(f"faults/{id_}")
        return fates

    first = fate()
    assert {True, False} == set(first)
    assert fate() == first


def test_a_fault_for_one_key_does_not_affect_others(server: Server, db: Any) -> None:
    server.change("faults", verb="throttle", table=TABLE, key=item(2))
    put(db, 1)
    refusal(db, "PutItem", {"TableName": TABLE, "Item": item(2, x={"S": "x"})})


def test_a_throttled_item_of_a_batch_stays_unprocessed(server: Server, db: Any) -> None:
    server.change("faults", verb="throttle", table=TABLE, key=item(2))
    writes = [{"PutRequest": {"Item": item(sk)}} for sk in range(4)]
    assert db.batch_write_item(RequestItems={TABLE: writes})["UnprocessedItems"] == {TABLE: [writes[2]]}
    answer = db.batch_get_item(
        RequestItems={TABLE: {"Keys": [item(1), item(2), item(3)], "ConsistentRead": True}}
    )
    assert sorted(each["sk"]["N"] for each in answer["Responses"][TABLE]) == ["1", "3"]
    assert answer["UnprocessedKeys"] == {TABLE: {"Keys": [item(2)], "ConsistentRead": True}}
    refusal(db, "BatchWriteItem", {"RequestItems": {TABLE: [writes[2]]}})


def test_the_last_items_of_a_batch_stay_unprocessed(server: Server, db: Any) -> None:
    server.change("faults", verb="unprocessed", items=3, count=1)
    writes = [{"PutRequest": {"Item": item(sk)}} for sk in range(10)]
    request = {"RequestItems": {TABLE: writes}}
    assert db.batch_write_item(**request)["UnprocessedItems"] == {TABLE: writes[7:]}
    assert len(clients.every_item(db.scan, TableName=TABLE)) == 7
    assert db.batch_write_item(**request)["UnprocessedItems"] == {}


def test_fail_before_has_no_effect_on_the_item(server: Server, db: Any) -> None:
    server.change("faults", verb="fail_before", operation="PutItem", count=1)
    error = refusal(db, "PutItem", {"TableName": TABLE, "Item": item(1)})
    assert code_and_text(error)[0] == "InternalServerError"
    assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 500
    assert get(db, 1) is None


def test_fail_after_writes_the_item(server: Server, db: Any) -> None:
    server.change("faults", verb="fail_after", operation="PutItem", error="ServiceUnavailable", count=1)
    error = refusal(db, "PutItem", {"TableName": TABLE, "Item": item(1)})
    assert error.response["ResponseMetadata"]["HTTPStatusCode"] == 503
    assert get(db, 1) == item(1)


def test_a_retry_after_fail_after_applies_the_update_twice(server: Server, db: Any) -> None:
    """As in production: the SDK repeats a request that took effect."""
    server.change("faults", verb="fail_after", operation="UpdateItem", count=1)
    answer = patient(server).update_item(
        TableName=TABLE,
        Key=item(1),
        UpdateExpression="ADD n :one",
        ExpressionAttributeValues={":one": {"N": "1"}},
        ReturnValues="UPDATED_NEW",
    )
    assert answer["ResponseMetadata"]["RetryAttempts"] == 1
    assert answer["Attributes"] == {"n": {"N": "2"}}


def test_drop_reply_writes_the_item(server: Server, db: Any) -> None:
    server.change("faults", verb="drop_reply", operation="PutItem", count=1)
    with pytest.raises(ConnectionClosedError):
        put(db, 1)
    assert get(db, 1) == item(1)


def test_a_conflict_is_what_a_running_transaction_would_answer(server: Server, db: Any) -> None:
    server.change("faults", verb="conflict", table=TABLE)
    error = refusal(db, "DeleteItem", {"TableName": TABLE, "Key": item(1)})
    assert code_and_text(error) == ("TransactionConflictException", "Transaction is ongoing for the item")
    assert get(db, 1) is None  # reads never conflict


@pytest.mark.slow
@pytest.mark.parametrize(("limit", "pages"), [({"items": 3}, [3, 3, 3, 1]), ({"bytes": 18}, [3, 3, 3, 1])])
def test_pages_can_be_made_small(server: Server, db: Any, limit: dict[str, int], pages: list[int]) -> None:
    clients.load(db, TABLE, [item(sk) for sk in range(10)])
    server.change("faults", verb="small_pages", table=TABLE, **limit)
    request = {
        "TableName": TABLE,
        "KeyConditionExpression": "pk = :a",
        "ExpressionAttributeValues": {":a": {"S": "a"}},
    }
    seen = clients.every_page(db.query, **request)
    assert [page["Count"] for page in seen if page["Count"]] == pages
    assert [each["sk"]["N"] for page in seen for each in page["Items"]] == [str(sk) for sk in range(10)]
    assert len(clients.every_page(db.scan, TableName=TABLE)) >= 4


def test_a_delayed_request_is_answered(server: Server, db: Any) -> None:
    put(db, 1)
    id_ = server.change("faults", verb="delay", operation="GetItem", ms=10)["id"]
    assert get(db, 1) == item(1)
    assert listed(server, id_)["fired"] == 1


@pytest.fixture
def at_home(server: Server, db: Any) -> None:
    """Wait until n1 leads all partitions again, as it does in a stable cluster."""
    wait_until(
        lambda: {each["leader"] for each in server.view("cluster")["partitions"]} == {"n1"},
        "n1 leads all",
        10.0,
    )


# -- nodes ----------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.usefixtures("at_home")
def test_a_partitioned_leader_is_replaced_and_returns(server: Server, db: Any) -> None:
    put(db, 1)
    server.change("faults", verb="partition", groups=[["n1"], ["n2", "n3"]], seconds=1.5)
    eventually = patient(server)
    for sk in range(2, 6):
        eventually.put_item(TableName=TABLE, Item=item(sk))
    assert [get(eventually, sk, ConsistentRead=True) for sk in range(1, 6)] == [
        item(sk) for sk in range(1, 6)
    ]


@pytest.mark.slow
@pytest.mark.usefixtures("at_home")
def test_an_isolated_follower_does_not_stop_writes(server: Server, db: Any) -> None:
    server.change("faults", verb="isolate", node="n3")
    put(db, 1)
    assert get(db, 1, ConsistentRead=True) == item(1)


@pytest.mark.usefixtures("at_home")
def test_a_paused_follower_does_not_stop_writes_and_catches_up(server: Server, db: Any) -> None:
    id_ = server.change("faults", verb="pause", node="n2")["id"]
    for sk in range(5):
        put(db, sk)
    server.remove(f"faults/{id_}")
    assert len(clients.every_item(db.scan, TableName=TABLE, ConsistentRead=True)) == 5


@pytest.mark.slow
@pytest.mark.usefixtures("at_home")
def test_a_paused_gateway_answers_after_it_resumes(server: Server, db: Any) -> None:
    put(db, 1)
    server.change("faults", verb="pause", node="n1", seconds=0.3)
    assert get(db, 1) == item(1)
    assert server.view("faults")["faults"] == [], "the pause has ended"


@pytest.mark.usefixtures("at_home")
def test_a_write_succeeds_with_slow_frames(server: Server, db: Any) -> None:
    id_ = server.change("faults", verb="delay", **{"from": "n1"}, ms=40)["id"]
    put(db, 1)
    assert listed(server, id_)["fired"] > 0


@pytest.mark.slow
def test_lost_frames_are_sent_again(server: Server, db: Any) -> None:
    id_ = server.change("faults", verb="drop", to="n3", probability=0.5, seed=3)["id"]
    # One follower gets its entries once per tick, so 20 fast writes may send no frame to n3.
    for written in range(1, 2_000):
        put(db, written)
        if written >= 20 and listed(server, id_)["fired"]:
            break
    assert listed(server, id_)["fired"] > 0
    assert len(clients.every_item(db.scan, TableName=TABLE, ConsistentRead=True)) == written


@pytest.mark.usefixtures("at_home")
def test_leadership_can_be_transferred(server: Server, db: Any) -> None:
    put(db, 1)
    moved = server.change("faults", verb="transfer", table=TABLE, to="n2", key=item(1))
    partition = next(
        each for each in server.view("cluster")["partitions"] if each["id"] == moved["partitions"][0]
    )
    assert (partition["table"], moved["leader"]) == (TABLE, "n2")
    assert get(db, 1, ConsistentRead=True) == item(1)


def test_repair_ends_only_network_faults(server: Server, db: Any) -> None:
    throttle = server.change("faults", verb="throttle", table=TABLE)["id"]
    isolated = server.change("faults", verb="isolate", node="n3")["id"]
    assert server.change("faults", verb="repair") == {"removed": [isolated]}
    assert [each["id"] for each in server.view("faults")["faults"]] == [throttle]


# -- time -----------------------------------------------------------------------------------------------------


def test_advancing_the_clock_changes_the_times_that_users_see(server: Server, db: Any, name: str) -> None:
    before = server.view("clock")["offset_s"]
    assert server.change("clock", advance="3d")["offset_s"] == before + 3 * 86_400
    created = clients.create_table(db, name)["TableDescription"]["CreationDateTime"].timestamp()
    assert abs(created - time.time() - before - 3 * 86_400) < 60
    db.delete_table(TableName=name)


@pytest.mark.slow
@fact("transactions.55")
def test_a_token_is_valid_for_ten_minutes(server: Server, db: Any) -> None:
    def count() -> str:
        update = {
            "TableName": TABLE,
            "Key": item(1),
            "UpdateExpression": "ADD n :one",
            "ExpressionAttributeValues": {":one": {"N": "1"}},
        }
        db.transact_write_items(TransactItems=[{"Update": update}], ClientRequestToken="once")
        counted: str = get(db, 1, ConsistentRead=True)["n"]["N"]
        return counted

    assert (count(), count()) == ("1", "1")
    server.change("clock", advance="9m")
    assert count() == "1"
    server.change("clock", advance="2m")
    assert count() == "2"


# -- invalid requests --------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ("body", "text"),
    [
        ({"verb": "melt"}, "unknown verb 'melt'; the verbs are throttle, "),
        ({"verb": "throttle", "color": "red"}, "throttle takes table, index, operation, key, "),
        (
            {"verb": "throttle", "probability": 2},
            "probability of throttle must be a number from 0 to 1, not 2",
        ),
        ({"verb": "throttle", "seed": 2}, "seed of throttle needs a probability"),
        ({"verb": "throttle", "error": "Oops"}, "error of throttle must be one of "),
        ({"verb": "throttle", "reason": "Oops"}, "reason of throttle must be one of "),
        ({"verb": "throttle", "count": 0}, "count of throttle must be an integer of at least 1, not 0"),
        (
            {"verb": "throttle", "key": "k"},
            "key of throttle must be an item's key in DynamoDB JSON or with plain values, not 'k'",
        ),
        ({"verb": "small_pages"}, "small_pages needs items or bytes"),
        ({"verb": "stale_reads"}, "stale_reads needs lag_ms"),
        ({"verb": "index_lag", "index": "by-n"}, "index_lag needs lag_ms"),
        (
            {"verb": "index_lag", "lag_ms": 1, "operation": "Query"},
            "index_lag takes table, index, sandbox, seconds, lag_ms, not 'operation'",
        ),
        ({"verb": "isolate", "node": "n9"}, "unknown node 'n9'; the nodes are n1, n2, n3"),
        ({"verb": "crash"}, "crash needs node"),
        ({"verb": "restart", "node": "n1"}, "n1 is alive"),
        (
            {"verb": "partition", "groups": "n1"},
            "groups of partition must be two or more lists of nodes, not 'n1'",
        ),
        ({"verb": "transfer", "table": "no.such", "to": "n2"}, "there is no table 'no.such'"),
    ],
)
def test_invalid_faults_are_refused_with_one_line(server: Server, body: dict[str, Any], text: str) -> None:
    status, answer = server.try_change("faults", **body)
    assert status == 400
    assert answer["error"].startswith(text), answer
    assert server.view("faults")["faults"] == []


def test_the_clock_cannot_go_back(server: Server) -> None:
    for advance in ("-3d", "3 days", -1, None, True):
        assert server.try_change("clock", advance=advance)[0] == 400


def test_removing_an_unknown_fault_is_refused(server: Server) -> None:
    assert server.try_change("faults/f0", method="DELETE") == (400, {"error": "there is no fault 'f0'"})


# -- stale reads -------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_a_stale_read_returns_an_old_item_and_a_strong_read_the_current_one(server: Server, db: Any) -> None:
    db.put_item(TableName=TABLE, Item=item(1, n={"N": "1"}))
    db.put_item(TableName=TABLE, Item=item(2))
    server.change("faults", verb="stale_reads", table=TABLE, lag_ms=30_000)
    db.put_item(TableName=TABLE, Item=item(1, n={"N": "2"}))
    db.put_item(TableName=TABLE, Item=item(1, n={"N": "3"}))
    db.delete_item(TableName=TABLE, Key=item(2))
    db.put_item(TableName=TABLE, Item=item(3))
    then, now = [item(1, n={"N": "1"}), item(2)], [item(1, n={"N": "3"}), item(3)]
    by_key = {
        "TableName": TABLE,
        "KeyConditionExpression": "pk = :a",
        "ExpressionAttributeValues": {":a": {"S": "a"}},
    }
    for forward in (True, False):
        step = 1 if forward else -1
        stale = clients.every_item(db.query, **by_key, ScanIndexForward=forward, Limit=1)
        assert stale == then[::step]
        fresh = clients.every_item(db.query, **by_key, ScanIndexForward=forward, ConsistentRead=True)
        assert fresh == now[::step]
    assert clients.every_item(db.scan, TableName=TABLE) == then
    assert [get(db, sk) for sk in (1, 2, 3)] == [*then, None]
    assert [get(db, sk, ConsistentRead=True) for sk in (1, 2, 3)] == [now[0], None, now[1]]
    request = {TABLE: {"Keys": [item(1), item(3)]}}
    assert db.batch_get_item(RequestItems=request)["Responses"][TABLE] == [then[0]]


@pytest.mark.slow
def test_conditions_and_updates_never_use_stale_items(server: Server, db: Any) -> None:
    put(db, 1)
    server.change("faults", verb="stale_reads", lag_ms=30_000)
    for _ in range(3):
        answer = db.update_item(
            TableName=TABLE,
            Key=item(1),
            UpdateExpression="ADD n :one",
            ExpressionAttributeValues={":one": {"N": "1"}},
            ReturnValues="ALL_NEW",
        )
    assert answer["Attributes"] == item(1, n={"N": "3"})
    assert get(db, 1) == item(1)


# -- global indexes -------------------------------------------------------------------------------------------


@pytest.fixture
def indexed(db: Any) -> Iterator[str]:
    """A table with two global indexes, by the number n and by the string s."""
    attributes = {"pk": "S", "n": "N", "s": "S"}
    db.create_table(
        TableName="indexed",
        BillingMode="PAY_PER_REQUEST",
        AttributeDefinitions=[{"AttributeName": a, "AttributeType": t} for a, t in attributes.items()],
        KeySchema=[{"AttributeName": "pk", "KeyType": "HASH"}],
        GlobalSecondaryIndexes=[
            {
                "IndexName": f"by-{name}",
                "KeySchema": [{"AttributeName": name, "KeyType": "HASH"}],
                "Projection": {"ProjectionType": "ALL"},
            }
            for name in ("n", "s")
        ],
    )
    yield "indexed"
    db.delete_table(TableName="indexed")


def found(db: Any, table: str, index: str) -> list[Any]:
    return sorted(each["pk"]["S"] for each in clients.every_item(db.scan, TableName=table, IndexName=index))


@pytest.mark.slow
def test_a_lagging_index_is_updated_later_and_reads_do_not_wait(
    server: Server, db: Any, indexed: str
) -> None:
    def put_indexed(pk: str) -> None:
        db.put_item(TableName=indexed, Item={"pk": {"S": pk}, "n": {"N": "1"}, "s": {"S": "x"}})

    put_indexed("a")
    assert found(db, indexed, "by-n") == ["a"]
    server.change("faults", verb="index_lag", table=indexed, index="by-n", lag_ms=60_000)
    put_indexed("b")
    assert (found(db, indexed, "by-n"), found(db, indexed, "by-s")) == (["a"], ["a", "b"])
    server.remove("faults")
    assert found(db, indexed, "by-n") == ["a", "b"]
    fault = server.change("faults", verb="index_lag", lag_ms=500)["id"]
    put_indexed("c")
    wait_until(lambda: found(db, indexed, "by-n") == ["a", "b", "c"], "the index has caught up", 20.0)
    assert listed(server, fault)["fired"] >= 1
    server.remove("faults")
    assert found(db, indexed, "by-n") == found(db, indexed, "by-s") == ["a", "b", "c"]
