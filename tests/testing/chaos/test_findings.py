"""Under pytest, a line of code has one finding and one failed test, which SARIF and a baseline know too."""

import json
import re
import shlex

import pytest

from testing.fresh_project import python_run, write

pytestmark = pytest.mark.slow

BANK = """\
import boto3

def _add(account, cents):
    boto3.client("dynamodb").update_item(
        TableName="accounts", Key={"id": {"S": account}},
        UpdateExpression="ADD cents :n", ExpressionAttributeValues={":n": {"N": str(cents)}},
    )

def deposit(account):
    _add(account, 5)

def reward(account):
    _add(account, 5)
"""
FEE = """
def fee(account):
    boto3.client("dynamodb").update_item(
        TableName="accounts", Key={"id": {"S": account}},
        UpdateExpression="ADD cents :n", ExpressionAttributeValues={":n": {"N": "5"}},
    )
"""
TESTS = """
import boto3, pytest, bank, tables

pytestmark = pytest.mark.dynamodb(tables=[tables.table("accounts")])

@pytest.mark.parametrize("name", [name for name in ("deposit", "reward", "fee") if hasattr(bank, name)])
def test_add(name):
    getattr(bank, name)("ada")
    assert boto3.client("dynamodb").scan(TableName="accounts")["Items"][0]["cents"] == {"N": "5"}

def test_without_the_code():
    boto3.client("dynamodb").put_item(TableName="accounts", Item={"id": {"S": "ada"}})
"""
BOTH = "--dynamodb-chaos", "--dynamodb-advice"


def run(folder, *arguments):
    """Return the exit status and the output."""
    start = "import pytest; print('status', int(pytest.main()))"
    options = "-q", "-p", "no:cacheprovider", "-p", "no:hypothesispytest", "--rootdir", str(folder)
    output = python_run(folder, "-B", "-c", start, *options, *arguments)
    return int(re.search(r"^status (\d)$", output, re.MULTILINE)[1]), output


@pytest.fixture
def project(tmp_path):
    write(tmp_path, {"bank.py": BANK, "test_bank.py": TESTS})
    return tmp_path


def test_workers_that_find_the_same_line_fail_one_test(project):
    # With --dist=each, both workers run every test.
    status, output = run(project, *BOTH, "--dist=each", "--tx=2*popen", "--dynamodb-sarif=out/found.sarif")
    assert status == 1
    assert "1 failed, 5 passed" in output, output
    assert "1 finding: 1 confirmed, 0 advice\n" in output
    assert re.search(r"^FAILED .* - lost_answer at bank.py:4$", output, re.MULTILINE)
    assert "chaos examined 2 tests, " in output
    assert "  did not examine 1 test (-vv says which and why)\n" in output
    [result] = json.loads((project / "out/found.sarif").read_text())["runs"][0]["results"]
    assert (result["level"], result["properties"]["otherKinds"]) == ("error", ["applied-twice"])
    assert len(result["properties"]["tests"]) == 2
    assert {each["physicalLocation"]["region"]["startLine"] for each in result["locations"]} == {4, 10, 13}


def test_after_lines_have_moved_a_baseline_lets_only_the_new_bug_fail(project):
    status, output = run(project, *BOTH, "--dynamodb-baseline=known.json", "--dynamodb-update-baseline")
    assert status == 0, output
    (project / "bank.py").write_text(f'"""The bank."""\n\n{BANK}{FEE}')
    status, output = run(project, *BOTH, "--dynamodb-baseline=known.json")
    assert (status, re.findall(r"^FAILED (\S+)", output, re.MULTILINE)) == (
        1,
        ["test_bank.py::test_add[fee]"],
    )
    assert "1 finding: 1 confirmed, 0 advice; the baseline hides 1 finding\n" in output


def test_the_verb_of_a_fault_names_the_same_behavior(project):
    (project / "bank.py").write_text(
        BANK + FEE.replace("update_item(", "update_item(  # chaos: accept fail_after")
    )
    _, output = run(project, "--dynamodb-advice", "--dynamodb-chaos-only=fail_after")
    assert re.findall(r"^(\S+): (?:confirmed|advice): .*\[(.*)\]$", output, re.MULTILINE) == [
        ("bank.py:4", "lost_answer")
    ], output


def test_a_run_that_examined_nothing_fails_and_keeps_the_baseline(project):
    update = "--dynamodb-baseline=known.json", "--dynamodb-update-baseline"
    status, output = run(project, *BOTH, *update, "-k", "without_the_code")
    assert (status, (project / "known.json").exists()) == (1, False)
    assert "1 passed" in output
    assert "error: --dynamodb-chaos examined no test" in output
    assert "error: --dynamodb-advice examined no test" in output


def test_on_request_only_advice_outside_the_baseline_fails_the_run(project):
    flags = "--dynamodb-advice", "--dynamodb-fail-on-advice", "--dynamodb-baseline=known.json"
    assert run(project, *flags, "--dynamodb-update-baseline")[0] == 0
    assert run(project, *flags)[0] == 0
    (project / "bank.py").write_text(BANK + FEE)
    status, output = run(project, *flags)
    assert (status, "error: this run fails for its advice" in output) == (1, True), output
    hint = "fails this run only with --dynamodb-fail-on-advice"
    assert hint not in output
    status, output = run(project, flags[0], flags[2])
    assert (status, hint in output) == (0, True), output
    status, output = run(project, flags[0], flags[2], "--dynamodb-update-baseline")
    assert (status, hint in output) == (0, False), output


def test_the_repeat_command_of_a_moto_suite_shows_the_finding_again(project):
    setup = """
import moto

@pytest.fixture(autouse=True)
def accounts(monkeypatch):
    monkeypatch.setenv("AWS_DEFAULT_REGION", "us-east-1")
    with moto.mock_aws():
        boto3.client("dynamodb").create_table(**tables.table("accounts"))
        yield
"""
    (project / "test_bank.py").write_text(re.sub("pytestmark = .*", setup, TESTS))
    # In a project that uses Trinamo, chaos does not imply --trinamo.
    (project / "conftest.py").write_text("import trinamo.testing\n")
    _, output = run(project, "--trinamo", "--dynamodb-chaos")
    status, again = run(project, *shlex.split(re.search(r"repeat: +pytest (.*)", output)[1]))
    assert (status, "[lost_answer]" in again) == (1, True), again


def test_the_repeat_command_works_in_the_folder_of_the_run(tmp_path):
    write(tmp_path, {"pytest.ini": "[pytest]", "api/bank.py": BANK, "api/test_bank.py": TESTS})
    write(tmp_path / "api", {})
    output = python_run(tmp_path / "api", "-m", "pytest", "--dynamodb-chaos-only=lost_answer")
    command = shlex.split(re.search(r"repeat: +(.*)", output)[1])
    assert "[lost_answer]" in python_run(tmp_path / "api", "-m", *command)


def test_a_baseline_is_recorded_in_one_process(project):
    flags = "--dynamodb-chaos", "--dynamodb-baseline=known.json", "--dynamodb-update-baseline"
    (project / "test_alone.py").write_text("def test_alone(worker_id): assert worker_id == 'master'")
    status, output = run(project, *flags, "-n2")
    assert (status, "ran without pytest-xdist" in output) == (0, True), output
    assert len(json.loads((project / "known.json").read_text())["findings"]) == 2


@pytest.mark.parametrize(("flags", "shown"), [((), 6), (("--dynamodb-fail-on-advice",), 8), (("-vv",), 8)])
def test_the_terminal_shows_all_advice_that_fails_the_run(project, flags, shown):
    fees = "".join(FEE.replace("def fee", f"def fee{number}") for number in range(7))
    (project / "bank.py").write_text(BANK + fees)
    names = ", ".join(f'"fee{number}"' for number in range(7))
    (project / "test_bank.py").write_text(TESTS.replace('"fee"', names))
    _, output = run(project, "--dynamodb-advice", *flags)
    assert len(re.findall(r"^bank.py:\d+: advice", output, re.MULTILINE)) == shown, output
    assert ("Advice in short (-vv or --dynamodb-html=FILE shows more):" in output) == (not flags)
    assert "8 findings: 0 confirmed, 8 advice" in output


def test_a_failed_test_names_the_line_of_the_report_although_a_later_finding_has_moved_it(project):
    bank = BANK.replace("cents):", 'cents, update="ADD cents :n"):').replace('n="ADD cents :n"', "n=update")
    bank += '\ndef fee(account):\n    _add(account, 5, "ADD cents :n, fees :n")\n'
    (project / "bank.py").write_text(bank)
    _, output = run(project, "--dynamodb-chaos-only=lost_answer", "-k", "deposit or fee")
    for line in r"^(\S+): confirmed", r"^lost_answer at (\S+): ", r"^FAILED .* at (\S+)$":
        assert sorted(re.findall(line, output, re.MULTILINE)) == ["bank.py:10", "bank.py:16"], output
