"""A test has the same verdict with and without a fork, and the threads of its fixtures take part."""

import shutil

import pytest

from testing.simulation.test_under_pytest import HERE, replay_commands, run_pytest

pytestmark = pytest.mark.slow

AS_ON_MACOS = """
import os
linux = os.uname()
os.uname = lambda: os.uname_result(("Darwin", *linux[1:]))
os.fork = None
"""


@pytest.mark.soak_cases("none", "switch")
@pytest.mark.parametrize(
    ("conftest", "options"),
    [("", []), (AS_ON_MACOS, []), (AS_ON_MACOS, ["--trinamo"])],
    ids=["fork", "none", "switch"],
)
def test_fixtures_with_threads_and_state(tmp_path, conftest, options):
    shutil.copy(HERE / "renewed_project.py", tmp_path / "test_it.py")
    (tmp_path / "conftest.py").write_text(conftest)
    status, output = run_pytest(tmp_path, *options, AWS_ENDPOINT_URL="")
    assert status == 0, output
    assert "10 passed" in output
    assert output.count("the thread of the fixture _connected cannot be simulated") == 1
    assert output.count("cannot be simulated") == 1
    assert "NO CALLER" not in output
    assert ("a fork is safe only on Linux" in output) == bool(conftest)


def test_fixtures_that_depend_on_their_order_or_their_thread(tmp_path):
    shutil.copy(HERE / "renewed_project.py", tmp_path)
    shutil.copy(HERE / "ordered_project.py", tmp_path / "test_it.py")
    (tmp_path / "conftest.py").write_text(AS_ON_MACOS, encoding="utf-8")
    _, output = run_pytest(tmp_path, AWS_ENDPOINT_URL="")
    assert "2 failed, 6 passed" in output, output
    assert "AssertionError: the failed check" in output
    assert "AssertionError: the real bug" in output
    assert "the runs start without" not in output
    assert "fixture _daemon cannot be simulated, so it takes no part: ValueError: signal only" in output


AFTER_A_CLUSTER = """
from renewed_project import SEATS, book, portal, session, simulate

def test_another(dynamodb_cluster):
    pass

@simulate(tables=[SEATS], runs=2)
def test_it(sim, portal):
    sim.together(lambda: portal.call(book, session.resource("dynamodb").Table("seats")))
"""


def test_a_socket_of_the_shared_cluster_keeps_no_fixture_outside(tmp_path):
    shutil.copy(HERE / "renewed_project.py", tmp_path)
    (tmp_path / "test_it.py").write_text(AFTER_A_CLUSTER)
    _, output = run_pytest(tmp_path, "--trinamo", AWS_ENDPOINT_URL="")
    assert "2 passed in" in output, output


DIFFERING = """
import pathlib
from renewed_project import _connected, listener, simulate

@simulate(runs=3)
def test_it(sim, _connected):
    pathlib.Path("once").touch(exist_ok=False)
"""


def test_runs_that_differ_name_the_thread_that_stays_outside(tmp_path):
    shutil.copy(HERE / "renewed_project.py", tmp_path)
    (tmp_path / "test_it.py").write_text(DIFFERING)
    _, output = run_pytest(tmp_path, AWS_ENDPOINT_URL="")
    assert "the test is not deterministic" in output, output
    assert "the thread of the fixture _connected cannot be simulated" in output


FAILING = """
from renewed_project import book, created, mock_aws, portal, pytest, seats, simulate, start_blocking_portal

@simulate(faults=["lost_answer"])
def test_a_bug(sim, portal, seats):
    add = dict(Key=dict(id="a"), AttributeUpdates=dict(n=dict(Action="ADD", Value=1)))
    sim.together(lambda: portal.call(lambda: seats.update_item(**add)))
    assert seats.scan()["Items"][0]["n"] == 1

setups = []

@pytest.fixture
def once():
    setups.append(1)
    assert len(setups) == 1

@simulate()
def test_a_fixture_that_works_once(sim, once, portal):
    pass

@pytest.fixture
def checked(portal):
    yield
    raise ValueError("of the teardown")

@simulate()
def test_a_teardown(sim, checked):
    pass

@pytest.fixture(scope="session")
def old_portal():
    with start_blocking_portal() as opened:
        yield opened

@simulate()
def test_an_older_thread(sim, seats, old_portal):
    seats.scan()
    sim.together(lambda: old_portal.call(threading.Event().wait, 2))

@simulate(fixtures=False)
def test_a_thread_that_is_kept_outside(sim, portal):
    threading.Event().wait()

import threading
"""


def test_what_fails_says_why(tmp_path):
    shutil.copy(HERE / "renewed_project.py", tmp_path)
    (tmp_path / "test_it.py").write_text(FAILING)
    _, output = run_pytest(tmp_path, AWS_ENDPOINT_URL="")
    assert "5 failed in" in output, output
    assert "the fixture once has failed when it was set up again" in output
    assert "ValueError: of the teardown" in output
    outside = "which has started before the run and cannot take part."
    advice = "Start it in the test, or in a function-scoped fixture of pytest."
    assert f"The cause may be a thread of the session fixture old_portal, {outside} {advice}\n" in output
    assert f"a thread of the function fixture portal, {outside}\n" in output
    assert f"function fixture portal, {outside} {advice}" not in output
    failures = output.partition("short test summary info")[0]  # with CI set, the summary repeats each message
    assert failures.count("Start it in the test, or in a function-scoped fixture") == 1
    _, again = run_pytest(tmp_path, *replay_commands(output)[0], AWS_ENDPOINT_URL="")
    assert "the replay failed with 1 fault" in again
