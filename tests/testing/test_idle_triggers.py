"""pytest's summary names a trigger or a fault that never had its table. That fails no test, even with -W error."""

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

SUITE = """
import boto3, pytest, trinamo.testing
from tables import *

ON, OFF = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}, {"StreamEnabled": False}
pytestmark = pytest.mark.dynamodb(tables=[table("seats", StreamSpecification=ON)])

def handler(event): pass

@pytest.fixture
def db(dynamodb_cluster):
    return boto3.client("dynamodb")

def test_misspelled(dynamodb_cluster):
    dynamodb_cluster.trigger("Seats", handler).caught_up()

def test_no_records(dynamodb_cluster):
    dynamodb_cluster.trigger("seats", handler)

@pytest.mark.parametrize("deletes", [False, True])
def test_created_later(dynamodb_cluster, db, deletes):
    dynamodb_cluster.trigger("later", handler)
    db.create_table(**table("later", StreamSpecification=ON))
    if deletes:
        db.delete_table(TableName="later")

def test_created_without_a_stream(dynamodb_cluster, db):
    dynamodb_cluster.trigger("plain", handler)
    db.create_table(**table("plain"))

@pytest.mark.parametrize("steps", ["off add", "add off", "off add on"])
def test_disabled(dynamodb_cluster, db, steps):
    for step in steps.split():
        if step == "add":
            dynamodb_cluster.trigger("seats", handler)
        else:
            db.update_table(TableName="seats", StreamSpecification=ON if step == "on" else OFF)

def test_reset_by_the_test(dynamodb_cluster, db):
    dynamodb_cluster.trigger("later", handler)
    db.create_table(**table("later", StreamSpecification=ON))
    dynamodb_cluster.reset()

@pytest.fixture(scope="module")
def wide(dynamodb_module):
    dynamodb_module.trigger("second", handler)

@pytest.mark.parametrize("creates", [False, True, False])
def test_of_a_fixture(wide, db, creates):
    if creates:
        db.create_table(**table("second", StreamSpecification=ON))

@pytest.mark.parametrize("name", ["own", "owl"])
async def test_own_cluster(name):
    async with trinamo.testing.cluster() as cluster:
        await cluster.trigger(name, handler)
        await cluster.request("CreateTable", table("own", StreamSpecification=ON))

def test_faults(dynamodb_faults):
    dynamodb_faults.lost_answer(table="seats")
    dynamodb_faults.index_lag(table="seats", lag_ms=5)

def test_last(dynamodb_cluster, db):
    dynamodb_cluster.trigger("last", handler)
    db.create_table(**table("last", StreamSpecification=ON))
"""


def test_only_those_without_a_table_or_stream_are_named(tmp_path):
    write(tmp_path, {"test_a.py": SUITE})
    printed = pytest_run(tmp_path)
    assert "16 passed" in printed, printed
    assert [line.removeprefix("trinamo: ") for line in printed.splitlines() if "test_a.py::" in line] == [
        "index_lag(lag_ms=5, table='seats') matched nothing in test_a.py::test_faults.",
        "lost_answer(table='seats') matched nothing in test_a.py::test_faults.",
        "trigger('Seats') found no such table in test_a.py::test_misspelled.",
        "trigger('owl') found no such table in test_a.py::test_own_cluster[owl].",
        "trigger('plain') found no enabled stream on its table in test_a.py::test_created_without_a_stream.",
        "trigger('seats') found no enabled stream on its table in test_a.py::test_disabled[off add].",
    ]
