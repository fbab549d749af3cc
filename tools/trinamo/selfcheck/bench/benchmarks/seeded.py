"""The files of a suite whose tests write to seeded tables, which `suites.py` runs with pytest.

Each test makes two puts. Trinamo fills a table once, and resets it after each test. With moto, a fixture creates and fills
the table for each test. moto has no trigger that calls a Python function.
"""

import json
from pathlib import Path
from typing import Final

from trinamo.selfcheck.bench.harness.systems import TRINAMO
from trinamo.selfcheck.bench.harness.timed_calls import DEFINITION

SEEDS: Final = 1_000
TESTS: Final = 7  # of each row
TIMES_FILE: Final = "times.json"

_SUITE: Final = """
import json, pathlib, time, boto3, pytest

began = {}

def prepare(seeds, features):
    dynamodb = boto3.client("dynamodb")
    stream = dict(StreamSpecification=dict(StreamEnabled=True, StreamViewType="NEW_AND_OLD_IMAGES"))
    dynamodb.create_table(TableName="orders", **DEFINITION, **(stream if "stream" in features else {}))
    if "PITR" in features:
        dynamodb.update_continuous_backups(
            TableName="orders", PointInTimeRecoverySpecification=dict(PointInTimeRecoveryEnabled=True)
        )
    puts = [dict(PutRequest=dict(Item=item(str(number), "Oslo"))) for number in range(seeds)]
    for first in range(0, seeds, 25):
        assert not dynamodb.batch_write_item(RequestItems=dict(orders=puts[first : first + 25]))["UnprocessedItems"]
    return dynamodb

def item(id_, city):
    return dict(id=dict(S=id_), city=dict(S=city), note=dict(S="x" * 500))

@pytest.mark.parametrize("number", range(TESTS + 2))
def test_order(row, dynamodb, number):
    began.setdefault(row, []).append(time.process_time())
    old = [dynamodb.put_item(TableName="orders", Item=item(id_, "Rome"), ReturnValues="ALL_OLD") for id_ in ("0", "new")]
    assert [each.get("Attributes") or None for each in old] == [item("0", "Oslo"), None]
    pathlib.Path(TIMES_FILE).write_text(json.dumps(began))
"""
_TRINAMO_FIXTURES: Final = """
@pytest.fixture(scope="module", params=ROWS)
def row(request):
    return request.param

@pytest.fixture(scope="module")
def seeded(dynamodb_module, row):
    client = prepare(*ROWS[row])
    if "trigger" in ROWS[row][1]:
        dynamodb_module.trigger("orders", lambda event: None)
    return client

@pytest.fixture
def dynamodb(seeded, dynamodb_url):
    return seeded
"""
_MOTO_FIXTURES: Final = """
from moto import mock_aws

@pytest.fixture(scope="module", params=[row for row in ROWS if "trigger" not in ROWS[row][1]])
def row(request):
    return request.param

@pytest.fixture
def dynamodb(row):
    with mock_aws():
        yield prepare(*ROWS[row])
"""


def write(folder: Path, system: str) -> None:
    rows = {
        "one item": (1, []),
        f"{SEEDS:,} items": (SEEDS, []),
        f"{SEEDS:,} items and a stream": (SEEDS, ["stream"]),
        f"{SEEDS:,} items and PITR": (SEEDS, ["PITR"]),
        f"{SEEDS:,} items and a trigger": (SEEDS, ["stream", "trigger"]),
    }
    settings = f"ROWS, TESTS, TIMES_FILE, DEFINITION = {(rows, TESTS, TIMES_FILE, DEFINITION)!r}"
    fixtures = _TRINAMO_FIXTURES if system == TRINAMO else _MOTO_FIXTURES
    (folder / "test_orders.py").write_text(settings + _SUITE + fixtures, encoding="utf-8")


def read_times(folder: Path) -> dict[str, float]:
    """Return the mean CPU milliseconds from the start of one test to the next, by row. The first test warms up."""
    began = json.loads((folder / TIMES_FILE).read_text(encoding="utf-8"))
    return {row: (times[-1] - times[1]) * 1000 / TESTS for row, times in began.items()}
