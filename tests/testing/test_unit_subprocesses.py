"""Tests that do not use Trinamo can start subprocesses as they could without the plugin."""

import os
import pickle
import socket

import pytest

from dynamodb.support.server import serving
from testing.fresh_project import pytest_run, python_run, write
from testing.test_every_client import ACCOUNT, NOTES, SHELL, WORK
from trinamo.testing import cluster_in_thread
from trinamo.testing.patches.processes import added_for_subprocesses

BLOCKED = """
import socket, subprocess, sys, warnings
import pytest

@pytest.fixture(autouse=True)
def no_network(monkeypatch):
    def refuse(*arguments, **named):
        warnings.warn("a test has tried to use a socket")
        FAILURE("no network")
    for name in "socket", "getaddrinfo":
        monkeypatch.setattr(socket, name, refuse)

def throw(text):
    raise RuntimeError(text)

def disconnect(text):
    raise OSError(text)

def test_a_script():
    script = "import boto3; boto3.client('dynamodb', 'us-east-1', aws_access_key_id='own', aws_secret_access_key='own').delete_table(TableName='notes')"
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True)
    assert "ResourceNotFoundException" in done.stderr
"""
SAME_URL = "import subprocess\ndef test_a(): assert '_account' not in subprocess.getoutput('echo $DB')"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flag", "failure", "shell"),
    [
        (ACCOUNT, "pytest.fail", SHELL),
        (ACCOUNT, "throw", {}),
        ("-n2", "pytest.fail", SHELL),
        ("-n2", "disconnect", SHELL),  # this looks like a server that is down
    ],
)
def test_with_blocked_sockets_a_subprocess_starts_and_keeps_off_the_developers_tables(
    tmp_path, flag, failure, shell
):
    """With two workers, the tests need a sandbox, which does not exist yet."""
    write(tmp_path, {"test_a.py": BLOCKED.replace("FAILURE", failure)})
    with cluster_in_thread(nodes=1) as server:
        server.request("CreateTable", NOTES)
        server.request("PutItem", {"TableName": "notes", "Item": WORK})
        variables = shell | {"AWS_ENDPOINT_URL_DYNAMODB": server.url}
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", flag, **variables)
        assert "1 passed in" in printed, printed
        assert server.request("Scan", {"TableName": "notes"})["Items"] == [WORK]


@pytest.mark.slow
def test_with_blocked_sockets_a_server_with_auth_gets_no_path(tmp_path):
    (keys := tmp_path / "keys").write_text(
        "[tests]\naws_access_key_id = 111111111111\naws_secret_access_key = a\n"
    )
    tests = BLOCKED.partition("def test_a_script")[0].replace("FAILURE", "throw")
    write(tmp_path, {"test_a.py": tests + SAME_URL})
    with serving("--nodes", "1", "--auth", str(keys)) as server:
        printed = pytest_run(tmp_path, f"-odynamodb_endpoint={server.url}", ACCOUNT, DB=server.url)
    assert "1 passed in" in printed, printed


@pytest.mark.slow
def test_a_subprocess_keeps_the_url_of_another_host_that_is_not_up_yet(tmp_path):
    unknown = "import socket\ndef fail(*_, **__): raise socket.gaierror\nsocket.getaddrinfo = fail"
    write(tmp_path, {"conftest.py": unknown, "test_a.py": SAME_URL})
    url = "http://db.invalid:8000"
    printed = pytest_run(tmp_path, f"-odynamodb_endpoint={url}", "-n2", DB=url)
    assert "1 passed in" in printed, printed


@pytest.mark.slow
def test_a_unit_test_does_not_wait_for_a_server_that_never_responds(tmp_path):
    endless = "from trinamo.testing.clusters import running\nrunning.SECONDS_MAX = 86_400"
    write(tmp_path, {"conftest.py": endless, "test_a.py": "def test_a(): assert 1 + 1 == 2"})
    with socket.create_server(("127.0.0.1", 0)) as silent:
        endpoint = f"-odynamodb_endpoint=http://127.0.0.1:{silent.getsockname()[1]}"
        printed = pytest_run(tmp_path, endpoint, ACCOUNT)
    assert "1 passed in" in printed, printed


OTHER_SERVER = """
import os, subprocess, sys
def test_a(dynamodb_url):
    seen = subprocess.check_output([sys.executable, "-S", "-c", "import os; print(os.environ['DYNAMO_URL'])"], text=True)
    print("replaced" if seen.strip() == dynamodb_url else "stays" if seen.strip() == os.environ["DYNAMO_URL"] else seen)
"""


@pytest.mark.slow
@pytest.mark.parametrize(("is_open", "is_listed"), [(True, False), (True, True), (False, False)])
def test_a_variable_that_names_another_server_gets_the_cluster(tmp_path, is_open, is_listed):
    write(tmp_path, {"test_a.py": OTHER_SERVER})
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        if is_open:
            port.listen()
        url = f"http://localhost:{port.getsockname()[1]}"
        printed = pytest_run(tmp_path, "-s", f"-odynamodb_other_endpoints={url * is_listed}", DYNAMO_URL=url)
    assert printed.startswith("replaced" if is_open and not is_listed else "stays"), printed


@pytest.mark.slow
def test_a_variable_that_names_another_host_gets_the_cluster_without_a_question_to_that_host(tmp_path):
    write(tmp_path, {"test_a.py": OTHER_SERVER})
    assert pytest_run(tmp_path, "-s", DYNAMO_URL="http://db.invalid:8000").startswith("replaced")


def test_a_pool_can_pickle_the_patched_functions():
    import multiprocessing.util

    with added_for_subprocesses(lambda *_: {}):
        for function in os.system, multiprocessing.util.spawnv_passfds:
            assert pickle.loads(pickle.dumps(function)) is function


UNNAMED_ENCODING = """
import subprocess, sys, warnings
from trinamo.testing.patches.processes import added_for_subprocesses

def blamed():
    command = [sys.executable, "-c", ""]
    with warnings.catch_warnings(record=True, action="always") as caught:
        subprocess.run(command, text=True)
        subprocess.check_output(command, errors="replace")
        subprocess.run(command, encoding="ascii")
        subprocess.run(command)
        with subprocess.Popen(command, universal_newlines=True) as process:
            pass
    return process.encoding, [(each.filename, each.lineno, str(each.message)) for each in caught]

plain = blamed()
with added_for_subprocesses(lambda *_: {}):
    patched = blamed()
print(len(plain[1]), "same" if patched == plain else patched)
"""


@pytest.mark.slow
def test_the_warning_about_a_missing_encoding_names_the_caller_so_that_its_filter_applies(tmp_path):
    assert python_run(tmp_path, "-X", "warn_default_encoding", "-c", UNNAMED_ENCODING).strip() == "3 same"
