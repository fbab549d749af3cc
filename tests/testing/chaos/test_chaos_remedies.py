"""If a fixture keeps chaos from examining the tests, the summary has a remedy that works."""

import re

import pytest

from testing.chaos.stock_project import APP, CONFTEST, FLAGS
from testing.fresh_project import pytest_run, python_run, write

pytestmark = pytest.mark.slow

CACHE = """
import contextlib, sqlite3

def flush():
    with contextlib.closing(sqlite3.connect("cache.db")) as cache:
        cache.execute("drop table if exists entries")

@pytest.fixture(autouse=True)
def empty_cache():
    flush()
    yield
    flush()
"""
SERVER_TEST = """
import app, pytest, threading, urllib.request, wsgiref.simple_server

def route(environ, respond):
    app.sell()
    respond("200 OK", [])
    return [b""]

@pytest.fixture(scope="session")
def web_server():
    for thread in threading.enumerate():
        if thread.name.startswith("http:"):  # the first server stays, as it does on a fixed port
            return thread.name
    server = wsgiref.simple_server.make_server("127.0.0.1", 0, route)
    url = f"http://127.0.0.1:{server.server_port}"
    threading.Thread(target=server.serve_forever, name=url, daemon=True).start()
    return url

def test_sell(web_server):
    with urllib.request.urlopen(web_server, b"") as response:
        response.read()
"""


def test_comments_at_the_named_lines_of_a_fixture_let_chaos_find_the_race(tmp_path):
    tests = "import app\ndef test_sell(): app.sell()"
    write(tmp_path, {"app.py": APP, "conftest.py": CONFTEST + CACHE, "test_app.py": tests})
    output = pytest_run(tmp_path, *FLAGS)
    assert "chaos examined 0 tests" in output, output
    assert "add `# chaos: allow effects` to each of these lines" in output, output
    lines = (CONFTEST + CACHE).splitlines()
    named = [int(each) - 1 for each in re.findall(r"the fixture at conftest.py:(\d+) uses", output)]
    assert [lines[each].strip() for each in named] == ["flush()", "flush()"]

    for index in named:
        lines[index] += "  # chaos: allow effects"
    write(tmp_path, {"conftest.py": "\n".join(lines)})
    output = pytest_run(tmp_path, *FLAGS)
    assert ": confirmed:" in output, output
    assert "the fixture at" not in output


def test_a_server_that_never_stops_is_examined(tmp_path):
    write(tmp_path, {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": SERVER_TEST})
    # coverage.py has its own trace function in the server's thread.
    output = python_run(tmp_path, "-m", "coverage", "run", "--include=*app.py", "-m", "pytest", *FLAGS)
    assert ": confirmed:" in output, output
