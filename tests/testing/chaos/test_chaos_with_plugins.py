"""pytest-rerunfailures and Allure work as they do without chaos."""

import json
import sys
from importlib.util import find_spec

import pytest

from testing.chaos.chaos_runs import installed
from testing.chaos.stock_project import APP, CONFTEST, FLAGS
from testing.fresh_project import pytest_run, python_run, write

pytestmark = [pytest.mark.slow, pytest.mark.network]

PINS = "pytest-rerunfailures==16.7", "allure-pytest==2.16.2", "allure-python-commons==2.16.2"
TRINAMO = "from trinamo.cli.main import main; main()"
FLAKY_TESTS = """
import app, itertools, pytest

setups, calls = itertools.count(), itertools.count()

@pytest.fixture(scope="module")
def flaky_fixture():
    assert next(setups)

@pytest.fixture(scope="module")
def shared():
    print("shared begins")
    yield
    print("shared ends")

def test_flaky_setup(flaky_fixture):
    pass

def test_always_fails():
    assert False

def test_is_not_rerun():
    raise KeyError

def test_passes_only_at_its_second_attempt(shared):
    app.sell()
    assert next(calls) == 1
"""
PRINT_STATUS = """
def pytest_sessionstart(session):
    session.config.add_cleanup(lambda: print("exit status", int(session.exitstatus)))
"""
ALLURE_TESTS = """
import allure, app

def test_sell():
    with allure.step("sell"):
        allure.attach("a receipt")
        app.sell()
"""


@pytest.fixture(autouse=True)
def plugins(cache, monkeypatch):
    """The pinned versions must not hide those that `tools/test-newest` installs."""
    if not (find_spec("pytest_rerunfailures") and find_spec("allure_pytest")):
        monkeypatch.setenv("PYTHONPATH", str(installed(cache, "plugins", PINS)))


def test_failed_tests_are_rerun_and_the_last_attempt_is_examined(tmp_path):
    write(tmp_path, {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": FLAKY_TESTS})
    output = pytest_run(tmp_path, *FLAGS, "-s", "--reruns=2", "--rerun-except=KeyError")
    assert "3 failed, 1 passed, 4 rerun" in output, output
    assert ": confirmed:" in output
    assert "This test passes without chaos" in output
    # Once in each pass, although the test fails in both.
    assert (output.count("shared begins"), output.count("shared ends")) == (2, 2)


def test_an_examined_test_does_not_count_as_flaky(tmp_path):
    conftest = CONFTEST + PRINT_STATUS
    app = APP.replace("stock() - 1})", "stock() - 1})  # chaos: accept race")
    write(tmp_path, {"app.py": app, "conftest.py": conftest, "test_app.py": ALLURE_TESTS})
    output = pytest_run(tmp_path, *FLAGS, "--reruns=2", "--fail-on-flaky")
    assert "chaos examined 1 test" in output, output
    assert "exit status 0" in output, output


@pytest.mark.soak_cases("trinamo run")
@pytest.mark.parametrize(
    "command",
    [
        ("-m", "pytest", *FLAGS),
        ("-c", TRINAMO, "run", "--chaos", "--chaos-only=race", "--", sys.executable, "-m", "pytest"),
    ],
    ids=["pytest", "trinamo run"],
)
def test_allure_lists_an_examined_test_once(tmp_path, command):
    write(tmp_path, {"app.py": APP, "conftest.py": CONFTEST, "test_app.py": ALLURE_TESTS})
    output = python_run(tmp_path, *command, "--alluredir=results", "--clean-alluredir")
    assert ": confirmed:" in output, output
    results = [json.loads(each.read_bytes()) for each in tmp_path.glob("results/*-result.json")]
    assert [(each["name"], len(each["steps"])) for each in results] == [("test_sell", 1)]
    assert len(list(tmp_path.glob("results/*-attachment*"))) == 1
