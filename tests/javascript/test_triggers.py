"""Triggers in tests of the npm package. The JavaScript tests check their own records."""

import pytest

from javascript.test_adapters import RUNNERS
from javascript.test_register import HOOK, share_data
from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


@pytest.mark.soak_cases("jest")
@pytest.mark.parametrize("runner", RUNNERS)
def test_a_function_gets_the_changes_of_its_test(project, recorder, runner):
    output = project.run(*RUNNERS[runner], "triggers", TRINAMO_URL=recorder.url)
    warnings = [line for line in output.splitlines() if line.startswith("trinamo:")]
    assert warnings == [
        "trinamo: the function of the trigger orders-3 failed: Error: unnoticed",
        (
            'trinamo: the trigger orders-5 has discarded the records of {"id":"bad"}: Error: the batch failed; caused by'
            " TypeError: no total. If the test expects that, call caughtUp({ allowDiscards: true })"
        ),
    ], output


def test_chaos_finds_nothing_in_correct_functions(project):
    chaos = ("trinamo", "run", "--chaos", "-v", "--chaos-only", "lost_answer")
    output = project.run(*chaos, "--", "vitest", "run", "triggers")
    assert "no findings" in output
    assert "reran whole tests" in output


def test_a_trigger_ends_with_its_test_although_the_data_is_shared_and_lets_the_process_end(
    workspace, recorder
):
    project = Project(workspace, PROJECT.with_name("native"))
    share_data(project)
    assert "pass 2" in project.run("node", HOOK, "--test", "test/triggers.js", TRINAMO_URL=recorder.url)
