"""The command that converts a data directory, for a Python that has no RocksDB."""

import platform
import shutil
import sys
from importlib import util
from pathlib import Path

from trinamo.base import StorageError
from trinamo.base.shell import command_line
from trinamo.lsm import remedy, rocks
from trinamo.lsm.store_files import EngineName


def require_rocksdb_for(directory: Path, target: EngineName = "portable") -> None:
    """Raise `StorageError` if rocksdict cannot be used. If another Python has it, the error says how to convert with that."""
    user = f"the existing data in {directory}" if target == "portable" else "the conversion"
    has_wheel = platform.machine() in remedy.MACHINES.get(sys.platform, ())
    is_other_python = sys.version_info[:2] > remedy.NEWEST_PYTHON or sys.implementation.name != "cpython"
    if rocks.IMPORT_ERROR is not None and has_wheel and is_other_python:
        title = "the portable engine" if target == "portable" else "RocksDB"
        raise StorageError(
            f"{user} needs RocksDB, but the package rocksdict has no wheel for this Python. "
            f"To convert the data to {title}, run `{_command(directory, target)}`"
        )
    rocks.require_rocksdb(user)


def _command(directory: Path, target: EngineName) -> str:
    cli = util.find_spec("trinamo.cli")
    assert cli is not None
    assert cli.origin is not None
    major, minor = remedy.NEWEST_PYTHON
    versions = f"cpython>=3.14,<{major}.{minor + 1}"  # uv downloads one only if none is installed
    script = Path(cli.origin).with_name("with_rocksdb.py")
    words = ["run", "--python", versions, "--script", str(script), "convert", str(directory.absolute())]
    words += [] if target == "portable" else ["--to", target]
    if shutil.which("uv") is not None:
        return command_line(["uv", *words])
    installation = command_line([*remedy._installer(), "uv"])
    return f"{installation} && {command_line([sys.executable, '-m', 'uv', *words])}"
