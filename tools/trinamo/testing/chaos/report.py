"""Turns what chaos has found into findings, which hold no live objects."""

import os
import shlex

import attrs
import pytest

from trinamo.chaos.reports import finding_of_kind, shown_request
from trinamo.findings import model
from trinamo.testing.chaos.search import Finding
from trinamo.testing.locations import locations


def finding_of(found: model.Finding, test: str) -> model.Finding:
    """Return a finding of the engine for one of the tests that reach it."""
    first_lines = {step.caller: step.location for step in reversed(found.steps) if step.location is not None}
    # A second caller that begins at another line may come from another test.
    is_one_call = len(set(first_lines.values())) <= 1
    command = ["pytest", *[found.test] * is_one_call, f"--dynamodb-chaos-only={found.kind}"]
    return attrs.evolve(found, test=test, repeat=shlex.join(command))


def finding_of_test(found: Finding, item: pytest.Item, seed: int | None) -> model.Finding:
    """Return the finding of a test that has failed when it ran again."""
    behaviour, disturbance = found.behaviour, found.disturbance
    sent, missed = disturbance.sent, disturbance.missed
    only = f"{behaviour}:{found.run.trial.numbers[disturbance.plan]}"
    return finding_of_kind(
        str(behaviour),
        confirmed=True,
        evidence=f"{disturbance.text}, and the test failed",
        lines=locations(found.lines),
        related=() if missed is None else locations(missed.place.lines),
        request="" if sent is None else shown_request(sent.call.operation, sent.call.parameters),
        test=item.nodeid,
        repeat=f"{_command(item)} --dynamodb-chaos-only={only} --dynamodb-seed={seed}",
    )


def failure_text(found: Finding) -> str:
    return "\n\n".join(each.longreprtext for each in found.run.outcome.reports if each.failed)


def _command(item: pytest.Item) -> str:
    path = os.path.relpath(item.path, item.config.invocation_params.dir)
    return "pytest " + shlex.quote(f"{path}::{item.nodeid.partition('::')[2]}")
