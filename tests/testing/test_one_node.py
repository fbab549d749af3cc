"""With `dynamodb_nodes = 1`, a test that needs three nodes gets them, or an error that names the setting."""

import json

import pytest

from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

SETTINGS = "[tool.pytest.ini_options]\ndynamodb_nodes = 1\n"
DECLARED = 'dynamodb_tables = ["tables.json", "items.json"]'
FILES = {
    "tables.json": """[{
        "TableName": "orders", "BillingMode": "PAY_PER_REQUEST",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}]
    }]""",
    "items.json": '{"orders": [{"PutRequest": {"Item": {"id": {"S": "a"}}}}]}',
}
IMPORTS = """
import boto3, pytest
from tables import *
from trinamo.testing import mock_dynamodb

def nodes(cluster):
    return len(cluster.describe()["nodes"])
"""
TESTS = """
db = boto3.client("dynamodb")

@pytest.mark.parametrize("call", [
    "faults.crash('n1')", "faults.restart('n2')", "faults.isolate('n1')", "faults.pause('n1')",
    "faults.add('drop', probability=0.5)", "faults.add('partition', groups=[['n1'], ['n2']])",
    "faults.transfer('orders', 'n1')", "add_node()", "remove_node('n3')",
])
def test_rejected(dynamodb_cluster, call):
    with pytest.raises(Exception, match="needs several nodes, but dynamodb_nodes is 1.*nodes=3"):
        eval("dynamodb_cluster." + call)

@pytest.mark.dynamodb(nodes=3)
def test_marker(dynamodb_faults):
    dynamodb_faults.crash("n1")
    assert ids(db, "orders") == ["a"]

@mock_dynamodb(nodes=3)
def test_decorator(dynamodb_cluster):
    assert nodes(dynamodb_cluster) == 3

@pytest.mark.dynamodb(mode="realistic")
def test_realistic(dynamodb_cluster):
    assert nodes(dynamodb_cluster) == 3

class TestPreparedData:
    @pytest.fixture(scope="class")
    @staticmethod
    def snapshot(dynamodb_class):
        put(db, "orders", "b")
        return dynamodb_class.snapshot()

    @pytest.mark.parametrize("crashes", [0, pytest.param(1, marks=pytest.mark.dynamodb(nodes=3)), None])
    def test_it(self, snapshot, dynamodb_cluster, crashes):
        put(db, "orders", "c")
        dynamodb_cluster.restore(snapshot)
        if crashes:
            dynamodb_cluster.faults.crash("n1")
        assert ids(db, "orders") == ["a", "b"]

def test_too_late(dynamodb_url):
    with pytest.raises(ValueError, match="dynamodb_nodes"), mock_dynamodb(nodes=3):
        pass

def test_stale_reads_and_splits(dynamodb_cluster):
    assert nodes(dynamodb_cluster) == 1
    put(db, "orders", "b")
    assert len(dynamodb_cluster.split("orders")) == 2
    dynamodb_cluster.faults.stale_reads(lag_ms=60_000)
    put(db, "orders", "c")
    assert "Item" not in db.get_item(TableName="orders", Key={"id": {"S": "c"}})

@pytest.mark.dynamodb(regions=True, tables=[table("world")])
def test_regions(dynamodb_cluster):
    assert nodes(dynamodb_cluster) == 1
    db.update_table(TableName="world", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
    put(db, "world")
    assert ids(boto3.client("dynamodb", "eu-west-1"), "world") == ["a"]
    dynamodb_cluster.faults.add("partition_regions", groups=[["us-east-1"], ["eu-west-1"]])
    put(db, "world", "b")
    assert ids(boto3.client("dynamodb", "eu-west-1"), "world") == ["a"]

def test_that_looks_for_a_follower(dynamodb_cluster):
    dynamodb_cluster.describe()["nodes"][1]
"""


def test_each_test_gets_the_nodes_that_it_needs_or_the_name_of_the_setting(tmp_path):
    write(tmp_path, {"pyproject.toml": SETTINGS + DECLARED, "test_it.py": IMPORTS + TESTS, **FILES})
    printed = pytest_run(tmp_path)
    assert "1 failed, 18 passed" in printed, printed
    assert "IndexError" in printed
    assert "the cluster has one node, because dynamodb_nodes is 1" in printed


APP = """
def register(db, name):
    db.put_item(TableName="users", Item={"id": {"S": name}})
    return db.get_item(TableName="users", Key={"id": {"S": name}})["Item"]
"""
FOR_MOTO = """
import app, boto3, moto
from tables import table

@moto.mock_aws
def test_it():
    db = boto3.client("dynamodb", "eu-west-1")
    db.create_table(**table("users"))
    assert app.register(db, "ada")
"""


def test_chaos_finds_a_stale_read_in_a_suite_for_moto(tmp_path):
    write(tmp_path, {"pyproject.toml": SETTINGS, "app.py": APP, "test_it.py": FOR_MOTO})
    printed = pytest_run(tmp_path, "--dynamodb-chaos", "--dynamodb-sarif=found.sarif")
    (found,) = json.loads((tmp_path / "found.sarif").read_text())["runs"][0]["results"]
    assert "stale" in found["ruleId"], printed


@pytest.mark.parametrize("value", ["2", "one"])
def test_another_number_is_rejected(tmp_path, value):
    printed = pytest_run(tmp_path, "-o", f"dynamodb_nodes={value}")
    assert printed.strip() == "ERROR: the setting dynamodb_nodes must be the number 1 or 3"
