"""Runs the corpus in one process of pytest, Vitest or Jest."""

import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

from bugs.chaos.corpus.projects import write_project
from bugs.chaos.corpus.verdicts import mismatches
from javascript.workspace import SECONDS_MAX, Project
from own_settings import neutral_environment

RUNNERS = ("python", "vitest", "jest")
NO_REPEATS = "\nfrom trinamo.testing.chaos_adapter.calls import selection\nselection.can_be_invoked = lambda _: False\n"
SARIF = "findings.sarif"


class Outcome(NamedTuple):
    mismatches: list[str]
    output: str


def run(runner, table, *, workspace=None, renamed=False, chaos=True, reruns=False):
    """Vitest and Jest need a `workspace` with `node_modules`. Without chaos, only check that all tests pass.

    With `reruns`, pytest sees no results and runs whole tests again, as `trinamo run` does for Java and Go.
    """
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name).resolve()
        write_project(folder, runner, table, renamed=renamed)
        if reruns:
            with (folder / "conftest.py").open("a") as conftest:
                conftest.write(NO_REPEATS)
        if runner == "python":
            status, output = _finish(_start_pytest(folder, chaos))
        else:
            status, output = _run_javascript(folder, runner, workspace, chaos)
        if not chaos:
            count = sum(map(len, table.values()))
            have_passed = status == 0 and re.search(rf"\b{count} passed", output)
            return Outcome([] if have_passed else [f"not all {count} tests passed:\n{output}"], output)
        if status not in (0, 1) or not (folder / SARIF).exists():
            return Outcome([f"the run broke off with status {status}:\n{output}"], output)
        sarif = json.loads((folder / SARIF).read_text())
    return Outcome(
        [*_problems(sarif, status), *mismatches(sarif, runner, table, unit="command" if reruns else "call")],
        output,
    )


def _problems(sarif, status):
    (report,) = sarif["runs"]
    if not all(each["executionSuccessful"] for each in report["invocations"]):
        yield f"the run cannot be trusted: {report['invocations']}"
    confirmed = sum(each["level"] == "error" for each in report["results"])
    if bool(status) != bool(confirmed):
        yield f"the exit status is {status} with {confirmed} confirmed findings"


def _start_pytest(folder, chaos):
    inherited = neutral_environment()
    variables = {
        "AWS_EC2_METADATA_DISABLED": "true",
        "AWS_DEFAULT_REGION": "us-east-1",
        "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",  # other plugins only slow down the start
    }
    flags = ["--dynamodb-chaos", f"--dynamodb-sarif={SARIF}"] if chaos else []
    # With `-p trinamo`, pytest would rewrite the assertions of the whole package.
    return subprocess.Popen(
        [sys.executable, "-m", "pytest", "-q", "-p", "trinamo.testing.plugin", "--trinamo", *flags],
        cwd=folder,
        env=inherited | variables,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def _run_javascript(folder, runner, workspace, chaos):
    project = Project(workspace, folder)
    flags = ["--chaos", "-v", "--sarif", str(folder / SARIF)] if chaos else []
    command = ["vitest", "run"] if runner == "vitest" else ["jest"]
    try:
        return _finish(project.start("trinamo", "run", *flags, "--", *command))
    finally:
        shutil.rmtree(project.folder)


def _finish(process):
    with process:
        try:
            output, _ = process.communicate(timeout=SECONDS_MAX)
        finally:
            process.terminate()
    return process.returncode, output
