"""The command that gets RocksDB for this installation."""

import json
import platform
import shutil
import sys
from contextlib import suppress
from importlib import metadata, util
from typing import Final

from trinamo.base.shell import command_line

NEWEST_PYTHON: Final = (3, 14)  # here and below: where rocksdict has a wheel, as in pyproject.toml
MACHINES: Final = {"linux": ("x86_64", "aarch64"), "darwin": ("x86_64", "arm64"), "win32": ("AMD64",)}


def how_to_get_rocksdb() -> str:
    """Return advice for the end of an error message."""
    if platform.machine() not in MACHINES.get(sys.platform, ()):
        return "It has no wheel for this platform: use Linux, macOS or Windows on x86-64"
    if sys.version_info[:2] > NEWEST_PYTHON or sys.implementation.name != "cpython":
        major, minor = NEWEST_PYTHON
        versions = f"cpython>=3.14,<{major}.{minor + 1}"  # uv downloads one only if none is installed
        command = command_line(["uvx", "--python", versions, "--from", _source(), "trinamo"])
        return f"It has no wheel for this Python: replace `trinamo` with `{command}`"
    return f"Run `{command_line([*_installer(), '--force-reinstall', 'rocksdict'])}`"


def _installer() -> list[str]:
    """Return the command that installs into this environment. Those of uv and pipx have no pip."""
    if util.find_spec("pip") is not None:
        return [sys.executable, "-m", "pip", "install"]
    if shutil.which("uv") is not None:
        return ["uv", "pip", "install", "--python", sys.executable]
    return ["pip", "--python", sys.executable, "install"]


def _source() -> str:
    """Return the requirement from which Trinamo was installed (PEP 610)."""
    with suppress(metadata.PackageNotFoundError):
        if text := metadata.distribution("trinamo").read_text("direct_url.json"):
            origin = json.loads(text)
            if repository := origin.get("vcs_info"):
                return f"{repository['vcs']}+{origin['url']}@{repository['commit_id']}"
            return str(origin["url"])
    return "trinamo"
