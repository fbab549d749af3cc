"""Turns what chaos has found into findings, which hold no live objects."""

import shlex

import attrs
import pytest

from trinamo.findings import model


def finding_of(found: model.Finding, item: pytest.Item) -> model.Finding:
    """Return a finding of the engine for one of the tests that reach it."""
    first_lines = {step.caller: step.location for step in reversed(found.steps) if step.location is not None}
    # A second caller that begins at another line may come from another test.
    is_one_call = len(set(first_lines.values())) <= 1
    switch = ["--trinamo"] if item.config.getoption("--trinamo") else []
    command = ["pytest", *[found.test] * is_one_call, *switch, f"--dynamodb-chaos-only={found.kind}"]
    return attrs.evolve(found, test=item.nodeid, repeat=shlex.join(command))
