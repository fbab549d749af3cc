"""Findings of one kind can have different fixes. A report never shows the fix of one finding for another."""

from trinamo.findings.model import Finding, Location
from trinamo.findings.report import Report
from trinamo.findings.sarif import sarif_of
from trinamo.findings.text import report_lines


def report_with(*fixes):
    report = Report()
    for number, fix in enumerate(fixes, 1):
        line = Location("app.py", number, f"function{number}", "save()")
        report.add(Finding("race", True, "Lost", "seen", fix, lines=(line,), expected=("1",) * 30))
    return report


def help_of(report):
    (rule,) = sarif_of(report, "app.py")["runs"][0]["tool"]["driver"]["rules"]
    return rule["help"]["text"]


def test_the_help_of_a_rule_is_a_fix_only_if_all_results_share_it():
    assert help_of(report_with("Use ADD.", "Use ADD.")) == "Use ADD."
    assert "Use" not in help_of(report_with("Use ADD.", "Use DELETE."))


def test_a_short_report_prints_each_fix_once():
    lines = [
        each.text for each in report_lines(report_with(*["Use ADD.", "Use DELETE."] * 7).new(), "--html")
    ]
    fixes = [line.split(None, 1)[1] for line in lines if line.startswith("    fix:")]
    assert fixes == ["Use ADD.", "Use DELETE.", *["as for app.py:1", "as for app.py:2"] * 6]
