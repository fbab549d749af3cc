"""The ordinary execution's results are final, and the user sees what hidden executions do and why they fail."""

import json
import os
import pty
import re
import signal

import pytest

from cli.run.office_project import Office
from trinamo.base.release import RELEASE

pytestmark = pytest.mark.slow

RACE = ["--chaos-only=race"]


@pytest.fixture
def office(tmp_path):
    return Office(tmp_path)


def assert_reports_are_ordinary(office):
    assert (office.folder / "out/results.xml").read_text() == "<testsuite hidden='False'/>"
    assert (office.folder / "step").read_text() == "1 passed\n"


def test_a_test_that_fails_only_in_a_hidden_execution_is_named_unless_repeats_made_it_slow(office):
    office.run(RACE, ["fails", "reports", "is_slow_when_hidden", "fails_when_hidden"], repeats=True)
    named = "trinamo:     1 test failed only there:\ntrinamo:       fails_when_hidden\n"
    assert f"chaos execution 1 exited with status 1\n{named}" in office.stderr, office.stderr
    assert f"chaos execution 2 exited with status 1\n{named}" in office.stderr, "the undisturbed rerun"
    assert "  is_slow_when_hidden\n" not in office.stderr
    assert_reports_are_ordinary(office)


def test_a_failure_for_the_time_of_repeats_is_not_reported(office):
    office.run(["--chaos-only=short_pages"], ["is_slow_when_hidden"], repeats=True)
    assert (office.status, "exited" in office.stderr) == (0, False), office.stderr


def test_a_crash_is_explained_by_the_end_of_the_output_as_plain_text(office):
    office.run(RACE, ["crashes"], repeats=True)
    assert "chaos execution 1 exited with status 7\n" in office.stderr
    assert "| out of memory \\x1b]0;title\\x07\n" in office.stderr, office.stderr
    assert_reports_are_ordinary(office)


def test_a_timeout_is_reported_and_leaves_the_reports(office):
    office.run([*RACE, "--chaos-timeout=1", "--chaos-runs=2"], ["hangs"], repeats=True)
    assert re.search(r"chaos execution 1 timed out after \d+ s \(--chaos-timeout\)", office.stderr)
    assert_reports_are_ordinary(office)


def test_a_signal_leaves_the_reports(office):
    assert office.run(RACE, ["is_interrupted"], repeats=False).status == 128 + signal.SIGTERM
    assert "chaos execution 1 exited" not in office.stderr
    assert_reports_are_ordinary(office)


def test_a_terminal_shows_a_bar_during_a_hidden_execution(office):
    ours, theirs = pty.openpty()
    shown = b""
    with office.start(RACE, ["hangs"], repeats=False, stderr=theirs, TERM="xterm", COLUMNS="120") as process:
        os.close(theirs)
        while b"0 of 1 tests; execution 1" not in shown:
            shown += os.read(ours, 4096)  # it raises once the run has ended
        process.terminate()
    os.close(ours)


def test_a_handover_without_a_result_is_explained_and_skips_calls_with_effects(office):
    tests = ["a.js > prepares", "a.py::pays_and_credits", "a.py::hands_over"]
    office.run([*RACE, "--chaos-budget=3600"], tests, repeats=False)
    assert "chaos execution 1 exited with status 4, and pytest left no result" in office.stderr
    assert "| ImportError: no plugin\n" in office.stderr, office.stderr
    assert (office.runs("a.py::pays_and_credits"), office.runs("a.js > prepares")) == (1, 1)
    [options] = office.values("a.py::hands_over", "options")
    assert 0 < float(re.search(r"--dynamodb-chaos-budget=(\S+)", options)[1]) <= 3600
    assert "allow-effects" not in options


def test_a_test_that_fails_only_in_the_handover_is_named(office):
    told = {"problems": ["a worker died"], "failures": {"a.py::other": "KeyError"}}
    result = json.dumps(
        {"version": RELEASE, "findings": [], "mocking": [], "coverage": {"skipped": {}}, **told}
    )
    flags = [*RACE, "--chaos-allow-effects", "--chaos-runs=2"]
    office.run(flags, ["a.py::fails", "a.py::hands_over"], repeats=False, RESULT=result)
    named = (
        "2 tests failed only there:\ntrinamo:       a.py::hands_over\ntrinamo:       a.py::other: KeyError\n"
    )
    assert named in office.stderr, office.stderr
    assert "error: a worker died" in office.stderr
    assert "--dynamodb-chaos-allow-effects" in office.values("a.py::hands_over", "options")[0]


def test_a_failed_handover_of_mocked_tests_is_not_blamed_on_an_endpoint(office):
    (office.folder / "test_office.py").write_text(
        "import os, sys; sys.exit('no plugin' if 'TRINAMO_HANDOVER' in os.environ else 0)"
    )
    office.run(RACE, ["pytest"], repeats=False)
    assert (office.status, "| no plugin\n" in office.stderr) == (1, True), office.stderr
    assert "endpoint" not in office.stderr


@pytest.mark.parametrize("others", [[], ["a.py::fails"]])
def test_an_error_in_chaos_comes_with_the_summary_and_the_ordinary_status(office, others):
    result = json.dumps({"version": RELEASE})
    office.run([*RACE, "--html=report.html"], [*others, "a.py::hands_over"], repeats=False, RESULT=result)
    assert office.status == 1
    assert ("error: the command exited with status 1" in office.stderr) == bool(others)
    assert "error: chaos itself failed; please report this: KeyError('findings') at" in office.stderr
    assert "trinamo: no verdict" in office.stderr, office.stderr
    assert (office.folder / "report.html").exists()
