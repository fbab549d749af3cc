"""Chaos catches calls in every thread, and leaves debuggers, profilers and coverage.py at work."""

import sqlite3
from contextlib import closing

import pytest

from testing.chaos.chaos_runs import run
from testing.chaos.stock_project import APP, CONFTEST, FLAGS
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

AUDITED = """
import app, sqlite3

audit = sqlite3.connect("audit.db", check_same_thread=False, isolation_level=None)

def sell_audited():
    app.sell()
    audit.execute(*["insert into log values (1)"])
"""
SELLERS = """
import threading

def plain():
    SELL

async def coroutine():
    SELL

def generator():
    yield
    SELL

def in_worker():
    SELL

def reloaded():
    SELL

def ends_otherwise():
    SELL
    if threading.current_thread() is threading.main_thread():
        raise LookupError
""".replace(
    "SELL",
    'table.put_item(Item={"id": "a", "n": table.get_item(Key={"id": "a"}, ConsistentRead=True)["Item"]["n"] - 1})',
)
TESTS = """
import asyncio, importlib, warnings
import app, audited, pytest

def test_plain(): app.plain()
def test_coroutine(): asyncio.run(app.coroutine())
def test_generator(): list(app.generator())
def test_audited(): audited.sell_audited()

def test_in_worker():
    with warnings.catch_warnings(action="ignore"):  # Starlette prefers another HTTP client
        import fastapi.testclient
    web = fastapi.FastAPI()
    web.post("/")(app.in_worker)
    fastapi.testclient.TestClient(web).post("/")

def test_reloaded():
    importlib.reload(app).reloaded()

def test_ends_otherwise():
    with pytest.raises(LookupError):
        app.ends_otherwise()
"""
TAKE_IDS = "import sys\nfor each in {}: sys.monitoring.use_tool_id(each, 'other')"
COVERAGE = """
import coverage
measurement = coverage.Coverage(data_file=None, include=["*app.py"])
measurement.set_option("run:core", "{}")
measurement.start()

def pytest_unconfigure():
    measurement.stop()
"""
TOOLS = {
    "ctrace": COVERAGE.format("ctrace"),
    "sysmon": COVERAGE.format("sysmon"),
    "cProfile and taken IDs": TAKE_IDS.format((5, 4, 3)) + "\nimport cProfile\ncProfile.Profile().enable()",
}


def write_project(folder, tool):
    files = {"app.py": APP + SELLERS, "audited.py": AUDITED, "conftest.py": CONFTEST, "test_app.py": TESTS}
    write(folder, files | {"tool.py": tool})
    with closing(sqlite3.connect(folder / "audit.db")) as audit:
        audit.execute("create table log (number)")


def audited(folder):
    with closing(sqlite3.connect(folder / "audit.db")) as audit:
        return len(audit.execute("select * from log").fetchall())


@pytest.mark.soak_cases("ctrace", "cProfile and taken IDs")
@pytest.mark.parametrize("tool", TOOLS)
def test_each_kind_of_call_is_examined_beside_another_tool(tmp_path, tool):
    write_project(tmp_path, TOOLS[tool])
    result = run(tmp_path, *FLAGS, "-p", "tool")
    confirmed = {each.function for each in result.findings if each.confirmed}
    assert confirmed == {"plain", "coroutine", "generator", "in_worker", "reloaded"}, result.output
    assert "CoverageWarning" not in result.output
    assert audited(tmp_path) == 1


def test_a_driver_is_sensed_beside_a_profile_function(tmp_path):
    write_project(tmp_path, "import sys\ndef pytest_runtestloop(): sys.setprofile(lambda *_: None)")
    output = pytest_run(tmp_path, *FLAGS, "-p", "tool", "-k", "audited")
    assert "uses the database audit.db" in output, output
    assert "ran again" not in output
    assert audited(tmp_path) == 1


def test_a_trace_function_sees_the_hidden_run_too(tmp_path):
    debugger = """
import sys
calls = []
def pytest_runtestloop():
    sys.settrace(lambda frame, *_: calls.append(1) if frame.f_code.co_name == "plain" else None)
def pytest_unconfigure():
    sys.settrace(None)
    print("traced calls:", len(calls))
"""
    write_project(tmp_path, debugger)
    output = pytest_run(tmp_path, *FLAGS, "-p", "tool", "-k", "plain")
    assert ": confirmed:" in output, output
    assert "traced calls: 2" in output, output


def test_chaos_refuses_to_start_without_a_tool_id(tmp_path):
    write_project(tmp_path, TAKE_IDS.format(range(6)))
    output = pytest_run(tmp_path, *FLAGS, "-p", "tool")
    assert output.strip() == (
        "ERROR: all tool IDs of sys.monitoring are taken, by other; turn off one of these tools"
    )
    assert audited(tmp_path) == 0
