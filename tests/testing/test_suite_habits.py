"""`--trinamo` with suites that mock the clock, reset moto's server, fork their tests or use gevent."""

import json
import sys
from functools import partial

import pytest

from testing.fresh_project import python_run, write
from testing.test_added_seeds import TABLE

pytestmark = pytest.mark.slow
on_linux = pytest.mark.skipif(sys.platform != "linux", reason="needs epoll, and a fork beside threads")

PYTEST = "-m", "pytest", "--trinamo", "--tb=short", "-p", "no:trio"
RUN = "-m", "trinamo.cli.main", "run", "--", sys.executable
REMEDY = "Put `trinamo run --` before your pytest command"
run = partial(python_run, AWS_ACCESS_KEY_ID="a", AWS_SECRET_ACCESS_KEY="a", AWS_DEFAULT_REGION="us-east-1")

TIMES = """
import time, boto3
from unittest.mock import patch
from moto import mock_aws
from tables import table

@mock_aws
def test_times():
    db = boto3.client("dynamodb")
    with patch("time.time", side_effect=[7, 8]):
        db.create_table(**table("laps"))
        assert [time.time(), time.time()] == [7, 8]

def test_a_control_request(dynamodb_cluster):
    with patch("time.time", side_effect=[7]):
        dynamodb_cluster.describe()
        assert time.time() == 7
"""


# With an option, Python starts a new process, which has not imported structlog.
@pytest.mark.soak_cases("server")
@pytest.mark.parametrize("start", [("-s",), RUN], ids=["own cluster", "server"])
def test_a_list_of_times_reaches_the_test_in_full(tmp_path, start):
    write(tmp_path, {"test_a.py": TIMES})
    assert "2 passed" in (output := run(tmp_path, *start, *PYTEST)), output


RESETS = """
import os, subprocess, sys, urllib.request, boto3, pytest, requests
from moto import mock_aws
from tables import ids, names, put, table

URL = os.environ["MOTO_URL"]
RESET = URL + "/moto-api/reset"
db = boto3.client("dynamodb", endpoint_url=URL)
local = boto3.client("dynamodb", endpoint_url=os.environ["LOCAL_URL"])

@mock_aws
def test_a_server_without_dynamodb_requests_resets_no_table():
    mocked = boto3.client("dynamodb")
    mocked.create_table(**table("laps"))
    urllib.request.urlopen(RESET, b"")
    assert names(mocked) == ["laps"]
    local.create_table(**table("kept"))

@pytest.mark.parametrize("post", [requests.post, urllib.request.urlopen] * 2)
def test_reset(post):
    post(RESET, b"")
    db.create_table(**table("laps"))
    put(db, "laps")

def test_a_subprocess_sees_the_tables():
    code = "import boto3, tables; tables.put(boto3.client('dynamodb'), 'laps', 'b')"
    subprocess.run([sys.executable, "-c", code], check=True)
    assert ids(db, "laps") == ["a", "b"]
    assert "kept" in names(local)
"""


@pytest.fixture(scope="module")
def urls():
    from moto.server import ThreadedMotoServer

    servers = {name: ThreadedMotoServer("127.0.0.1", 0) for name in ("MOTO_URL", "LOCAL_URL")}
    for server in servers.values():
        server.start()
    yield {name: f"http://127.0.0.1:{each.get_host_and_port()[1]}" for name, each in servers.items()}
    for server in servers.values():
        server.stop()


def test_a_reset_of_motos_server_in_another_process_ends_only_its_tables(tmp_path, urls):
    write(tmp_path, {"test_a.py": RESETS})
    assert "6 passed" in (output := run(tmp_path, *PYTEST, **urls)), output


BESIDE_MOTO = """
import os, subprocess, sys, urllib.request, boto3, pytest
from tables import ids, names, put, table

db = boto3.client("dynamodb")
moto = boto3.client("dynamodb", endpoint_url=os.environ["MOTO_URL"])

def reset():
    names(moto)
    urllib.request.urlopen(os.environ["MOTO_URL"] + "/moto-api/reset", b"")

def in_subprocess(code):
    start = "import boto3; from tables import *; db = boto3.client('dynamodb'); "
    subprocess.run([sys.executable, "-c", start + code], check=True)
"""
OTHER_ENDPOINT = """
def test_both():
    db.create_table(**table("kept"))
    reset()
    moto.create_table(**table("laps"))

def test_later():
    in_subprocess("put(db, 'kept')")
    assert ids(db, "kept") == ["a"]
"""
FIXTURES = """
def test_moto():
    reset()

@pytest.fixture(scope="module")
def migrated():
    in_subprocess("db.create_table(**table('kept'))")

def test_prepared(migrated, dynamodb_url):
    assert names(db) == ["kept"]

def test_shared(dynamodb_module):
    db.create_table(**table("laps"))
    reset()
    assert "laps" in names(db)
"""


@pytest.mark.parametrize("is_configured", [True, False])
def test_the_default_endpoint_keeps_its_tables_beside_motos_server(tmp_path, urls, is_configured):
    write(tmp_path, {"test_a.py": BESIDE_MOTO + OTHER_ENDPOINT})
    default = {"AWS_ENDPOINT_URL": urls["LOCAL_URL"]} if is_configured else {}
    assert "2 passed" in (output := run(tmp_path, *PYTEST, **urls, **default)), output


def test_the_fixtures_of_trinamo_keep_their_data_beside_motos_server(tmp_path, urls):
    write(tmp_path, {"test_a.py": BESIDE_MOTO + FIXTURES})
    assert "3 passed" in (output := run(tmp_path, *PYTEST, **urls, AWS_ENDPOINT_URL=urls["MOTO_URL"])), output


MOCKS = """
from moto import mock_aws

@pytest.fixture(scope="module")
def laps():
    reset()
    moto.create_table(**table("laps"))

def test_a_mock_spares_the_server(laps):
    with mock_aws():
        assert names(db) == []
        db.create_table(**table("mocked"))
        put(moto, "laps")
    in_subprocess("put(db, 'laps', 'b')")
    assert ids(db, "laps") == ids(moto, "laps") == ["a", "b"]

def test_a_fixture_of_trinamo_joins_the_server(laps, dynamodb_url):
    with mock_aws():
        pass
    assert names(db) == ["laps"]

def test_another_server_spares_the_server():
    other = boto3.client("dynamodb", endpoint_url=os.environ["LOCAL_URL"])
    for _ in range(2):
        other.create_table(**table("laps"))
        urllib.request.urlopen(os.environ["LOCAL_URL"] + "/moto-api/reset", b"")
    assert ids(moto, "laps") == ["a", "b"]

@mock_aws
def test_the_server_spares_a_mock():
    db.create_table(**table("mocked"))
    reset()
    assert (names(db), names(moto)) == (["mocked"], [])
"""


def test_each_process_of_moto_has_its_own_tables(tmp_path, urls):
    write(tmp_path, {"test_a.py": BESIDE_MOTO + MOCKS})
    assert "4 passed" in (output := run(tmp_path, *PYTEST, **urls)), output


ADDED_URL = """
import os, boto3, pytest, moto.dynamodb.urls
from tables import table

moto.dynamodb.urls.url_bases.append(os.environ["LOCAL_URL"])

@pytest.mark.parametrize("turn", range(2))
@moto.mock_aws
def test_new_table(turn):
    boto3.client("dynamodb", endpoint_url=os.environ["LOCAL_URL"]).create_table(**table("laps"))
"""


def test_tables_at_a_url_that_was_added_to_moto_end_with_their_mock(tmp_path, urls):
    write(tmp_path, {"test_a.py": ADDED_URL})
    assert "2 passed" in (output := run(tmp_path, *PYTEST, **urls)), output


LAPS = """
import urllib.request

def count(db):
    db.update_item(
        TableName="laps", Key={"id": {"S": "a"}},
        UpdateExpression="ADD laps :n", ExpressionAttributeValues={":n": {"N": "1"}},
    )

def report(db, url):
    count(db)
    urllib.request.urlopen(url + "/moto-api/data.json").close()
"""
COUNTED = """
import laps

@pytest.fixture(autouse=True)
def created():
    moto.create_table(**table("laps"))
    yield
    reset()

def test_count():
    laps.count(moto)

def test_report():
    laps.report(moto, os.environ["MOTO_URL"])
"""


def test_a_tests_reset_of_motos_server_is_no_side_effect(tmp_path, urls):
    write(tmp_path, {"laps.py": LAPS, "test_a.py": BESIDE_MOTO + COUNTED})
    output = run(tmp_path, *PYTEST, "--dynamodb-chaos-only=lost_answer", **urls)
    assert "[lost_answer]" in output, output
    assert "did not repeat 1 call with side effects:\n    report " in output, output


# This stands for pytest-forked, which needs an older pytest.
FORKING = """
import os, pickle, signal, pytest
from pathlib import Path
from _pytest.runner import runtestprotocol

def pytest_addoption(parser):
    parser.addoption("--forked", action="store_true")

@pytest.hookimpl(tryfirst=True)
def pytest_runtest_protocol(item):
    if item.name.startswith("test_in_parent"):
        return None
    if (child := os.fork()) == 0:
        signal.alarm(200)
        Path("reports").write_bytes(pickle.dumps(runtestprotocol(item, log=False)))
        os._exit(0)
    assert os.waitpid(child, 0)[1] == 0
    for report in pickle.loads(Path("reports").read_bytes()):
        item.ihook.pytest_runtest_logreport(report=report)
    return True
"""
TESTS = """
import boto3, pytest
from moto import mock_aws
from tables import table

def test_without_dynamodb():
    pass

@pytest.mark.parametrize("turn", range(2))
@mock_aws
def test_with_dynamodb(turn):
    boto3.client("dynamodb").create_table(**table("laps"))
"""


@on_linux
def test_each_test_of_a_forked_run_has_its_own_cluster(tmp_path):
    write(tmp_path, {"conftest.py": FORKING, "test_a.py": TESTS})
    assert "3 passed" in (output := run(tmp_path, *PYTEST, "--forked")), output


@on_linux
def test_a_forked_test_leaves_no_data_at_a_server(tmp_path):
    tests = TESTS.replace("@mock_aws", "@pytest.mark.dynamodb")
    write(tmp_path, {"conftest.py": FORKING, "test_a.py": tests})
    assert "3 passed" in (output := run(tmp_path, *RUN, *PYTEST)), output


@on_linux
def test_a_test_that_is_forked_after_the_start_gets_a_remedy_that_works(tmp_path):
    first = "import test_a\ndef test_in_parent():\n    test_a.test_with_dynamodb(0)"
    write(tmp_path, {"conftest.py": FORKING, "test_0.py": first, "test_a.py": TESTS})
    assert "2 failed, 2 passed" in (output := run(tmp_path, *PYTEST)), output
    assert REMEDY in output
    assert "4 passed" in (output := run(tmp_path, *RUN, *PYTEST)), output


AROUND_A_FORK = """
import boto3, pytest
from moto import mock_aws
from tables import ids, put, table

@pytest.fixture(scope="module")
def mocked():
    with mock_aws():
        yield

@pytest.fixture(scope="module")
def db({owner}):
    db = boto3.client("dynamodb")
    db.create_table(**table("laps"))
    return db

def test_in_parent(db):
    put(db, "laps")

def test_forked(db):
    assert ids(db, "laps") == ["a"]

def test_in_parent_again(db):
    assert ids(db, "laps") == ["a"]
"""


@on_linux
@pytest.mark.parametrize("owner", ["dynamodb_module", "mocked"])
def test_a_forked_test_leaves_the_fixtures_of_its_parent_their_data(tmp_path, owner):
    write(tmp_path, {"conftest.py": FORKING, "test_a.py": AROUND_A_FORK.format(owner=owner)})
    assert "3 passed" in (output := run(tmp_path, *RUN, *PYTEST)), output


# What `gevent.monkey.patch_all()` does to the module `select`.
GEVENT = """
import select, sys, types
del select.epoll
sys.modules["gevent.monkey"] = types.ModuleType("gevent.monkey")
sys.modules["gevent.monkey"].is_module_patched = {"select"}.__contains__
"""


@on_linux
def test_gevent_gets_a_remedy_that_works(tmp_path):
    write(tmp_path, {"test_a.py": GEVENT + TESTS})
    assert REMEDY in (output := run(tmp_path, *PYTEST)), output
    assert "Traceback" not in output
    assert "3 passed" in (output := run(tmp_path, *RUN, *PYTEST)), output


@on_linux
def test_declared_tables_under_gevent_get_a_remedy(tmp_path):
    write(tmp_path, {"test_a.py": GEVENT + TESTS, "t.json": json.dumps([TABLE | {"TableName": "teas"}])})
    output = run(tmp_path, *RUN, *PYTEST, "-o", "dynamodb_tables=t.json")
    assert "Give them to `trinamo run --init`" in output, output
