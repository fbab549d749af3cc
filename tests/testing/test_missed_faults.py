"""pytest's summary names the faults that had no effect, and a removed fault keeps its counts."""

import re

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from trinamo.faults import InvalidFault
from trinamo.testing.clusters.running import RunningCluster
from trinamo.testing.clusters.sandboxed import SandboxedCluster

pytestmark = pytest.mark.slow

SUITE = """
import boto3, pytest
from tables import *

pytestmark = pytest.mark.dynamodb(tables=[table("seats"), table("seat")])

@pytest.mark.parametrize("turn", [1, 2])
@pytest.mark.parametrize("name", ["seats", "seat"])
def test_table(dynamodb_faults, name, turn):
    dynamodb_faults.delay(ms=1, table=name)
    put(boto3.client("dynamodb"), "seats")

@pytest.mark.parametrize("scans_first", [False, True])
def test_pages(dynamodb_faults, scans_first):
    db = boto3.client("dynamodb")
    fault = dynamodb_faults.short_pages(items=1, count=1)
    if scans_first:
        ids(db, "seats")
    put(db, "seats", "a"), put(db, "seats", "b")
    ids(db, "seats"), ids(db, "seats")
    assert fault.fired == 1
"""
UNMATCHED = "delay(ms=1, table='seat') matched nothing in test_a.py::test_table[seat-1] and 1 more."
SPENT = "short_pages(items=1, count=1) spent its count on reads that it did not change in test_a.py::test_pages[True]."


@pytest.fixture(scope="module")
def url():
    with serving() as server:
        yield server.url


def notices(folder, *arguments):
    write(folder, {"test_a.py": SUITE})
    printed = pytest_run(folder, *arguments)
    assert "6 passed" in printed, printed
    return [line.removeprefix("trinamo: ") for line in printed.splitlines() if "test_a.py::" in line]


def test_unmatched_and_spent_faults_are_named(tmp_path):
    assert notices(tmp_path) == [UNMATCHED, SPENT]


def test_an_unmatched_fault_of_a_running_server_is_named(tmp_path, url):
    assert notices(tmp_path, f"-odynamodb_endpoint={url}", DEFAULT_ACCOUNT) == [UNMATCHED]


TARGETS = """
import boto3, pytest
from tables import *

INDEX = {"IndexName": "by-id", "KeySchema": table("")["KeySchema"], "Projection": {"ProjectionType": "ALL"}}
pytestmark = pytest.mark.dynamodb(tables=[table("seats", GlobalSecondaryIndexes=[INDEX])])

@pytest.mark.parametrize("fields", [{"table": "seat"}, {"table": "seats", "index": "byid"}, {"index": "other"}])
def test_misspelled(dynamodb_faults, fields):
    dynamodb_faults.throttle(**fields)

def test_unused(dynamodb_faults):
    dynamodb_faults.throttle(table="seats", index="by-id")

@pytest.mark.parametrize("is_deleted", [False, True])
def test_later(dynamodb_faults, is_deleted):
    dynamodb_faults.throttle(table="brief")
    boto3.client("dynamodb").create_table(**table("brief"))
    if is_deleted:
        boto3.client("dynamodb").delete_table(TableName="brief")

@pytest.fixture(scope="class")
def wide(dynamodb_class):
    for name in "second", "never":
        dynamodb_class.faults.throttle(table=name)

class TestWide:
    def test_first(self, wide): pass
    def test_second(self, wide): boto3.client("dynamodb").create_table(**table("second"))
"""


@pytest.mark.parametrize("at_server", [False, True])
def test_a_test_fails_if_the_table_or_index_of_its_fault_never_existed(tmp_path, url, at_server):
    write(tmp_path, {"test_a.py": TARGETS})
    printed = pytest_run(tmp_path, "-rN", f"-odynamodb_endpoint={url * at_server}", DEFAULT_ACCOUNT)
    assert "3 failed, 5 passed, 1 error in" in printed, printed
    lacks = re.findall(r"because the (.*) never existed", printed)
    assert lacks == ["table never", "table seat", "index byid", "index other"]


@pytest.mark.parametrize("in_sandbox", [False, True])
def test_a_removed_fault_of_a_running_server_keeps_its_counts(url, in_sandbox):
    region = "us-east-1"
    with SandboxedCluster(url, region, None) if in_sandbox else RunningCluster(url, None, region) as cluster:
        for end in cluster.faults.remove, lambda _: cluster.faults.clear(), lambda _: cluster.reset():
            fault = cluster.faults.delay(ms=1, operation="DescribeLimits")
            cluster.request("DescribeLimits", {})
            end(fault)
            assert (fault.matched, fault.fired) == (1, 1)


def test_an_act_cannot_be_added_to_a_running_server(url):
    with RunningCluster(url, None, "us-east-1") as cluster:
        with pytest.raises(InvalidFault, match="happens once"):
            cluster.faults.add("crash", node="n2")
        assert all(node["alive"] for node in cluster.describe()["nodes"])
