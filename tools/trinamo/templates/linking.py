"""Reads files that belong together. Each is read by itself first, and again if the others change what it declares.

1. A stack imports the exports of the other stacks.
2. A file that another file includes counts only there, where it gets its parameters.
3. Unnamed tables of different stacks are different tables. The first keeps its logical ID as its name, and a later one gets its
   file's name as a prefix.
"""

import itertools
import re
from collections.abc import Callable, Sequence
from pathlib import Path

import attrs

from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.source import Unbounded, UnknownFormat
from trinamo.templates.cloudformation.exports import Exports
from trinamo.templates.directories import is_of_tool
from trinamo.templates.documents import too_deep
from trinamo.templates.reading import DeclaredTable, Given, Reading


def guarded(name: str, read: Callable[[], None]) -> None:
    """Turn what a file with a wrong structure causes in a reader into one line. Readers check only what users get wrong."""
    try:
        read()
    except RecursionError:
        raise too_deep(name) from None
    except OSError as error:
        raise ValueError(f"{error.filename or name}: {error.strerror}") from error
    except KeyError as error:
        raise ValueError(f"{name}: a part of this file is missing the field {error}") from error
    except (TypeError, AttributeError, IndexError) as error:
        raise ValueError(f"{name}: a part of this file has the wrong type: {error}") from error


@attrs.define(eq=False)
class LinkedPart:
    """A file or a module, with its latest reading. `directory` is the given directory that contains it, if any."""

    path: Path
    reader: Callable[[Reading], None]
    directory: Path | None = None
    reading: Reading = attrs.field(init=False)
    error: ValueError | None = None
    imported: dict[str, str | None] = attrs.field(factory=dict)
    new_names: dict[str, str] = attrs.field(factory=dict)

    def read(self, given: Given, exports: Exports | None = None) -> None:
        """Raises only `Unbounded`, and only where a part may not be skipped."""
        self.reading, self.error = Reading(given, invented_names=dict(self.new_names)), None
        if exports is not None:
            self.reading.find_export = exports.value
        try:
            guarded(str(self.path), lambda: self.reader(self.reading))
        except ValueError as error:
            if isinstance(error, Unbounded) and not (given.original or given.survey):
                raise
            self.error = error
        self.imported = dict(self.reading.imported)


def read_linked(parts: Sequence[LinkedPart], given: Given) -> None:
    """Read the parts, resolve their imports, and give their unnamed tables distinct names."""
    for position, part in enumerate(parts):
        if given.original:  # tables of different Regions do not collide in the default Region
            part.new_names = dict(given.original.renamed).get(position, {})
        part.read(given)
    resolve_imports(parts, given)
    if not given.original and (notes := _rename_collisions(_outermost(parts))):
        for part in notes:
            part.read(given)
        resolve_imports(parts, given)
        for part, lines in notes.items():
            part.reading.found.notes += lines
            part.reading.found.renamed.append((parts.index(part), part.new_names))
    _explain_missing_exports(_outermost(parts))


def _explain_missing_exports(parts: Sequence[LinkedPart]) -> None:
    """A file that cannot be read has no exports, and the error of a file that imports one would hide its own."""
    failed = [part for part in parts if part.error is not None]
    importers = [
        part
        for part in failed
        if any(value is None and name in str(part.error) for name, value in part.imported.items())
    ]
    causes = [
        part.error
        for part in failed
        if part not in importers and not (part.directory and isinstance(part.error, UnknownFormat))
    ]
    for part in importers if causes else ():
        part.error = ValueError(f"{part.error}; it may be in a file that cannot be read: {causes[0]}")


def resolve_imports(parts: Sequence[LinkedPart], given: Given) -> None:
    """Read a part again if an export that it imports has a new value. That may uncover nested stacks with further exports."""
    for rounds_left in reversed(range(len(parts) + 2)):
        exports = Exports(stack for part in _outermost(parts) for stack in part.reading.found.stacks)
        stale = [
            part for part in parts if any(exports.value(name) != old for name, old in part.imported.items())
        ]
        if not stale or not rounds_left:
            return
        for part in stale:
            part.read(given, exports)


def _outermost(parts: Sequence[LinkedPart]) -> list[LinkedPart]:
    included = {each for part in parts for each in part.reading.included - {part.path.resolve()}}
    return [part for part in parts if part.path.resolve() not in included]


def _rename_collisions(parts: Sequence[LinkedPart]) -> dict[LinkedPart, list[str]]:
    """Set the `new_names` of the parts whose unnamed tables collide, and return the notes for these parts."""
    tables = [(part, table) for part in parts if part.error is None for table in part.reading.found.tables]
    taken = {_name(table) for _, table in tables}
    owners: dict[tuple[str, str], tuple[LinkedPart, DeclaredTable]] = {}
    readers: dict[object, LinkedPart] = {}
    notes: dict[LinkedPart, list[str]] = {}
    # A table with a name of its own comes first, since it cannot be renamed.
    for part, table in sorted(tables, key=lambda each: _name(each[1]) in each[0].reading.invented_names):
        name = _name(table)
        address = name, table.region or DEFAULT_REGION
        owner, first = owners.setdefault(address, (part, table))
        if name not in part.reading.invented_names:
            continue
        twin = readers.setdefault((part.path.resolve() if part.path.is_file() else part, address), part)
        if twin is not part and name in twin.new_names:  # the file is given twice
            part.new_names[name] = twin.new_names[name]
            notes.setdefault(part, [])
        if owner is part or twin is not part:
            continue
        if _may_be_generated_from(part, owner) or _may_be_generated_from(owner, part):
            if part.reading.found.stacks and is_of_tool(part.path):
                owners[address] = part, table  # so the table of a further stack collides with this one
            continue
        part.new_names[name] = new = _free_name(_prefix(part.path, owner.path), name, taken)
        taken.add(new)
        notes.setdefault(part, []).append(
            f"{table.source}: this unnamed table is named {new}, because {first.source} has a table {name}"
        )
    return notes


def _name(table: DeclaredTable) -> str:
    return str(table.request["TableName"])


def _may_be_generated_from(output: LinkedPart, source: LinkedPart) -> bool:
    """Whether two parts of a directory may describe the same tables, as a template and a tool's output for it do."""
    are_generated_stacks = (
        is_of_tool(source.path) and output.reading.found.stacks and source.reading.found.stacks
    )
    is_beside = output.directory is not None and output.directory == source.directory
    return is_beside and is_of_tool(output.path) and not are_generated_stacks


def _prefix(path: Path, other: Path) -> str:
    """Return the name of a file without its suffixes, or that of its directory if the other file has the same name."""
    stem = path.name.partition(".")[0]
    name = path.resolve().parent.name if path.name == other.name and path.exists() else stem
    return re.sub(r"[^\w.-]", "-", name.removeprefix("assembly-"), flags=re.ASCII)[:64]


def _free_name(prefix: str, name: str, taken: set[str]) -> str:
    numbered = (f"{prefix}{number}-{name}" for number in itertools.count(2))
    return next(each for each in itertools.chain([f"{prefix}-{name}"], numbered) if each not in taken)
