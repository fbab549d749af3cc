"""`dynamodb_endpoint` with pytest-xdist and advice: each process has a sandbox of the server."""

import json
import subprocess
import sys

import pytest

from dynamodb.support.server import serving
from server.test_sandboxes import TABLE
from testing.test_routing import pytest_run, write
from trinamo.testing.clusters.running import ControlRefused
from trinamo.testing.clusters.sandboxed import SandboxedCluster

TESTS = """
import subprocess
import sys

import app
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
    client.update_item(TableName="notes", Key={"pk": {"S": "arranged"}}, **app.ADD)
    app.count(client)
    app.count_roughly(client)
"""
APP = """\
ADD = {"UpdateExpression": "ADD n :n", "ExpressionAttributeValues": {":n": {"N": "1"}}}

def count(client):
    client.update_item(TableName="notes", Key={"pk": {"S": "counter"}}, **ADD)

def count_roughly(client):
    client.update_item(TableName="notes", Key={"pk": {"S": "views"}}, **ADD)  # chaos: accept lost_answer
"""
COUNTING = """
import app
import boto3

client = boto3.client("dynamodb", "us-east-1", endpoint_url={url!r})


def test_counter(dynamodb_url):
    app.count(client)
    assert client.get_item(TableName="notes", Key={{"pk": {{"S": "counter"}}}})["Item"]["n"] == {{"N": "1"}}


def test_initial_items(dynamodb_url):
    assert client.scan(TableName="notes")["Items"] == [{{"pk": {{"S": "initial"}}}}]
"""


@pytest.mark.slow
def test_workers_have_their_own_sandboxes_and_the_server_gives_advice(tmp_path):
    write(tmp_path, {"test_a.py": TESTS, "app.py": APP, "notes.json": json.dumps(TABLE)})
    with serving("--init", str(tmp_path / "notes.json")) as server:
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", "-n2", "--dynamodb-advice")
        assert "6 passed in" in printed, printed
        assert "app.py:4: advice: A retry would apply this update twice" in printed, printed
        assert "code:     client.update_item(" in printed, printed
        assert "1 finding:" in printed, printed
        assert "test_a.py::test_counter" in printed, printed
        assert server.view("sandboxes") == {"sandboxes": []}
        assert server.view("usage")["totals"]["requests"] == 0


def write_counting(folder, url):
    init = {"tables": [TABLE], "items": {"notes": [{"pk": {"S": "initial"}}]}}
    write(folder, {"test_a.py": COUNTING.format(url=url), "app.py": APP, "init.json": json.dumps(init)})


@pytest.mark.slow
def test_chaos_examines_the_tests_of_a_running_server_on_its_initial_tables(tmp_path):
    write_counting(tmp_path, None)
    with serving("--init", str(tmp_path / "init.json")) as server:
        write_counting(tmp_path, server.url)
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", "--dynamodb-chaos")
        assert "app.py:4: confirmed" in printed, printed
        assert "1 failed, 1 passed" in printed, printed
        assert server.view("usage")["totals"]["requests"] == 0


@pytest.mark.slow
def test_under_trinamo_run_the_plugin_is_an_adapter_for_the_server_of_the_run(tmp_path):
    write_counting(tmp_path, None)
    command = [sys.executable, "-m", "trinamo.cli.main", "run", "--init", "init.json", "--advice", "--"]
    done = subprocess.run(
        [*command, sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    printed = done.stdout + done.stderr
    assert "2 passed" in printed, printed
    assert "app.py:4: advice" in printed, printed
    assert "test_a.py::test_counter" in printed, printed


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
        for verb in "replica_lag", "replication_lag":
            with pytest.raises(ControlRefused, match=f"^{verb} would affect the whole server"):
                one.control("POST", "faults", verb=verb, lag_ms=5)


WITH_TRIGGER = """
def test_it(dynamodb_cluster):
    shown = dynamodb_cluster.control("GET", "triggers")["triggers"]
    assert len([each for each in shown if each.get("account", "").startswith(dynamodb_cluster._id)]) == {count}
"""


@pytest.mark.slow
def test_a_setting_gives_the_sandbox_the_triggers_of_the_server(tmp_path):
    with serving("--trigger", "notes=http://127.0.0.1:9/") as server:
        for count, setting in enumerate(("false", "true")):
            write(tmp_path, {"test_a.py": WITH_TRIGGER.format(count=count)})
            options = f"-odynamodb_endpoint={server.url}", f"-odynamodb_sandbox_triggers={setting}"
            assert "1 passed" in (printed := pytest_run(tmp_path, *options, "--dynamodb-advice")), printed
