"""Cleanups and finalizers work behind the gate, and so does a program that calls `pytest.main` and goes on."""

from collections import Counter

import pytest

from side_effects.table import FOLDER, collector
from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

LIBRARY = """
import atexit, queue, shutil, tempfile, weakref

import batcher

started = []

def drain(events):
    while not events.empty():
        batcher.send(events.get())

class Client:
    def __init__(self):
        self.events = queue.SimpleQueue()
        self.close = weakref.finalize(self, drain, self.events)

class Workspace:
    def __init__(self):
        self.folder, self.is_closed = tempfile.mkdtemp(prefix="guarded"), False
        atexit.register(self.close)

    def close(self):
        if not self.is_closed:
            self.is_closed = True
            shutil.rmtree(self.folder)

def remove_quietly(folder):
    try:
        shutil.rmtree(folder)
    except:
        pass
"""
APP = """
import atexit, os, tempfile, weakref

import library, urllib3

client, unused, workspace = library.Client(), library.Client(), library.Workspace()
unused.close.atexit = False
unused.events.put("not at exit")
temporary, quiet = tempfile.TemporaryDirectory(prefix="finalized"), tempfile.mkdtemp(prefix="quiet")
atexit.register(temporary.cleanup)
atexit.register(library.remove_quietly, quiet)
connections = urllib3.HTTPConnectionPool("127.0.0.1", block=True)
assert weakref.finalize(client, lambda number: number + 1, 1)() == 2

def sell(table):
    client.events.put("finalizer")
    assert all(map(os.path.isdir, [workspace.folder, temporary.name, quiet])) and not workspace.is_closed
    assert not connections.pool.empty()
    count = table.get_item(Key={"id": "a"}, ConsistentRead=True).get("Item", {"n": 0})["n"]
    table.put_item(Item={"id": "a", "n": count + 1})
"""
CONFTEST = """
import batcher, library, pytest

@pytest.fixture(scope="session")
def start_container():
    names = []
    yield lambda name: (batcher.send(f"start {name}"), names.append(name))
    for each in names:
        batcher.send(f"stop {each}")

@pytest.fixture(scope="session", autouse=True)
def database(start_container):
    start_container("database")

@pytest.fixture(scope="session", autouse=True)
def cache():
    batcher.send("start cache")
    library.started.append("cache")

def pytest_sessionfinish():
    while library.started:
        batcher.send(f"stop {library.started.pop()}")
"""
TESTS = """
import app, batcher, boto3, pytest
from tables import table

@pytest.mark.dynamodb(tables=[table("stock")])
def test_sell(dynamodb_url):
    app.sell(boto3.resource("dynamodb", "us-east-1").Table("stock"))

@pytest.fixture
def account():
    batcher.send("later session")

def test_later(account):
    pass
"""
PROGRAM = """
import os, sys, threading, urllib.request

import pytest

def announce():
    has_ended.wait()
    urllib.request.urlopen(f"http://127.0.0.1:{os.environ['WEB_PORT']}", b"older thread").close()

sys.path.append(os.path.abspath("site-packages"))
has_ended, thread = threading.Event(), threading.Thread(target=announce, daemon=True)
thread.start()
options = ["-q", "-pno:cacheprovider", "--rootdir=."]
first = pytest.main([*options, "-ksell", "--dynamodb-chaos-only=race", "--junitxml=report.xml"])
has_ended.set()
thread.join()
print("statuses", int(first), int(pytest.main([*options, "-klater", "--noconftest"])))
"""


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    folder = tmp_path_factory.mktemp("program")
    batcher = (FOLDER / "batcher.py").read_text(encoding="utf-8")
    libraries = {"site-packages/batcher.py": batcher, "site-packages/library.py": LIBRARY}
    write(
        folder,
        {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": TESTS, "main.py": PROGRAM, **libraries},
    )
    (folder / ".temporary").mkdir()
    with collector() as (variables, received):
        output = python_run(folder, "main.py", TMPDIR=str(folder / ".temporary"), **variables)
    return folder, output, Counter(each.removeprefix("/") for each in received)


def test_a_finalizer_sends_only_the_data_of_the_ordinary_run(program):
    _, output, received = program
    assert (received["finalizer"], received["not at exit"]) == (1, 0), output
    assert "Traceback" not in output


def test_the_call_keeps_its_folders_and_its_pool(program):
    folder, output, _ = program
    assert "FAILED test_app.py::test_sell - race" in output, output
    assert 'failures="1"' in (folder / "report.xml").read_text(encoding="utf-8")


@pytest.mark.parametrize("prefix", ["guarded", "quiet", "finalized"])
def test_a_postponed_cleanup_happens_at_exit(program, prefix):
    assert not list(program[0].glob(f".temporary/{prefix}*"))


@pytest.mark.parametrize("name", ["database", "cache"])
def test_what_a_fixture_starts_again_is_stopped_again(program, name):
    _, output, received = program
    assert (received[f"start {name}"], received[f"stop {name}"]) == (2, 2), output


@pytest.mark.parametrize("sender", ["older thread", "later session"])
def test_the_program_goes_on_after_pytest(program, sender):
    _, output, received = program
    assert received[sender] == 1, output
    assert "statuses 1 0" in output
