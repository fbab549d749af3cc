"""A folder with the packed and installed npm package, Vitest and Jest. Projects below it find its `node_modules`."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from own_settings import neutral_environment

ROOT = Path(__file__).resolve().parents[2]
PACKAGE = ROOT / "client/javascript"
EXAMPLE = ROOT / "docs/examples/javascript"
PROJECT = Path(__file__).parent / "project"
SOURCE = "source/client/javascript"
SECONDS_MAX = 600
# To renew the lock, run `npm update --package-lock-only` there.
LIBRARIES = Path(__file__).parent / "libraries"


def npm(folder, *arguments):
    ended = subprocess.run(
        ["npm", *arguments], cwd=folder, capture_output=True, text=True, timeout=SECONDS_MAX, check=False
    )
    assert ended.returncode == 0, ended.stdout + ended.stderr
    return ended.stdout


def pack(folder):
    """Pack the source as in a fresh clone. Return the path of the archive, relative to the folder."""
    shutil.copytree(PACKAGE, folder / SOURCE, ignore=shutil.ignore_patterns("node_modules", "dist"))
    for name in ("actors", "client/trinamo", "runtime", "tools", "pyproject.toml", "README.md", "LICENSE"):
        (folder / "source" / name).symlink_to(ROOT / name)
    (packed,) = json.loads(npm(folder / SOURCE, "pack", "--json"))
    return f"./{SOURCE}/{packed['filename']}"


def install(folder, *pins):
    """Install the package beside the locked libraries."""
    archive = pack(folder)
    shutil.copy(LIBRARIES / "package.json", folder)
    if not pins:  # other versions need other dependencies
        shutil.copy(LIBRARIES / "package-lock.json", folder)
    flags = ("--no-audit", "--no-fund", "--ignore-scripts", "--prefer-offline", "--include=dev")
    npm(folder, "install", *flags, archive, *pins)


def script(path, text):
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)


class Project:
    """A copy of a project. Its PATH has only Node.js and `trinamo`, so no test can reach a real uvx."""

    def __init__(self, workspace, source):
        self.programs = workspace / "node_modules/.bin"
        self.folder = Path(tempfile.mkdtemp(dir=workspace)).resolve()
        shutil.copytree(
            source, self.folder, dirs_exist_ok=True, ignore=shutil.ignore_patterns("node_modules")
        )
        self.bin, self.temporary, self.starts = (self.folder / name for name in (".bin", ".tmp", "starts"))
        self.bin.mkdir()
        self.temporary.mkdir()
        (self.bin / "node").symlink_to(shutil.which("node"))
        self.server_script = f'echo $$ >> "{self.starts}"; exec "{sys.executable}" -m trinamo.cli.main "$@"'
        script(self.bin / "trinamo", self.server_script)

    def configure(self, **settings):
        (self.folder / "package.json").write_text(json.dumps({"trinamo": settings}))

    def servers(self):
        """Return the ids of the server processes that were started."""
        return [int(line) for line in self.starts.read_text().split()]

    def start(self, program, *arguments, **variables):
        environment = neutral_environment()
        environment.pop("NODE_EXTRA_CA_CERTS", None)  # reading them takes each process 0.1 s
        environment |= {
            "PATH": f"{self.bin}{os.pathsep}{self.programs}",
            "TMPDIR": str(self.temporary),
            "TRINAMO_CACHE": str(self.folder / ".cache"),
            "NO_COLOR": "1",
            "NODE_NO_WARNINGS": "1",
            "AWS_EC2_METADATA_DISABLED": "true",
        }
        return subprocess.Popen(
            [program, *arguments],
            cwd=self.folder,
            env=environment | variables,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def run(self, *command, status=0, **variables):
        """Return the output of a command that ends with this status."""
        with self.start(*command, **variables) as process:
            try:
                output, _ = process.communicate(timeout=SECONDS_MAX)
            finally:
                process.kill()
        assert process.returncode == status, output
        return output
