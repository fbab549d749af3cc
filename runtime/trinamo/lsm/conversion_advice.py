"""The command that converts a data directory, for a Python that has no RocksDB."""

from pathlib import Path

from trinamo.base import StorageError
from trinamo.lsm import remedy, rocks
from trinamo.lsm.store_files import EngineName


def require_rocksdb_for(directory: Path, target: EngineName = "portable") -> None:
    """Raise `StorageError` if rocksdict cannot be used. If another Python has it, the error says how to convert with that."""
    user = f"the existing data in {directory}" if target == "portable" else "the conversion"
    if rocks.IMPORT_ERROR is not None and remedy.needs_other_python():
        title, flags = ("the portable engine", ()) if target == "portable" else ("RocksDB", ("--to", target))
        command = remedy.on_other_python("convert", str(directory.absolute()), *flags)
        raise StorageError(
            f"{user} needs RocksDB, but the package rocksdict has no wheel for this Python. "
            f"To convert the data to {title}, run `{command}`"
        )
    rocks.require_rocksdb(user)
