"""Turns what chaos has found into findings, which hold no live objects."""

import shlex

import attrs

from trinamo.findings import model


def finding_of(found: model.Finding, test: str) -> model.Finding:
    """Return a finding of the engine for one of the tests that reach it."""
    first_lines = {step.caller: step.location for step in reversed(found.steps) if step.location is not None}
    # A second caller that begins at another line may come from another test.
    is_one_call = len(set(first_lines.values())) <= 1
    command = ["pytest", *[found.test] * is_one_call, f"--dynamodb-chaos-only={found.kind}"]
    return attrs.evolve(found, test=test, repeat=shlex.join(command))
