"""Routing, the guard, accounts and sandboxes, for boto3 and for our client over HTTP and TCP. The dev cluster keeps its item."""

import json
import os
import socket
import subprocess
import sys
from contextlib import suppress

import pytest

from dynamodb.support.server import serving
from testing.every_client import CLIENTS
from testing.fresh_project import pytest_run, python_run, write
from trinamo.testing import cluster_in_thread
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.routing.process_table import process_table

pytestmark = pytest.mark.slow

NOTES = {
    "TableName": "notes",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}
WORK = {"id": {"S": "work"}}
SHELL = {
    "AWS_ACCESS_KEY_ID": "developer",
    "AWS_SECRET_ACCESS_KEY": "secret",
    "AWS_DEFAULT_REGION": "us-east-1",
}
ACCOUNT = "-odynamodb_account=111111111111"
OTHER_WORK = "333333333333"

HEAD = """
import os
import subprocess
import sys

import pytest

from clients import KINDS, at, client, dev, every_client, our_clients
from tables import ids, names, put, table

notes = pytest.mark.dynamodb(tables=[table("notes")])
"""


def fixed_port():
    """Return a socket at a port that the system would not choose. Each process searches its own range."""
    first = 8100 + os.getpid() % 180 * 10
    for port in range(first, first + 100):
        with suppress(OSError):
            return socket.create_server(("127.0.0.1", port))
    raise AssertionError("no port is free")


@pytest.fixture(scope="module")
def server():
    with (
        fixed_port() as http,
        fixed_port() as tcp,
        cluster_in_thread(nodes=1, address=http, _tcp_address=tcp) as cluster,
    ):
        for account in cluster, RunningCluster(cluster.url, OTHER_WORK, "us-east-1"):
            account.request("CreateTable", NOTES)
            account.request("PutItem", {"TableName": "notes", "Item": WORK})
        yield cluster


@pytest.fixture
def run(tmp_path, server):
    """Run tests beside the dev cluster, and check that they leave it as it was."""

    def run(tests, *flags, **variables):
        write(tmp_path, {"clients.py": CLIENTS, "test_a.py": HEAD + tests})
        ports = {"DEV_PORT": server.url.rpartition(":")[2], "DEV_TCP_PORT": server.tcp_url.rpartition(":")[2]}
        printed = pytest_run(tmp_path, *flags, **SHELL | ports | variables)
        for account in server, RunningCluster(server.url, OTHER_WORK, "us-east-1"):
            assert account.request("Scan", {"TableName": "notes"})["Items"] == [WORK], printed
        assert len(server.describe()["tables"]) == 2
        return printed

    return run


ROUTED = """
from trinamo.client import connect
from trinamo.testing import cluster_in_thread

AT_IMPORT = {kind: client(kind, dev(kind)) for kind in KINDS}


@every_client
@notes
def test_each_endpoint_leads_to_the_cluster(kind, dynamodb_cluster):
    own = dynamodb_cluster.tcp_url if kind == "tcp" else dynamodb_cluster.url
    urls = None, own, dev(kind), at(kind, "dynamodb:8000"), at(kind, f"127.0.0.1:{os.environ['STOPPED']}")
    for number, url in enumerate(urls):
        put(client(kind, url), "notes", str(number))
    assert ids(AT_IMPORT[kind], "notes") == list("01234")


@every_client
def test_a_test_without_trinamo_keeps_the_endpoint(kind):
    assert ids(AT_IMPORT[kind], "notes") == ["work"]


@every_client
@notes
def test_a_second_cluster_and_a_listed_endpoint_keep_their_requests(kind):
    with cluster_in_thread(nodes=1) as second:
        assert names(client(kind, second.tcp_url if kind == "tcp" else second.url)) == []
    assert ids(client(kind, dev(kind, "localhost")), "notes") == ["work"]


class TestFixture:
    @pytest.fixture(scope="class", params=KINDS)
    @classmethod
    def db(cls, request):
        AT_IMPORT[request.param].create_table(**table("prepared"))
        return AT_IMPORT[request.param]

    @pytest.mark.parametrize("id_", "ab")
    def test_each_test_has_a_copy_of_its_data(self, db, id_, dynamodb_url):
        put(db, "prepared", id_)
        assert ids(db, "prepared") == [id_]


@our_clients
@pytest.mark.dynamodb(tables=[table("notes", StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"})])
def test_a_coroutine_of_a_trigger_is_routed(kind, dynamodb_cluster):
    async def handler(event, context):
        async with connect(dev(kind)) as db:
            await db.create_table(**table("archive"))

    trigger = dynamodb_cluster.trigger("notes", handler)
    put(AT_IMPORT[kind], "notes")
    trigger.caught_up()
    assert names(AT_IMPORT[kind]) == ["archive", "notes"]


@every_client
@notes
def test_this_one_wants_the_dev_cluster(kind):
    assert ids(AT_IMPORT[kind], "drafts") == ["work"]


@every_client
@notes
def test_a_wrong_assertion_gets_no_hint(kind):
    assert ids(AT_IMPORT[kind], "notes") == ["work"]
"""


def test_requests_reach_the_cluster_and_a_failure_names_their_endpoint(run, server):
    listed = f"{server.url}\n{server.tcp_url}".replace("127.0.0.1", "localhost")
    with fixed_port() as stopped:
        port = str(stopped.getsockname()[1])
    urls = {"HTTP": f"http://127.0.0.1:{port}", "TCP": f"tcp://127.0.0.1:{port}"}
    printed = run(ROUTED, f"-odynamodb_other_endpoints={listed}", STOPPED=port, **urls)
    assert "6 failed, 17 passed in" in printed, printed
    for url, count in (server.url, 2), (server.tcp_url, 1):
        assert printed.count(f"Requests for {url} went to the tests' cluster") == count
    assert printed.count("dynamodb_other_endpoints") == 3


SWITCHED = """
@every_client
def test_it(kind):
    db = client(kind, dev(kind))
    db.create_table(**table(f"of-{kind}"))
    assert "notes" not in names(db)
"""


def test_the_switch_routes_tests_without_a_marker(run):
    assert "3 passed in" in (printed := run(SWITCHED, "--trinamo")), printed


GUARDED = """
import moto


@pytest.mark.parametrize("kind", ["boto3", "http"])
@pytest.mark.parametrize("configured", [None, "https://dynamodb.eu-west-1.amazonaws.com"])
def test_a_request_is_not_sent(kind, configured, monkeypatch):
    if configured:
        monkeypatch.setenv("AWS_ENDPOINT_URL_DYNAMODB", configured)
    with pytest.raises(Exception, match="outside a test that uses Trinamo"):
        names(client(kind))


def test_a_use(dynamodb_url):
    pass


@pytest.mark.parametrize("kind", ["boto3", "http"])
def test_afterward_it_reaches_the_cluster(kind):
    assert names(client(kind)) == []
"""


@pytest.mark.parametrize("imported", ["moto", "json"])
def test_no_client_reaches_aws(run, tmp_path, imported):
    write(tmp_path, {"moto.py": ""})
    assert "7 passed in" in (printed := run(GUARDED.replace("moto", imported))), printed


OWN_SERVERS = """
import socket

from trinamo.client import Unreachable
from trinamo.testing import cluster_in_thread

PORTS = {"http": int(os.environ["FIRST"]), "tcp": int(os.environ["SECOND"])}
STUB = '''
import http.server, os
server = http.server.HTTPServer(("127.0.0.1", int(os.environ["FIRST"])), http.server.BaseHTTPRequestHandler)
server.timeout = 60
print(flush=True)
server.handle_request()
'''
pytestmark = notes


@our_clients
def test_a_closed_port(kind):
    with pytest.raises(Unreachable, match="no server is running"):
        names(client(kind, at(kind, f"127.0.0.1:{PORTS[kind]}")))


@our_clients
def test_a_cluster_in_this_process(kind):
    http, tcp = (socket.create_server(("127.0.0.1", port)) for port in PORTS.values())
    with http, tcp, cluster_in_thread(nodes=1, address=http, _tcp_address=tcp):
        assert names(client(kind, at(kind, f"127.0.0.1:{PORTS[kind]}"))) == []


@pytest.mark.parametrize("prefix", ["", "import os; hasattr(os, 'fork') and os.fork() and os._exit(0)"], ids=["child", "daemon"])
def test_another_program(prefix):
    with subprocess.Popen([sys.executable, "-c", prefix + STUB], stdout=subprocess.PIPE) as process:
        process.stdout.readline()
        with pytest.raises(Exception, match="501|response"):
            names(client("http", f"http://127.0.0.1:{PORTS['http']}"))
        process.stdout.read()


def test_a_child_that_failed_to_take_the_port_of_the_dev_cluster():
    with subprocess.Popen([sys.executable, "-c", "input()", "--port", os.environ["DEV_PORT"]], stdin=subprocess.PIPE):
        assert ids(client("http", dev("http")), "notes") == []
"""


def test_our_client_reaches_the_servers_of_the_run_at_fixed_ports(run):
    with fixed_port() as first, fixed_port() as second:
        ports = {"FIRST": str(first.getsockname()[1]), "SECOND": str(second.getsockname()[1])}
    assert "7 passed in" in (printed := run(OWN_SERVERS, **ports)), printed


def test_the_table_of_processes_has_the_children_of_a_process():
    table = process_table()
    with subprocess.Popen([sys.executable, "-c", "open(0, 'rb').read()"], stdin=subprocess.PIPE) as child:
        assert child.pid in table.descendants(os.getpid())


def test_the_table_of_processes_has_the_owner_of_a_port():
    """Wine reports no owners, so `tools/test-windows` leaves this out."""
    table = process_table()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        port = listener.getsockname()[1]
        assert table.listener_among([os.getppid(), os.getpid()], port) == os.getpid()
    assert table.listener_among([os.getpid()], port) is None


AT_THE_SERVER = """
AT_IMPORT = {kind: client(kind, dev(kind)) for kind in KINDS}
READER = {"Statement": [{"Effect": "Allow", "Action": "dynamodb:Scan", "Resource": "*"}]}


@pytest.fixture(scope="session")
def endpoint_of_script():
    script = "import os; print(os.environ['AWS_ENDPOINT_URL_DYNAMODB'])"
    return subprocess.check_output([sys.executable, "-c", script], text=True)


def test_a_subprocess_before_the_first_request(endpoint_of_script, dynamodb_url):
    assert endpoint_of_script.startswith(f"{dynamodb_url}/_account/")


@pytest.fixture(scope="session", params=KINDS)
def service(request):
    return client(request.param, dev(request.param))


@notes
def test_a_client_of_a_session_fixture(service):
    put(service, "notes")
    assert ids(service, "notes") == ["a"]


@every_client
@notes
def test_each_key_leads_to_the_tables_of_the_tests(kind):
    put(client(kind), "notes", "a")
    put(client(kind, dev(kind, "localhost"), "local"), "notes", "b")
    put(client(kind, dev(kind), "333333333333"), "notes", "c")
    assert ids(AT_IMPORT[kind], "notes") == ["a", "b", "c"]


@every_client
@notes
def test_an_issued_key_keeps_its_policy(kind, dynamodb_cluster):
    reader = client(kind, dev(kind), *dynamodb_cluster.credentials(READER).values())
    assert ids(reader, "notes") == []
    with pytest.raises(Exception, match="not authorized"):
        put(reader, "notes")


@pytest.mark.parametrize("kind", ["boto3", "http"])
def test_without_a_marker(kind):
    assert names(client(kind)) == names(client(kind, dev(kind, "localhost"))) == []


@notes
def test_a_subprocess(dynamodb_url):
    script = '''
from test_a import *
assert os.environ["AWS_ACCESS_KEY_ID"] == "for-s3"
put(client("boto3"), "notes", "a")
put(client("http"), "notes", "b")
put(client("http", os.environ["DYNAMODB"], "local"), "notes", "c")
'''
    variables = os.environ | {"DYNAMODB": dev("http", "localhost"), "AWS_ACCESS_KEY_ID": "for-s3"}
    subprocess.run([sys.executable, "-c", script], env=variables, check=True)
    assert ids(client("boto3"), "notes") == ["a", "b", "c"]
    command = [sys.executable, "-m", "trinamo.cli.main", "scan", "notes"]
    assert "work" not in subprocess.check_output(command, env=variables, text=True)


def test_a_command_with_the_url(dynamodb_url):
    script = "from test_a import *; import boto3; assert names(boto3.client('dynamodb', endpoint_url=sys.argv[1])) == []"
    subprocess.run([sys.executable, "-c", script, dynamodb_url], check=True)
    with pytest.raises(Exception, match="it has its own keys"):
        subprocess.run([sys.executable, "-c", "", dynamodb_url], env=os.environ | {"AWS_ACCESS_KEY_ID": "for-s3"})
"""
UNUSED_ACCOUNT = """

@our_clients
@notes
def test_an_unused_account_stays_apart(kind):
    db = client(kind, dev(kind), "222222222222")
    db.create_table(**table("second"))
    assert names(db) == ["second"]


@every_client
@notes
def test_an_issued_key_of_another_account(kind, dynamodb_cluster):
    policy = {"Statement": [{"Effect": "Allow", "Action": "dynamodb:*", "Resource": "*"}]}
    keys = dynamodb_cluster.credentials(policy, principal="arn:aws:iam::333333333333:role/app")
    assert ids(client(kind, dev(kind), *keys.values()), "notes") == ["work"]


@notes
def test_a_reset_by_a_subprocess():
    variables = os.environ | {"AWS_ACCESS_KEY_ID": "000000000000", "DYNAMODB": dev("tcp")}
    subprocess.run([sys.executable, "-m", "trinamo.cli.main", "reset"], env=variables, check=True)
    assert names(client("boto3")) == []
"""


def test_clients_stay_in_the_account_of_the_tests(run, server):
    printed = run(AT_THE_SERVER + UNUSED_ACCOUNT, f"-odynamodb_endpoint={server.url}", ACCOUNT)
    assert "20 passed in" in printed, printed
    assert "has started a subprocess" not in printed


def test_a_run_without_an_account_or_a_sandbox_is_refused(run, server):
    for flags in (), ("-n1",):
        printed = run("def test_a(): pass", f"-odynamodb_endpoint={server.url}", *flags)
        assert printed.strip().startswith("ERROR: dynamodb_endpoint needs dynamodb_account"), printed


def test_an_account_that_only_seems_separate_is_refused(run):
    with cluster_in_thread(nodes=1, shared=True) as shared:
        printed = run("def test_a(dynamodb_url): pass", f"-odynamodb_endpoint={shared.url}", ACCOUNT)
    assert "with --shared, the account 111111111111 has your own tables" in printed, printed


WHOLE_SERVER = """
from trinamo.testing.clusters.running import RunningCluster

def test_clock(dynamodb_cluster):
    with pytest.raises(Exception, match="would also expire the data of notes"):
        dynamodb_cluster.clock.advance("30d")

def test_restore(dynamodb_cluster):
    developer = RunningCluster(dynamodb_cluster.url, "000000000000", "us-east-1")
    snapshot = dynamodb_cluster.snapshot()
    developer.request("CreateTable", table("meanwhile"))
    dynamodb_cluster.restore(snapshot)
    developer.request("DeleteTable", {"TableName": "meanwhile"})
"""


def test_neither_the_clock_nor_a_restore_reaches_other_accounts(run, server):
    assert "2 passed in" in (printed := run(WHOLE_SERVER, f"-odynamodb_endpoint={server.url}", ACCOUNT)), (
        printed
    )


def test_the_clock_advances_if_the_run_restores_all_tables(run):
    tests = "@notes\ndef test_a(dynamodb_cluster): assert dynamodb_cluster.clock.advance(5) == 5"
    with cluster_in_thread(nodes=1) as empty:
        assert "1 passed in" in (printed := run(tests, f"-odynamodb_endpoint={empty.url}", ACCOUNT)), printed


URL_IN_CODE = """
os.environ["AWS_ACCESS_KEY_ID"] = "testing"

def test_a():
    script = "import boto3; assert boto3.client('dynamodb', endpoint_url=open(0).read()).list_tables()['TableNames'] == []"
    subprocess.run([sys.executable, "-c", script], input=dev("http"), text=True, check=True)
"""


@pytest.mark.parametrize("flag", [ACCOUNT, "--dynamodb-advice"])
def test_a_subprocess_with_the_url_in_its_code_has_the_key_of_the_tests(run, server, flag):
    assert "1 passed" in (printed := run(URL_IN_CODE, f"-odynamodb_endpoint={server.url}", flag)), printed


def test_clients_stay_in_the_sandbox(run, server):
    printed = run(AT_THE_SERVER, f"-odynamodb_endpoint={server.url}", "--dynamodb-advice")
    assert "14 passed in" in printed, printed
    assert "has started a subprocess" not in printed


def test_a_subprocess_gets_the_copy_that_chaos_has_made_of_the_server(run, server):
    tests = "def test_a(dynamodb_url): assert subprocess.getoutput('echo $DB') == dynamodb_url != dev('http')"
    printed = run(tests, f"-odynamodb_endpoint={server.url}", "--dynamodb-chaos", DB=server.url)
    assert "1 passed" in printed, printed


WITH_AUTH = """
@notes
def test_a():
    import boto3
    put(boto3.client("dynamodb"), "notes")
    command = [sys.executable, "-c", "import os; print(os.environ['AWS_ENDPOINT_URL_DYNAMODB'], end='')"]
    assert subprocess.check_output(command, text=True) == os.environ["AWS_ENDPOINT_URL_DYNAMODB"]
    assert subprocess.check_output(command, env=os.environ | {"AWS_ACCESS_KEY_ID": "other"}).endswith(b":0")
"""


def test_a_server_with_auth_takes_no_account_from_the_path(run, tmp_path):
    keys = tmp_path / "keys"
    keys.write_text("[tests]\naws_access_key_id = 111111111111\naws_secret_access_key = secret\n")
    with serving("--nodes", "1", "--auth", str(keys)) as guarded:
        with pytest.raises(ControlRefused, match="404"):
            RunningCluster(f"{guarded.url}/_account/{OTHER_WORK}", "111111111111", "us-east-1").request(
                "ListTables", {}
            )
        flags = f"-odynamodb_endpoint={guarded.url}", ACCOUNT
        printed = run(WITH_AUTH, *flags, AWS_ACCESS_KEY_ID="111111111111")
    assert "1 passed in" in printed, printed
    assert "takes the account only from the key" in printed


COUNTER = """\
from trinamo.client import connect

async def count(url):
    async with connect(url) as db:
        note = await db.table("notes").get({"id": "a"}, consistent=True)
        await db.table("notes").put({"id": "a", "n": note["n"] + 1})
"""
COUNTING = """
import asyncio

import app


def test_count(dynamodb, dynamodb_cluster):
    notes = dynamodb.table("notes")
    asyncio.run(notes.put({"id": "a", "n": 1}))
    asyncio.run(notes.put(asyncio.run(notes.get({"id": "a"})) | {"n": 2}))
    asyncio.run(app.count(URL))
    assert asyncio.run(notes.get({"id": "a"}))["n"] == 3
"""


@pytest.mark.parametrize("url", ["dynamodb_cluster.tcp_url", "dev('tcp')"])
def test_chaos_examines_a_client_of_a_tcp_port(run, tmp_path, url):
    write(tmp_path, {"app.py": COUNTER, "notes.json": json.dumps(NOTES)})
    printed = run(COUNTING.replace("URL", url), "-odynamodb_tables=notes.json", "--dynamodb-chaos-only=race")
    assert "app.py:6: confirmed" in printed, printed


def test_trinamo_run_tells_the_lines_of_our_client_from_test_code(tmp_path):
    tests = COUNTING.replace("URL", "dynamodb_cluster.url")
    write(tmp_path, {"app.py": COUNTER, "notes.json": json.dumps(NOTES), "test_a.py": tests})
    flags = ["run", "--init", "notes.json", "--advice", "--"]
    printed = python_run(tmp_path, "-m", "trinamo.cli.main", *flags, sys.executable, "-m", "pytest")
    assert "app.py:6: advice" in printed, printed
    assert "1 finding" in printed, printed
