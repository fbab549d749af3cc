"""`dynamodb_endpoint` with pytest-xdist and advice: each process has a sandbox of the server."""

import json

import pytest

from dynamodb.support.server import serving
from server.test_sandboxes import TABLE
from testing.test_routing import pytest_run, write
from trinamo.testing.running import ControlRefused
from trinamo.testing.sandboxed import SandboxedCluster

TESTS = """
import subprocess
import sys

import boto3
import pytest
from botocore.exceptions import ClientError

client = boto3.client("dynamodb", "us-east-1")
PUT = "import boto3; boto3.client('dynamodb').put_item(TableName='notes', Item={'pk': {'S': 'child'}})"


def notes():
    return sorted(each["pk"]["S"] for each in client.scan(TableName="notes")["Items"])


@pytest.fixture(scope="module", autouse=True)
def prepared(dynamodb_module):
    client.put_item(TableName="notes", Item={"pk": {"S": "prepared"}})


@pytest.mark.parametrize("name", "abcd")
def test_alone(dynamodb_cluster, name):
    with dynamodb_cluster.usage() as used:
        client.put_item(TableName="notes", Item={"pk": {"S": name}})
    assert used.write_units == 1
    assert notes() == [name, "prepared"]
    fault = dynamodb_cluster.faults.conflict()
    with pytest.raises(ClientError, match="TransactionConflict"):
        client.put_item(TableName="notes", Item={"pk": {"S": name}})
    assert fault.fired == 1


def test_subprocess(dynamodb_cluster):
    subprocess.run([sys.executable, "-c", PUT], check=True)
    assert notes() == ["child", "prepared"]
    with pytest.raises(Exception, match="would affect the whole server"):
        dynamodb_cluster.clock.advance(1)


def test_counter(dynamodb_url):
    add = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}
    client.update_item(TableName="notes", Key={"pk": {"S": "counter"}}, **add)
"""


@pytest.mark.slow
def test_workers_have_their_own_sandboxes_and_the_server_gives_advice(tmp_path):
    write(tmp_path, {"test_a.py": TESTS, "notes.json": json.dumps(TABLE)})
    with serving("--init", str(tmp_path / "notes.json")) as server:
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", "-n2", "--dynamodb-advice")
        assert "6 passed in" in printed, printed
        assert "applied-twice" in printed, printed
        assert "test_a.py::test_counter" in printed, printed
        assert server.view("sandboxes") == {"sandboxes": []}
        assert server.view("usage")["totals"]["requests"] == 0


@pytest.mark.slow
def test_a_control_request_of_a_worker_leaves_the_server_and_other_workers_alone():
    with (
        serving() as server,
        SandboxedCluster(server.url, "us-east-1", None) as one,
        SandboxedCluster(server.url, "us-east-1", None) as other,
    ):
        for cluster in one, other:
            cluster.request("CreateTable", TABLE)
        one.control("POST", "reset")
        assert [each.request("ListTables", {})["TableNames"] for each in (one, other)] == [[], ["notes"]]
        for method, name in ("DELETE", "usage"), ("POST", "advice"), ("DELETE", "advice"):
            with pytest.raises(ControlRefused, match="would affect the whole server"):
                one.control(method, name)
