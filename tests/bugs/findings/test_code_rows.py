"""Source code, test names and commands in a finding come from the user, and stay text in a terminal."""

from trinamo.bugs.findings.model import Finding, Location
from trinamo.bugs.findings.report import Report
from trinamo.bugs.findings.text import lines_of

CLEAR = "\x1b[2J"


def test_no_control_character_in_code_or_a_command_reaches_the_terminal():
    lines = Location("db.py", 8, "save", f"put('{CLEAR}')"), Location("api.py", 2, "pay", f"save('{CLEAR}')")
    report = Report()
    report.add(Finding("race", True, "Lost", "seen", "fix", lines=lines, test=CLEAR, repeat=f"run {CLEAR}"))
    [group] = report.new()
    shown = list(lines_of(group))
    assert all(map(str.isprintable, shown)), shown
    assert any("put('\\x1b[2J')" in line for line in shown)
    assert any("run \\x1b[2J" in line for line in shown)
