"""Correct projects that a server's refusal of marked changes could easily break."""

import json
import sys

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, python_run, write
from testing.test_every_client import NOTES, SHELL
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

FILES = {
    "script.py": """
import os, sys, boto3, tables
os.environ.setdefault("AWS_SDK_UA_APP_ID", "of-the-script")
db = boto3.client("dynamodb", endpoint_url=sys.argv[1] if sys.argv[1:] else os.environ["DYNAMODB_ENDPOINT"])
if "notes" not in tables.names(db):
    db.create_table(**tables.table("notes"))
tables.put(db, "notes", "of-the-script")
""",
    "helpers.py": """
import os, subprocess, sys

def script(*arguments):
    subprocess.run([sys.executable, "script.py", *arguments], check=True)

def start_server():
    clean = {name: os.environ[name] for name in ("PATH", "SYSTEMROOT") if name in os.environ}
    words = [sys.executable, "-m", "trinamo.cli.main", "dev", "--port", "0", "--nodes", "1"]
    server = subprocess.Popen(words, env=clean, stdout=subprocess.PIPE, text=True)
    return server, server.stdout.readline().split()[2]

def stop(server):
    server.terminate()
    server.communicate()
""",
}
HEAD = "import os, subprocess, sys, boto3, pytest, tables\nfrom helpers import *\n"


@pytest.fixture(scope="module")
def dev():
    with serving("--nodes", "1") as server:
        yield server


@pytest.fixture
def url(dev):
    dev.change("reset")
    RunningCluster(dev.url, None, "us-east-1").request("CreateTable", NOTES)
    return dev.url


def ids_at(url):
    items = RunningCluster(url, None, "us-east-1").request("Scan", {"TableName": "notes"})["Items"]
    return sorted(item["id"]["S"] for item in items)


def passes(folder, tests, *flags, conftest="", **variables):
    write(folder, FILES | {"test_a.py": HEAD + tests, "conftest.py": HEAD + conftest})
    printed = pytest_run(folder, *flags, **SHELL, **variables)
    assert f"{tests.count('def test_')} passed in" in printed.splitlines()[-1], printed
    return printed


IN_A_FIXTURE = """
@pytest.fixture(scope="session")
def own():
    server, url = start_server()
    yield url
    stop(server)

def test_without_trinamo(own):
    pass

def test_it(own, dynamodb_url):
    script(own)
"""
IN_THE_CONTROLLER = """
def pytest_configure(config):
    if not hasattr(config, "workerinput"):
        server, os.environ["OWN_URL"] = start_server()
        config.add_cleanup(lambda: stop(server))
"""


def test_a_fixture_starts_a_server_with_a_clean_environment(tmp_path):
    passes(tmp_path, IN_A_FIXTURE)


def test_the_controller_of_xdist_does_so(tmp_path):
    test = "def test_it(dynamodb_url): script(os.environ['OWN_URL'])"
    passes(tmp_path, test, "-n1", conftest=IN_THE_CONTROLLER)


def test_a_server_that_an_earlier_run_has_started_serves_the_next_one(tmp_path, monkeypatch):
    with monkeypatch.context() as of_earlier_run:
        of_earlier_run.setenv("TRINAMO_TESTS_BEGAN", "1")
        with serving("--nodes", "1") as server:
            of_earlier_run.undo()
            passes(tmp_path, f"def test_it(dynamodb_url): script({server.url!r})")


def test_a_test_without_trinamo_uses_the_dev_cluster_on_purpose(tmp_path, url):
    tests = f"""
def test_with_a_fixture(dynamodb_url):
    script(dynamodb_url)

def test_on_purpose():
    tables.put(boto3.client("dynamodb", endpoint_url={url!r}), "notes", "of-the-test")
    script({url!r})
"""
    passes(tmp_path, tests)
    assert ids_at(url) == ["of-the-script", "of-the-test"]


def test_an_application_server_reads_its_endpoint_from_a_variable(tmp_path, url):
    test = (
        "def test_it(dynamodb_url):\n    script()\n    assert tables.ids(boto3.client('dynamodb'), 'notes')"
    )
    passes(tmp_path, test, DYNAMODB_ENDPOINT=url)
    assert ids_at(url) == []


@pytest.mark.soak_cases("in a worker")
@pytest.mark.parametrize("flags", [[], ["--trinamo", "-n1"]], ids=["alone", "in a worker"])
def test_a_comparison_with_another_trinamo_finds_no_difference(tmp_path, url, flags):
    test = "def test_it(dynamodb_url): script(dynamodb_url)"
    printed = passes(tmp_path, test, f"--dynamodb-compare={url}", *flags)
    assert "AccessDenied" not in printed, printed


def test_the_project_keeps_its_own_app_id(tmp_path):
    test = """
def test_it(dynamodb_url):
    assert os.environ["AWS_SDK_UA_APP_ID"] == "shop"
    code = "import os; print(os.environ['AWS_SDK_UA_APP_ID'])"
    assert subprocess.check_output([sys.executable, "-c", code]).startswith(b"shop.trinamo-")
"""
    passes(tmp_path, test, conftest="os.environ.setdefault('AWS_SDK_UA_APP_ID', 'shop')")


@pytest.mark.parametrize("place", ["flag", "package.json"])
def test_the_command_of_trinamo_run_needs_a_second_server(tmp_path, url, place):
    listed = url.replace("127.0.0.1", "localhost")
    settings = {"passThrough": [listed if place == "package.json" else "other.invalid"]}
    write(tmp_path, FILES | {"package.json": json.dumps({"trinamo": settings})})
    flags = ["--other-endpoint", listed] if place == "flag" else []
    words = "run", *flags, "--", sys.executable, "script.py", url
    printed = python_run(tmp_path, "-m", "trinamo.cli.main", *words)
    assert ids_at(url) == ["of-the-script"], printed


def test_pytest_lists_a_server_also_under_trinamo_run(tmp_path, url):
    test = f"""
def test_it(dynamodb_url):
    tables.put(boto3.client("dynamodb", endpoint_url={url!r}), "notes", "of-the-test")
    script({url!r})
"""
    write(tmp_path, FILES | {"test_a.py": HEAD + test})
    words = "run", "--", sys.executable, "-m", "pytest", f"-odynamodb_other_endpoints={url}"
    printed = python_run(tmp_path, "-m", "trinamo.cli.main", *words)
    assert ids_at(url) == ["of-the-script", "of-the-test"], printed
