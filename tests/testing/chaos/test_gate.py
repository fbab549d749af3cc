"""The ordinary run's queues are sent, those of repeats are not, and pytest, its plugins and cleanups work as usual."""

import re
from collections import Counter

import pytest

from side_effects.table import FOLDER, collector
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

APP = """
import atexit, os, shutil, tempfile
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor

import batcher
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import BatchSpanProcessor, SpanExporter

class Exporter(SpanExporter):
    def export(self, spans):
        for each in spans:
            batcher.send(each.name)

provider = TracerProvider()
provider.add_span_processor(BatchSpanProcessor(Exporter()))
folder, pool, processes = tempfile.mkdtemp(prefix="work"), ThreadPoolExecutor(1), ProcessPoolExecutor(1)
processes.submit(int).result()
atexit.register(pool.shutdown)
atexit.register(lambda: shutil.rmtree(folder))
atexit.unregister(atexit.register(lambda: batcher.send("unregistered")))
atexit.register(lambda: batcher.send("goodbye"))

def sell(table):
    with provider.get_tracer("shop").start_as_current_span("span"):
        batcher.for_worker.put("worker")
        batcher.for_exit.put("exit")
        batcher.for_hook.append("hook")
        assert pool.submit(os.path.exists, folder).result()
        try:
            count = table.get_item(Key={"id": "a"}, ConsistentRead=True).get("Item", {"n": 0})["n"]
            table.put_item(Item={"id": "a", "n": count + 1})
        except Exception:
            atexit.register(os.remove, "precious")
            raise

def total(table, prices):
    return sum(prices) + table.scan(ConsistentRead=True)["Count"]

def read_prices(table, file):
    return [table.get_item(Key={"id": line}, ConsistentRead=True).get("Item") for line in file]
"""
CONFTEST = """
import atexit, batcher, logging, pytest
from concurrent.futures import ThreadPoolExecutor

logging.getLogger("run").addHandler(logging.FileHandler("run.txt"))
atexit.register(lambda: batcher.send("cleanup"))

@pytest.fixture(scope="session", autouse=True)
def container():
    batcher.send("start")
    yield
    batcher.send("stop")

@pytest.fixture(scope="session", autouse=True)
def flushed():
    yield
    batcher.flush()

def pytest_sessionfinish():
    logging.getLogger("run").error("finished")
    for each in batcher.for_hook:
        batcher.send(each)
    with ThreadPoolExecutor(1) as pool:
        pool.submit(batcher.send, "upload").result()
"""
PLUGIN = """
import queue, threading

reports = queue.Queue()

def upload():
    import batcher  # the project has imported it by now

    while True:
        batcher.send(reports.get())
        reports.task_done()

def pytest_configure():
    threading.Thread(target=upload, daemon=True).start()

def pytest_runtest_logreport(report):
    if report.when == "call":
        reports.put("report")

def pytest_unconfigure():
    reports.join()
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

def test_generator(table):
    assert app.total(table, (each for each in (1, 2))) == 3

def test_stream(table):
    with open("precious") as file:
        assert app.read_prices(table, file) == [None]
"""


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    folder = tmp_path_factory.mktemp("shop")
    batcher = (FOLDER / "batcher.py").read_text(encoding="utf-8")
    libraries = {"site-packages/batcher.py": batcher, "site-packages/uploader.py": PLUGIN}
    write(
        folder,
        {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": TESTS, "precious": "mine", **libraries},
    )
    (folder / ".temporary").mkdir()
    flags = (
        "--trinamo",
        "--dynamodb-chaos-only=race,swallowed_error",
        "-puploader",
        "-opythonpath=site-packages",
    )
    with collector() as (variables, received):
        output = pytest_run(folder, *flags, TMPDIR=str(folder / ".temporary"), **variables)
    return folder, output, Counter(each.removeprefix("/") for each in received)


def test_only_the_queues_of_the_ordinary_run_are_sent(shop):
    _, output, received = shop
    once = "span", "worker", "exit", "hook", "goodbye"
    assert {each: received[each] for each in once} == dict.fromkeys(once, 1), output
    assert "unregistered" not in received
    assert re.search(r"trinamo: chaos stopped code that connects to 127\.0\.0\.1:\d+, because", output)


def test_plugins_hooks_and_cleanups_still_work(shop):
    folder, output, received = shop
    expected = {"report": 3, "upload": 1, "cleanup": 1, "start": 2, "stop": 2}
    assert {each: received[each] for each in expected} == expected, output
    assert (folder / "run.txt").read_text(encoding="utf-8") == "finished\n"
    assert not list(folder.glob(".temporary/work*"))
    assert "Traceback" not in output


def test_an_exit_handler_of_a_repeat_deletes_nothing(shop):
    assert (shop[0] / "precious").exists()


def test_a_call_that_cannot_be_repeated_is_examined_by_reruns(shop):
    output = shop[1]
    assert "FAILED test_app.py::test_sell - race" in output
    assert "chaos examined 3 tests, 3 calls and 4 request sites" in output, output
    assert "failed in the run for chaos" not in output
