"""A report as SARIF 2.1.0, the format that GitHub code scanning and many editors read.

A result's `locations` begin with the line to fix, followed by up to 99 others outside test code. `relatedLocations` include
lines of tests, and a race's diagram becomes `codeFlows`. A finding whose line is unknown is shown in a template of `--init` or
`dynamodb_tables`, or else in another file.
"""

import hashlib
from pathlib import PurePath, PureWindowsPath
from typing import Final
from urllib.parse import quote

import attrs

from trinamo.base import Tree
from trinamo.base.text import printable
from trinamo.bugs.findings.baseline import Identity
from trinamo.bugs.findings.bugs import Group
from trinamo.bugs.findings.closing import closing_notes
from trinamo.bugs.findings.model import Finding, Location, Step
from trinamo.bugs.findings.pointers import explain_command
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.text import lines_of

_SCHEMA: Final = "https://docs.oasis-open.org/sarif/sarif/v2.1.0/errata01/os/schemas/sarif-schema-2.1.0.json"
_ROOT: Final = "SRCROOT"
_LOCATIONS_MAX: Final = 100  # GitHub shows no more, and rejects a file with a result that has 1,000


def sarif_of(report: Report, file: str, *, problem: str = "") -> Tree:
    """`problem` says why the run cannot be trusted, if it cannot.

    GitHub rejects a result without a file, so a finding without a line is shown in `file`. It ignores suppressions, so
    the findings of the baseline are left out.
    """
    root, rebased = report.roots.repository, report.roots.in_repository
    bugs = [
        attrs.evolve(bug, findings=tuple(each.with_paths(rebased) for each in bug.findings))
        for bug in report.new()
    ]
    findings_by_id: dict[str, list[Finding]] = {}
    for bug in reversed(bugs):
        findings_by_id.setdefault(bug.first.id, []).insert(0, bug.first)
    invocation = {
        "executionSuccessful": not problem,
        "toolExecutionNotifications": [{"level": "error", "message": _message(problem)}] if problem else [],
    }
    run = {
        "tool": {"driver": {"name": "Trinamo", "rules": list(map(_rule, findings_by_id.values()))}},
        "originalUriBaseIds": {_ROOT: {"uri": _uri(root).removesuffix("/") + "/"}},
        "invocations": [invocation],
        "results": [_result(bug, Location(rebased(file), 1)) for bug in bugs],
    }
    return {"$schema": _SCHEMA, "version": "2.1.0", "runs": [run]}


def _rule(findings: list[Finding]) -> Tree:
    finding = findings[0]
    # A viewer shows the rule's help beside each result, so the fix of one result could mislead for another.
    has_one_fix = all(each.fix == finding.fix for each in findings)
    fix = finding.fix if has_one_fix else "The message of each result has its fix."
    return {
        "id": finding.id,
        "name": finding.kind,
        "shortDescription": _message(finding.title),
        "fullDescription": _message(finding.why or finding.title),
        "help": _message(f"{fix} For examples, run: {explain_command(finding, finding.kind)}"),
    }


def _result(group: Group, fallback: Location) -> Tree:
    first = group.first
    lines = [each for each in group.locations if not each.in_test][:_LOCATIONS_MAX]
    table = {"logicalLocations": [{"name": first.table, "kind": "resource"}]}
    identity = Identity.at(group.stack, first.id) if first.lines else Identity.of(first)
    identity = identity._replace(caller="")  # the first caller depends on the order of tests
    _, *other_ids = dict.fromkeys(each.id for each in group.findings)
    # A viewer shows each result by itself, so each has its own closing notes.
    details = [*list(lines_of(group.for_file()))[1:], *closing_notes([group])]
    result: Tree = {
        "ruleId": first.id,
        "level": "error" if first.confirmed else "warning",
        "message": _message("\n".join([f"{first.title}.", *map(printable, details)])),
        "locations": list(map(_location, lines)) or [_location(fallback) | table],
        # GitHub shows only the first location, but all related ones.
        "relatedLocations": [
            {"id": number, **_location(each)}
            for number, each in enumerate(group.locations[1:_LOCATIONS_MAX], 1)
        ],
        "partialFingerprints": {"trinamo/v1": hashlib.sha256(ascii(tuple(identity)).encode()).hexdigest()},
        "properties": {"tests": group.tests, "otherKinds": other_ids},
        "suppressions": [],
    }
    if first.steps:
        callers = sorted({step.caller for step in first.steps})
        result["codeFlows"] = [
            {"threadFlows": [_thread(caller, first.steps, group.line or fallback) for caller in callers]}
        ]
    return result


def _thread(caller: str, steps: tuple[Step, ...], fallback: Location) -> Tree:
    return {
        "id": f"caller {caller}",
        "locations": [
            {
                "executionOrder": number,
                "location": _location(step.location or fallback) | {"message": _message(step.text)},
            }
            for number, step in enumerate(steps, 1)
            if step.caller == caller
        ],
    }


def _uri(path: PurePath) -> str:
    """Return the URI of an absolute path of any system. `PurePath.as_uri` is deprecated."""
    drive, text = path.drive, path.as_posix()
    if drive.endswith(":"):
        return f"file:///{drive}{quote(text.removeprefix(drive), errors='surrogateescape')}"
    return f"file:{'' if drive else '//'}{quote(text, errors='surrogateescape')}"  # a UNC path begins with its host


def _location(location: Location) -> Tree:
    path = PureWindowsPath(location.path) if PureWindowsPath(location.path).drive else PurePath(location.path)
    artifact = (
        {"uri": _uri(path)}
        if path.is_absolute()
        else {"uri": quote(path.as_posix(), errors="surrogateescape"), "uriBaseId": _ROOT}
    )
    return {
        "physicalLocation": {"artifactLocation": artifact, "region": {"startLine": max(location.line, 1)}},
        "message": _message(location.function or str(location)),
    }


def _message(text: str) -> Tree:
    """Return a message that is only text. A single brace would begin a placeholder (SARIF 3.11.5).

    `[text](URI)` would be a link (3.11.6). SARIF has no escape for brackets outside a link, so a space separates the two parts.
    """
    return {"text": text.replace("{", "{{").replace("}", "}}").replace("](", "] (")}
