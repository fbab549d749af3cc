"""The advice of `trinamo run` for a command that sends the caller header."""

import sys

import pytest

import warm
from cli.run.test_run import PRELUDE, TEMPLATE, TRINAMO

SOURCE = """\
await add("views"); // advice: accept applied-twice
// chaos: accept lost_answer
await add("likes");
await add("balance"); // advice: accept hot-key
"""
PROGRAM = """
plain = send
for line in 1, 3, 4:
    send = lambda *given, **headers: plain(*given, **headers, **{"Trinamo-Caller": f"test=t&at=app.ts:{line}"})
    add()
"""


@pytest.mark.slow
def test_advice_shows_its_line_of_code_unless_a_comment_there_accepts_it(tmp_path):
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    (tmp_path / "app.ts").write_text(SOURCE)
    command = [*TRINAMO, "--init", "template.yaml", "--advice", "--", sys.executable, "-c", PRELUDE + PROGRAM]
    printed = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stderr
    assert [line.partition(": ")[0] for line in printed.splitlines() if "[lost_answer]" in line] == [
        "app.ts:4"
    ]
    assert 'code:     await add("balance");' in printed
    assert "accept:   // advice: accept lost_answer" in printed


@pytest.mark.slow
@pytest.mark.parametrize(("flags", "shown"), [((), 6), (("--fail-on-advice",), 7), (("-v",), 7)])
def test_the_terminal_shows_all_advice_that_fails_the_run(tmp_path, flags, shown):
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    program = PRELUDE + PROGRAM.replace("1, 3, 4", "range(1, 8)")
    command = [*TRINAMO, "--init", "template.yaml", "--advice", *flags, "--", sys.executable, "-c", program]
    printed = warm.run(command, cwd=tmp_path, capture_output=True, text=True, check=False).stderr
    assert printed.count("[lost_answer]") == shown, printed
    assert ("Advice in short (`trinamo run -v` or --html FILE shows more):" in printed) == (not flags)
