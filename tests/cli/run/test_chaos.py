"""`trinamo run --chaos`, with the program in `shop/` as the command."""

import json
import os
import re
import shlex
import shutil
import sys
from pathlib import Path

import pytest

import warm

pytestmark = pytest.mark.slow

SHOP = Path(__file__).parent / "shop"
TABLE = {
    "TableName": "shop",
    "BillingMode": "PAY_PER_REQUEST",
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}],
    "AttributeDefinitions": [{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk", "email")],
    "GlobalSecondaryIndexes": [
        {
            "IndexName": "by-email",
            "KeySchema": [{"AttributeName": "email", "KeyType": "HASH"}],
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
    "TimeToLiveSpecification": {"AttributeName": "ends", "Enabled": True},
}
TEMPLATE = {"Resources": {"Shop": {"Type": "AWS::DynamoDB::Table", "Properties": TABLE}}}


class Project:
    def __init__(self, folder):
        self.folder = folder
        for source, name in (
            ("adapter", "adapter"),
            ("benign", "benign"),
            ("faulty", "shop"),
            ("suite", "test_shop"),
        ):
            shutil.copy(SHOP / f"{source}.py", folder / f"{name}.py")
        (folder / "shop.json").write_text(json.dumps(TEMPLATE))

    def fix(self):
        shutil.copy(SHOP / "fixed.py", self.folder / "shop.py")

    def chaos(self, *tests, flags=(), tells="sandboxes outcomes header"):
        command = [sys.executable, "-SB", "test_shop.py", *tests]
        return self.trinamo(
            "run", "-v", "--init", "shop.json", "--chaos", *flags, "--", *command, tells=tells
        )

    def trinamo(self, *arguments, tells="sandboxes outcomes header"):
        return warm.run(
            [Path(sys.executable).with_name("trinamo"), *arguments],
            cwd=self.folder,
            env=os.environ | {"ADAPTER": tells},
            capture_output=True,
            text=True,
            check=False,
        )


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def reported(result, level="confirmed"):
    return set(re.findall(rf"^(.+): {level}: .*\[(\w+)\]$", result.stderr, re.MULTILINE))


def all_advice(sarif):
    """The terminal shows only the best advice, so this reads the full report."""
    [run] = json.loads(sarif.read_text())["runs"]
    kinds = {rule["id"]: rule["name"] for rule in run["tool"]["driver"]["rules"]}
    advice = (each for each in run["results"] if each["level"] != "error")
    return {(place_of(each["locations"][0]), kinds[each["ruleId"]]) for each in advice}


def place_of(location):
    if tables := location.get("logicalLocations"):
        return f"table {tables[0]['name']}"
    physical = location["physicalLocation"]
    return f"{physical['artifactLocation']['uri']}:{physical['region']['startLine']}"


def marked(word):
    lines = enumerate((SHOP / "faulty.py").read_text().splitlines(), 1)
    return {
        (f"shop.py:{number}", found[1])
        for number, line in lines
        if (found := re.search(rf"# {word}: (\w+)", line))
    }


def test_every_bug_is_confirmed_once_at_its_line_and_correct_code_is_not(project):
    result = project.chaos(flags=["--sarif", "found.sarif"])
    assert reported(result) == marked("bug"), result.stderr
    assert marked("advice") | marked("result") <= all_advice(project.folder / "found.sarif")
    assert set() < reported(result, "advice") <= all_advice(project.folder / "found.sarif")
    assert result.returncode == 1
    assert "caller A" in (project.folder / "found.sarif").read_text()
    assert "failed" not in result.stdout, "the output of extra executions is hidden"
    assert int(re.search(r"in (\d+) extra executions", result.stderr)[1]) <= 25
    [run] = json.loads((project.folder / "found.sarif").read_text())["runs"]
    assert sum(each["level"] == "error" for each in run["results"]) == len(marked("bug"))


@pytest.mark.soak  # the faulty project's correct code must have no finding either
def test_the_fixed_twin_has_no_confirmed_finding(project):
    project.fix()
    result = project.chaos(flags=["--sarif", "found.sarif"])
    assert (result.returncode, reported(result)) == (0, set()), result.stderr
    # Its test of a session asserts nothing, so the check of the time stays unseen.
    advice = all_advice(project.folder / "found.sarif")
    assert {kind for place, kind in advice if "shop" in place} == {"expired_item"}
    assert "trinamo:   did not " not in result.stderr


def test_the_command_of_a_finding_repeats_only_that_finding(project):
    flags = ["--chaos-only=race,fail_after", "--advice", "--html", "all.html"]
    first = project.chaos("test_take", "test_credit", flags=flags)
    assert {kind for _, kind in reported(first)} == {"race", "lost_answer"}, first.stderr
    [command] = re.findall(r"repeat: +(.*--chaos-only race.*)", first.stderr)
    again = project.trinamo(*shlex.split(command)[1:])
    assert (again.returncode, reported(again)) == (1, {each for each in reported(first) if "race" in each})
    assert "1 finding: 1 confirmed" in again.stderr
    assert "lost_answer" in (project.folder / "all.html").read_text(), "the full report is kept"


@pytest.mark.parametrize("tells", ["sandboxes outcomes", pytest.param("sandboxes", marks=pytest.mark.soak)])
def test_without_the_header_the_test_and_the_request_are_named(project, tells):
    tests = "test_two_orders", "test_products", "test_sign_up", "test_take", "test_credit", "test_profile"
    result = project.chaos(*tests, tells=tells)
    kinds = {kind for _, kind in reported(result)}
    assert kinds == {"index_lag", "race", "lost_answer"}, result.stderr
    assert {kind for _, kind in reported(result, "advice")} == {"short_pages", "unprocessed_keys"}
    assert re.search(r'request: +Query \{"KeyCond.*?tests: +test_two_orders', result.stderr, re.DOTALL)
    assert result.returncode == 1
    project.fix()
    fixed = project.chaos(*tests, tells=tells)
    assert (fixed.returncode, reported(fixed)) == (0, set()), fixed.stderr


def test_without_the_header_a_finding_says_that_the_request_may_be_the_tests_own(project):
    tests, flags = ("test_own_requests", "test_two_orders"), ["--chaos-only=short_pages"]
    unknown = project.chaos(*tests, flags=flags, tells="sandboxes outcomes").stderr
    assert "2 findings: 0 confirmed, 2 advice" in unknown
    assert sorted(re.findall(r"\n  request: +(\w+)", unknown)) == ["Query", "Scan"]
    assert " ".join(unknown.split()).count("'Trinamo-Caller: test-code=1'") == 2
    marking = project.chaos(*tests, flags=flags, tells="sandboxes outcomes marks").stderr
    assert "1 finding: " in marking
    assert "test-code=1" not in marking


@pytest.mark.parametrize("test", ["counting", "resetting"])
def test_without_sandboxes_the_cluster_is_restored_and_the_exit_status_decides(project, test):
    result = project.chaos(test, flags=["--chaos-only=short_pages"], tells="")
    assert reported(result, "advice") == {("table shop", "short_pages")}, result.stderr


@pytest.mark.parametrize(
    ("test", "reason"),
    [
        ("failing", "failed without chaos"),
        ("flaky", "passed once and failed once"),
        ("faulted", "ran with injected faults"),
    ],
)
def test_a_test_that_proves_nothing_is_named_and_not_blamed(project, test, reason):
    result = project.chaos(test, "test_credit", tells="sandboxes outcomes")
    assert reported(result) == {("table shop", "lost_answer")}, result.stderr
    assert re.search(rf"skipped 1 test that {reason}.*\n.* {test}\n", result.stderr)


def test_a_key_is_random_also_if_only_its_digits_differ_at_first(project):
    project.fix()
    assert "trinamo: no findings" in project.chaos("unlucky", flags=["--chaos-only=lost_answer"]).stderr


def test_a_reset_removes_the_items_of_the_second_caller(project):
    result = project.chaos("signing_up", "looking", flags=["--chaos-only=race"], tells="resets header")
    assert {kind for _, kind in reported(result)} == {"race"}, result.stderr
    assert not (project.folder / "leaked").exists()


def test_a_command_that_hangs_under_chaos_is_ended(project):
    result = project.chaos("hanging", flags=["--chaos-only=short_pages", "--chaos-timeout=5"])
    assert "did not finish 1 check: the test timed out" in result.stderr


def test_the_executions_are_bounded_and_the_rest_is_counted(project):
    result = project.chaos("test_take", flags=["--chaos-runs=2"])
    assert "in 2 extra executions" in result.stderr
    assert re.search(
        r"did not finish \d+ checks: no executions were left.*race for UpdateItem at shop.py",
        result.stderr,
        re.DOTALL,
    )


def test_a_site_whose_checks_all_met_the_limit_of_executions_is_not_examined(project):
    result = project.chaos("test_take", flags=["--chaos-runs=2"])
    assert "chaos examined 1 test and 1 request site" in result.stderr, result.stderr
    assert re.search(
        r"did not examine 1 request site: no executions were left.*\n.* GetItem at", result.stderr
    )


@pytest.mark.parametrize("test", ["test_own_requests", "describing"])
def test_a_run_that_examines_nothing_fails(project, test):
    result = project.chaos(test)
    assert result.returncode == 1
    assert "error: chaos examined no test" in result.stderr


def test_a_run_that_disturbs_nothing_fails(project):
    result = project.chaos("missing")
    assert (result.returncode, "error: chaos disturbed no request" in result.stderr) == (1, True), (
        result.stderr
    )


def test_a_misspelled_test_fails_the_run_although_another_one_matches(project):
    result = project.chaos("test_profile", flags=["--chaos-test=test_profile", "--chaos-test=test_porfile"])
    assert result.returncode == 1
    assert "error: --chaos-test 'test_porfile' matches no test" in result.stderr
    assert "did you mean 'test_profile'?" in result.stderr


def test_a_part_of_a_name_gets_the_whole_names(project):
    result = project.chaos("test_profile", "test_take", flags=["--chaos-test=prof"])
    assert "matches no test that sends requests; did you mean 'test_profile'?" in result.stderr


def test_chaos_says_at_once_that_a_failed_command_will_fail_the_run(project):
    flags = ["--chaos-only=race,missing_permission", "--chaos-runs=2"]
    failed, passed = (
        project.chaos(*tests, flags=flags).stderr for tests in (["test_take", "failing"], ["test_take"])
    )
    assert failed.index("this run will fail") < failed.index("chaos execution 1")
    assert "this run will fail" not in passed
    assert "name the templates with --deployment" in passed


def test_a_behavior_that_fits_no_request_of_a_call_is_not_tried(project):
    result = project.chaos("test_audit", flags=["--chaos-only=transaction_conflict"])
    assert (result.returncode, "fit no request" in result.stderr) == (0, True), result.stderr


def test_a_request_that_no_other_execution_sends_is_counted(project):
    result = project.chaos("changing", tells="sandboxes outcomes")
    assert "did not examine 1 request site: the test did not reach" in result.stderr


def test_the_request_and_both_outcomes_show_the_same_item(project):
    result = project.chaos("test_credit")
    assert re.search(r"expected:.*'cents': 520.*actual:.*'cents': 540", result.stderr, re.DOTALL)
    keys = re.findall(r"""pk['"]:\s+(?:\{"S":\s+)?['"](\w+)""", result.stderr)
    assert (len(keys), len(set(keys))) == (3, 1), result.stderr


def test_a_javascript_project_without_the_header_is_told_of_the_package(project):
    (project.folder / "package.json").write_text("{}")
    assert "npm package trinamo" in project.chaos("test_profile", tells="").stderr


@pytest.mark.parametrize(
    ("flags", "message"),
    [
        (["--chaos-only=slow_pages"], "unknown behavior 'slow_pages'"),
        (["--data", "folder"], "--chaos does not work with --data"),
    ],
)
def test_bad_flags_are_rejected_before_the_command_runs(project, flags, message):
    result = project.chaos("test_take", flags=flags)
    assert result.returncode == 2
    assert message in result.stderr


def test_a_request_without_a_line_is_named_if_others_have_the_header(project):
    python = shlex.join([sys.executable, "-SB", "test_shop.py"])
    script = f"{python} test_take && ADAPTER='sandboxes outcomes' {python} test_credit"
    result = project.trinamo("run", "-v", "--init=shop.json", "--chaos-only=race", "--", "sh", "-c", script)
    assert re.search(r"knows no line of code for .*UpdateItem in test_credit\n", result.stderr, re.DOTALL)
    assert "without the header" not in result.stderr


def test_after_the_launcher_of_the_npm_package_a_command_begins_with_npx(project, monkeypatch):
    monkeypatch.setenv("TRINAMO_LAUNCHED", "[]")
    assert "repeat:   npx trinamo run " in project.chaos("test_take", flags=["--chaos-only=race"]).stderr


def test_sandboxes_are_recommended_only_for_reruns(project):
    hint, flag = "without sandboxes", "--chaos-only=short_pages"
    assert hint in project.chaos("counting", flags=[flag], tells="").stderr
    (project.folder / "app.py").write_text(
        "import boto3\ndef count(): return boto3.client('dynamodb').scan(TableName='shop')['Count']"
    )
    (project.folder / "test_app.py").write_text("import app\ndef test_empty(): assert app.count() == 0")
    command = sys.executable, "-m", "pytest", "test_app.py"
    summary = project.trinamo("run", "--init=shop.json", flag, "--", *command).stderr
    assert ("1 request site in 1 extra execution" in summary, hint in summary) == (True, False), summary


UNKNOWN_CALLER = """
import os, boto3, contextlib
from botocore.config import Config
table = boto3.resource("dynamodb", config=Config(retries={"total_max_attempts": 1})).Table("shop")
for attempt in range(2):  # the server cannot tell this from two tests
    with contextlib.suppress(Exception):
        table.put_item(Item={"pk": "order", "sk": os.urandom(8).hex()})
        break
"""


def test_without_a_caller_s_identity_nothing_is_said_of_the_code_s_own_retry(project):
    (project.folder / "alike.py").write_text(UNKNOWN_CALLER)
    flags = "-v", "--init", "shop.json", "--chaos", "--chaos-only=lost_answer"
    result = project.trinamo("run", *flags, "--", sys.executable, "alike.py", tells="")
    assert "chaos examined" in result.stderr, result.stderr
    assert "own retry" not in result.stderr
