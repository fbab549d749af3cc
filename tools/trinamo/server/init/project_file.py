"""`trinamo-project.json`: what a data directory remembers about the tables of `--init`.

It is a file beside the stores, because templates are read before any node starts. It is replaced atomically, by a start
and by `reset --init`. Its paths are relative to the directory, so a project can move. Earlier releases ignore the file.
"""

import enum
import json
import os
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

import attrs

from trinamo.access.aliases import Alias
from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.model.tables.specs import TableAddress
from trinamo.server.init.origins import Origin, Shape

FILE_NAME: Final = "trinamo-project.json"
VERSION: Final = 1


class Load(enum.StrEnum):
    """How far a table has received its initial items and settings."""

    BEGUN = "begun"
    PAUSED = "paused"
    """Unfinished, and a server has let clients use the table."""
    FINISHED = "finished"


@attrs.frozen
class RecordedTable:
    """The origin of a stored table, and the state of its load."""

    origin: Origin
    load: Load = Load.FINISHED
    created_at: float | None = None
    """The table's creation time, once its load was paused. A table with another time is the user's own."""
    written: frozenset[str] = frozenset()
    """Digests of the keys that the table had when its load was paused. If such an item is missing, the user has deleted it."""
    seeds: str | None = None
    """The digest of the seeds with which the table was created. Earlier releases did not record it."""


@attrs.define
class ProjectFile:
    """The contents of the file in `directory`. The first of the `regions` is the home Region."""

    directory: Path
    regions: tuple[str, ...] = ()
    tables: dict[TableAddress, RecordedTable] = attrs.Factory(dict)
    region: str | None = None
    """The Region of the tables for which no template names one. Earlier releases did not record it."""
    aliases: tuple[Alias, ...] = ()

    def kept_region(self) -> str | None:
        """Return the Region that the directory has, or None if it is new."""
        if self.region is not None:
            return self.region
        if self.regions and DEFAULT_REGION not in self.regions:
            return self.regions[0]
        return DEFAULT_REGION if any(self.directory.glob("n[0-9]*")) else None

    @classmethod
    def read(cls, directory: Path) -> ProjectFile:
        """Return the file's contents, which are empty if there is no file. Raises `ValueError` with one line."""
        path, base = directory / FILE_NAME, directory.resolve()
        if not os.path.exists(path):  # opening the stores reports a directory that cannot be used
            return cls(directory)
        try:
            tree = json.loads(path.read_bytes())
            if tree["version"] != VERSION:
                raise ValueError(f"it has version {tree['version']!r}")
            tables = dict(_read_table(each, base) for each in tree["tables"])
            [region] = _texts([tree.get("region") or ""])
            aliases = tuple(Alias(*_texts(each)) for each in tree.get("aliases", ()))
            return cls(directory, _texts(tree["regions"]), tables, region or None, aliases)
        except OSError as error:
            raise ValueError(f"{path}: {error.strerror}") from error
        except (ValueError, LookupError, TypeError, RecursionError) as error:
            raise ValueError(
                f"{path} is damaged, or is not from this version of Trinamo: restore it, or move it away. "
                "All tables stay, but their origins and interrupted loads are then unknown"
            ) from error

    def write(self) -> None:
        """Replace the file durably. Raises `ValueError` with one line."""
        path, base = self.directory / FILE_NAME, self.directory.resolve()
        tables = [_table_tree(address, table, base) for address, table in self.tables.items()]
        tree = {"version": VERSION, "regions": self.regions, "tables": tables}
        encoded = json.dumps(tree | {"region": self.region, "aliases": self.aliases}).encode()
        try:
            if path.exists() and path.read_bytes() == encoded:
                return  # an unchanged project needs no free space
            replace_durably(path, encoded)
        except OSError as error:
            raise ValueError(f"{path}: {error.strerror}") from error


def replace_durably(path: Path, contents: bytes) -> None:
    """Write a file completely or not at all, even if the power fails. Raises `OSError`."""
    partial = path.with_suffix(".partial")
    try:
        partial.write_bytes(contents)
        _sync(partial)
        partial.replace(path)
    finally:
        with suppress(OSError):
            partial.unlink()  # on a full disk, it would keep the last free space
    if os.name == "posix":  # Windows cannot open a directory
        _sync(path.parent, os.O_RDONLY)


def _table_tree(address: TableAddress, table: RecordedTable, base: Path) -> dict[str, Any]:
    return {
        "address": list(address),
        "origin": attrs.asdict(_with_paths(table.origin, lambda path: _relative(path, base))),
        "load": table.load,
        "created_at": table.created_at,
        "written": sorted(table.written),
        "seeds": table.seeds,
    }


def _read_table(tree: dict[str, Any], base: Path) -> tuple[TableAddress, RecordedTable]:
    shape = tree["origin"]["shape"]
    origin = Origin(**tree["origin"] | {"shape": Shape(_texts(shape["keys"]), _texts(shape["indexes"]))})
    _texts([origin.invented or ""])
    origin = _with_paths(origin, lambda path: os.path.normpath(base / path))
    table = RecordedTable(
        origin, Load(tree["load"]), tree["created_at"], frozenset(_texts(tree["written"])), tree.get("seeds")
    )
    return TableAddress(*_texts(tree["address"])), table


def _with_paths(origin: Origin, convert: Callable[[str], str]) -> Origin:
    return attrs.evolve(origin, stack=convert(origin.stack), file=convert(origin.file))


def _relative(path: str, base: Path) -> str:
    return os.path.relpath(path, base) if Path(path).drive == base.drive else path


def _texts(values: object) -> tuple[str, ...]:
    if not isinstance(values, list) or not all(isinstance(each, str) for each in values):
        raise TypeError("not a list of strings")
    return tuple(values)


def _sync(path: Path, flags: int = os.O_RDWR) -> None:
    descriptor = os.open(path, flags)
    try:
        os.fsync(descriptor)
    finally:
        os.close(descriptor)
