"""A report as SARIF 2.1.0, the format that GitHub code scanning and many editors read."""

import hashlib
from pathlib import PurePath, PureWindowsPath
from typing import Any, Final
from urllib.parse import quote

from trinamo.findings.baseline import Identity
from trinamo.findings.model import Finding, Location, Step
from trinamo.findings.report import Group, Report
from trinamo.findings.text import lines_of

Tree = dict[str, Any]

_SCHEMA: Final = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
_ROOT: Final = "SRCROOT"


def sarif_of(report: Report, root: PurePath, *, problem: str = "") -> Tree:
    """`root` is the absolute path of the project. `problem` says why the run cannot be trusted, if it cannot."""
    new, known = report.new(), report.known()
    rules = {group.first.id: _rule(group.first) for group in (*new, *known)}
    suppressed = {"suppressions": [{"kind": "external", "justification": "This finding is in the baseline."}]}
    invocation = {
        "executionSuccessful": not problem,
        "toolExecutionNotifications": [{"level": "error", "message": _message(problem)}] if problem else [],
    }
    run = {
        "tool": {"driver": {"name": "Trinamo", "rules": list(rules.values())}},
        "originalUriBaseIds": {_ROOT: {"uri": root.as_uri().removesuffix("/") + "/"}},
        "invocations": [invocation],
        "results": [
            *(_result(group) | {"suppressions": []} for group in new),
            *(_result(group) | suppressed for group in known),
        ],
    }
    return {"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}


def _rule(finding: Finding) -> Tree:
    return {
        "id": finding.id,
        "shortDescription": _message(finding.title),
        "fullDescription": _message(finding.why or finding.title),
        "help": _message(finding.fix),
    }


def _result(group: Group) -> Tree:
    first = group.first
    lines = [each for each in group.locations if not each.in_test]
    table = {"logicalLocations": [{"name": first.table, "kind": "resource"}]}
    identity = Identity.of(first)._replace(caller="")  # the first caller depends on the order of tests
    result: Tree = {
        "ruleId": first.id,
        "level": "error" if first.confirmed else "warning",
        "message": _message("\n".join([f"{first.title}.", *list(lines_of(group))[1:]])),
        "locations": list(map(_location, lines)) or [table],
        # GitHub shows only the first location, but all related ones.
        "relatedLocations": [
            {"id": number, **_location(each)} for number, each in enumerate(group.locations[1:], 1)
        ],
        "partialFingerprints": {"trinamo/v1": hashlib.sha256(ascii(tuple(identity)).encode()).hexdigest()},
        "properties": {"tests": group.tests, "otherKinds": [each.id for each in group.other_kinds]},
    }
    if first.steps:
        callers = sorted({step.caller for step in first.steps})
        result["codeFlows"] = [{"threadFlows": [_thread(caller, first.steps) for caller in callers]}]
    return result


def _thread(caller: str, steps: tuple[Step, ...]) -> Tree:
    return {
        "id": f"caller {caller}",
        "locations": [
            {
                "executionOrder": number,
                "location": (_location(step.location) if step.location else {})
                | {"message": _message(step.text)},
            }
            for number, step in enumerate(steps, 1)
            if step.caller == caller
        ],
    }


def _location(location: Location) -> Tree:
    path = PureWindowsPath(location.path) if PureWindowsPath(location.path).drive else PurePath(location.path)
    artifact = (
        {"uri": path.as_uri()}
        if path.is_absolute()
        else {"uri": quote(path.as_posix(), errors="surrogateescape"), "uriBaseId": _ROOT}
    )
    return {
        "physicalLocation": {"artifactLocation": artifact, "region": {"startLine": max(location.line, 1)}},
        "message": _message(location.function or str(location)),
    }


def _message(text: str) -> Tree:
    """SARIF 3.11.5: a single brace would begin a placeholder."""
    return {"text": text.replace("{", "{{").replace("}", "}}")}
