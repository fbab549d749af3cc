"""Chaos leaves a suite as it found it, and names each contact that it lets pass at the risk of a leak."""

import re
import sqlite3
import sys
from collections import Counter
from contextlib import closing

import pytest

from side_effects.table import FOLDER, collector
from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

TRACKER = """
import atexit, queue, threading

import batcher

class Tracker(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.events, self.closed = queue.Queue(), threading.Event()
        self.start()
        atexit.register(self.close)

    def run(self):
        for each in iter(self.events.get, None):
            try:
                batcher.send(each)
            except OSError:
                self.closed.wait()  # a long backoff
            self.events.task_done()
        self.events.task_done()

    def close(self):
        self.closed.set()
        self.events.put(None)
        self.join()
"""
APP = """
import atexit, queue
from concurrent.futures import ThreadPoolExecutor

import httpx, tracker

pool, analytics, audit = ThreadPoolExecutor(1), tracker.Tracker(), queue.SimpleQueue()
web, other = (httpx.Client(transport=httpx.MockTransport(lambda _: httpx.Response(200))) for _ in "12")
atexit.register(other.close)

@atexit.register
def close():
    pool.shutdown()
    web.close()

def flush(name):
    with open(name, "a") as file:
        file.write(str(audit.qsize()))

def sell(table):
    analytics.events.put("tracked")
    audit.put("sold")
    assert pool.submit(len, "a").result() and not web.is_closed and not other.is_closed
    count = table.get_item(Key={"id": "a"}, ConsistentRead=True).get("Item", {"n": 0})["n"]
    table.put_item(Item={"id": "a", "n": count + 1})
"""
CONFTEST = """
import atexit, contextlib, faulthandler, sqlite3
from concurrent.futures import ThreadPoolExecutor

import app, batcher, pytest

uploads = ThreadPoolExecutor(1)
uploads.submit(int).result()  # its thread is older than the repeats
atexit.register(lambda: app.flush("exit.txt"))
atexit.register(lambda: app.flush("allowed.txt"))  # chaos: allow effects

def execute(statement):
    with contextlib.closing(sqlite3.connect("users.db", isolation_level=None)) as connection:
        connection.execute(statement)

@pytest.fixture(scope="session")
def audit_log():
    yield
    with contextlib.closing(sqlite3.connect("users.db")) as connection:
        connection.execute("create table if not exists audit (event)")

@pytest.fixture(scope="session")
def database(audit_log):
    yield
    execute("delete from users")

@pytest.fixture(scope="session", autouse=True)
def admin(database):
    execute("create table if not exists users (name text primary key)")
    execute("insert into users values ('admin')")

@pytest.fixture(scope="session", autouse=True)
def producer():
    yield
    while not app.audit.empty():
        batcher.send(app.audit.get())

@pytest.fixture(autouse=True)
def cache():
    yield
    with contextlib.closing(sqlite3.connect("cache.db")) as connection:  # chaos: allow effects
        connection.execute("drop table if exists entries")  # chaos: allow effects

def pytest_runtest_logreport(report):
    if report.when == "call":
        uploads.submit(lambda: batcher.send(report.outcome)).result()

def pytest_sessionfinish():
    faulthandler.dump_traceback_later(60, exit=True)
    app.analytics.events.join()
    app.flush("hook.txt")
    batcher.send("finished")
"""
TESTS = """
import app, boto3, pytest
from tables import table as definition

@pytest.fixture
def table():
    table = boto3.resource("dynamodb", "us-east-1").create_table(**definition("stock"))
    yield table
    table.delete()

def test_sell(table):
    app.sell(table)
"""


@pytest.fixture(scope="module", params=["pytest", "trinamo run"])
def suite(request, tmp_path_factory):
    """Return the folder, the output, the messages, and how often pytest has run."""
    folder = tmp_path_factory.mktemp("suite")
    batcher = (FOLDER / "batcher.py").read_text(encoding="utf-8")
    libraries = {"site-packages/batcher.py": batcher, "site-packages/tracker.py": TRACKER}
    write(folder, {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": TESTS, **libraries})
    path = "-opythonpath=site-packages"
    with collector() as (variables, received):
        if request.param == "pytest":
            output = pytest_run(folder, "--trinamo", "--dynamodb-chaos-only=race", path, **variables)
        else:
            command = "run", "--chaos", "-v", "--chaos-only=race", "--", sys.executable, "-m", "pytest", path
            output = python_run(folder, "-m", "trinamo.cli.main", *command, **variables)
    executions = 1 + output.count("trinamo: chaos execution")
    return folder, output, Counter(each.removeprefix("/") for each in received), executions


@pytest.mark.soak_cases("trinamo run")
def test_an_exit_handler_that_closes_pools_and_clients_hides_no_race(suite):
    assert re.search(r"app\.py:\d+: confirmed:", suite[1]), suite[1]


@pytest.mark.soak_cases("trinamo run")
def test_a_database_that_is_prepared_again_is_emptied_again(suite):
    with closing(sqlite3.connect(suite[0] / "users.db")) as connection:
        assert connection.execute("select * from users").fetchall() == [], suite[1]


def test_no_flush_sends_the_events_of_repeats(suite):
    _, output, received, executions = suite
    assert (received["tracked"], received["sold"]) == (1, executions), output


def test_a_reporter_uploads_and_a_final_flush_returns(suite):
    _, output, received, executions = suite
    assert (received["passed"], received["finished"]) == (executions, executions), output
    assert received["failed"] == (executions == 1), output  # `trinamo run` reports the race itself


def test_each_contact_that_may_leak_is_named_once(suite):
    passed = re.findall(r"chaos did not stop (.+?) that .*?(\w+\.db|\w+\.txt|127\.0\.0\.1)", suite[1])
    assert sorted(passed) == [
        ("a fixture's cleanup", "users.db"),
        ("a fixture's cleanup", "users.db"),  # a harmless cleanup hides no flush to the same database
        ("a hook", "hook.txt"),
        ("a thread of test code", "127.0.0.1"),
        ("an exit handler", "exit.txt"),
    ], suite[1]


def test_a_project_with_a_reporter_learns_which_handlers_ran_early(suite):
    _, output, _, executions = suite
    notice = "exit handlers before its repeats: app.close, batcher.flush, tracker.Tracker.close."
    assert (notice in output) == (executions == 1), output
