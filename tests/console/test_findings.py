"""Confirmed findings in the console and in the HTML report, in a real browser."""

import re
import subprocess
import sys

import pytest

from cli.run.test_run import PRELUDE, TEMPLATE, TRINAMO
from console.finding_picture import report_of_recipe
from console.test_advice import MARKUP

pytestmark = pytest.mark.slow

PROGRAM = f"""
import functools
header = "test=counts+<img>&call=1&at=tally.ts:3:count&at=api.ts:9:route"
send = functools.partial(send, **{{"Trinamo-Caller": header}})
try:
    add(name={MARKUP!r})
except OSError:  # as an SDK does
    add(name={MARKUP!r})
"""


def test_console_of_a_run_shows_its_confirmed_finding_and_who_sent_each_request(browser, tmp_path):
    (tmp_path / "template.yaml").write_text(TEMPLATE)
    flags = "--init", "template.yaml", "--chaos-only", "lost_answer", "--console", "--html", "report.html"
    command = [*TRINAMO, *flags, "--", sys.executable, "-c", PRELUDE + PROGRAM]
    with subprocess.Popen(command, cwd=tmp_path, stderr=subprocess.PIPE, text=True) as run:
        try:
            url = next(found[1] for line in run.stderr if (found := re.search(r"console is at (\S+)", line)))
            for page in (tmp_path / "report.html").as_uri(), url:
                browser.open(page)
                for text in "1 confirmed", "tally.ts:3", "counts <img>", MARKUP:
                    browser.wait_for(text)
            browser.click("Requests")
            browser.write("Filter", "api.ts")
            browser.wait_for("counts <img>\ntally.ts:3")
        finally:
            run.terminate()
    assert run.returncode == 1


def test_report_of_pytest_draws_a_race_as_two_timelines(browser, tmp_path):
    browser.open(report_of_recipe(tmp_path).as_uri())
    browser.wait_for("1 confirmed")
    sides = 'return [...document.querySelectorAll(".race li")].map((step) => step.offsetLeft > 100)'
    assert browser.script(sides) == [False, True, True, True, False, False]
