"""Shell scripts pass ShellCheck. A new script is found by its suffix or its first line."""

import re
import subprocess
from pathlib import Path

import pytest

from toolchains import needs

ROOT = Path(__file__).resolve().parents[2]
FOLDERS = ".ci", ".github", "actors", "client", "docs", "runtime", "tests", "tools"
GENERATED = {"node_modules", "__pycache__", ".venv"}
# These scripts are older than the check, and have warnings. Add none.
EXEMPT = {ROOT / "tools/environment.sh", ROOT / "tools/test-windows"}


def is_shell_script(path):
    if not path.is_file() or GENERATED.intersection(path.relative_to(ROOT).parts):
        return False
    with path.open("rb") as file:
        return path.suffix == ".sh" or bool(re.match(rb"#!.*\b(ba)?sh\b", file.readline(100)))


@pytest.mark.slow
@needs("shellcheck")
def test_shell_scripts_pass_shellcheck():
    paths = [*ROOT.iterdir(), *(path for folder in FOLDERS for path in (ROOT / folder).rglob("*"))]
    scripts = set(filter(is_shell_script, paths))
    assert scripts > EXEMPT
    command = ["shellcheck", "--external-sources", "--source-path=SCRIPTDIR", *sorted(scripts - EXEMPT)]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    assert ended.returncode == 0, ended.stdout + ended.stderr
