"""A type checker knows the type of each result of an entity."""

import subprocess
import sys
from pathlib import Path

import pytest


@pytest.mark.slow
def test_mypy_infers_the_class_of_each_result():
    here = Path(__file__).parent
    command = [sys.executable, "-m", "mypy", "--follow-imports=silent", str(here / "entity_types.py")]
    ended = subprocess.run(command, cwd=here.parents[1], capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
