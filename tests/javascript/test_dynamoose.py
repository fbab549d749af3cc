"""Chaos repeats the functions that return a promise of Dynamoose, from the first use of a model on."""

import pytest

from javascript.test_watched_requests import chaos, findings, marked
from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


@pytest.mark.parametrize("runner", ["vitest", pytest.param("jest", marks=pytest.mark.soak)])
def test_each_method_of_dynamoose_has_its_line_and_is_repeated(workspace, runner):
    project = Project(workspace, PROJECT.with_name("dynamoose"))
    output = chaos(project, runner, "--chaos-only=race,lost_answer", "--chaos-runs=2", status=1)
    kinds = {line: each["ruleId"] for line, each in findings(project).items()}
    assert kinds == marked(project, "race", "lost_answer"), output
    assert "13 tests and 14 request sites in 1 extra execution" in output, output
    assert "knows no line" not in output, output
