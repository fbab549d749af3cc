"""The mark of tests that start many processes to check a benchmark."""

import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]


def _equal_last_release(*folders):
    """Without the git history, the benchmarks count as changed."""
    commit = tomllib.loads((ROOT / "tests/last_release/release.toml").read_text())["commit"]
    command = "git", "diff", "--quiet", commit, "--", "tools/trinamo/bench", *folders
    return shutil.which("git") and subprocess.run(command, cwd=ROOT, capture_output=True).returncode == 0


soak_unless_changed = pytest.mark.soak if _equal_last_release() else pytest.mark.slow
soak_unless_figures_changed = pytest.mark.soak if _equal_last_release("tools/figures") else pytest.mark.slow
