"""Compares the findings in a SARIF file with the table."""

import re
from collections import defaultdict
from itertools import chain
from pathlib import PurePosixPath

from bugs.chaos.corpus.model import ADVICE, CORRECT, UNKNOWN, camel_case
from bugs.chaos.corpus.projects import sources

_DEFINITION = re.compile(r"(?: *def|(?:export )?(?:async )?function|export const|  async) (\w+)")


def functions_by_line(runner):
    """Map each file name and line number to the name of its function."""
    functions = {}
    for path in sources(runner):
        name = ""
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if match := _DEFINITION.match(line):
                name = match[1]
            functions[path.name, number] = name
    return functions


def mismatches(sarif, runner, table, *, unit="call"):
    """Return a line for each function with a wrong verdict. A bug must have one finding, which begins in its function."""
    functions = functions_by_line(runner)
    results = defaultdict(list)
    for result in sarif["runs"][0]["results"]:
        place = _place(result)
        results[functions.get(place) or f"{place[0]}:{place[1]}"].append(result)
    lines = []
    for case in chain(*table.values()):
        own = results.pop(case.name if runner == "python" else camel_case(case.name), [])
        expected, found = case.verdict, list(_verdicts(case, own))
        if unit == "command":
            if case.command == UNKNOWN:
                continue
            if case.command == ADVICE:
                expected = expected.rstrip("?") + "?"
            if expected == CORRECT:
                found = [each for each in found if not each.endswith("?")]
        if (actual := ", ".join(sorted(found)) or CORRECT) != expected:
            lines.append(f"{case.function}: expected {expected}, got {actual}")
    for name, others in results.items():
        actual = ", ".join(each["ruleId"] + _level(each) for each in others)
        lines.append(f"{name} (not a case): expected {CORRECT}, got {actual}")
    return lines


def _place(result):
    location = result["locations"][0].get("physicalLocation")
    if location is None:
        return "no file", 0
    return PurePosixPath(location["artifactLocation"]["uri"]).name, location["region"]["startLine"]


def _level(result):
    return "" if result["level"] == "error" else "?"


def _verdicts(case, results):
    expected = case.verdict.rstrip("?")
    for result in results:
        is_too_harsh = case.verdict.endswith("?") and result["level"] == "error"
        if result["ruleId"] != case.also or is_too_harsh:
            yield result["ruleId"] + _level(result)
        elif expected in result["properties"].get("otherKinds", ()):  # the report has merged both kinds
            yield expected + _level(result)
