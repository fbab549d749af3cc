"""Runs the code of the last release, as a program of another version."""

import os
from pathlib import Path

import pytest

import last_release

_FOLDERS = "runtime", "actors", "client/trinamo", "tools"


def prefix(folder: Path) -> list[str]:
    """Put that code into a folder, and return the words before a command that uses it."""
    if not last_release.is_in_history():
        pytest.skip("it needs the git history")
    last_release.extract(folder, *_FOLDERS)
    path = os.pathsep.join(str(folder / each.partition("/")[0]) for each in _FOLDERS)
    return ["env", f"PYTHONPATH={path}"]
