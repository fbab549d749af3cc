"""No subprocess of a test changes the developer's tables at a running server for good."""

import json
import os
import socket
from contextlib import contextmanager, suppress

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from testing.test_every_client import ACCOUNT, NOTES, OTHER_WORK, SHELL, WORK
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

SANDBOX = "--dynamodb-advice"
SCRIPT = """
import sys, boto3, botocore.config, tables
once = botocore.config.Config(retries={"total_max_attempts": 1})
db = boto3.client("dynamodb", config=once, endpoint_url=sys.argv[2] if sys.argv[2:] else None)
if sys.argv[1] == "migrate":
    db.create_table(**tables.table("orders", DeletionProtectionEnabled=True))
else:
    db.delete_item(TableName="notes", Key={"id": {"S": "work"}})
"""
HEAD = """
import multiprocessing, os, socket, subprocess, sys
import boto3, pytest, tables

def script(action, **variables):
    return subprocess.run([sys.executable, "script.py", action], env=os.environ | variables).returncode

def other_command():
    subprocess.run([sys.executable, "-S", "-c", ""], check=True)

@pytest.fixture
def no_network(monkeypatch):
    monkeypatch.setattr(socket, "socket", lambda *_, **__: pytest.fail("no network"))
"""


@contextmanager
def with_work(url, *accounts):
    """Give the accounts an item. Afterward, the server must have exactly those tables and items."""
    owners = [RunningCluster(url, account, "us-east-1") for account in (None, *accounts)]
    for owner in owners:
        owner.request("CreateTable", NOTES)
        owner.request("PutItem", {"TableName": "notes", "Item": WORK})
    yield
    assert [each["name"] for each in owners[0].describe()["tables"]] == ["notes"] * len(owners)
    for owner in owners:
        assert owner.request("Scan", {"TableName": "notes"})["Items"] == [WORK]


def run(folder, url, tests, *flags):
    write(folder, {"script.py": SCRIPT, "test_a.py": HEAD + tests})
    printed = pytest_run(folder, f"-odynamodb_endpoint={url}", DEFAULT_ACCOUNT, *flags, **SHELL)
    assert f"{tests.count('def test_')} passed in" in printed.splitlines()[-1], printed
    return printed


BEFORE_THE_FIRST_FIXTURE = f"""
def test_with_blocked_sockets(no_network):
    assert script("delete") == 0

def test_with_the_key_of_another_account():
    assert script("delete", AWS_ACCESS_KEY_ID="{OTHER_WORK}") == 0

@pytest.fixture(scope="module")
def migration():
    os.environ["AWS_DEFAULT_REGION"] = "eu-west-1"
    assert script("migrate") == 0

@pytest.mark.dynamodb(tables=[tables.table("declared")])
def test_a_later_fixture_keeps_its_table_and_its_region(migration, dynamodb_cluster):
    assert dynamodb_cluster.request("ListTables", {{}})["TableNames"] == ["declared", "orders"]
    assert tables.names(boto3.client("dynamodb")) == ["declared", "orders"]
"""


def test_a_run_undoes_the_writes_of_subprocesses_before_its_first_fixture(tmp_path):
    with serving("--nodes", "1") as server, with_work(server.url, OTHER_WORK):
        assert "has started" not in run(tmp_path, server.url, BEFORE_THE_FIRST_FIXTURE)


def declaring(folder):
    """Return the flag that declares the table which the script's migration creates."""
    write(folder, {"orders.json": json.dumps(NOTES | {"TableName": "orders"})})
    return "-odynamodb_tables=orders.json"


MIGRATION = """
@pytest.fixture(scope="session")
def version(): other_command()

@pytest.fixture(scope="session", autouse=True)
def migration(version):
    assert script("migrate") == 0

def test_a(dynamodb_url):
    table = boto3.client("dynamodb").describe_table(TableName="orders")["Table"]
    assert table["DeletionProtectionEnabled"]
"""
LATE_REGION = """
@pytest.fixture(scope="session", autouse=True)
def seeds():
    assert script("delete") == 0
    os.environ["AWS_DEFAULT_REGION"] = "eu-west-1"
    tables.put(boto3.client("dynamodb"), "orders")

def test_a(dynamodb_url):
    assert tables.ids(boto3.client("dynamodb"), "orders") == ["a"]
"""


@pytest.mark.parametrize("tests", [MIGRATION, LATE_REGION], ids=["migration", "late Region"])
def test_a_subprocess_of_an_early_fixture_does_not_create_the_declared_tables(tmp_path, tests):
    with serving("--nodes", "1") as server, with_work(server.url):
        run(tmp_path, server.url, tests, declaring(tmp_path))


@pytest.mark.parametrize("flag", [ACCOUNT, SANDBOX])
def test_a_subprocess_that_has_the_server_in_its_profile_leaves_nothing(tmp_path, flag):
    with cluster_in_thread(nodes=1) as server, with_work(server.url):
        write(tmp_path, {".aws/config": f"[default]\nendpoint_url = {server.url}"})
        run(tmp_path, server.url, "def test_a(no_network): assert script('migrate') == 0", flag)


FORKED = """
def create():
    boto3.client("dynamodb").create_table(**tables.table("orders"))

@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a():
    (child := multiprocessing.get_context("fork").Process(target=create)).start()
    child.join()
    assert child.exitcode == 0
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="it forks")
def test_a_forked_process_gets_the_sandbox(tmp_path):
    with cluster_in_thread(nodes=1) as server, with_work(server.url):
        run(tmp_path, server.url, FORKED, SANDBOX)


LIVE_SERVER = """
import signal

@pytest.fixture(scope="session")
def live_server():
    signal.alarm(120)  # ends a deadlock
    (child := multiprocessing.get_context("fork").Process(target=int)).start()
    child.join()

@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a(live_server, dynamodb_url):
    tables.put(boto3.client("dynamodb"), "orders")
"""


@pytest.mark.skipif(not hasattr(os, "fork"), reason="it forks")
@pytest.mark.parametrize("flags", [[], [SANDBOX]], ids=["checkpoint", "sandbox"])
def test_a_fixture_can_fork_before_the_declared_tables_exist(tmp_path, flags):
    with cluster_in_thread(nodes=1) as server, with_work(server.url):
        run(tmp_path, server.url, LIVE_SERVER, declaring(tmp_path), *flags)


REJECTED = """
def test_without_dynamodb(): other_command()
def test_delete(): assert script("delete") == 1
def test_the_url_in_a_command():
    command = [sys.executable, "script.py", "delete", os.environ["AWS_ENDPOINT_URL_DYNAMODB"]]
    assert subprocess.run(command).returncode == 1
    assert os.system(subprocess.list2cmdline(command)) != 0
def test_the_url_in_its_code():
    code = "import sys; sys.argv[1:] = 'delete', input(); import script"
    url = os.environ["AWS_ENDPOINT_URL_DYNAMODB"]
    assert subprocess.run([sys.executable, "-c", code], input=url, text=True).returncode == 1
"""


@pytest.mark.parametrize("flags", [[], [SANDBOX]], ids=["checkpoint", "sandbox"])
def test_a_rejected_run_gives_subprocesses_a_spare_account_and_empties_it(tmp_path, flags):
    with serving("--nodes", "1", "--control-token", "unknown") as server, with_work(server.url):
        printed = run(
            tmp_path, server.url, REJECTED + "def test_own(): assert script('migrate') == 0", *flags
        )
    assert printed.count("got another URL in its variables and its command") == 1, printed
    assert "Bearer TOKEN" in printed


def test_a_server_whose_accounts_share_their_tables_has_no_spare_account(tmp_path):
    with serving("--nodes", "1", "--shared", "--control-token", "unknown") as server, with_work(server.url):
        run(tmp_path, server.url, REJECTED, SANDBOX)


OWN_SERVER = """
from trinamo.testing import cluster_in_thread

def test_a():
    for _ in range(2):
        with socket.create_server(("127.0.0.1", PORT)) as address, cluster_in_thread(nodes=1, address=address):
            assert script("migrate") == 0
"""


def test_tests_may_restart_and_stop_a_server_that_only_subprocesses_use(tmp_path):
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    assert "has started" not in run(
        tmp_path, f"http://127.0.0.1:{port}", OWN_SERVER.replace("PORT", str(port))
    )


STARTING_CONTAINER = """
import socketserver, threading

@pytest.fixture
def proxy():
    with socketserver.TCPServer(("127.0.0.1", PORT), socketserver.BaseRequestHandler) as closing:
        threading.Thread(target=closing.serve_forever, args=[0.01]).start()
        yield
        closing.shutdown()

def test_a(proxy):
    url = "http://127.0.0.1:PORT"
    wait = [sys.executable, "-S", "-c", "import os, sys; print(sys.argv[1], os.environ['DB'])", url]
    assert subprocess.check_output(wait, env=os.environ | {"DB": url}).decode().split() == [url, url]
"""


def test_a_script_can_wait_for_a_server_whose_port_is_already_open(tmp_path):
    """Docker accepts connections, and closes them, until the server in the container listens."""
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    tests = STARTING_CONTAINER.replace("PORT", str(port))
    assert "has started" not in run(tmp_path, f"http://127.0.0.1:{port}", tests, SANDBOX)


SHORT_WAITS = """
from trinamo.testing.clusters import running
from trinamo.testing.shared import subprocesses
running.SECONDS_MAX = subprocesses._EARLY_SECONDS_MAX = 0.05

def test_a():
    for _ in range(3):
        other_command()
"""


def test_subprocesses_wait_in_full_only_once_for_a_server_that_is_suspended(tmp_path):
    requests = []
    with socket.create_server(("127.0.0.1", 0)) as silent:
        run(tmp_path, f"http://127.0.0.1:{silent.getsockname()[1]}", SHORT_WAITS, SANDBOX)
        silent.setblocking(False)
        with suppress(BlockingIOError):
            while True:
                with silent.accept()[0] as connection:
                    requests.append(connection.recv(200))
    assert sum(b"/version " in each for each in requests) == 1, requests
