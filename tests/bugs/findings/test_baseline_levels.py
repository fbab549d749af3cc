"""Advice in a baseline hides only advice."""

import json

import attrs

from trinamo.bugs.findings.baseline import Baseline, KnownFinding
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.report import Report

WRITE = Location("app.py", 8, "rename", "table.update_item(Key=key)")
ADVICE = Finding("race", False, "Revived", "seen", "fix", lines=(WRITE,), test="a")
CONFIRMED = attrs.evolve(ADVICE, confirmed=True)
OLD = {"version": 1, "findings": [KnownFinding.of(ADVICE).tree() | {"level": "advice"}]}


def updated(finding):
    report = Report(Baseline.parse(json.dumps(OLD)))
    report.add(finding)
    return report.as_baseline().dump()


def test_advice_in_a_new_baseline_hides_only_advice():
    baseline = Baseline.parse(updated(ADVICE))
    assert (ADVICE in baseline, CONFIRMED in baseline) == (True, False)


def test_advice_of_an_earlier_release_hides_only_advice():
    for keys in {}, {"strict_levels": True, "written_by": "0.17"}:
        baseline = Baseline.parse(json.dumps(OLD | keys))
        assert (ADVICE in baseline, CONFIRMED in baseline) == (True, False)


def test_a_baseline_has_only_its_version_and_its_entries():
    assert json.loads(updated(ADVICE)) == OLD


def test_only_an_old_entry_for_a_table_hides_findings_that_have_a_line():
    with_line = attrs.evolve(ADVICE, table="notes")
    new = json.loads(updated(attrs.evolve(with_line, lines=())))
    assert with_line not in Baseline.parse(json.dumps(new))
    del new["strict_tables"]
    old = Baseline.parse(json.dumps(new))
    assert with_line in old
    for change in {"table": "users"}, {"kind": "lost_answer"}, {"confirmed": True}:
        assert attrs.evolve(with_line, **change) not in old
