"""The files of the last release, from the git history."""

import io
import shutil
import subprocess
import tarfile
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
COMMIT = "4401a464a"  # 0.19.0


def _git_succeeds(*arguments: str) -> bool:
    command = "git", *arguments
    return bool(shutil.which("git")) and not subprocess.run(command, cwd=ROOT, capture_output=True).returncode


def is_in_history() -> bool:
    return _git_succeeds("cat-file", "-e", COMMIT)


def is_unchanged(*paths: str) -> bool:
    """Without the git history, all files count as changed."""
    return _git_succeeds("diff", "--quiet", COMMIT, "--", *paths)


def extract(folder: Path, *paths: str) -> None:
    archive = subprocess.check_output(["git", "archive", COMMIT, *paths], cwd=ROOT)
    with tarfile.open(fileobj=io.BytesIO(archive)) as files:
        files.extractall(folder)
