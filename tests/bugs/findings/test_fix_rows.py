"""Findings of one kind can have different fixes. A report never shows the fix of one finding for another."""

import re
from pathlib import Path

import pytest

from trinamo.bugs.advice.findings import AdviceRule
from trinamo.bugs.chaos.rules import KINDS
from trinamo.bugs.findings import fixes
from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.names import event_names
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.sarif import sarif_of
from trinamo.bugs.findings.text import report_lines


def report_with(*texts):
    report = Report()
    for number, fix in enumerate(texts, 1):
        line = Location("app.py", number, f"function{number}", "save()")
        report.add(Finding("race", True, "Lost", "seen", fix, lines=(line,), expected=("1",) * 30))
    return report


def help_of(report):
    (rule,) = sarif_of(report, "app.py")["runs"][0]["tool"]["driver"]["rules"]
    return rule["help"]["text"]


def test_the_help_of_a_rule_is_a_fix_only_if_all_results_share_it():
    assert help_of(report_with("Use ADD.", "Use ADD.")) == "Use ADD. For examples, run: trinamo explain race"
    assert "Use" not in help_of(report_with("Use ADD.", "Use DELETE."))


def test_a_short_report_prints_each_fix_once():
    lines = [
        each.text for each in report_lines(report_with(*["Use ADD.", "Use DELETE."] * 7).new(), "--html")
    ]
    printed = [line.split(None, 1)[1] for line in lines if line.startswith("    fix:")]
    assert printed == ["Use ADD.", "Use DELETE.", *["as for app.py:1", "as for app.py:2"] * 6]


def ending(*findings):
    report = Report()
    for finding in findings:
        report.add(finding)
    return " ".join(each.text for each in report_lines(report.new(), "--html"))


def race(path, fix, number=1, **more):
    return Finding("race", True, "Lost", "seen", fix, lines=(Location(path, number, f"f{number}"),), **more)


def test_a_report_ends_once_with_the_price_of_transactions_and_the_helper():
    writers = (Location("app.py", 40), Location("app.py", 9))
    text = ending(*(race("app.py", fixes.NUMBER, number, plain_writers=writers) for number in (1, 2)))
    assert text.count("TransactionConflictException") == text.count("explain transact") == 1
    assert "Check app.py:9, app.py:40." in text
    assert text.endswith("`trinamo explain transact.py > transact.py`.")
    assert ending(race("app.ts", fixes.NUMBER)).endswith('import `transact` from "trinamo/transact".')


def test_the_commands_for_the_helpers_of_two_languages_are_not_wrapped():
    report = Report()
    for path in "app.py", "app.ts":
        report.add(race(path, fixes.NUMBER))
    text = "\n".join(each.text for each in report_lines(report.new(), "--html"))
    assert "`trinamo explain transact.py > transact.py`" in text
    assert '"trinamo/transact"' in text


def test_a_report_without_a_transaction_says_nothing_of_conflicts():
    assert "onflict" not in ending(race("app.py", fixes.CHECK))


def test_users_of_our_client_get_its_features_instead_of_the_helper():
    text = ending(race("app.py", fixes.OPTIMISTIC_LOCK, is_own_client=True))
    assert "explain transact" not in text
    assert text.endswith("do most of a fix for you.")


@pytest.mark.parametrize("count", [1, 14], ids=["full", "short"])
def test_a_bug_has_one_fix_and_names_the_command_for_more(count):
    races = [race("app.py", "Use ADD.", number, expected=("1",) * 30) for number in range(1, count + 1)]
    half_done = Finding("half_done", False, "Stops", "seen", fixes.ALL_OR_NOTHING, lines=races[0].lines)
    text = ending(*races, half_done)
    assert text.count("Use ADD.") == text.count("trinamo explain race") == 1
    assert "half_done" in text
    assert "ransact" not in text


def test_a_finding_in_javascript_names_the_command_of_the_npm_package():
    assert "npx trinamo explain race" in ending(race("app.ts", "Use ADD."))


def test_a_fix_is_short_and_names_no_file():
    texts = {explanation.fix for explanation in KINDS.values()} | {rule.value.fix for rule in AdviceRule}
    texts |= {text for name, text in vars(fixes).items() if name.isupper()}
    assert [text for text in texts if text.count(". ") > 2 or len(text.split()) > 52 or "docs/" in text] == []


def test_the_manual_has_one_section_for_each_kind():
    page = (Path(__file__).parents[3] / "docs/reference/rules.md").read_text(encoding="utf-8")
    of_adviser = [rule.id for rule in AdviceRule if KINDS.keys().isdisjoint(event_names(rule.id))]
    assert sorted(re.findall(r"(?m)^### (.*)", page)) == sorted([*KINDS, *of_adviser])
