"""Runs pytest with chaos in a user's project, and reads its findings from the SARIF and JUnit files."""

import hashlib
import json
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from testing.fresh_project import pytest_run, write


class Found(NamedTuple):
    kinds: list[str]
    confirmed: bool
    path: str
    function: str
    code: str
    text: str
    tests: list[str]


class ChaosRun(NamedTuple):
    folder: Path
    output: str
    tests: list[str]
    failed: set[str]
    findings: list[Found]

    def of(self, test):
        return [each for each in self.findings if test in each.tests]


def copy_project(folder, files):
    """Write a project from the files in effects_project/, by their new names."""
    write(
        folder,
        {
            name: (Path(__file__).parent / "effects_project" / source).read_text()
            for name, source in files.items()
        },
    )


def installed(cache, name, pins):
    """Return a folder with libraries, for PYTHONPATH. It is kept for later runs."""
    import fcntl  # the rest of this module runs on Windows too

    digest = hashlib.sha256(str(pins).encode()).hexdigest()[:8]
    folder = cache.mkdir(f"{name}-{sys.implementation.cache_tag}-{digest}")  # each Python has its own wheels
    with (folder / "lock").open("w") as lock:  # several workers may need it
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (folder / "complete").exists():
            pip = sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--no-compile", "--upgrade"
            subprocess.run([*pip, "--target", folder, *pins], check=True)
            (folder / "complete").touch()
    return folder


def run(folder, *arguments, **variables):
    files = "--junitxml=junit.xml", "--dynamodb-sarif=found.sarif"
    output = pytest_run(folder, "-o", "trio_mode=false", *files, *arguments, **variables)
    cases = list(ElementTree.parse(folder / "junit.xml").iter("testcase"))
    failed = {case.get("name") for case in cases if any(each.tag in ("failure", "error") for each in case)}
    results = json.loads((folder / "found.sarif").read_text())["runs"][0]["results"]
    findings = [_found(folder, each) for each in results]
    return ChaosRun(folder, output, [case.get("name") for case in cases], failed, findings)


def _found(folder, result):
    location, properties = result["locations"][0], result["properties"]
    path, region = (
        location["physicalLocation"]["artifactLocation"]["uri"],
        location["physicalLocation"]["region"],
    )
    return Found(
        [result["ruleId"], *properties["otherKinds"]],
        result["level"] == "error",
        path,
        location["message"]["text"],
        (folder / path).read_text().splitlines()[region["startLine"] - 1],
        result["message"]["text"],
        [each.rpartition("::")[2] for each in properties["tests"]],
    )
