"""The text under a failure that chaos has caused, and the summary of a run."""

import json
import os
import shlex
import textwrap
from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any, Final

import pytest

from trinamo.base.text import printable
from trinamo.findings import model
from trinamo.server.layers.chaos.behaviours import EXPLANATIONS, Behaviour, Explanation
from trinamo.testing.chaos import discoveries
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.search import Finding
from trinamo.testing.locations import location, locations

WIDTH: Final = 100
REQUEST_LENGTH_MAX: Final = 260
TESTS_MAX: Final = 10  # that the summary names

_INDENT: Final = " " * 10
_NOISE: Final = ("ClientRequestToken", "ReturnConsumedCapacity")

REASONS: Final = {
    "exempt": "are exempt",
    "no requests": "send requests only from test code or fixtures, which are left alone",
    "nothing fits": "make no request that a behaviour could change",
    "faults": "inject faults themselves",
    "counts": "count requests with usage()",
    "shared data": "continue with the data of other tests",
    "not repeatable": "fail at times without chaos when they run again, so nothing is blamed",
}
"""Why tests have no verdict."""


def finding_of(found: Discovery, test: str) -> model.Finding:
    """Return the finding of a repeated call."""
    explanations: Mapping[Any, Explanation] = {**EXPLANATIONS, **discoveries.EXPLANATIONS}
    first_lines = {step.caller: step.line for step in reversed(found.steps) if step.line is not None}
    is_one_call = (
        len(set(first_lines.values())) <= 1
    )  # otherwise the second caller may come from another test
    return _finding(
        str(found.kind),
        explanations[found.kind],
        confirmed=found.confirmed,
        evidence=found.text,
        lines=locations(found.lines),
        related=locations(found.related),
        request="" if found.request is None else _request(*found.request),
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
    return _finding(
        str(behaviour),
        EXPLANATIONS[behaviour],
        confirmed=True,
        evidence=f"The test failed after this disturbance: {disturbance.text}",
        lines=locations(found.lines),
        related=() if missed is None else locations(missed.place.lines),
        request="" if sent is None else _request(sent.call.operation, sent.call.parameters),
        test=item.nodeid,
        repeat=f"{_command(item)} --dynamodb-chaos-only={only} --dynamodb-seed={seed}",
    )


def failure_text(found: Finding) -> str:
    return "\n\n".join(each.longreprtext for each in found.run.outcome.reports if each.failed)


def _finding(kind: str, explanation: Explanation, *, confirmed: bool, **fields: Any) -> model.Finding:
    return model.Finding(
        kind,
        confirmed,
        title=f"The outcome {'is' if confirmed else 'may be'} wrong when {explanation.event}",
        why=explanation.why,
        fix=explanation.fix,
        accept=f"# chaos: accept {kind}",
        **fields,
    )


def _command(item: pytest.Item) -> str:
    path = os.path.relpath(item.path, item.config.invocation_params.dir)
    return "pytest " + shlex.quote(f"{path}::{item.nodeid.partition('::')[2]}")


def explain(finding: Finding, test: str, seed: int | None) -> None:
    """Add the cause to the reports of a finding's run."""
    title = f"DynamoDB chaos: {finding.behaviour}"
    text = "\n".join(_lines(finding, test, seed))
    for report in finding.run.outcome.reports:
        longrepr: Any = report.longrepr
        if not report.failed:
            continue
        if hasattr(longrepr, "addsection"):  # unlike those of the report, it is shown without captured output
            longrepr.addsection(title, text)
        else:
            report.longrepr = f"{longrepr}\n\n{title}\n{text}"
        if crash := getattr(longrepr, "reprcrash", None):
            crash.message = f"{finding.behaviour} at {finding.lines[0]}: {crash.message}"


def _lines(finding: Finding, test: str, seed: int | None) -> Iterator[str]:
    behaviour, disturbance = finding.behaviour, finding.disturbance
    explanation, sent = EXPLANATIONS[behaviour], disturbance.sent
    yield f"This test fails when {explanation.event}."
    yield ""
    line, *callers = finding.lines
    yield f"{line}: in {line.function}"
    yield f"    {printable(line.text)}"
    yield from (f"  called from {each} in {each.function}" for each in callers)
    yield ""
    if sent is not None:
        yield _row("request", _request(sent.call.operation, sent.call.parameters))
    yield _row("chaos", disturbance.text)
    if (missed := disturbance.missed) is not None:
        yield _row("missed", f"{missed.call.operation} at {', from '.join(map(str, missed.place.lines))}")
    yield _row("why", explanation.why)
    yield _row("fix", explanation.fix)
    option = f"--dynamodb-chaos-only={behaviour}:{finding.run.trial.numbers[disturbance.plan]}"
    yield f"repeat    pytest {shlex.quote(test)} {option} --dynamodb-seed={seed}"
    yield f'accept    @pytest.mark.dynamodb_chaos(accept=["{behaviour}"]) on the test,'
    yield f"{_INDENT}or  # chaos: accept {behaviour}  on that line"


def _request(operation: str, parameters: Mapping[str, Any]) -> str:
    text = json.dumps(
        {name: value for name, value in parameters.items() if name not in _NOISE}, ensure_ascii=False
    )
    return f"{operation} {text if len(text) <= REQUEST_LENGTH_MAX else text[:REQUEST_LENGTH_MAX] + '...'}"


def _row(label: str, text: str) -> str:
    first = label.ljust(len(_INDENT))
    return textwrap.fill(
        printable(text), WIDTH, initial_indent=first, subsequent_indent=_INDENT, break_on_hyphens=False
    )


class Summary:
    """Adds up the notes of tests, which pytest-xdist passes on with their reports."""

    def __init__(self) -> None:
        self._shown: Counter[str] = Counter()
        self._found: dict[tuple[str, str], list[str]] = {}
        self._left: dict[str, list[str]] = {}
        self._tests = self._runs = 0

    def add(self, test: str, note: Mapping[str, Any]) -> None:
        self._shown.update(note.get("shown", ()))
        self._tests += bool(note.get("shown"))
        self._runs += note.get("runs", 0)
        if "found" in note:
            self._found.setdefault(tuple(note["found"]), []).append(test)
        if "reason" in note:
            self._left.setdefault(note["reason"], []).append(test)

    def write(self, terminal: pytest.TerminalReporter) -> None:
        terminal.section("DynamoDB chaos", red=bool(self._found))
        for (line, behaviour), tests in sorted(self._found.items()):
            event = EXPLANATIONS[Behaviour(behaviour)].event
            terminal.line(
                f"{line}: {behaviour}: {_counted(len(tests), 'test')} failed when {event}", red=True
            )
        shown = ", ".join(f"{each} {self._shown[each]}" for each in Behaviour if self._shown[each])
        terminal.line(
            f"disturbed {_counted(self._tests, 'test')} in {_counted(self._runs, 'run')}: {shown}"
            if shown
            else "disturbed no test"
        )
        for reason, text in REASONS.items():
            if tests := self._left.get(reason, []):
                terminal.line(f"tests that {text}: {len(tests)}")
            for test in tests[:TESTS_MAX] if reason == "not repeatable" else ():
                terminal.line(f"  {test}", yellow=True)


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'s' * (count != 1)}"
