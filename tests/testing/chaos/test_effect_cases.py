"""The plugin for pytest runs the cases of tests/side_effects/cases.toml, all in one process."""

import pytest

from side_effects.table import CASES, FOLDER, check, outcome_in
from testing.chaos.chaos_runs import run
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

# Each call hides an error. A generator as its argument makes chaos rerun the whole test.
CALL = """
def {case}(table, items):
    {usual}
    try:
        table.put_item(Item=next(iter(items)))
    except ClientError:
        {after_error}
"""
TESTS = """
import app, boto3, pytest
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("notes")])
resource = boto3.resource("dynamodb", "us-east-1")
"""
TEST = """
def test_{case}(dynamodb_url):
    app.{case}(resource.Table("notes"), {items})
"""


def outcome(folder, start):
    app, tests = "import effects\nfrom botocore.exceptions import ClientError\n", TESTS
    for case in CASES:
        effect = f"effects.{case.effect}('{case}')"
        usual, after_error = (effect, "pass") if case.phase == "ordinary" else ("pass", effect)
        app += CALL.format(case=case, usual=usual, after_error=after_error)
        items = "({'id': each} for each in 'a')" if case.phase == "rerun" else "[{'id': 'a'}]"
        tests += TEST.format(case=case, items=items)
    sources = {"effects.py": "effects.py", "site-packages/batcher.py": "batcher.py"}
    copies = {name: (FOLDER / source).read_text(encoding="utf-8") for name, source in sources.items()}
    write(folder, {"app.py": app, "test_app.py": tests, **copies})
    (temporary := folder / ".temporary").mkdir()
    flags = "-o", "pythonpath=site-packages", "-W", "ignore::ResourceWarning"
    return outcome_in(folder, temporary, lambda **more: start(folder, *flags, TMPDIR=str(temporary), **more))


@pytest.fixture(scope="module")
def runs(tmp_path_factory):
    findings = []

    def with_chaos(*arguments, **variables):
        result = run(*arguments, "--dynamodb-chaos-only=swallowed_error", **variables)
        findings.extend(each.function for each in result.findings)
        return result.output

    plain = outcome(tmp_path_factory.mktemp("plain"), pytest_run)
    assert f"{len(CASES)} passed" in plain.output, plain.output
    return plain, outcome(tmp_path_factory.mktemp("chaos"), with_chaos), findings


@pytest.mark.parametrize("case", CASES, ids=str)
def test_a_case_has_its_verdict(runs, case):
    check(case, *runs)
