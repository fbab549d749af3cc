"""The set-up of the tests prefers uv, and falls back to pip. The installers here only record their calls."""

import os
import subprocess
import sys

import pytest

from project.test_environment import copy_scripts

pytestmark = pytest.mark.slow

# It passes `pip config list` on to the real pip, and "installs" itself as uv.
INSTALLER = """#!/bin/sh
case "$*" in
    *"config list"*) exec "{python}" "$@" ;;
    *"--target"*) while [ "$1" != --target ]; do shift; done; mkdir "$2/bin"; cp "$0" "$2/bin/uv"; chmod "${{MODE:-755}}" "$2/bin/uv" ;;
    *--editable*) echo "${{0##*/}}" $(echo "$*" | grep -o 'find-links=[^ ]*') >>"{log}"; [ "${{0##*/}}" != "$FAILING" ] ;;
esac
"""


@pytest.mark.parametrize(
    ("variables", "installers"),
    [
        ({}, ["uv"]),
        ({"PIP_TIMEOUT": "30"}, ["uv"]),
        (
            {"PIP_FIND_LINKS": "tools missing https://wheels.invalid"},
            ["uv", "find-links=tools", "find-links=https://wheels.invalid"],
        ),
        ({"FAILING": "uv"}, ["uv", "python"]),
        ({"PIP_INDEX_URL": "https://mirror.invalid/simple"}, ["python"]),
        ({"MODE": "644"}, ["python"]),  # as on a file system with noexec
        ({"PIP_NO_INDEX": "1"}, ["python"]),
        ({"PIP_CONFIG_FILE": "pip.conf"}, ["python"]),
    ],
)
def test_uv_installs_unless_it_fails_or_pip_has_its_own_index(tmp_path, variables, installers):
    project = copy_scripts(tmp_path)
    (project / "pip.conf").write_text("[install]\nextra-index-url = https://mirror.invalid/simple\n")
    python, log = project / ".venv/bin/python", project / "log"
    python.parent.mkdir(parents=True)
    python.write_text(INSTALLER.format(python=sys.executable, log=log))
    python.chmod(0o755)
    inherited = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith(("PIP_", "UV_", "TRINAMO_VENV"))
    }
    variables = inherited | {"PIP_CONFIG_FILE": os.devnull} | variables
    subprocess.run([sys.executable, "tools/environment.py", "quick"], cwd=project, env=variables, check=True)
    assert log.read_text().split() == installers
