"""Users' text never becomes an embedded link in SARIF."""

import json

import pytest

from trinamo.bugs.findings.model import Finding, Location, Step
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.sarif import sarif_of


def sarif_with(text):
    line, report = Location("app.py", 8, "like", text), Report()
    report.add(Finding("race", True, text, text, text, lines=(line,), steps=(Step("A", text, line),)))
    return sarif_of(report, "app.py", problem=text)


@pytest.mark.parametrize("text", ["[home](http://localhost/)", r"\[home\](1)", "handlers[home](1)"])
def test_no_message_has_a_link(text):
    sarif = json.dumps(sarif_with(text))
    assert "home" in sarif
    assert "](" not in sarif


def test_other_brackets_stay_as_they_are():
    assert (
        'len(item["tags"][0])'
        in sarif_with('len(item["tags"][0])')["runs"][0]["results"][0]["message"]["text"]
    )
