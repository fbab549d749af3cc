"""Turns what chaos has found into findings, which hold no live objects."""

import os
import shlex

import pytest

from trinamo.chaos.reports import finding_of_kind, shown_request
from trinamo.findings import model
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.search import Finding
from trinamo.testing.locations import location, locations


def finding_of(found: Discovery, test: str) -> model.Finding:
    """Return the finding of a repeated call."""
    first_lines = {step.caller: step.line for step in reversed(found.steps) if step.line is not None}
    # A second caller that begins at another line may come from another test.
    is_one_call = len(set(first_lines.values())) <= 1
    return finding_of_kind(
        str(found.kind),
        confirmed=found.confirmed,
        evidence=found.text,
        lines=locations(found.lines),
        related=locations(found.related),
        request="" if found.request is None else shown_request(*found.request),
        steps=tuple(
            model.Step(
                step.caller,
                f"{step.operation} {step.text}".strip(),
                location(step.line) if step.line else None,
            )
            for step in found.steps
        ),
        expected=found.expected,
        actual=found.actual,
        test=test,
        repeat=shlex.join(["pytest", *[test] * is_one_call, f"--dynamodb-chaos-only={found.kind}"]),
    )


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
