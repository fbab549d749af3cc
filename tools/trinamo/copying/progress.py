"""How far a copy has come, and the file from which another run continues."""

import os
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, Final

import attrs
import orjson

from trinamo.world.files import remove_locked, try_lock

_VERSION: Final = 1


class CopyFailed(Exception):
    """A copy cannot go on. `str(error)` is one line for the user."""


@attrs.define
class Segment:
    """One part of a parallel scan. All items up to `after` are in the target."""

    after: dict[str, Any] | None = None
    done: bool = False


@attrs.define
class TableProgress:
    """The progress of one table. It never runs ahead of the target, so any earlier state is a valid one to resume from.

    The identities tell a table from a later one of the same name.
    """

    source: str
    source_identity: str
    target_identity: str
    segments: list[Segment]
    checkpoint: str | None = None
    """A position in the source's stream. The scan or the follower has covered all changes before it."""
    items: int = 0
    changes: int = 0


Progress = dict[str, TableProgress]
"""By the name of the table in the target."""


@contextmanager
def locked(path: Path) -> Iterator[None]:
    """Keep other runs from the progress in a file: the scan of one would undo what the other follows. Raises `CopyFailed`."""
    lock = path.with_name(f"{path.name}.lock")  # the file itself is replaced
    with ExitStack() as stack:
        try:
            file = stack.enter_context(lock.open("ab", buffering=0))
            is_ours = try_lock(file)
        except OSError as error:
            raise CopyFailed(f"{path}: {error.strerror}") from None
        if not is_ours:
            raise CopyFailed(f"{path} is in use by another copy")
        stack.callback(remove_locked, file, lock)
        yield


def read_progress(path: Path, between: str) -> Progress:
    """Return the progress in a file, which is none if there is no file. `between` names the endpoints. Raises `CopyFailed`."""
    try:
        tree = orjson.loads(path.read_bytes())
        if tree["version"] != _VERSION:
            raise ValueError(tree["version"])
        if tree["between"] != between:
            raise CopyFailed(
                f"{path} is the state file of another copy ({tree['between']}): give another --state"
            )
        return {
            name: TableProgress(**table | {"segments": [Segment(**each) for each in table["segments"]]})
            for name, table in tree["tables"].items()
        }
    except FileNotFoundError:
        return {}
    except OSError as error:
        raise CopyFailed(f"{path}: {error.strerror}") from None
    except AttributeError, KeyError, TypeError, ValueError:
        raise CopyFailed(f"{path} is not the state file of a copy: give another --state") from None


def write_progress(path: Path, between: str, progress: Progress) -> None:
    """Replace the file as a whole, so that a crash leaves the old or the new one. Raises `CopyFailed`."""
    tables = {name: attrs.asdict(table) for name, table in progress.items()}
    partial = path.with_name(f"{path.name}.partial")
    try:
        with partial.open("wb") as file:
            file.write(orjson.dumps({"version": _VERSION, "between": between, "tables": tables}))
            file.flush()
            os.fsync(file.fileno())
        partial.replace(path)
    except OSError as error:
        raise CopyFailed(f"{path}: {error.strerror}") from None
