"""A finding has the `fix:` that fits it. Code that follows it literally gets no further finding, keeps its results, and works under load.

`fixes_project/` has faulty functions, each with a fixed version for every alternative that its fix offers.
If you change the text of a fix, change those versions too.
"""

import re
import shutil
from pathlib import Path

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import pytest_run
from trinamo.bugs.chaos import remedies
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.findings import fixes

pytestmark = pytest.mark.slow

PROJECT = Path(__file__).parent / "fixes_project"
FIXED = "fixed"
FITTING = {
    "withdraw": fixes.NUMBER,
    "spend": fixes.OPTIMISTIC_LOCK,
    "double": fixes.OPTIMISTIC_LOCK,
    "tag_and_reward": fixes.OPTIMISTIC_LOCK,
    "issue_receipt": fixes.NEW_VALUE,
    "add_label": fixes.IN_PLACE,
    "remove_label": fixes.IN_PLACE,
    "comment": fixes.NUMBER,
    "rate": fixes.IN_PLACE,
    "retitle": fixes.IN_PLACE,
    "pin": fixes.CHECK,
    "register": fixes.CHECK,
    "take_lease": fixes.CHECK,
    "earn": fixes.NUMBER,
    "attend": fixes.IN_PLACE,
    "redeem": fixes.CHECK,
    "assign": fixes.OPTIMISTIC_LOCK,
    "tally_under_a_lock": fixes.TAKE_LOCK,
    "enroll": fixes.INDEX_AS_GUARD,
    "book_room": fixes.VERSION_OF_RANGE,
    "award": fixes.NUMBER,
    "set_theme": fixes.READ_CONSISTENTLY,
    "sign_up": fixes.INDEX_AS_GUARD,
    "invite": fixes.INDEX_AS_GUARD,
    "welcome": fixes.OPTIMISTIC_LOCK,
    "subscribe": fixes.READ_THE_TABLE,
    "deposit": fixes.APPLY_ONCE,
    "view": fixes.APPLY_ONCE,
    "debit": fixes.APPLY_ONCE,
    "admit": fixes.APPLY_ONCE,
    "top_up": fixes.NEW_VALUE,
    "number_invoice": fixes.NEW_VALUE,
    "draw_ticket": fixes.NEW_VALUE,
    "log_hours": fixes.KEEP_THE_CONDITION,
    "refund": fixes.ONE_TOKEN,
    "credit": fixes.SAME_TOKEN,
    "amend": fixes.VERSION_WITH_DATA,
    "run_job": fixes.REQUEST_ID,
    "count_sales": fixes.MARK_THE_RECORD,
    "audit_sales": fixes.KEY_FROM_RECORD,
    "found_team": fixes.ALL_OR_NOTHING,
    "create_shop": fixes.CREATE_OR_UPDATE,
    "create_blog": fixes.CREATE_IN_TRANSACTION,
    "pay": fixes.RETRY_CONFLICTS,
    "like": fixes.RETRY_THE_COUNTER,
}
"""The fix of each faulty function that has a race, is retried, or stops halfway."""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    folder = shutil.copytree(PROJECT, tmp_path_factory.mktemp("fixes") / "project")
    shutil.copy(PROJECT.parents[3] / "docs/recipes/transact.py", folder)
    shutil.copy(PROJECT.parent / "load.py", folder)
    return folder


@pytest.fixture(scope="module")
def runs(folder):
    """The template has roles only for the handlers, so the other functions run without it."""
    selections = [("-k", "not deployed", "-o", "dynamodb_deployment=none"), ("-k", "deployed")]
    return [
        run(folder, "--trinamo", "--dynamodb-chaos", *selection, AWS_DEFAULT_REGION="us-east-1")
        for selection in selections
    ]


@pytest.fixture(scope="module")
def found(runs):
    """Map each test to the kinds of its findings. SARIF spells one kind with a hyphen."""
    return {
        test: {kind.replace("-", "_") for finding in result.of(test) for kind in finding.kinds}
        for result in runs
        for test in result.tests
    }


def expected(test):
    """Return the start of a test's ID, which is a kind or `FIXED`."""
    return re.search(r"\[(\w+)", test)[1]


def test_each_faulty_function_gets_its_kind(found):
    missed = {test: kinds for test, kinds in found.items() if expected(test) not in {FIXED, *kinds}}
    assert missed == {}


def test_no_fixed_function_gets_a_finding(found):
    assert {test: kinds for test, kinds in found.items() if expected(test) == FIXED and kinds} == {}


def test_every_kind_has_a_faulty_function_and_a_fixed_one(found):
    with_fix = {test.partition("[")[0] for test in found if expected(test) == FIXED}
    assert {expected(test) for test in found if test.partition("[")[0] in with_fix} == {FIXED, *KINDS}


def test_chaos_examines_every_function(runs):
    """Otherwise a fixed function could get no finding only because it is broken or skipped."""
    for result in runs:
        confirmed = {test for finding in result.findings if finding.confirmed for test in finding.tests}
        assert result.failed <= confirmed, result.output
        assert f"chaos examined {len(result.tests)} tests" in result.output
        assert not re.search(r"^  (did not|skipped) ", result.output, re.MULTILINE), result.output


def fixes_of(findings):
    texts = [" ".join(finding.text.split()) for finding in findings]
    return {re.search(r" fix: (.*?) more: ", text)[1] for text in texts}


def test_each_finding_has_the_fix_that_fits_it(runs):
    printed = {test.partition("-")[2].rstrip("]"): fixes_of(runs[0].of(test)) for test in runs[0].tests}
    assert {name: printed[name] for name, fix in FITTING.items() if fix not in printed[name]} == {}


def test_each_fix_that_chaos_can_choose_has_a_faulty_function():
    source = "".join(path.read_text() for path in Path(remedies.__file__).parent.glob("*.py"))
    chosen = {getattr(fixes, name) for name in re.findall(r"\bfixes\.([A-Z_]+)", source)}
    assert chosen - set(FITTING.values()) == {fixes.MESSAGES_LAST, fixes.RETRY}  # these are parts of fixes


def test_a_report_names_the_price_of_its_transactions_once(runs):
    assert runs[0].output.count("A transaction must retry conflicts") == 1
    assert "TransactionConflict" not in runs[1].output


def test_each_fixed_function_has_the_results_of_its_faulty_twin(folder):
    output = pytest_run(folder, "--trinamo", "-v", "-v", "same_results.py", AWS_DEFAULT_REGION="us-east-1")
    assert re.search(r"(?m)^=+ \d+ passed in ", output), output
    # The first has no fixed twin, and the second is meant to reject a call that it now accepts.
    assert FITTING.keys() - set(re.findall(r"\[(\w+)-\w+\] PASSED", output)) == {
        "tag_and_reward",
        "create_blog",
    }


@pytest.mark.soak
def test_eight_callers_can_use_each_fixed_function_at_once(folder, runs):
    output = pytest_run(folder, "--trinamo", "-v", "-v", "under_load.py", AWS_DEFAULT_REGION="us-east-1")
    assert re.search(r"(?m)^=+ \d+ passed in ", output), output

    tests = [re.fullmatch(r"(\w+)\[(\w+)-?(\w*)\]", test).groups() for test in runs[0].tests]
    only_read = {"set_theme", "subscribe"}
    of_remedies = {name for name, _, function in tests if function in FITTING.keys() - only_read}
    fixed = {function for name, kind, function in tests if name in of_remedies and kind == FIXED}
    # This function only assigns a value, so it has no invariant.
    assert fixed - set(re.findall(r"\[(\w+)\] PASSED", output)) == {"create_or_update_shop"}
