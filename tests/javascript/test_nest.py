"""Chaos keeps what the decorators of NestJS declare."""

import pytest

from javascript.test_watched_requests import chaos, findings, marked
from javascript.workspace import PROJECT, Project
from toolchains import needs

pytestmark = [pytest.mark.slow, needs("node")]


def test_the_requests_to_a_nest_application_are_repeated(workspace):
    project = Project(workspace, PROJECT.with_name("nest"))
    flags = ("--chaos-only=race", "--chaos-runs=2")
    # NestJS has only ES modules, which Jest loads only with this option.
    output = chaos(project, "jest", *flags, status=1, NODE_OPTIONS="--experimental-vm-modules")
    assert {line: each["ruleId"] for line, each in findings(project).items()} == marked(project, "race"), (
        output
    )
    assert "1 test and 2 request sites in 1 extra execution" in output
    assert "failed only there" not in output
