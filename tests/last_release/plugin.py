"""The pytest plugin of the old tests. It selects files, marks intended differences, and records which tests were collected."""

import json
import os
import subprocess
import sys
import tomllib
from pathlib import Path

import pytest

import trinamo

ROOT = Path(__file__).resolve().parents[2]
SOURCES = [ROOT / name for name in ("actors", "client", "runtime", "tools")]
COLLECTED = "collected.json"
SELECTED = "selected.json"
DIFFERENCES = pytest.StashKey[list]()


class Gone:
    """An internal name that no longer exists. It fails only the tests that use it."""

    def __init__(self, name):
        self._name = name

    def __repr__(self):
        return f"<{self._name} is gone>"

    def __call__(self, *_, **__):
        pytest.fail(f"{self._name} is gone or ambiguous: update tests/last_release/release.toml")

    __bool__ = __eq__ = __iter__ = __getitem__ = __call__
    __hash__ = object.__hash__

    def __getattr__(self, name):
        if name.startswith("_"):  # pytest probes the globals of a module
            raise AttributeError(name)
        return self()


def covers(difference, nodeid):
    return f"tests/{difference['test']}" in (nodeid, nodeid.partition("[")[0])


def pytest_configure(config):
    release = tomllib.loads((config.rootpath / "release.toml").read_text())
    config.stash[DIFFERENCES] = release.get("differences", [])
    # Some tests give their subprocesses a new environment, so the installed package must be today's too.
    command = sys.executable, "-I", "-c", "import trinamo; print(*trinamo.__path__, sep='\\n')"
    for folders in trinamo.__path__, subprocess.check_output(command, text=True).splitlines():
        if {Path(each).resolve().parent for each in folders} != set(SOURCES):
            raise pytest.UsageError(f"trinamo must come from {ROOT}, but comes from {', '.join(folders)}")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(config, items):
    if os.environ.get("PYTEST_XDIST_WORKER", "gw0") == "gw0":
        (config.rootpath / COLLECTED).write_text(json.dumps([item.nodeid for item in items]))
    selected = set(json.loads((config.rootpath / SELECTED).read_text()))

    def is_wanted(item):
        is_listed = any(covers(each, item.nodeid) for each in config.stash[DIFFERENCES])
        return is_listed or any(item.nodeid.partition(end)[0] in selected for end in ("::", "["))

    config.hook.pytest_deselected(items=[item for item in items if not is_wanted(item)])
    items[:] = filter(is_wanted, items)
    return (yield)


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_makereport(item):
    report = yield
    difference = next((each for each in item.config.stash[DIFFERENCES] if covers(each, item.nodeid)), None)
    if difference is None:
        return report
    if report.failed and difference["fails_with"] in report.longreprtext:
        report.outcome, report.wasxfail = "skipped", difference["reason"]
    elif report.passed and report.when == "call":
        report.outcome, report.longrepr = "failed", "stale difference: this test passes"
    return report
