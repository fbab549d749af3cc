"""A test finds the same state after any other test, whichever features that one has used."""

import re
from pathlib import Path

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from testing.test_data_of_scopes import KEYS, with_all_pairs

pytestmark = pytest.mark.slow

PROBES = ["look", "crud", "timeout", "advance", "restore"]
LOCAL_PROBES = ["future", "trigger"]  # they need the cluster in pytest's process

TRIGGERS = """
import boto3, pytest
from tables import put, table

STREAM = {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}
streamed = pytest.mark.dynamodb(tables=[table("orders", StreamSpecification=STREAM)])
records = []

def handler(event):
    records.extend(event["Records"])

@pytest.fixture(scope="module")
def pipeline(dynamodb_module):
    dynamodb_module.trigger("orders", handler)

def deliveries(cluster):
    records.clear()
    put(boto3.client("dynamodb"), "orders")
    cluster.snapshot()
    return len(records)

@streamed
def test_first(pipeline, dynamodb_cluster):
    assert deliveries(dynamodb_cluster) == 1

@streamed
def test_without_the_fixture(dynamodb_cluster):
    assert deliveries(dynamodb_cluster) == 0

@streamed
def test_with_its_own_trigger(pipeline, dynamodb_cluster):
    dynamodb_cluster.trigger("orders", handler, batch_size=1)
    assert deliveries(dynamodb_cluster) == 1

@streamed
def test_with_a_late_request(request, dynamodb_cluster):
    request.getfixturevalue("pipeline")
    assert deliveries(dynamodb_cluster) == 1

@pytest.mark.dynamodb(tables=[table("orders")])
def test_without_a_stream(pipeline, dynamodb_cluster):
    assert deliveries(dynamodb_cluster) == 0

@pytest.fixture(scope="module")
def poisoned(dynamodb_module):
    dynamodb_module.load(table("mail", StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}))
    trigger = dynamodb_module.trigger("mail", lambda event: 1 / 0, retries=0)
    dynamodb_module.request("PutItem", {"TableName": "mail", "Item": {"id": {"S": "a"}}})
    trigger.caught_up(allow_discards=True)
    return trigger

@pytest.mark.parametrize("turn", range(3))
def test_with_the_counts_of_the_fixture(poisoned, dynamodb_cluster, turn):
    dynamodb_cluster.request("PutItem", {"TableName": "mail", "Item": {"id": {"S": "b"}}})
    poisoned.caught_up(allow_discards=True)
    assert len(poisoned.discarded) == poisoned.statistics.calls == 2
"""

FAULTS = """
import pytest

@pytest.fixture(scope="module", autouse=True)
def flaky(dynamodb_module):
    dynamodb_module.faults.throttle(probability=0.1, operation="Scan")

@pytest.mark.parametrize("name", ["early", "late"])
def test_faults(dynamodb_faults, name):
    for _ in range(2):
        print("seed", dynamodb_faults.throttle(probability=0.5).fields["seed"])
"""


def run_pairs(folder, probes, *arguments, **variables):
    order = with_all_pairs(probes)
    write(folder, {"test_probes.py": (Path(__file__).parent / "scopes_project/probes.py").read_text()})
    printed = pytest_run(folder, "--tb=short", *arguments, ORDER=" ".join(order), **KEYS, **variables)
    assert f"\n{len(order)} passed in" in printed, printed


def test_each_probe_passes_after_each_other(tmp_path):
    (tmp_path / "s3/bucket").mkdir(parents=True)
    run_pairs(tmp_path, PROBES + LOCAL_PROBES, "-o", "dynamodb_s3=s3")


def test_each_probe_passes_after_each_other_at_a_server_with_processes(tmp_path):
    with serving("--processes") as server:
        run_pairs(tmp_path, PROBES, "-o", f"dynamodb_endpoint={server.url}", DEFAULT_ACCOUNT, AT_SERVER="1")


def test_the_trigger_of_a_fixture_serves_the_tests_that_request_it(tmp_path):
    write(tmp_path, {"test_it.py": TRIGGERS})
    printed = pytest_run(tmp_path, **KEYS)
    assert "\n8 passed in" in printed, printed


def test_a_seed_gives_a_test_the_same_faults_when_it_runs_alone(tmp_path):
    def seeds(*arguments):
        return re.findall(r"seed (\d+)", pytest_run(tmp_path, "-s", "--dynamodb-seed=5", *arguments))

    write(tmp_path, {"test_it.py": FAULTS})
    in_suite = seeds()
    assert len(set(in_suite)) == 4
    assert seeds("-k", "late") == in_suite[2:]


def test_the_adviser_joins_a_cluster_that_conftest_has_started(tmp_path):
    conftest = "import tables, trinamo.testing\nmock = trinamo.testing.mock_dynamodb(tables=[tables.table('orders')])\nmock.start()"
    test = "import boto3, tables\ndef test_put(): tables.put(boto3.client('dynamodb'), 'orders')"
    write(tmp_path, {"conftest.py": conftest, "test_it.py": test})
    assert "examined 1 test" in pytest_run(tmp_path, "--dynamodb-advice", **KEYS)
