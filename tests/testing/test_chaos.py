"""`pytest --dynamodb-chaos` fails exactly the tests of faulty code, each with its cause and line."""

import re
import shlex
import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest

from testing.chaos_project import FILES
from testing.fresh_project import pytest_run, write
from trinamo.server.layers.chaos.behaviours import EXPLANATIONS, Behaviour

pytestmark = pytest.mark.slow

DOCS = Path(__file__).resolve().parents[2] / "docs"
PLANTED = {
    "test_a_member_sees_all_loans": ("short_pages", "loans_of", "loans.query("),
    "test_overdue_loans_are_found": ("empty_pages", "overdue", "loans.scan("),
    "test_new_books_are_stored": ("unprocessed_items", "add_books", "batch_write_item("),
    "test_titles_are_looked_up": ("unprocessed_keys", "titles", "batch_get_item("),
    "test_a_member_is_renamed": ("stale_reads", "rename", "get_item("),
    "test_an_address_has_one_member": ("index_lag", "join", "members.query("),
    "test_a_member_moves": ("replica_lag", "move", "get_item("),
    "test_loans_are_counted": ("duplicate_records", "count_loans", "update_item("),
    "test_fees_add_up": ("lost_answer", "charge", "update_item("),
    "test_members_are_known": ("throttle", "is_member", "get_item("),
    "test_a_copy_is_lent_once": ("transaction_conflict", "lend", "transact_write_items("),
}
BLAME = re.compile(r"DynamoDB chaos: (\w+).*?\n\n(\S+):(\d+): in (\w+)\n", re.DOTALL)


def run(folder, *arguments):
    """Return the output, and the text of each test's failure, which is None if it has passed."""
    output = pytest_run(folder, "-o", "trio_mode=false", "--junitxml=junit.xml", *arguments)
    cases = ElementTree.parse(folder / "junit.xml").iter("testcase")
    problems = {
        case.get("name"): [each.text for each in case if each.tag in ("failure", "error")] for case in cases
    }
    return output, {name: "\n".join(texts) or None for name, texts in problems.items()}


def blamed(folder, failure):
    behaviour, path, number, function = BLAME.search(failure).groups()
    return behaviour, function, (folder / path).read_text().splitlines()[int(number) - 1]


@pytest.fixture(scope="module")
def examples(tmp_path_factory):
    folder = shutil.copytree(
        DOCS / "examples",
        tmp_path_factory.mktemp("chaos") / "examples",
        ignore=shutil.ignore_patterns("test_least_policy.py"),
    )
    return folder, *run(folder, "--dynamodb-chaos", "-W", "ignore")


@pytest.fixture(
    scope="module", params=["0", pytest.param("2", marks=pytest.mark.soak)], ids=["alone", "xdist"]
)
def project(tmp_path_factory, request):
    """Sleeps of an hour in it would end the run, unless they are skipped."""
    folder = tmp_path_factory.mktemp("chaos")
    write(folder, FILES)
    return folder, *run(
        folder, "--dynamodb-chaos", "--dynamodb-usage", "-n", request.param, "--dist", "loadfile"
    )


def test_of_all_examples_exactly_the_faulty_library_fails(examples):
    _, output, failures = examples
    assert {name for name in failures if failures[name]} == {f"{name}[faulty]" for name in PLANTED}, output
    assert len(failures) >= 40


@pytest.mark.parametrize("test", PLANTED)
def test_a_planted_bug_is_reported_with_its_cause_and_line(examples, test):
    folder, _, failures = examples
    failure = failures[f"{test}[faulty]"]
    behaviour, function, line = blamed(folder, failure)
    assert (behaviour, function) == PLANTED[test][:2]
    assert PLANTED[test][2] in line
    explanation, text = EXPLANATIONS[Behaviour(behaviour)], " ".join(failure.split())
    assert explanation.why in text
    assert explanation.fix in text


def test_every_behaviour_has_a_planted_bug():
    assert {behaviour for behaviour, *_ in PLANTED.values()} == set(Behaviour)


def test_the_readme_shows_a_real_report(examples):
    shown = re.search(
        r"shortened -->\n```text\n(.*?)```", (DOCS.parent / "README.md").read_text(), re.DOTALL
    )[1]
    assert set(shown.splitlines()) <= set(examples[2]["test_an_address_has_one_member[faulty]"].splitlines())


def test_the_page_shows_the_code_that_is_tested():
    blocks = dict(
        re.findall(
            r"<!-- example: (\w+) -->\n```python\n(.*?)```", (DOCS / "chaos.md").read_text(), re.DOTALL
        )
    )
    assert blocks.keys() == {function for _, function, _ in PLANTED.values()}
    for block in blocks.values():
        for kind, code in zip(("faulty", "mended"), block.split("\n\n\n"), strict=True):
            assert code.removeprefix(f"# {kind}\n") in (DOCS / f"examples/library_{kind}.py").read_text()


def test_the_command_of_a_report_repeats_its_one_run(examples):
    folder, _, failures = examples
    failure = failures["test_an_address_has_one_member[faulty]"]
    output, again = run(folder, *shlex.split(re.search(r"repeat +pytest (.*)", failure)[1]))
    assert [blamed(folder, each) for each in again.values()] == [blamed(folder, failure)]
    assert "disturbed 1 test in 1 run:" in output


def test_faulty_code_is_found_with_any_client_and_kind_of_test(project):
    folder, output, failures = project
    tests = re.findall(r"def (test_\w+)", FILES["test_faulty.py"])
    for test in tests:
        assert failures[test], f"{test}\n{output}"
        behaviour, _, line = blamed(folder, failures[test])
        assert test.startswith(f"test_{behaviour}")
        assert line.endswith(f"# {behaviour}")


def test_correct_code_raises_no_alarm(project):
    _, output, failures = project
    correct = {
        name: text
        for name, text in failures.items()
        if f"def {name.partition('[')[0]}(" in FILES["test_correct.py"]
    }
    assert len(correct) >= 34
    assert not any(correct.values()), output


def test_the_summary_says_which_tests_have_no_verdict(project):
    _, output, _ = project
    assert "tests that are exempt: 1\n" in output
    assert "tests that inject faults themselves: 1\n" in output
    assert "tests that count requests with usage(): 1\n" in output
    assert "tests that continue with the data of other tests: 2\n" in output
    assert "so nothing is blamed: 3\n  test_correct.py::test_that_is_not_repeatable[once]\n" in output


@pytest.mark.parametrize(
    ("arguments", "mark", "error"),
    [
        (["--dynamodb-chaos-only=stale"], "exempt=True", "'stale' is no behaviour; these are short_pages, "),
        (["--dynamodb-chaos"], "'throttle'", "test_a.py::test_a: the mark dynamodb_chaos takes accept="),
    ],
)
def test_a_wrong_option_or_mark_is_refused_in_one_line(tmp_path, arguments, mark, error):
    write(tmp_path, {"test_a.py": f"import pytest\n@pytest.mark.dynamodb_chaos({mark})\ndef test_a(): ..."})
    assert error in pytest_run(tmp_path, *arguments)
