"""A passing test does not notice the patches of chaos, and another host does not notice a repeat."""

import re

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import asyncio, threading

def started(owner):
    thread = threading.Thread(target=int)
    thread.start()
    return thread

async def gathered():
    await asyncio.gather(asyncio.sleep(0))

def billed(table, connection):
    items = table.scan()["Items"]
    connection.request("POST", "/bills")
    connection.getresponse().read()
    return items
"""
TESTS = """
import asyncio, gc, http.client, http.server, socket, threading, weakref
from unittest.mock import MagicMock, patch
import boto3, pytest
import app

KEYS = {"region_name": "us-east-1", "aws_access_key_id": "a", "aws_secret_access_key": "b"}

class Recorder(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        with open("received", "a") as file:
            print(self.path, file=file)
        self.wfile.write(b"HTTP/1.1 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\n{}")

@pytest.fixture
def port():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Recorder) as server:
        threading.Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server.server_port
        server.shutdown()

def test_mocked_paths():
    with patch("pathlib.Path.glob") as glob, patch("os.path.abspath", return_value="/a/b") as absolute:
        asyncio.run(app.gathered())
    assert not glob.called and not absolute.called

def test_mocked_folders(port):
    session = boto3.Session(**KEYS)
    session.client("sqs", endpoint_url=f"http://127.0.0.1:{port}")
    with patch("os.path.isdir", return_value=False):
        session.client("sqs", endpoint_url=f"http://127.0.0.1:{port}")

def test_ended_thread():
    owner = set()
    reference, thread = weakref.ref(owner), app.started(owner)
    thread.join()
    del owner
    gc.collect()
    assert reference() is None

def test_open_connection(port):
    table, connection = MagicMock(), http.client.HTTPConnection("billing.invalid")
    table.scan.return_value = {"Items": [{"id": "a"}]}
    connection.auto_open = False  # only its name is that of another host
    with socket.create_connection(("127.0.0.1", port)) as connection.sock:
        app.billed(table, connection)
"""


@pytest.fixture(scope="module")
def result(tmp_path_factory):
    folder = tmp_path_factory.mktemp("unnoticed")
    write(folder, {"app.py": APP, "test_app.py": TESTS})
    return run(folder, "--dynamodb-chaos", "--tb=short")


@pytest.mark.parametrize(
    "name",
    [
        "test_mocked_paths",
        "test_mocked_folders",
        "test_ended_thread",
    ],
)
def test_a_passing_test_still_passes(result, name):
    assert name in set(result.tests) - result.failed, result.output


def test_a_repeat_sends_nothing_over_an_open_connection_to_another_host(result):
    assert (result.folder / "received").read_text().count("/bills") == 1
    assert re.search(r"billed \(test_app.py:\d+\) uses a connection to 127.0.0.1", result.output)
