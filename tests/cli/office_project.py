"""Runs `trinamo run --chaos` on the program in `office/`."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

from cli.test_run_chaos import SHOP, TEMPLATE

OFFICE = Path(__file__).parent / "office"


class Office:
    def __init__(self, folder):
        self.folder = folder
        for source in SHOP / "adapter.py", OFFICE / "watcher.py", OFFICE / "app.py":
            shutil.copy(source, folder)
        shutil.copy(OFFICE / "suite.py", folder / "test_office.py")
        (folder / "shop.json").write_text(json.dumps(TEMPLATE))

    def start(self, flags, tests, *, repeats, stderr=subprocess.PIPE, **variables):
        command = [sys.executable, "-SB", "test_office.py", *tests]
        variables |= {"ADAPTER": "header repeats" if repeats else "header", "GITHUB_STEP_SUMMARY": "step"}
        return subprocess.Popen(
            [Path(sys.executable).with_name("trinamo"), "run", "--init=shop.json", *flags, "--", *command],
            cwd=self.folder,
            env=os.environ | variables,
            stdout=subprocess.DEVNULL,
            stderr=stderr,
            text=True,
        )

    def run(self, flags, tests, **options):
        with self.start(flags, tests, **options) as process:
            self.stderr = process.communicate()[1]
        self.status = process.returncode
        return self

    @property
    def log(self):
        """Each entry has the execution, the test, the kind of event and its value."""
        return [json.loads(line) for line in (self.folder / "log").read_text().splitlines()]

    def values(self, test, kind):
        return [value for _, name, each, value in self.log if (name, each) == (test, kind)]

    def runs(self, test):
        return len(self.values(test, "test"))
