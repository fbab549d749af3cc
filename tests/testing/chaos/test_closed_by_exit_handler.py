"""If an exit handler has closed what a test needs, the summary gives a remedy that works."""

import pytest

from bugs.findings.test_commands import APP, TEMPLATE
from testing.fresh_project import pytest_run, write

STORE = """
import atexit, os
handle, _ = os.pipe()
@atexit.register
def shut_down():
    os.set_blocking(handle, False)  # like the state of native code, chaos cannot restore this
"""
TEST = """
import os, app, store
def test_tip():
    assert os.get_blocking(store.handle)
    app.jars().put_item(Item={"id": "a", "coins": 0})
    app.tip()
"""
FLAGS = "--dynamodb-chaos-only=race", "-o", "dynamodb_tables=t.yaml", "-o", "dynamodb_parameters=Stage=blue"
REMEDY = (
    "import atexit, store\natexit.unregister(store.shut_down)\natexit.register(lambda: store.shut_down())"
)


@pytest.mark.slow
def test_the_summary_names_the_handler_and_its_remedy_works(tmp_path):
    write(tmp_path, {"t.yaml": TEMPLATE, "app.py": APP, "store.py": STORE, "test_jars.py": TEST})
    output = pytest_run(tmp_path, *FLAGS)
    [line] = (each for each in output.splitlines() if "did not examine" in each)
    assert ("store.shut_down" in line, "atexit.unregister" in line) == (True, True), output
    write(tmp_path, {"conftest.py": REMEDY})
    assert "1 confirmed" in pytest_run(tmp_path, *FLAGS)


@pytest.mark.slow
def test_the_handler_of_certifi_is_not_blamed_for_the_state_of_a_test(tmp_path):
    test = TEST + "    store.shut_down()\n"
    store = STORE.replace("@atexit.register", "import certifi; certifi.where()")
    write(tmp_path, {"t.yaml": TEMPLATE, "app.py": APP, "store.py": store, "test_jars.py": test})
    output = pytest_run(tmp_path, *FLAGS)
    assert "failed in the run for chaos" in output
    assert "certifi." not in output
