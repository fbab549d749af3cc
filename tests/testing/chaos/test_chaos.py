"""`pytest --dynamodb-chaos` reports exactly the faulty code, with the cause and the line."""

import re
import shlex
import shutil
from pathlib import Path

import pytest

from testing.chaos.chaos_project import FILES
from testing.chaos.chaos_runs import run
from testing.fresh_project import pytest_run, write
from trinamo.bugs.chaos.kinds import RACE
from trinamo.bugs.chaos.rules import KINDS
from trinamo.faults.behaviors import RequestBehavior

pytestmark = pytest.mark.slow

DOCS = Path(__file__).resolve().parents[3] / "docs"
PLANTED = {
    "test_a_copy_is_reserved": ("race", "reserve", "update_item("),
    "test_a_member_sees_all_loans": ("short_pages", "loans_of", "loans.query("),
    "test_overdue_loans_are_found": ("empty_pages", "overdue", "loans.scan("),
    "test_new_books_are_stored": ("unprocessed_items", "add_books", "batch_write_item("),
    "test_titles_are_looked_up": ("unprocessed_keys", "titles", "batch_get_item("),
    "test_a_member_is_renamed": ("stale_reads", "rename", "get_item("),
    "test_an_address_has_one_member": ("index_lag", "join", "members.query("),
    "test_a_member_moves": ("replica_lag", "move", "get_item("),
    "test_loans_are_counted": ("duplicate_records", "count_loans", "update_item("),
    "test_fees_add_up": ("lost_answer", "charge", "update_item("),
    "test_members_are_known": ("throttle", "is_member", "except ClientError"),
    "test_a_copy_is_lent_once": ("transaction_conflict", "lend", "except db.meta"),
}


@pytest.fixture(scope="module")
def examples(tmp_path_factory):
    folder = shutil.copytree(
        DOCS / "examples",
        tmp_path_factory.mktemp("chaos") / "examples",
        ignore=shutil.ignore_patterns("test_least_policy.py"),
    )
    return run(folder, "--dynamodb-chaos", "-W", "ignore")


@pytest.fixture(
    scope="module", params=["0", pytest.param("2", marks=pytest.mark.soak)], ids=["alone", "xdist"]
)
def project(tmp_path_factory, request):
    """Sleeps of an hour in it would end the run, unless they are skipped."""
    folder = tmp_path_factory.mktemp("chaos")
    write(folder, FILES)
    return run(folder, "--dynamodb-chaos", "--dynamodb-usage", "-n", request.param, "--dist", "loadfile")


def test_of_all_examples_exactly_the_faulty_library_fails(examples):
    confirmed = PLANTED.keys() - {"test_a_member_sees_all_loans"}  # an unread page is advice
    assert examples.failed == {f"{name}[faulty]" for name in confirmed}, examples.output
    assert {each.path for each in examples.findings if each.confirmed} == {"library_faulty.py"}
    assert "library_fixed.py" not in {each.path for each in examples.findings}
    assert len(examples.tests) >= 40


@pytest.mark.parametrize("test", PLANTED)
def test_a_planted_bug_is_reported_with_its_cause_and_line(examples, test):
    behaviour, function, code = PLANTED[test]
    (found,) = (each for each in examples.of(f"{test}[faulty]") if each.kinds[0] == behaviour)
    assert found.function == function
    assert code in found.code
    explanation, text = KINDS[behaviour], " ".join(found.text.split())
    assert explanation.why in text
    assert explanation.fix in text


def test_every_behaviour_has_a_planted_bug():
    assert {behaviour for behaviour, *_ in PLANTED.values()} == {*RequestBehavior, RACE}


def test_a_page_shows_a_real_report(examples):
    shown = re.search(r"shortened -->\n```text\n(.*?)```", (DOCS / "bugs/chaos.md").read_text(), re.DOTALL)[1]
    alone = run(examples.folder, "test_library.py::test_a_copy_is_reserved[faulty]", "--dynamodb-chaos")
    settings = (
        f"-o trio_mode=true -o trio_mode=false --rootdir={examples.folder} -p no:cacheprovider"  # of `run`
    )
    shown = shown.replace("--dynamodb-chaos-only", f"{settings} --dynamodb-chaos-only")
    assert set(shown.splitlines()) <= set(alone.output.splitlines()), alone.output


def test_the_page_shows_the_code_that_is_tested():
    blocks = dict(
        re.findall(
            r"<!-- example: (\w+) -->\n```python\n(.*?)```",
            (DOCS / "reference/rules.md").read_text(),
            re.DOTALL,
        )
    )
    assert blocks.keys() == {function for _, function, _ in PLANTED.values()}
    for block in blocks.values():
        for kind, code in zip(("faulty", "fixed"), block.split("\n\n\n"), strict=True):
            assert code.partition("\n")[2] in (DOCS / f"examples/library_{kind}.py").read_text()


def test_the_command_of_a_report_repeats_its_finding(examples):
    found = next(each for each in examples.findings if each.kinds[0] == "index_lag")
    command = shlex.split(re.search(r"repeat: +pytest (.*)", found.text)[1])
    assert [each.code for each in run(examples.folder, *command).findings] == [found.code]


def test_a_number_disturbs_the_one_ordinary_run(examples):
    test = "test_library.py::test_an_address_has_one_member[faulty]"
    again = run(examples.folder, test, "--dynamodb-chaos-only=index_lag:2")
    assert "DID NOT RAISE" in again.output
    assert [each.function for each in again.findings] == ["join"]


def is_confirmed_as(found, kind):
    """Advice may be listed under a confirmed bug of another kind at its line."""
    return f"The outcome is wrong when {KINDS[kind].event}" in " ".join(found.text.split())


def test_faulty_code_is_found_with_any_client_and_kind_of_test(project):
    broken_loops = "test_short_pages_beyond_the_second", "test_short_pages_in_a_loop_that_would_never_end"
    for test in re.findall(r"def (test_\w+)", FILES["test_faulty.py"]):
        # An unread page is advice, and items that the code has read may be kept.
        is_unread = test.startswith("test_short_pages") and test not in broken_loops
        is_certain = not is_unread and test != "test_unprocessed_items_that_are_only_logged"
        assert any(
            test.startswith(f"test_{kind}")
            and each.code.endswith(f"# {kind}")
            and is_confirmed_as(each, kind) == is_certain
            for each in project.of(test)
            for kind in each.kinds
        ), f"{test}\n{project.output}"


def test_correct_code_raises_no_alarm(project):
    correct = [name for name in project.tests if f"def {name.partition('[')[0]}(" in FILES["test_correct.py"]]
    assert len(correct) >= 30
    assert not project.failed.intersection(correct), project.output
    assert not [each for name in correct for each in project.of(name) if each.confirmed], project.output


def test_the_summary_says_which_tests_have_no_verdict(project):
    assert "skipped 1 test: exempt by a marker\n" in project.output
    assert "skipped 1 test: the test injects faults itself\n" in project.output
    assert "skipped 3 tests: chaos could not restore the state that the test began with\n" in project.output
    assert "    test_correct.py::test_that_is_not_repeatable[once]\n" in project.output


@pytest.mark.parametrize(
    ("arguments", "mark", "error"),
    [
        (
            ["--dynamodb-chaos-only=stale"],
            "exempt=True",
            "'stale' is not a behavior; the behaviors are short_pages, ",
        ),
        (["--dynamodb-chaos-budget=5"], "exempt=True", "--dynamodb-chaos-budget needs --dynamodb-chaos"),
        (["--dynamodb-chaos", "--dynamodb-chaos-budget=-1"], "exempt=True", "seconds of at least 0, not -1"),
        (["--dynamodb-chaos"], "allow_effects='yes'", "the marker dynamodb_chaos takes accept="),
        (["--dynamodb-chaos"], "'throttle'", "test_a.py::test_a: the marker dynamodb_chaos takes accept="),
    ],
)
def test_a_wrong_option_or_mark_is_refused_in_one_line(tmp_path, arguments, mark, error):
    write(tmp_path, {"test_a.py": f"import pytest\n@pytest.mark.dynamodb_chaos({mark})\ndef test_a(): ..."})
    assert error in pytest_run(tmp_path, *arguments)
