"""Findings are grouped, printed, written as SARIF, and recognized by a baseline."""

import json

import attrs
import pytest

from trinamo.bugs.findings import fixes
from trinamo.bugs.findings.baseline import Baseline
from trinamo.bugs.findings.model import Finding, Location, Step
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.sarif import sarif_of
from trinamo.bugs.findings.text import lines_of, report_lines

READ = Location("bank/db.py", 4, "load", "return table.get_item(Key=key)")
WRITE = Location("bank/db.py", 8, "save", "table.put_item(Item=item)")
PAY = Location("bank/my api.py", 20, "pay", "save(item)")
REFUND = Location("bank/my api.py", 30, "refund", "save(item)")
TEST = Location("test_bank.py", 5, "test_pay", "pay()", in_test=True)
STEPS = Step("A", "GetItem", READ), Step("B", "PutItem {n}", WRITE), Step("A", "returns None")
RACE = Finding("race", True, "Lost", "seen", "fix", lines=(WRITE, PAY, TEST), steps=STEPS, test="a")
ADVICE = Finding("unread-page", False, "Unread", "seen", "fix", lines=(READ, TEST), test="b")


def report_of(*findings, baseline=None):
    report = Report(baseline)
    for each in findings:
        report.add(each)
    return report


def test_a_finding_survives_json():
    finding = attrs.evolve(RACE, related=(READ,), expected=("n=2",), actual=("n=1",))
    assert Finding.of(json.loads(json.dumps(finding.tree()))) == finding


def test_only_the_first_confirmed_finding_of_a_bug_fails_a_test():
    report = Report()
    advice = attrs.evolve(ADVICE, lines=(WRITE,))
    other = attrs.evolve(RACE, kind="stale_reads", test="c")
    assert [report.add(each) for each in (ADVICE, advice, RACE, other)] == [False, False, True, False]
    confirmed, last = report.new()
    assert (confirmed.first, confirmed.tests, last.first) == (RACE, ["a", "c", "b"], ADVICE)
    assert [each.kind for each in confirmed.other_kinds] == ["stale_reads", "unread-page"]


def test_test_code_has_no_findings():
    assert report_of(attrs.evolve(RACE, lines=(TEST,))).new() == []


def test_a_race_shows_its_callers_side_by_side():
    [group] = report_of(attrs.evolve(RACE, actual=("name='\x1b[2J'",))).new()
    lines = list(lines_of(group))
    assert [[cell.strip() for cell in line.split("|")] for line in lines if "|" in line][2:] == [
        ["1  GetItem at bank/db.py:4", ""],
        ["2", "PutItem at bank/db.py:8"],
        ["", "{n}"],
        ["3  returns None", ""],
    ]
    assert "  actual:   name='\\x1b[2J'" in lines


def test_sarif_has_a_result_for_each_line_with_all_its_callers():
    report = report_of(ADVICE, RACE, attrs.evolve(RACE, lines=(WRITE, REFUND, TEST)))
    [run] = sarif_of(report, "tables.json")["runs"]
    error, warning = run["results"]
    assert (error["level"], warning["level"]) == ("error", "warning")
    places = [each["physicalLocation"] for each in error["locations"]]
    assert [(each["artifactLocation"]["uri"], each["region"]["startLine"]) for each in places] == [
        ("bank/db.py", 8),
        ("bank/my%20api.py", 20),
        ("bank/db.py", 4),
        ("bank/my%20api.py", 30),
    ]
    first, second = error["codeFlows"][0]["threadFlows"]
    assert [each["executionOrder"] for each in first["locations"]] == [1, 3]
    assert second["locations"][0]["location"]["message"]["text"] == "PutItem {{n}}"


@pytest.mark.parametrize(
    ("change", "is_known"),
    [
        ({"lines": (attrs.evolve(WRITE, line=80), attrs.evolve(PAY, line=2), TEST)}, True),
        ({"lines": (WRITE, TEST), "test": "new"}, True),
        ({"lines": (WRITE, REFUND, TEST)}, False),
        ({"lines": (attrs.evolve(WRITE, occurrence=1), PAY)}, False),
        ({"kind": "lost_answer"}, False),
    ],
)
def test_a_baseline_ignores_line_numbers_but_not_new_callers(change, is_known):
    baseline = Baseline.parse(report_of(RACE).as_baseline().dump())
    report = report_of(attrs.evolve(RACE, **change), baseline=baseline)
    assert (len(report.known()), len(report.new())) == (is_known, not is_known)
    assert len(sarif_of(report, "tables.json")["runs"][0]["results"]) == (not is_known)


@pytest.mark.parametrize(
    "text", ["", "[]", '{"version": 2, "findings": []}', '{"version": 1, "findings": [1]}']
)
def test_another_file_is_not_taken_for_a_baseline(text):
    with pytest.raises(ValueError, match=r"not valid JSON|not a baseline"):
        Baseline.parse(text)


def text_of(*findings, **options):
    return "\n".join(
        line.text for line in report_lines(report_of(*findings).new(), "", verbose_flag="-v", **options)
    )


@pytest.mark.parametrize("count", [1, 5, 12])
def test_advice_without_a_line_shows_its_request(count):
    advice = [
        Finding(
            f"kind{n}", False, "Lost", "seen " * 60, "fix " * 200, table="shop", request=f"UpdateItem {n}."
        )
        for n in range(count)
    ]
    text = text_of(*advice)
    assert [each.request for each in advice if each.request not in text] == []


@pytest.mark.parametrize(
    ("path", "helper"), [("a.py", "transact.py"), ("a.ts", "trinamo/transact"), ("a.go", None)]
)
def test_a_helper_is_offered_only_in_its_language(path, helper):
    text = text_of(attrs.evolve(RACE, fix=fixes.APPLY_ONCE, lines=(Location(path, 1),)))
    assert "No AWS SDK retries a conflict." in text
    assert [each for each in ("transact.py", "trinamo/transact") if each in text] == (
        [helper] if helper else []
    )
