"""Whatever happens when chaos runs tests again, the run ends, and the results of the ordinary run stand."""

import json
import os
import re
import subprocess
import sys
from contextlib import suppress

import pytest

from testing.chaos.chaos_runs import copy_project, installed, run
from testing.fresh_project import pytest_run

pytestmark = pytest.mark.slow

BANK = {"bank.py": "bank.py", "test_bank.py": "bank_checks.py"}
PLUGINS = ["coverage==7.19.0", "pytest-cov==7.0.0", "pytest-timeout==2.4.0"]


@pytest.fixture
def bank(tmp_path):
    copy_project(tmp_path, BANK)
    return tmp_path


@pytest.fixture
def plugins(cache, monkeypatch):
    """They are not in the environment, because every run of pytest would load them."""
    folder = installed(cache, "plugins", PLUGINS)
    monkeypatch.setenv("PYTHONPATH", str(folder))


@pytest.fixture(scope="module")
def verdicts(tmp_path_factory):
    copy_project(folder := tmp_path_factory.mktemp("bank"), BANK)
    (folder / "precious").touch()
    return run(folder, "--dynamodb-chaos-only=race,empty_pages", "-k", "TestVerdicts")


def test_only_the_real_bugs_are_confirmed(verdicts):
    assert {each.function for each in verdicts.findings if each.confirmed} == {"close", "work"}, (
        verdicts.output
    )


def test_a_call_never_runs_without_its_patches(verdicts):
    assert (verdicts.folder / "precious").exists()
    assert "side effect" not in verdicts.output  # so it was not the guard that saved the file
    assert "B, a call of freeze" in verdicts.of("test_close")[0].text


@pytest.mark.parametrize("function", ["close_under_a_lock", "add_under_a_database_lock"])
def test_a_race_that_was_only_replayed_past_a_lock_is_advice(verdicts, function):
    (finding,) = (each for each in verdicts.findings if each.function == function)
    assert "a lock outside DynamoDB may prevent this" in " ".join(finding.text.split())


def test_a_call_whose_control_run_ends_differently_is_listed(bank):
    tests = (bank / "test_bank.py").read_text()
    # With a side effect in their fixture, the tests are not rerun as a whole.
    (bank / "test_bank.py").write_text(
        tests.replace("yield database", 'yield open("mark", "w").close() or database')
    )
    output = pytest_run(bank, "--dynamodb-chaos-only=empty_pages", "-k", "test_page")
    assert "did not examine 3 request sites: the call ends differently when it is repeated" in output, output
    assert "no verdict: chaos examined nothing" in output
    assert "so this run fails" not in output


def test_the_error_of_a_test_that_fails_only_when_it_runs_again_is_shown(verdicts):
    assert "test_passes_only_once: AssertionError: it has run before" in verdicts.output, verdicts.output
    assert "test_passes_only_once" not in verdicts.failed


def test_a_test_runs_again_without_what_later_tests_have_left_in_the_environment(bank):
    leaks = run(bank, "--dynamodb-chaos-only=race", "-k", "TestLeaks")
    assert [each.function for each in leaks.findings] == ["deposit"], leaks.output


def test_a_test_that_hangs_is_ended_and_pytest_timeout_does_not_end_the_process(bank, plugins):
    timeout = "--timeout=9", "--timeout-method=thread"  # less than chaos waits
    ends = run(bank, "--dynamodb-chaos-only=race,lost_answer", "-k", "TestEnds", *timeout)
    assert "test_semaphore: Failed: the test hangs" in ends.output, ends.output
    assert (sorted(ends.tests), ends.failed) == (["test_afterward", "test_semaphore"], {"test_afterward"})


def test_a_worker_that_dies_loses_no_result_and_fails_the_run(bank):
    death = run(bank, "--dynamodb-chaos", "-k", "TestDeath", "-n1")
    assert (sorted(death.tests), death.failed) == (["test_broken", "test_heartbeat"], {"test_broken"}), (
        death.output
    )
    assert (
        "error: the worker gw0 died while chaos was working in test_bank.py::TestDeath::test_heartbeat"
        in death.output
    )


@pytest.mark.parametrize("workers", ["-n0", pytest.param("-n1", marks=pytest.mark.soak)])
def test_an_exit_in_the_second_pass_does_not_hide_a_failure_or_its_findings(bank, workers):
    (bank / "conftest.py").write_text(
        "def pytest_unconfigure(config): print('status', config.ended.exitstatus)\ndef pytest_sessionstart(session): session.config.ended = session"
    )
    ended = run(bank, "--dynamodb-chaos-only=race", "-k", "TestExit", workers)
    assert re.search(r"status (1|ExitCode.TESTS_FAILED)\n", ended.output), ended.output
    assert "error: chaos stopped in test_bank.py::TestExit::test_exit: Exit('enough')" in ended.output
    assert (sorted(ended.tests), ended.failed) == (["test_exit", "test_failing"], {"test_failing"})
    assert [each.function for each in ended.findings] == ["deposit"]


@pytest.mark.parametrize("workers", ["-n0", pytest.param("-n1", marks=pytest.mark.soak)])
def test_coverage_warnings_and_junit_are_those_of_the_ordinary_run(bank, plugins, workers):
    (bank / ".coveragerc").write_text(
        "[run]\ndisable_warnings = no-sysmon-context\n"
    )  # no test reads contexts
    # With a trigger or in realistic mode, chaos reruns the whole test, which then takes its error path.
    flags = "--cov=bank", "--cov-context=test", "--cov-report=json", "-o", "dynamodb_mode=realistic", workers
    reports = run(bank, "--dynamodb-chaos-only=swallowed_error", "-k", "TestReports", *flags)
    assert "tried: swallowed_error" in reports.output, reports.output
    (tests,) = re.findall(
        r"((?:^test_bank.py.*\n)+).*UserWarning: the bank closes", reports.output, re.MULTILINE
    )
    assert tests.splitlines() == ["test_bank.py::TestReports::test_save"]
    lines = (bank / "bank.py").read_text().splitlines()
    covered = {
        lines[each - 1].strip()
        for each in json.loads((bank / "coverage.json").read_text())["files"]["bank.py"]["executed_lines"]
    }
    assert ("return True" in covered, "return False" in covered) == (True, False)
    assert (bank / "junit.xml").read_text().count('name="build"') == (
        workers == "-n0"
    )  # xdist passes none on


def test_a_budget_that_has_ended_lists_what_is_left_and_fails_nothing(bank):
    output = pytest_run(bank, "--dynamodb-chaos", "--dynamodb-chaos-budget=0", "-k", "test_afterward")
    assert "did not examine 2 request sites: the time budget ended" in output, output
    assert re.search("the time budget ended before all calls were tried for: .*race", output)
    assert "1 passed" in output
    assert "so this run fails" not in output


BUDGET_FOR_ONE_STAGE = """
def pytest_runtest_setup(item):
    # The budget ends when the first test begins its second stage, however fast the machine is.
    item.starts = getattr(item, "starts", 0) + 1
    if item.starts == 3:
        item.config.pluginmanager.get_plugin("trinamo-chaos")._second._suite.is_out_of_time = lambda: True
"""


def test_a_budget_tries_races_on_all_calls_before_anything_else(bank):
    (bank / "conftest.py").write_text(BUDGET_FOR_ONE_STAGE)
    limited = run(
        bank, "--dynamodb-chaos", "--dynamodb-chaos-budget=1000", "-k", "test_queue or test_afterward"
    )
    assert {each.function for each in limited.findings} == {"work", "deposit"}, limited.output
    assert "  tried: race\n" in limited.output
    (left,) = re.findall("were tried for: (.*)", limited.output)
    assert ("lost_answer" in left, "race" in left) == (True, False)


def test_a_budget_that_suffices_finds_the_same_as_none(bank):
    outputs = [
        run(bank, "--dynamodb-chaos", *flags, "-k", "test_queue or test_save").output
        for flags in ([], ["--dynamodb-chaos-budget=1000"])
    ]
    assert (
        len(
            {
                tuple(re.findall(r"^(?:bank.py:\d+: .*|  tried: .*|  did not .*)$", each, re.MULTILINE))
                for each in outputs
            }
        )
        == 1
    ), outputs
    assert "time budget" not in outputs[1]


def test_a_terminal_gets_a_progress_bar(bank):
    ours, theirs = os.openpty()
    command = (
        sys.executable,
        "-m",
        "pytest",
        "--dynamodb-chaos-only=race",
        "-k",
        "test_a_patch_that_has_ended",
    )
    variables = {"TERM": "xterm", "COLUMNS": "150", "HOME": str(bank), "AWS_EC2_METADATA_DISABLED": "true"}
    with (
        subprocess.Popen(command, cwd=bank, env=variables, stdout=theirs),
        open(ours, "rb", buffering=0) as terminal,
    ):
        os.close(theirs)
        shown = b""
        with suppress(OSError):  # the process has closed the terminal
            while chunk := terminal.read(4_096):
                shown += chunk
    assert "0 of 1 tests; test_bank.py::TestVerdicts::test_a_patch_that_has_ended" in shown.decode()


def test_a_replay_from_another_test_blames_no_correct_code(bank):
    replays = run(bank, "--dynamodb-chaos-only=race", "-k", "TestReplays")
    assert not [each for each in replays.findings if each.function == "appraise"], replays.output
    doubted = [
        each for each in replays.findings if "in which B read other values" in " ".join(each.text.split())
    ]
    assert doubted, replays.output
    assert not any(each.confirmed for each in doubted)
    assert "did not finish" not in replays.output  # a replay that does not fit is just left out
