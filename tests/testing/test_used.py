"""`cluster.usage()`, and `pytest --dynamodb-usage`."""

import re

import pytest

from testing.fresh_project import pytest_run, write
from trinamo.testing import cluster, cluster_in_thread
from usage.shop import PLAIN, get, item, put


async def test_a_block_has_its_own_requests_also_while_it_is_open(autojump_clock):
    async with cluster() as db:
        await db.load({"Table": PLAIN, "Items": [item(pk="loaded")]})
        await db.request("PutItem", put("before"))
        with db.usage() as used:
            await db.request("PutItem", put("a", 1500))
            assert used.write_units == 2
            with db.usage() as inner:
                for pk in "aabcd":
                    await db.request("GetItem", get(pk))
            await db.request("Scan", {"TableName": "plain"})
            await db.request("DescribeTable", {"TableName": "plain"})
        await db.request("PutItem", put("after"))
        assert db.usage().write_units == 4
    assert (inner.requests, inner.read_units, inner.write_units, inner.scans) == (5, 2.5, 0, 0)
    assert (used.requests, used.read_units, used.write_units, used.scans) == (7, 3, 2, 1)
    assert used.cost == pytest.approx((3 * 0.125 + 2 * 0.625) / 1e6)
    assert used.hot_keys[0] == ("plain", None, {"pk": {"S": "a"}}, 1, 2, 0, pytest.approx(7 / 9))
    assert repr(used) == (
        "<Usage of 7 requests, 3 RCU, 2 WCU: PutItem plain pk='a' (2 WCU);"
        " 5x GetItem plain pk='a' pk='b' pk='c' … (2.5 RCU); Scan plain (0.5 RCU)>"
    )
    assert str(used).splitlines()[::7] == [
        "7 requests, 3 RCU, 2 WCU, $0.0000016 on demand",
        "   7  Scan plain (0.5 RCU)",
    ]


def test_a_block_counts_requests_over_http_with_the_prices_of_the_environment(tmp_path, monkeypatch):
    from trinamo.testing.clusters.running import RunningCluster

    (tmp_path / "prices.yaml").write_text("date: 2027-01-31\nstandard: {write_units_million: 3}")
    monkeypatch.setenv("TRINAMO_PRICES", str(tmp_path / "prices.yaml"))
    with cluster_in_thread(nodes=1, shared=True) as db:
        db.request("CreateTable", PLAIN)
        remote = RunningCluster(db.url, "111111111111", "eu-west-1")
        with db.usage() as here, remote.usage() as there:
            for pk in "ab":
                remote.request("PutItem", put(pk))
    for used in here, there:
        assert ([each.key for each in used.log], used.cost) == (["pk='a'", "pk='b'"], pytest.approx(6e-6))


TESTS = """
import boto3
from tables import put, table
from trinamo.testing import mock_dynamodb

def write(count):
    client = boto3.client("dynamodb")
    client.create_table(**table("orders"))
    for number in range(count):
        put(client, "orders", f"order {number}")

def test_inside():
    with mock_dynamodb():
        write(3)

def test_cheap(dynamodb_url):
    write(1)

def test_dear(dynamodb_cluster):
    with dynamodb_cluster.usage() as used:
        write(8)
    assert used.requests < 8

def test_without():
    pass
"""


@pytest.mark.soak_cases("xdist")
@pytest.mark.slow
@pytest.mark.parametrize("workers", [(), ("-n", "1")], ids=["alone", "xdist"])
def test_a_run_ends_with_the_most_expensive_tests_and_a_failure_lists_its_requests(tmp_path, workers):
    write(tmp_path, {"test_shop.py": TESTS})
    printed = pytest_run(tmp_path, "--dynamodb-usage", *workers)
    assert "1 failed, 3 passed" in printed
    assert re.findall(r"^ +(\$[\d.]+) +0 +(\d+) +\d+ +0  (.+)$", printed, re.MULTILINE) == [
        ("$5.00", "8", "test_shop.py::test_dear"),
        ("$1.88", "3", "test_shop.py::test_inside"),
        ("$0.62", "1", "test_shop.py::test_cheap"),
        ("$7.50", "12", "all 3 tests"),
    ]
    assert "8x PutItem orders id='order 0'" in printed
    assert "   8  PutItem orders id='order 7' (1 WCU)" in printed
