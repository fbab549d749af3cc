"""`trinamo run --chaos` repeats only what it can undo, and keeps to its time budget."""

import re

import pytest

from cli.run.office_project import Office
from cli.run.test_chaos import Project, reported

pytestmark = pytest.mark.slow

TESTS = "prepares", "pays", "pays_and_credits", "with docker > looks", "takes", "lists", "ships", "audits"
ONLY = "--chaos-only=race,lost_answer,short_pages"


@pytest.fixture(scope="module")
def repeated(tmp_path_factory):
    return Office(tmp_path_factory.mktemp("repeated")).run([ONLY], TESTS, repeats=True)


@pytest.fixture(scope="module")
def rerun(tmp_path_factory):
    return Office(tmp_path_factory.mktemp("rerun")).run([ONLY], TESTS, repeats=False)


@pytest.fixture(scope="module")
def staged(tmp_path_factory):
    return Office(tmp_path_factory.mktemp("staged")).run([ONLY, "--chaos-budget=3600"], TESTS, repeats=True)


@pytest.fixture(params=["repeated", "rerun", "staged"])
def any_run(request):
    return request.getfixturevalue(request.param)


def kinds(office):
    return {kind for _, kind in reported(office)}


def test_a_test_with_an_effect_and_nothing_else_to_examine_runs_once(any_run):
    assert (any_run.runs("prepares"), any_run.runs("pays")) == (1, 1)
    assert "race" in kinds(any_run), any_run.stderr
    assert "cannot see side effects" not in any_run.stderr


def test_the_summary_names_each_skipped_call_but_no_test_without_requests(any_run):
    calls = re.findall(r"pay \(line \d+\) connects to bank:443 at app.py:1\n", any_run.stderr)
    assert len(calls) == 2, any_run.stderr
    assert "with docker starts docker at app.py:1\n" in any_run.stderr
    assert "settings.json" not in any_run.stderr
    assert not re.search(r"exited with|failed only|error in chaos|error:", any_run.stderr)


def test_an_effect_on_a_new_path_is_stopped_and_named(any_run):
    assert any_run.values("lists", "stopped")
    assert not any_run.values("lists", "effect")
    assert re.search(r"orders \(line \d+\) starts sendmail", any_run.stderr), any_run.stderr


def test_allowed_effects_are_repeated_but_never_with_made_up_items(any_run):
    shipped = any_run.values("ships", "effect")
    assert (set(shipped), len(shipped) > 2) == ({"ships a", "ships b"}, True)
    assert not any_run.values("ships", "stopped"), "a known effect gets no made-up input at all"
    assert any_run.values("audits", "stopped")
    assert not any_run.values("audits", "effect")
    assert "the check needs made-up input" in any_run.stderr
    assert "auditor" not in any_run.stderr


def test_a_test_with_effects_runs_once_more_for_its_other_calls(repeated, staged):
    for each in repeated, staged:
        assert (each.runs("pays_and_credits"), each.runs("with docker > looks")) == (2, 2)
        assert {name for name, _ in each.values("pays_and_credits", "repeat")} == {"credit"}
        assert kinds(each) == {"race", "lost_answer"}, each.stderr


def test_a_test_with_effects_is_never_rerun_as_a_whole(rerun):
    assert (rerun.runs("pays_and_credits"), rerun.runs("with docker > looks")) == (1, 1)


def test_a_rerun_that_was_stopped_is_the_last_of_its_test_and_gives_no_verdict(rerun):
    assert [kind for _, test, kind, _ in rerun.log if test == "lists"][-1] == "stopped"
    assert len(rerun.values("lists", "stopped")) == 1
    assert "flaky" not in rerun.stderr.partition("finding")[2]
    assert not re.search(r"tests: +(lists|audits)", rerun.stderr), rerun.stderr


def test_a_budget_tries_races_on_all_calls_before_other_behaviors(staged):
    repeats = [(run, test, value) for run, test, kind, value in staged.log if kind == "repeat"]
    [first] = {run for run, _, value in repeats if value == ["take", "B"]}
    [second] = {run for run, test, kind, _ in staged.log if (test, kind) == ("lists", "stopped")}
    assert list(dict.fromkeys(run for run, _, _ in repeats)) == [first, second]
    assert "time budget" not in staged.stderr
    assert "--chaos-budget" not in staged.stderr, "the command of a finding must not run out of time"


def test_a_budget_orders_the_reruns_of_all_tests(tmp_path):
    flags = [ONLY, "--chaos-budget=3600", "--chaos-runs=10"]
    result = Project(tmp_path).chaos("test_credit", "test_take", flags=flags, tells="header")
    assert kinds(result) == {"race"}, result.stderr
    assert re.search(r"no executions were left.*lost_answer for UpdateItem", result.stderr, re.DOTALL)
    [warning] = [line for line in result.stderr.splitlines() if "cannot see side effects" in line]
    assert "up to 10 more times, with all their side effects and with made-up items" in warning
    assert f"{warning}\ntrinamo: chaos execution 1:" in result.stderr


@pytest.mark.parametrize("repeats", [True, False])
def test_a_budget_that_has_ended_lists_what_is_left_and_fails_no_run(tmp_path, repeats):
    office = Office(tmp_path).run([ONLY, "--chaos-budget=1e-9"], ["takes"], repeats=repeats)
    assert (office.status, office.runs("takes")) == (0, 1), office.stderr
    assert re.search("before all calls were tried for: .*lost_answer, race, short_pages", office.stderr)
    assert "did not examine 2 request sites: the time budget ended" in office.stderr


def test_a_run_that_skips_everything_for_safety_passes(tmp_path):
    office = Office(tmp_path).run(["--chaos"], ["pays"], repeats=True, TRINAMO_ALLOW_EFFECTS="1")
    assert (office.status, office.runs("pays")) == (0, 1), office.stderr
    assert "did not repeat 1 call with side effects" in office.stderr


def test_the_flag_allows_effects(tmp_path):
    office = Office(tmp_path).run(["--chaos-allow-effects"], ["pays"], repeats=True)
    assert len(office.values("pays", "effect")) > 2
    assert "did not repeat" not in office.stderr
