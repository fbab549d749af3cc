"""A program that times boto3's calls under `mock_dynamodb` or moto's `mock_aws`, and prints milliseconds as JSON.

    python -m trinamo.selfcheck.bench.harness.timed_calls trinamo|moto REPETITIONS
    python -m trinamo.selfcheck.bench.harness.timed_calls trinamo|moto --tables COUNT

It imports only boto3 before the clock starts. The calls follow each other without a pause, as in a test, so what a cluster
does in the background after one call counts for the next.

With `--tables`, it creates that many tables without a reset, and times the first and the last ones.
"""

import importlib
import json
import statistics
import sys
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any, Final

MOCKS: Final = {"trinamo": ("trinamo.testing", "mock_dynamodb"), "moto": ("moto", "mock_aws")}
TABLES: Final = ("orders", "invoices", "returns")
ITEMS: Final = 5
NEW_TABLE: Final = "CreateTable with an index plus the first PutItem"
TABLES_COMPARED: Final = 50  # the time of the first or the last table is the median of so many
DEFINITION: Final = {
    "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("id", "city")],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by_city",
            "KeySchema": [{"AttributeName": "city", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "BillingMode": "PAY_PER_REQUEST",
}

_milliseconds: dict[str, list[float]] = defaultdict(list)


@contextmanager
def _timed(name: str) -> Iterator[None]:
    begin = time.perf_counter()
    yield
    _milliseconds[name].append((time.perf_counter() - begin) * 1000)


def _put(db: Any, table: str, number: int) -> None:
    with _timed("PutItem" if number else "first PutItem"):
        db.put_item(TableName=table, Item={"id": {"S": str(number)}, "city": {"S": "Oslo"}})


def _create_table(db: Any, table: str) -> None:
    with _timed(NEW_TABLE):
        with _timed("CreateTable with an index"):
            db.create_table(TableName=table, **DEFINITION)
        _put(db, table, 0)


def _use_table(db: Any, table: str) -> None:
    _create_table(db, table)
    for number in range(1, ITEMS):
        _put(db, table, number)
    with _timed("GetItem"):
        assert "Item" in db.get_item(TableName=table, Key={"id": {"S": "0"}})
    with _timed("Query of an index"):
        found = db.query(
            TableName=table,
            IndexName="by_city",
            KeyConditionExpression="city = :city",
            ExpressionAttributeValues={":city": {"S": "Oslo"}},
        )
    assert found["Count"] == ITEMS


def time_calls(system: str, repetitions: int) -> dict[str, float]:
    boto3 = importlib.import_module("boto3")
    module, name = MOCKS[system]
    # moto imports its DynamoDB with the first request.
    with _timed("import to first response"):
        with _timed("import and start"):
            mock = getattr(importlib.import_module(module), name)()
            mock.start()
        db = boto3.client("dynamodb")
        db.list_tables()
    for _ in range(repetitions):
        for table in TABLES:
            _use_table(db, table)
        with _timed("reset of three tables"):
            mock.reset()
    mock.stop()
    return {name: statistics.median(times) for name, times in _milliseconds.items()}


def time_tables(system: str, count: int) -> dict[str, float]:
    module, name = MOCKS[system]
    with getattr(importlib.import_module(module), name)():
        db = importlib.import_module("boto3").client("dynamodb")
        for number in range(count):
            _create_table(db, f"table{number}")
    times = _milliseconds[NEW_TABLE]
    return {
        "first table of a process": statistics.median(times[:TABLES_COMPARED]),
        f"{count:,}th table of a process": statistics.median(times[-TABLES_COMPARED:]),
    }


if __name__ == "__main__":
    measure = time_tables if "--tables" in sys.argv else time_calls
    json.dump(measure(sys.argv[1], int(sys.argv[-1])), sys.stdout)
