"""Tables in CREATING, UPDATING and DELETING, on a server in realistic mode, where this takes time."""

import itertools
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from botocore.exceptions import ClientError

from dynamodb.facts import fact
from dynamodb.support import clients
from dynamodb.support.calls import NOT_FOUND, RNF, VE, call, code_and_text, item, refusal
from dynamodb.support.server import Server, serving, wait_until

IN_USE = "ResourceInUseException"
STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
WAIT_S = 20.0
ATTEMPTS = 10

_numbers = itertools.count(1)


@pytest.fixture(scope="module")
def server() -> Iterator[Server]:
    with serving("--mode", "realistic") as running:
        yield running
        assert running.stop() == 0, running.complaints()


@pytest.fixture(scope="module")
def db(server: Server) -> Any:
    return clients.connect(server.url)


def status(db: Any, table: str) -> str | None:
    """Return the status of a table, None if it does not exist."""
    try:
        described: str = db.describe_table(TableName=table)["Table"]["TableStatus"]
    except db.exceptions.ResourceNotFoundException:
        return None
    return described


def created(db: Any) -> str:
    table = f"passing.{next(_numbers)}"
    assert clients.create_table(db, table, sort_type="N")["TableDescription"]["TableStatus"] == "CREATING"
    return table


def active(db: Any) -> str:
    table = created(db)
    wait_until(lambda: status(db, table) == "ACTIVE", "the table is ACTIVE", WAIT_S)
    return table


def while_passing(
    db: Any,
    passing: Any,
    begin: Callable[[], str],
    look: Callable[[str], Any],
    state: Callable[[Any, str], Any] = status,
) -> Any:
    """Return the result of `look` for the table that `begin` returns, all of it while the table is in this state."""
    for _ in range(ATTEMPTS):
        table = begin()
        try:
            seen = look(table)
        except AssertionError, ClientError, pytest.fail.Exception:
            if state(db, table) == passing:
                raise
            continue  # the status changed too early
        if state(db, table) == passing:
            return seen
    raise AssertionError(f"no table stayed {passing} long enough")


def in_use(being: str, table: str) -> tuple[str, str]:
    text = f"Attempt to change a resource which is still in use: Table is being {being}: {table}"
    return IN_USE, text


def update(table: str) -> dict[str, Any]:
    return {"TableName": table, "StreamSpecification": STREAM}


@fact("tables.25", "tables.29", "tables.31", "tables.32", "tables.77")
def test_a_table_in_creating_can_only_be_described(db: Any) -> None:
    def look(table: str) -> None:
        name = {"TableName": table}
        assert code_and_text(refusal(db, "GetItem", {**name, "Key": item(1)})) == (RNF, NOT_FOUND)
        assert code_and_text(refusal(db, "PutItem", {**name, "Item": item(1)})) == (RNF, NOT_FOUND)
        assert code_and_text(refusal(db, "UpdateTable", update(table))) == in_use("created", table)
        assert code_and_text(refusal(db, "DeleteTable", name)) == in_use("created", table)
        again = {
            **name,
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "BillingMode": "PAY_PER_REQUEST",
        }
        assert code_and_text(refusal(db, "CreateTable", again)) == in_use("created", table)

    while_passing(db, "CREATING", lambda: created(db), look)


@pytest.mark.slow
@fact("tables.26", "tables.30", "tables.31")
def test_a_table_in_updating_accepts_items_but_no_second_change_of_its_stream(db: Any) -> None:
    def begin() -> str:
        table = active(db)
        answer = call(db, "UpdateTable", update(table))["TableDescription"]
        assert (answer["TableStatus"], answer["StreamSpecification"]) == ("UPDATING", STREAM)
        return table

    def look(table: str) -> str:
        db.put_item(TableName=table, Item=item(1))
        assert "Item" in db.get_item(TableName=table, Key=item(1), ConsistentRead=True)
        described = db.describe_table(TableName=table)["Table"]
        assert described["StreamSpecification"] == STREAM
        assert code_and_text(refusal(db, "UpdateTable", update(table)))[0] == IN_USE
        assert code_and_text(refusal(db, "DeleteTable", {"TableName": table}))[0] == IN_USE
        return table

    table = while_passing(db, "UPDATING", begin, look)
    wait_until(lambda: status(db, table) == "ACTIVE", "the table is ACTIVE", WAIT_S)
    described = db.describe_table(TableName=table)["Table"]
    assert described["StreamSpecification"] == STREAM


@pytest.mark.slow
@fact("tables.27", "tables.29", "tables.31", "tables.34", "tables.35", "tables.227")
def test_a_table_in_deleting_can_only_be_described(db: Any) -> None:
    def begin() -> str:
        table = active(db)
        assert db.delete_table(TableName=table)["TableDescription"]["TableStatus"] == "DELETING"
        return table

    def look(table: str) -> str:
        name = {"TableName": table}
        assert code_and_text(refusal(db, "PutItem", {**name, "Item": item(1)})) == (RNF, NOT_FOUND)
        assert code_and_text(refusal(db, "UpdateTable", update(table))) == in_use("deleted", table)
        assert code_and_text(refusal(db, "DeleteTable", name)) == in_use("deleted", table)
        assert table in db.list_tables()["TableNames"]
        return table

    table = while_passing(db, "DELETING", begin, look)
    wait_until(lambda: status(db, table) is None, "the table is gone", WAIT_S)
    assert table not in db.list_tables()["TableNames"]


def new_index(name: str, attribute: str) -> dict[str, Any]:
    index = {
        "IndexName": name,
        "KeySchema": [{"AttributeName": attribute, "KeyType": "HASH"}],
        "Projection": {"ProjectionType": "ALL"},
    }
    return {
        "AttributeDefinitions": [{"AttributeName": attribute, "AttributeType": "S"}],
        "GlobalSecondaryIndexUpdates": [{"Create": index}],
    }


def index_state(db: Any, table: str) -> tuple[str, str, bool | None] | None:
    """Return the status of a table and of its index, and whether that is backfilled. Return None without an index."""
    try:
        described = db.describe_table(TableName=table)["Table"]
    except db.exceptions.ResourceNotFoundException:
        return None
    for index in (*described.get("GlobalSecondaryIndexes", ()), *described.get("VectorIndexes", ())):
        return described["TableStatus"], index["IndexStatus"], index.get("Backfilling")
    return None


@pytest.mark.slow
@fact("global.33", "protocol.59", "tables.38", "tables.109", "tables.153", "tables.156", "tables.157")
def test_an_index_in_creating_can_be_deleted_once_it_is_backfilled(db: Any) -> None:
    deletion = {"GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": "idx"}}]}
    used = "Attempt to change a resource which is still in use: "

    def reported(operation: str, table: str, **change: Any) -> tuple[str, str]:
        return code_and_text(refusal(db, operation, {"TableName": table, **change}))

    def begin() -> str:
        table = active(db)
        call(db, "UpdateTable", {"TableName": table, **new_index("idx", "x")})
        return table

    def look(table: str) -> None:
        text = (
            "Index creation is in resource allocation phase. Retry deletion during backfilling phase or when the index"
            f" is active. Table: {table} Index: idx"
        )
        assert reported("UpdateTable", table, **deletion) == (IN_USE, used + text)

    while_passing(db, ("UPDATING", "CREATING", False), begin, look, index_state)

    def begin_backfill() -> str:
        table = begin()
        wait_until(lambda: status(db, table) == "ACTIVE", "the table is ACTIVE", WAIT_S)
        return table

    def look_later(table: str) -> str:
        text = "Cannot read from backfilling global secondary index: idx"
        assert reported("Scan", table, IndexName="idx") == (VE, text)
        text = f"Can't change stream status when an index is being created. Table: {table} Indexes: [idx]"
        assert reported("UpdateTable", table, StreamSpecification=STREAM) == (IN_USE, used + text)
        text = "Cannot delete table while indexes are being created, updated, or deleted."
        assert reported("DeleteTable", table) == (IN_USE, used + text)
        assert reported("UpdateTable", table, **new_index("other", "y")) == (
            "LimitExceededException",
            "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table",
        )
        return table

    table = while_passing(db, ("ACTIVE", "CREATING", True), begin_backfill, look_later, index_state)
    answer = call(db, "UpdateTable", {"TableName": table, **deletion})["TableDescription"]
    assert [each["IndexStatus"] for each in answer["GlobalSecondaryIndexes"]] == ["DELETING"]
    wait_until(lambda: index_state(db, table) is None, "the index is gone", WAIT_S)
    assert status(db, table) == "ACTIVE"


@pytest.mark.slow
@fact("vectors.3", "vectors.19")
def test_a_new_vector_index_is_searched_when_it_is_active(db: Any) -> None:
    index = {
        "IndexName": "vec",
        "VectorAttribute": {"AttributeName": "v"},
        "Projection": {"ProjectionType": "ALL"},
        "Dimensions": 1,
        "DistanceFunction": "EUCLIDEAN",
    }
    one = [{"N": "1"}]

    def search(table: str) -> dict[str, Any]:
        return {"TableName": table, "IndexName": "vec", "SearchVector": one, "TopK": 1}

    def begin() -> str:
        table = active(db)
        db.put_item(TableName=table, Item=item(1, v={"L": one}))
        call(db, "UpdateTable", {"TableName": table, "VectorIndexUpdates": [{"Create": index}]})
        return table

    def begin_backfill() -> str:
        table = begin()
        wait_until(lambda: status(db, table) == "ACTIVE", "the table is ACTIVE", WAIT_S)
        return table

    def reported(table: str) -> tuple[str, str]:
        return code_and_text(refusal(db, "SearchVectors", search(table)))

    missing = "The table does not have the specified index: vec"
    assert while_passing(db, ("UPDATING", "CREATING", False), begin, reported, index_state) == (VE, missing)
    filled = "Cannot search backfilling vector index: vec"
    passing = ("ACTIVE", "CREATING", True)
    assert while_passing(db, passing, begin_backfill, reported, index_state) == (VE, filled)
    table = begin()
    wait_until(lambda: index_state(db, table) == ("ACTIVE", "ACTIVE", None), "the index is ACTIVE", WAIT_S)
    assert [each["Score"] for each in call(db, "SearchVectors", search(table))["SearchResults"]] == [0]
