"""The examples of docs/java.md and docs/go.md, with their real toolchains and SDKs."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from toolchains import needs

DOCS = Path(__file__).resolve().parents[2] / "docs"
EXCERPT = re.compile(r"<!-- from: (\S+) -->\n```\w+\n(.*?)^```$", re.DOTALL | re.MULTILINE)
# Compiling the SDKs well would take longer than all that they do here.
FAST_BUILDS = {
    "GOFLAGS": "-buildvcs=false -vet=off '-gcflags=all=-N -l -dwarf=false'",
    "JAVA_TOOL_OPTIONS": "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC",
}


@pytest.mark.parametrize("page", ["java.md", "go.md"])
def test_the_code_on_a_page_is_that_of_the_example(page):
    excerpts = EXCERPT.findall((DOCS / page).read_text())
    assert len(excerpts) == 2
    for path, code in excerpts:
        assert code in (DOCS / path).read_text()


def run(project, flags, command):
    """Return the exit status, the output, and the results in the SARIF report."""
    trinamo = sys.executable, "-m", "trinamo.cli.main", "run", "--init", "template.yaml"
    ended = subprocess.run(
        [*trinamo, "--sarif", "found.sarif", *flags, "--", *command],
        cwd=project,
        env=os.environ | FAST_BUILDS,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=900,
        check=False,
    )
    return (
        ended.returncode,
        ended.stdout,
        json.loads((project / "found.sarif").read_text())["runs"][0]["results"],
    )


def line_of(project, path, code):
    lines = (project / path).read_text().splitlines()
    return f"{path}:{next(number for number, line in enumerate(lines, 1) if code in line)}"


@pytest.mark.slow
@needs("go")
def test_go_test_runs_again_despite_its_cache(tmp_path):
    project = shutil.copytree(DOCS / "examples/go", tmp_path / "go")
    for _ in range(2):
        status, output, results = run(project, [], ["go", "test", "./..."])
        assert (status, results) == (0, []), output
        assert "the adviser examined 4 requests of 2 tests" in output


@pytest.mark.slow
@needs("java")
def test_mvn_test(tmp_path):
    project = shutil.copytree(DOCS / "examples/java", tmp_path / "java")
    status, output, results = run(project, [], ["mvn", "-B", "test"])
    assert (status, results) == (0, []), output
    assert "the adviser examined 4 requests of 2 tests" in output
