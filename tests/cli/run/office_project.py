"""Runs `trinamo run --chaos` on the program in `office/`."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import warm
from cli.run.test_chaos import SHOP, TEMPLATE

OFFICE = Path(__file__).parent / "office"


class Office:
    def __init__(self, folder):
        self.folder = folder
        for source in SHOP / "adapter.py", OFFICE / "watcher.py", OFFICE / "app.py":
            shutil.copy(source, folder)
        shutil.copy(OFFICE / "suite.py", folder / "test_office.py")
        (folder / "shop.json").write_text(json.dumps(TEMPLATE))

    def _launch(self, launch, flags, tests, streams, *, repeats, **variables):
        command = [sys.executable, "-SB", "test_office.py", *tests]
        variables |= {"ADAPTER": "header repeats" if repeats else "header", "GITHUB_STEP_SUMMARY": "step"}
        return launch(
            [
                Path(sys.executable).with_name("trinamo"),
                "run",
                "-v",
                "--init=shop.json",
                *flags,
                "--",
                *command,
            ],
            cwd=self.folder,
            env=os.environ | variables,
            text=True,
            **streams,
        )

    def start(self, flags, tests, *, stderr=subprocess.PIPE, **options):
        return self._launch(
            subprocess.Popen, flags, tests, {"stdout": subprocess.DEVNULL, "stderr": stderr}, **options
        )

    def run(self, flags, tests, **options):
        ended = self._launch(warm.run, flags, tests, {"capture_output": True}, **options)
        self.stderr, self.status = ended.stderr, ended.returncode
        return self

    @property
    def log(self):
        """Each entry has the execution, the test, the kind of event and its value."""
        return [json.loads(line) for line in (self.folder / "log").read_text().splitlines()]

    def values(self, test, kind):
        return [value for _, name, each, value in self.log if (name, each) == (test, kind)]

    def runs(self, test):
        return len(self.values(test, "test"))
