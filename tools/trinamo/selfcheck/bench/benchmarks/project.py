"""The files of a project of real size, which `suites.py` runs with pytest.

It has 3,000 tests in 100 files, and 20 tables with a GSI and initial items. Each test uses one table. Trinamo gets all tables
from `dynamodb_tables`. For moto a fixture creates and fills only the table that the test uses, which is its cheapest way.

One more test deletes many jobs of a queue, and then times a Query for the one that is left.
"""

import json
from pathlib import Path
from typing import Final

from trinamo.selfcheck.bench.harness.systems import TRINAMO
from trinamo.selfcheck.bench.harness.timed_calls import DEFINITION

FILES: Final = 100
TESTS_PER_FILE: Final = 30
TABLES: Final = 20
ITEMS: Final = 100  # of each table
JOBS: Final = 10_000
QUERIES: Final = 100  # of each kind
QUEUE_FILE: Final = "used_queue.py"  # pytest collects it only by name
QUEUE_TIMES_FILE: Final = "queue.json"

_TEST: Final = """
def test_move_{number:02}(tables):
    dynamodb = boto3.client("dynamodb")
    key, city = dict(id=dict(S="{number}")), dict(S="Rome")
    assert dynamodb.get_item(TableName=TABLE, Key=key)["Item"]["city"] != city
    dynamodb.put_item(TableName=TABLE, Item=dict(key, city=city))
    found = dynamodb.query(
        TableName=TABLE, IndexName="by_city", KeyConditionExpression="city = :c", ExpressionAttributeValues={{":c": city}}
    )
    assert found["Count"] == 1
"""
_TRINAMO_FIXTURE: Final = """
import pytest

@pytest.fixture
def tables(dynamodb_url):
    pass
"""
_MOTO_FIXTURE: Final = """
import json, pathlib, boto3, pytest
from moto import mock_aws

TABLES = {table["TableName"]: table for table in json.loads(pathlib.Path("tables.json").read_text())}
ITEMS = json.loads(pathlib.Path("items.json").read_text())

@pytest.fixture
def tables(request):
    name = request.module.TABLE
    with mock_aws():
        dynamodb = boto3.client("dynamodb")
        dynamodb.create_table(**TABLES[name])
        for first in range(0, len(ITEMS[name]), 25):
            dynamodb.batch_write_item(RequestItems={name: ITEMS[name][first : first + 25]})
        yield
"""
_QUEUE: Final = """
import json, pathlib, time, boto3

TABLE = "table0"

def job(number):
    return dict(queue=dict(S="jobs"), id=dict(N=str(number)))

def test_queue(tables):
    dynamodb = boto3.client("dynamodb")
    dynamodb.create_table(
        TableName="queue",
        AttributeDefinitions=[dict(AttributeName="queue", AttributeType="S"), dict(AttributeName="id", AttributeType="N")],
        KeySchema=[dict(AttributeName="queue", KeyType="HASH"), dict(AttributeName="id", KeyType="RANGE")],
        BillingMode="PAY_PER_REQUEST",
    )
    dynamodb.put_item(TableName="queue", Item=job(JOBS // 2 + 0.5))  # deleted jobs will be on both sides

    def time_query(forward):
        begin = time.process_time()
        for _ in range(QUERIES):
            found = dynamodb.query(
                TableName="queue",
                KeyConditionExpression="#q = :q",
                ExpressionAttributeNames={"#q": "queue"},
                ExpressionAttributeValues={":q": dict(S="jobs")},
                ScanIndexForward=forward,
                Limit=1,
            )
            assert found["Count"] == 1
        return (time.process_time() - begin) * 1000 / QUERIES

    times = {"Query of a new queue": time_query(True)}
    for first in range(0, JOBS, 25):
        jobs = [job(number) for number in range(first, first + 25)]
        for requests in [dict(PutRequest=dict(Item=each)) for each in jobs], [dict(DeleteRequest=dict(Key=each)) for each in jobs]:
            assert not dynamodb.batch_write_item(RequestItems=dict(queue=requests))["UnprocessedItems"]
    times[f"backward Query after {JOBS:,} deletes"] = time_query(False)
    times[f"forward Query after {JOBS:,} deletes"] = time_query(True)
    pathlib.Path(TIMES_FILE).write_text(json.dumps(times))
"""


def write_tables(folder: Path, tables: int, items: int) -> None:
    """Write the definitions and the initial items of some tables, and declare them for Trinamo."""
    names = [f"table{number}" for number in range(tables)]
    puts = [
        {"PutRequest": {"Item": {"id": {"S": str(each)}, "city": {"S": "Oslo"}}}} for each in range(items)
    ]
    (folder / "tables.json").write_text(
        json.dumps([{"TableName": name, **DEFINITION} for name in names]), encoding="utf-8"
    )
    (folder / "items.json").write_text(json.dumps(dict.fromkeys(names, puts)), encoding="utf-8")
    (folder / "pytest.ini").write_text(
        "[pytest]\ndynamodb_tables =\n  tables.json\n  items.json\n", encoding="utf-8"
    )


def write(folder: Path) -> None:
    """Write the files that are the same for all systems."""
    write_tables(folder, TABLES, ITEMS)
    tests = "".join(_TEST.format(number=number) for number in range(TESTS_PER_FILE))
    for file in range(FILES):
        (folder / f"test_{file:03}.py").write_text(
            f'import boto3\nTABLE = "table{file % TABLES}"\n{tests}', encoding="utf-8"
        )
    settings = f"JOBS, QUERIES, TIMES_FILE = {JOBS}, {QUERIES}, {QUEUE_TIMES_FILE!r}"
    (folder / QUEUE_FILE).write_text(settings + _QUEUE, encoding="utf-8")


def write_fixture(folder: Path, system: str) -> None:
    (folder / "conftest.py").write_text(
        _TRINAMO_FIXTURE if system == TRINAMO else _MOTO_FIXTURE, encoding="utf-8"
    )


def selections() -> dict[str, list[str]]:
    """Return pytest's arguments for each timed run. The last one collects all tests, and runs one of each file."""
    total = FILES * TESTS_PER_FILE
    return {
        f"one of {total:,} tests": ["test_000.py::test_move_00"],
        f"{FILES} of {total:,} tests": ["-k", "test_move_00"],
    }
