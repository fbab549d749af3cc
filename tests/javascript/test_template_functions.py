"""The functions of a CDK stack in the tests of each runner, and under chaos. The JavaScript tests check their own records."""

import re

import pytest

from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]

NODE = ("node", "--import=trinamo/register", "--test")
CHAOS = ("trinamo", "run", "--chaos", "--chaos-only")


@pytest.fixture
def stack(workspace):
    return Project(workspace, PROJECT.with_name("stack"))


@pytest.mark.soak_cases("node:test with Python")
@pytest.mark.parametrize(
    ("runner", "function"),
    [
        (("vitest", "run"), "Totals"),
        (("jest",), "Totals=src/totals.ts.handler"),
        (NODE, "Totals=src/sums.handler"),
    ],
    ids=["vitest with the bundle", "jest with TypeScript", "node:test with Python"],
)
def test_one_setting_runs_the_function_in_each_sandbox(stack, runner, function):
    stack.configure(init="cdk.out", functions=[function])
    (stack.folder / "test/again.test.js").write_text((stack.folder / "test/totals.test.js").read_text())
    output = stack.run(*runner, "test/totals.test.js", "test/again.test.js", "test/poison.test.js")
    assert re.search(r"Totals\w* \| .*TypeError: the order has no total", output)
    [unnoticed] = re.findall("trinamo: the trigger .*", output)
    assert 'has discarded the records of {"id":"poison"}' in unnoticed


def test_chaos_repeats_the_records_of_a_process_and_names_its_line(stack):
    stack.configure(init="cdk.out", functions=["Totals=src/totals.ts.handler"])
    only = (
        "--chaos-test",
        "test/totals.test.js > the function gets the records that pass the stack's filter",
    )
    output = stack.run(*CHAOS, "duplicate_records", *only, "--", *NODE, "test/totals.test.js", status=1)
    assert "src/totals.ts:12: confirmed" in output
    assert "[duplicate_records]" in output


@pytest.mark.soak_cases("lost_answer")
@pytest.mark.parametrize("kind", ["duplicate_records", "lost_answer"])
def test_chaos_advises_a_marker_for_the_write_of_an_added_handler(stack, kind):
    stack.configure(init="cdk.out")
    output = stack.run(*CHAOS, kind, "--", *NODE, "test/added.test.js", status=1)
    [finding] = [line for line in output.splitlines() if ": confirmed: " in line]
    assert finding.startswith("src/totals.ts:12:")
    assert f"[{kind}]" in output
    assert "Put a marker for each record" in output
