"""What the terminal says about the HTML report, and that report's index."""

import re

from bugs.findings.test_bugs import found, report_of
from trinamo.bugs.findings.html import html_of
from trinamo.bugs.findings.text import report_lines


def test_a_flag_that_was_given_is_not_suggested():
    findings = [found("race", f"book:{line}", confirmed=line < 40) for line in range(1, 60)]
    text = "\n".join(each.text for each in report_lines(report_of(findings).new(), ""))
    assert "The HTML report has all details." in text
    assert "Advice in short (the HTML report shows more):" in text


def test_the_index_names_the_functions():
    page = html_of(report_of([found("race", "book:3"), found("race", "cancel:9")]).new(), [], [], "")
    assert re.findall(r"</a> in (\w+)", page) == ["book", "cancel"]
