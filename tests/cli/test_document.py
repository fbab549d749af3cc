"""The commands in the manual are run in their order, and must print the outputs shown."""

import os
import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS

DOCS = Path(__file__).resolve().parents[2] / "docs"
BLOCK = re.compile(
    r"(?P<unrun><!-- (?:not run:|checked by: tests/(?:project|console)/)[^\n]* -->\n)?```sh\n(?P<commands>.*?)^```$"
    r"(?:\n\n```text\n(?P<output>.*?)^```$)?",
    re.DOTALL | re.MULTILINE,
)
SECONDS_MAX = 300


def run(document: str, folder: Path) -> int:
    """Run the commands in a document, and return the number of blocks."""
    trinamo = f'trinamo() {{ {shlex.quote(sys.executable)} -m trinamo.cli.main "$@"; }}\nset -e\n'
    count = 0
    for block in BLOCK.finditer((DOCS / document).read_text()):
        if block["unrun"]:
            continue
        count += 1
        ended = subprocess.run(
            ["sh", "-c", trinamo + block["commands"]],
            cwd=folder,
            env={**os.environ, "PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            timeout=SECONDS_MAX,
            check=False,
        )
        assert (ended.returncode, ended.stderr) == (0, ""), block["commands"]
        if block["output"] is not None:
            assert ended.stdout == block["output"], block["commands"]
    return count


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
def test_the_commands_in_cli_md_work(tmp_path: Path) -> None:
    assert run("server/cli.md", tmp_path) == 9


@pytest.mark.slow
@pytest.mark.usefixtures("cluster")
def test_the_commands_in_the_guide_work(tmp_path: Path) -> None:
    assert run("server/dev-cluster.md", tmp_path) == 2
    assert run("bugs/faults.md", tmp_path) == 2


@pytest.mark.soak  # sim/test_command.py runs the same flags
@pytest.mark.slow
def test_the_commands_in_simulator_md_work(tmp_path: Path) -> None:
    assert run("design/simulation.md", tmp_path) == 3


def test_the_design_page_names_every_workload() -> None:
    rows = re.findall(r"^\| ((?:`\w+` ?)+)\|", (DOCS / "design/simulation.md").read_text(), re.MULTILINE)
    assert sorted(" ".join(rows).replace("`", "").split()) == sorted(WORKLOADS)
