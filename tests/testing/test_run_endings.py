"""However a run at a running server ends, the developer's tables are restored, or the user is told that they were not."""

import re
import select
import socket
import sys
import threading
from contextlib import closing, contextmanager, suppress
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import BaseRequestHandler, ThreadingTCPServer

import pytest

from dynamodb.support.server import command, serving, wait_until
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from testing.test_every_client import ACCOUNT, NOTES, SHELL, WORK
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.shared.server_run import ServerRun

pytestmark = pytest.mark.slow
with_signals = pytest.mark.skipif(sys.platform == "win32", reason="it sends signals")

NOT_UNDONE = "this run could not undo its writes"
SECONDS_MAX = 20
# It has the URL in its code, and needs no SDK, which would take longer to import than the run takes.
SCRIPT = """
import json, os, urllib.request
headers = {
    "X-Amz-Target": "DynamoDB_20120810.DeleteItem",
    "Content-Type": "application/x-amz-json-1.0",
    "X-Amz-Date": "20260101T000000Z",
    "Authorization": f"AWS4-HMAC-SHA256 Credential={os.environ['AWS_ACCESS_KEY_ID']}/20260101/us-east-1/dynamodb/aws4_request,"
    " SignedHeaders=host, Signature=0",
}
body = json.dumps({"TableName": "notes", "Key": {"id": {"S": "work"}}, "ReturnValues": "ALL_OLD"}).encode()
with urllib.request.urlopen(urllib.request.Request("URL", body, headers)) as response:
    assert json.load(response)["Attributes"]
"""
HEAD = """
import os, signal, socket, subprocess, sys, urllib.request
import pytest, tables

def by_subprocess():
    subprocess.run([sys.executable, "-S", "script.py"], check=True)

def by_application():
    urllib.request.urlopen(os.environ["APPLICATION"]).close()

def by_test(cluster):
    cluster.request("DeleteItem", {"TableName": "notes", "Key": {"id": {"S": "work"}}})

def end_pytest(number):
    os.kill(os.getpid(), number)
    signal.pause()

def end_server(number):
    with socket.create_connection(("127.0.0.1", int(os.environ["SERVER_PORT"]))) as idle:
        os.kill(int(os.environ["SERVER_PID"]), number)
        try:
            idle.recv(1)
        except ConnectionError:
            pass
"""
# The run ends in the writer's test.
WRITERS = {
    "test": "def test_a(dynamodb_cluster):\n    by_test(dynamodb_cluster)\n    ENDING\n",
    "subprocess": "def test_a():\n    by_subprocess()\n    ENDING\n",
    "application": "def test_a(dynamodb_url):\n    by_application()\n    ENDING\n",
}
ENDINGS = {
    "normally": "pass",
    "Ctrl+C": "raise KeyboardInterrupt",
    "SIGTERM": "end_pytest(signal.SIGTERM)",
    "SIGKILL": "end_pytest(signal.SIGKILL)",
    "the server stops": "end_server(signal.SIGTERM)",
    "the server is killed": "end_server(signal.SIGKILL)",
}


def developer_at(url):
    developer = RunningCluster(url, None, "us-east-1")
    developer.request("CreateTable", NOTES)
    developer.request("PutItem", {"TableName": "notes", "Item": WORK})
    return developer


def notes_at(url):
    scan = {"TableName": "notes", "ConsistentRead": True}
    return RunningCluster(url, None, "us-east-1").request("Scan", scan)["Items"]


def wait_restored(server):
    wait_until(lambda: "undid all writes" in server.complaints(), "the tables are restored", SECONDS_MAX)


def application(developer):
    """Return a context with the URL of an application that deletes the developer's item."""

    class Deleting(BaseHTTPRequestHandler):
        def do_GET(self):
            developer.request("DeleteItem", {"TableName": "notes", "Key": {"id": WORK["id"]}})
            self.send_response(204)
            self.end_headers()

    return listening(Deleting)


@contextmanager
def listening(handler, server_class=HTTPServer):
    with server_class(("127.0.0.1", 0), handler) as server:
        (thread := threading.Thread(target=server.serve_forever, args=[0.01])).start()
        try:
            yield f"http://127.0.0.1:{server.server_address[1]}"
        finally:
            server.shutdown()
            thread.join()


def run(folder, server, tests, *flags):
    write(folder, {"script.py": SCRIPT.replace("URL", server.url), "test_a.py": HEAD + tests})
    variables = SHELL | {"SERVER_PORT": server.url.rpartition(":")[2]}
    if hasattr(server, "process"):
        variables["SERVER_PID"] = str(server.process.pid)
    with application(developer_at(server.url)) as url:
        return pytest_run(
            folder, f"-odynamodb_endpoint={server.url}", DEFAULT_ACCOUNT, *flags, APPLICATION=url, **variables
        )


@with_signals
@pytest.mark.parametrize("writer", WRITERS)
@pytest.mark.parametrize("ending", ENDINGS)
def test_the_tables_are_restored_or_the_user_is_told(tmp_path, ending, writer):
    flags = "--nodes", "1", "--data", str(data := tmp_path / "data")
    with serving(*flags) as server:
        printed = run(tmp_path, server, WRITERS[writer].replace("ENDING", ENDINGS[ending]))
        if ending.startswith("SIG"):
            wait_restored(server)
        if "server" in ending:
            server.process.wait(SECONDS_MAX)
            with cluster_in_thread(nodes=1, data=data) as restarted:
                left = notes_at(restarted.url)
        else:
            left = notes_at(server.url)
    assert ending.startswith("SIG") or re.search(r" in [\d.]+s$", printed), printed  # no traceback follows
    if ending == "the server is killed":
        assert left == []
        assert printed.count(NOT_UNDONE) == 1, printed
    else:
        assert left == [WORK], printed
        assert NOT_UNDONE not in printed


def test_a_run_of_unit_tests_leaves_other_writes_alone(tmp_path):
    with cluster_in_thread(nodes=1) as server:
        assert "1 passed" in run(tmp_path, server, "def test_a(): by_application()")
        assert notes_at(server.url) == []


OWN_TABLES = """
import boto3

@pytest.mark.dynamodb(tables=[tables.table("declared")])
@pytest.mark.parametrize("_", range(2))
def test_a(dynamodb_url, _):
    db = boto3.client("dynamodb")
    db.create_table(**tables.table("own"))
    tables.put(db, "own"), tables.put(db, "declared"), tables.ids(db, "notes")
    subprocess.run([sys.executable, "-S", "-c", ""], check=True)
"""


@pytest.mark.parametrize("flag", ["-x", ACCOUNT])
def test_a_run_that_writes_only_its_own_tables_names_none(tmp_path, flag):
    with cluster_in_thread(nodes=1, throttling=True) as server:  # each reset then replaces all tables
        tests = OWN_TABLES.replace(', tables.ids(db, "notes")', "") if flag == ACCOUNT else OWN_TABLES
        printed = run(tmp_path, server, tests, flag)
    assert "2 passed" in printed, printed
    assert "the writes to the table" not in printed, printed


@pytest.mark.parametrize("flag", [ACCOUNT, "-n2"])
def test_a_run_with_its_own_account_names_the_developers_tables_that_a_subprocess_has_changed(tmp_path, flag):
    with cluster_in_thread(nodes=1) as server:
        own_keys = "subprocess.run([sys.executable, '-S', '-c', 'import os; os.environ.update(AWS_ACCESS_KEY_ID=\"own\"); import script'])"
        printed = run(tmp_path, server, f"def test_a(): {own_keys}", flag)
        assert notes_at(server.url) == []
    assert f"the writes to the table notes in your own account at {server.url} stay" in printed, printed


SURVIVING_CHILD = """
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a(dynamodb_cluster):
    by_test(dynamodb_cluster)
    dynamodb_cluster.faults.throttle(table="notes")
    if os.fork() == 0:
        for descriptor in range(3, 256):  # only the pipes, by which the outer test waits for pytest
            if os.path.exists(link := f"/proc/self/fd/{descriptor}") and "pipe" in os.readlink(link):
                os.close(descriptor)
        socket.create_connection(("127.0.0.1", PORT)).recv(1)
        os._exit(0)
    end_pytest(signal.SIGKILL)
"""


@pytest.mark.skipif(sys.platform != "linux", reason="it reads /proc")
def test_a_forked_child_that_outlives_pytest_does_not_delay_the_restore(tmp_path):
    with serving("--nodes", "1") as server, socket.create_server(("127.0.0.1", 0)) as keeps_child:
        run(tmp_path, server, SURVIVING_CHILD.replace("PORT", str(keeps_child.getsockname()[1])))
        with keeps_child.accept()[0]:
            wait_restored(server)
        assert notes_at(server.url) == [WORK]


@with_signals
@pytest.mark.parametrize("flags", [[], ["--processes"]], ids=["crashed quorum", "processes"])
def test_a_killed_run_is_restored_in_a_cluster_of_three_nodes(tmp_path, flags):
    crash = "" if flags else "[dynamodb_cluster.faults.crash(node) for node in ('n1', 'n2')]; "
    with serving(*flags) as server:
        run(tmp_path, server, WRITERS["test"].replace("ENDING", crash + ENDINGS["SIGKILL"]))
        wait_restored(server)
        assert notes_at(server.url) == [WORK]


def test_a_server_that_stops_restores_the_oldest_held_run_and_no_run_without_a_hold(tmp_path):
    later = {"id": {"S": "later"}}
    with cluster_in_thread(nodes=1, data=tmp_path) as server:
        developer = developer_at(server.url)
        developer.control("POST", "runs")  # as an older plugin that was killed long ago
        developer.request("PutItem", {"TableName": "notes", "Item": later})
        runs = []
        for id_, account in ("first", None), ("second", "2" * 12):
            runs.append(ServerRun(RunningCluster(server.url, account, "us-east-1")))
            developer.control("POST", f"runs/{runs[-1].cluster._run}/accounts")
            developer.request("PutItem", {"TableName": "notes", "Item": {"id": {"S": id_}}})
    for each in runs:
        each.end()
    assert [each.failure for each in runs] == [None, None]
    with cluster_in_thread(nodes=1, data=tmp_path) as server:
        assert sorted(each["id"]["S"] for each in notes_at(server.url)) == ["later", "work"]


def test_a_second_run_in_an_account_is_refused_until_the_first_has_ended():
    with cluster_in_thread(nodes=1) as server:
        first = ServerRun(RunningCluster(server.url, None, "us-east-1"))
        with pytest.raises(
            ControlRefused, match=r"another test run is using the account 0{12}.* dynamodb_account"
        ):
            ServerRun(RunningCluster(server.url, None, "us-east-1"))
        ServerRun(RunningCluster(server.url, "2" * 12, "us-east-1")).end()
        first.end()
        ServerRun(RunningCluster(server.url, None, "us-east-1")).end()


def test_a_run_that_was_idle_for_long_is_not_restored(tmp_path, monkeypatch):
    monkeypatch.setattr("trinamo.server.service.runs.IDLE_MAX_S", -1)
    with cluster_in_thread(nodes=1, data=tmp_path) as server:
        forgotten = ServerRun(RunningCluster(server.url, None, "us-east-1"))
        developer_at(server.url)
    forgotten.end()
    assert forgotten.failure is not None
    with cluster_in_thread(nodes=1, data=tmp_path) as server:
        assert notes_at(server.url) == [WORK]


def test_a_run_behind_an_http_proxy_has_no_hold_and_restores_at_its_end():
    with cluster_in_thread(nodes=1) as server:
        address = "127.0.0.1", int(server.url.rpartition(":")[2])

        class Proxy(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self):
                body = self.rfile.read(int(self.headers["content-length"]))
                with closing(HTTPConnection(*address)) as upstream:
                    upstream.request(self.command, self.path, body, dict(self.headers))
                    body = (response := upstream.getresponse()).read()
                self.send_response(response.status)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

            def do_DELETE(self):
                self.do_POST()

        with listening(Proxy) as url:
            proxied = ServerRun(RunningCluster(url, None, "us-east-1"))
            developer_at(server.url)
            assert proxied._hold is None
            proxied.end()
        assert server.describe()["tables"] == []


def test_a_tcp_proxy_that_closes_its_connections_undoes_nothing_during_the_run(tmp_path):
    forwarded = []
    with serving("--nodes", "1", "--data", str(tmp_path)) as server:
        address = "127.0.0.1", int(server.url.rpartition(":")[2])

        class Tunnel(BaseRequestHandler):
            def handle(self):
                with socket.create_connection(address) as upstream, suppress(OSError):
                    forwarded.append(upstream)
                    other = {upstream: self.request, self.request: upstream}
                    while data := (ready := select.select(other, [], [])[0][0]).recv(65_536):
                        other[ready].sendall(data)

        with listening(Tunnel, ThreadingTCPServer) as url:
            tunneled = ServerRun(RunningCluster(url, None, "us-east-1"))
            developer_at(server.url)
            for each in forwarded:  # as at an idle timeout
                with suppress(OSError):
                    each.shutdown(socket.SHUT_RDWR)
            tunneled.cluster._end_run()
    with cluster_in_thread(nodes=1, data=tmp_path) as server:
        assert notes_at(server.url) == [WORK]
    assert tunneled._hold is None


def test_a_run_that_begins_while_a_killed_run_is_restored_keeps_the_restored_tables():
    with cluster_in_thread(nodes=1) as server:
        developer = developer_at(server.url)
        killed = ServerRun(RunningCluster(server.url, None, "us-east-1"))
        developer.request("DeleteTable", {"TableName": "notes"})
        killed._hold.close()
        ServerRun(RunningCluster(server.url, None, "us-east-1")).end()
        assert notes_at(server.url) == [WORK]


OWN_SERVER = """
import subprocess, sys
import pytest
from trinamo.testing.clusters.running import RunningCluster

class Server:
    def start(self):
        self.process = subprocess.Popen(COMMAND, stdout=subprocess.PIPE)
        self.process.stdout.readline()

    def stop(self):
        self.process.terminate()
        self.process.communicate()

@pytest.fixture(scope="session")
def server():
    (server := Server()).start()
    yield server
    server.stop()

def delete():
    subprocess.run([sys.executable, "-S", "script.py"], check=True)
"""
RESTARTS = """
def test_a(server):
    delete()
    server.stop(), server.start()
    assert RunningCluster("URL", None, "us-east-1").request("Scan", {"TableName": "notes"})["Items"] == []
"""


@with_signals
@pytest.mark.parametrize(
    ("tests", "left"),
    [
        ("def test_a(server): delete()", [WORK]),
        ("def test_a(server, dynamodb_url): delete()", [WORK]),
        (RESTARTS, []),
    ],
    ids=["subprocess", "fixture", "restart"],
)
def test_a_server_of_the_tests_restores_at_its_teardown_but_not_at_a_restart(tmp_path, tests, left):
    with cluster_in_thread(nodes=1, data=tmp_path / "data") as server:
        developer_at(url := server.url)
    start = command("dev", "--nodes=1", "--data=data", "--port", url.rpartition(":")[2])
    tests = (OWN_SERVER + tests).replace("URL", url).replace("COMMAND", repr(start))
    write(tmp_path, {"script.py": SCRIPT.replace("URL", url), "test_a.py": tests})
    printed = pytest_run(tmp_path, f"-odynamodb_endpoint={url}", DEFAULT_ACCOUNT, **SHELL)
    assert re.search(r"1 passed in [\d.]+s$", printed), printed
    assert (NOT_UNDONE in printed) == (left == []), printed
    with cluster_in_thread(nodes=1, data=tmp_path / "data") as server:
        assert notes_at(server.url) == left
