"""Chaos repeats calls that use threads and other AWS services, with the oldest and the newest supported libraries."""

import json
import sys

import pytest

from testing.chaos.adapter_project import FILES
from testing.chaos.chaos_runs import installed, run
from testing.fresh_project import pytest_run, python_run, write
from trinamo.testing.chaos_adapter.kinds import KINDS
from trinamo.testing.patches.support import OLDEST

pytestmark = pytest.mark.slow

PINS = [
    "pytest==7.4.4",
    "pluggy==1.2.0",
    "moto==4.2.14",
    "pynamodb==5.5.1",
    "aiobotocore==2.6.0",
    "botocore==1.31.17",
]
NEEDED = ["boto3==1.28.17", "s3transfer==0.6.2", "urllib3==1.26.20"]


def test_the_oldest_supported_versions_are_the_tested_ones():
    assert {f"{name}=={a}.{b}" for name, (a, b) in OLDEST.items()} == {pin.rpartition(".")[0] for pin in PINS}


@pytest.mark.parametrize("versions", ["newest", pytest.param("oldest", marks=pytest.mark.soak)])
def test_every_call_is_examined_and_leaves_no_trace(tmp_path, monkeypatch, cache, versions):
    if versions == "oldest":
        monkeypatch.setenv("PYTHONPATH", str(installed(cache, "oldest", PINS + NEEDED)))
    write(tmp_path, FILES)
    without_plugins = "-pno:trio", "-pno:anyio", "-pno:xdist"
    depot = run(tmp_path, "--trinamo", "--dynamodb-chaos-only=race", "-W", "ignore", "-v", *without_plugins)
    assert ("pytest 7.4.4" in python_run(tmp_path, "-m", "pytest", "--version")) == (versions == "oldest")
    marked = {line for line in FILES["depot.py"].splitlines() if line.endswith("# race")}
    assert {each.code for each in depot.findings if each.confirmed} == marked, depot.output
    assert "LookupError: its own failure" in depot.output
    assert "test_a_streamed_response" not in depot.failed, depot.output
    assert "does not support" not in depot.output
    assert (tmp_path / "received").read_text() == "xx"  # one request in each of the two passes


@pytest.mark.parametrize(
    ("library", "line"),
    [
        (
            {"pynamodb/__init__.py": "__version__ = '4.4.0'", "conftest.py": "import pynamodb"},
            "warning: Trinamo does not support pynamodb 4.4.0: install pynamodb 5.5 or later",
        ),
        (
            {
                "moto/__init__.py": "",
                "moto/core/base_backend.py": "",
                "conftest.py": "import moto.core.base_backend",
            },
            "moto (it has no BaseBackend), so tables outlive their mock: update Trinamo",
        ),
        (
            {"conftest.py": "import _pytest.runner\ndel _pytest.runner.call_and_report"},
            f"ERROR: Trinamo does not support pytest {pytest.__version__} (it has no call_and_report)",
        ),
    ],
    ids=["old", "changed", "pytest"],
)
def test_an_unsupported_library_is_named_in_one_line(tmp_path, library, line):
    write(tmp_path, {"test_a.py": "def test_a(): ...", **library})
    output = pytest_run(tmp_path, "--dynamodb-chaos")
    assert output.count(line) == 1, output
    assert "Traceback" not in output


GATE = """
import functools, itertools, boto3

db = boto3.client("dynamodb")
turns = itertools.count()
KEY = {"id": {"S": "gate"}}

def opened():
    db.put_item(TableName="gates", Item=KEY)
    return "Item" in db.get_item(TableName="gates", Key=KEY)

def only_once():
    return next(turns) or db.delete_item(TableName="gates", Key=KEY)

def exempt():
    db.scan(TableName="gates")

def arrange():
    db.update_item(TableName="gates", Key=KEY)

@functools.cache
def settings():
    return db.get_item(TableName="gates", Key=KEY, ConsistentRead=True)

def cached():
    return "Item" in settings()

def count():
    one = {":one": {"N": "1"}}
    done = db.update_item(TableName="gates", Key=KEY, UpdateExpression="ADD n :one", ExpressionAttributeValues=one, ReturnValues="ALL_NEW")
    return done["Attributes"]["n"]["N"]
"""
GATE_TESTS = """
import pytest, gate
from tables import table

SIGNATURE = "AWS4-HMAC-SHA256 Credential=a/20240101/us-east-1/dynamodb/aws4_request, SignedHeaders=host, Signature=0"
pytestmark = pytest.mark.dynamodb(tables=[table("gates")])

@pytest.fixture
def arranged(dynamodb_url):
    gate.arrange()

def test_once(arranged):
    gate.only_once()

@pytest.mark.xfail
def test_known():
    assert not gate.opened()

def test_without_an_sdk(dynamodb_cluster):
    headers = {"X-Amz-Target": "DynamoDB_20120810.Scan", "Content-Type": "application/x-amz-json-1.0"}
    headers |= {"X-Amz-Date": "20240101T000000Z", "Authorization": SIGNATURE}
    assert dynamodb_cluster.send("POST", "/", headers, b'{"TableName": "gates"}').status == 200

def test_cached():
    gate.cached()

@pytest.mark.dynamodb_chaos(exempt=True)
def test_exempt():
    gate.exempt()
"""


def test_each_site_is_examined_or_listed_with_its_reason_also_under_xdist(tmp_path):
    write(tmp_path, {"gate.py": GATE, "test_gate.py": GATE_TESTS})
    output = pytest_run(tmp_path, "--dynamodb-chaos", "-n2")
    assert "1 call and 1 request site" in output, output
    assert (
        "could not restore some state, such as a cache or a stream\n    DeleteItem at gate.py:13\n" in output
    )
    assert "a test that passes\n    GetItem at gate.py:10\n" in output
    assert "1 request of another process or SDK" in output
    assert "add another test\n    Scan at gate.py:16\n" in output
    assert "make it in a test\n    UpdateItem at gate.py:19\n" in output


def test_a_run_that_disturbs_nothing_fails(tmp_path):
    others = [each for each in KINDS if each != "unprocessed_keys"]
    tests = GATE_TESTS.replace("exempt=True", f"accept={others}")
    write(tmp_path, {"gate.py": GATE, "test_gate.py": tests})
    output = pytest_run(tmp_path, "--dynamodb-chaos", "-k", "exempt")
    assert "disturbed no request" in output, output
    assert "so this run fails" in output


def trinamo_run(folder, test, *flags):
    table = {
        "TableName": "gates",
        "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
        "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
        "BillingMode": "PAY_PER_REQUEST",
    }
    write(folder, {"gate.py": GATE, "test_gate.py": test, "init.json": json.dumps({"tables": [table]})})
    command = "run", "--init", "init.json", "--chaos", "-v", *flags, "--", sys.executable, "-m", "pytest"
    return python_run(folder, "-m", "trinamo.cli.main", *command)


@pytest.mark.parametrize("fixture", ["dynamodb_url", ""])
def test_trinamo_run_lets_pytest_repeat_calls_in_one_extra_execution(tmp_path, fixture):
    output = trinamo_run(tmp_path, f"import gate\ndef test_without_an_assertion({fixture}): gate.opened()")
    assert "1 passed" in output, output
    assert "gate.py:10: confirmed" in output, output
    assert "2 request sites in 1 extra execution" in output


MARKED = """
import gate, pytest

@pytest.mark.dynamodb_chaos({})
def test_marked():
    assert gate.count() == "1"
"""


@pytest.mark.parametrize("mode", [pytest.param("settled", marks=pytest.mark.soak), "realistic"])
def test_trinamo_run_does_not_disturb_an_exempt_test(tmp_path, mode):
    output = trinamo_run(tmp_path, MARKED.format("exempt=True"), "--mode", mode)
    assert "a marker exempts the test" in output, output
    assert "repeating the tests undisturbed" not in output


def test_the_reruns_of_trinamo_run_spare_what_a_marker_accepts(tmp_path):
    flags = "--mode", "realistic", "--chaos-only", "lost_answer,throttle"  # this mode has only reruns
    assert "[lost_answer]" in trinamo_run(tmp_path, MARKED.format("accept=['throttle']"), *flags)
    output = trinamo_run(tmp_path, MARKED.format("accept=['lost_answer']"), *flags)
    assert "chaos examined 1 test" in output, output
    assert "[lost_answer]" not in output


WITHOUT_KEYS = """
import asyncio

import aiobotocore.session
import boto3


def test_a():
    async def list_tables():
        async with aiobotocore.session.get_session().create_client("dynamodb") as client:
            return await client.list_tables()

    assert boto3.client("dynamodb").list_tables()["TableNames"] == asyncio.run(list_tables())["TableNames"] == []
"""


@pytest.mark.soak  # other tests of this file run today's clients
def test_the_oldest_clients_need_no_credentials(tmp_path, monkeypatch, cache):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "oldest", PINS + NEEDED)))
    write(tmp_path, {"test_a.py": WITHOUT_KEYS})
    options = "--trinamo", "-Wignore", "-pno:trio", "-pno:anyio", "-pno:xdist"
    assert "1 passed" in (printed := pytest_run(tmp_path, *options, AWS_DEFAULT_REGION="us-east-1")), printed
