"""Forked runs with unusual fixtures, with coverage.py and with signals. Each project has a process without other threads."""

import shutil
import signal
import sys

import pytest

from testing.simulation.test_under_pytest import HERE, run, run_pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks")]

SCRIPT = """
import faulthandler, os, signal
from starts_project import filled, mock_aws, simulate

@simulate(faults=["kill"], runs=4)
def test(sim):
    [caller] = sim.together(lambda: seats.put_item(Item={{"id": "2b"}}))
    if caller.killed:
        {only_in_a_child}

signal.signal(signal.SIGINT, signal.default_int_handler)
parent = os.getpid()
with mock_aws():
    seats = filled()
    test()
"""


def write_script(folder, *lines):
    shutil.copy(HERE / "starts_project.py", folder)
    (folder / "script.py").write_text(SCRIPT.format(only_in_a_child="\n        ".join(lines)))


def test_unusual_fixtures(tmp_path):
    shutil.copy(HERE / "starts_project.py", tmp_path / "test_it.py")
    status, output = run_pytest(tmp_path, AWS_ENDPOINT_URL="")
    assert status == 0, output
    assert "skipped" not in output
    assert "not forked" not in output


def test_coverage_has_the_branches_of_children(tmp_path):
    write_script(tmp_path, "assert os.getpid() != parent")
    measuring = "-m", "coverage", "run", "--branch", "--include=script.py", "script.py"
    status, output = run(tmp_path, *measuring, AWS_ENDPOINT_URL="")
    assert status == 0, output
    assert run(tmp_path, "-m", "coverage", "report", "--format=total") == (0, "100\n")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_child_ends_with_its_parent(tmp_path, number):
    write_script(
        tmp_path,
        "faulthandler.dump_traceback_later(100, exit=True)",  # `run` waits for the output of an orphan
        f"os.kill(parent, {number:d})",
        "sum(iter(int, 1))",  # it keeps the GIL, so the child cannot end by itself
    )
    status, output = run(tmp_path, "script.py", AWS_ENDPOINT_URL="")
    assert status == -number, output
    assert "Timeout" not in output
