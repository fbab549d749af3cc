"""The command that gets RocksDB for this installation."""

import platform
import shutil
import sys
from importlib import util
from pathlib import Path
from typing import Final

from trinamo.base.shell import command_line

NEWEST_PYTHON: Final = (3, 14)  # here and below: where rocksdict has a wheel, as in pyproject.toml
MACHINES: Final = {"linux": ("x86_64", "aarch64"), "darwin": ("x86_64", "arm64"), "win32": ("AMD64",)}


def how_to_get_rocksdb() -> str:
    """Return advice for the end of an error message."""
    if needs_other_python():
        return f"It has no wheel for this Python: replace `trinamo` with `{on_other_python()}`"
    if not _has_wheel():
        return "It has no wheel for this platform: use Linux, macOS or Windows on x86-64"
    return f"Run `{command_line([*_installer(), '--force-reinstall', 'rocksdict'])}`"


def needs_other_python() -> bool:
    """Return whether rocksdict has a wheel for this platform, but not for this Python."""
    return _has_wheel() and (sys.version_info[:2] > NEWEST_PYTHON or sys.implementation.name != "cpython")


def on_other_python(*arguments: str) -> str:
    """Return a command that runs this installation's own code with RocksDB. It asks no registry for a package of our name."""
    cli = util.find_spec("trinamo.cli")
    assert cli is not None
    assert cli.origin is not None
    major, minor = NEWEST_PYTHON
    versions = f"cpython>=3.14,<{major}.{minor + 1}"  # uv downloads one only if none is installed
    script = Path(cli.origin).with_name("with_rocksdb.py")
    words = ["run", "--python", versions, "--script", str(script), *arguments]
    if shutil.which("uv") is not None:
        return command_line(["uv", *words])
    return f"{command_line([*_installer(), 'uv'])} && {command_line([sys.executable, '-m', 'uv', *words])}"


def _has_wheel() -> bool:
    return platform.machine() in MACHINES.get(sys.platform, ())


def _installer() -> list[str]:
    """Return the command that installs into this environment. Those of uv and pipx have no pip."""
    if util.find_spec("pip") is not None:
        return [sys.executable, "-m", "pip", "install"]
    if shutil.which("uv") is not None:
        return ["uv", "pip", "install", "--python", sys.executable]
    return ["pip", "--python", sys.executable, "install"]
