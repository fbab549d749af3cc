"""Declarations of tables, in the files that projects have: for `--init`, `--like` and the pytest mark `dynamodb`.

`documents` makes a tree of a file, `formats` tells what it is, and `directories` which files belong together. The reader of
each format adds what it finds to a `Reading`. Errors name the file and the line.

It may import every package.
"""

from collections import Counter
from collections.abc import Callable, Mapping
from contextlib import suppress
from copy import deepcopy
from os import PathLike
from pathlib import Path
from typing import Any

from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.source import Source, Unbounded, UnknownFormat
from trinamo.templates.cloudformation import exports_about_tables
from trinamo.templates.directories import Part, is_of_tool, parts_of
from trinamo.templates.documents import too_deep
from trinamo.templates.formats import read_file, read_tree
from trinamo.templates.presets import is_preset, read_preset
from trinamo.templates.reading import (
    TABLES_MAX,
    Declaration,
    DeclaredTable,
    DeclaredTrigger,
    Given,
    Reading,
)
from trinamo.templates.survey import UNREADABLE
from trinamo.templates.terraform.files import has_values, is_for_module, values_in
from trinamo.templates.unread_files import unread_files

Declared = Mapping[str, Any] | str | PathLike[str]

__all__ = [
    "Declaration",
    "Declared",
    "DeclaredTable",
    "DeclaredTrigger",
    "Given",
    "Source",
    "guarded",
    "read_declaration",
]


def read_declaration(declared: Declared, given: Given) -> Declaration:
    """Return what a file or directory declares, or an object with the content of a file. Raises `ValueError` with one line."""
    reading = Reading(given)
    name = "the declaration" if isinstance(declared, Mapping) else str(declared)
    if isinstance(declared, Mapping):  # operations change their requests
        guarded(name, lambda: read_tree(reading, Source(name), deepcopy(dict(declared))))
    elif is_for_module(Path(declared), given.paths):
        values_in(Path(declared))  # a mistake in it is an error, even if no table needs a variable
        return reading.found
    elif Path(declared).is_dir():
        guarded(name, lambda: _read_directory(reading, Path(declared)))
    elif is_preset(Path(declared)):
        guarded(name, lambda: read_preset(reading, Path(declared)))
    else:
        guarded(name, lambda: read_file(reading, Path(declared)))
    found = reading.found
    if len(found.tables) > TABLES_MAX:
        raise Unbounded(f"{name}: this declares more than {TABLES_MAX:,} tables")
    if not found.tables and not found.items:
        found.notes.append(f"{name} declares no table")
    return found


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


def _read_directory(whole: Reading, directory: Path) -> None:
    """Read each part by itself. A file that another one includes only counts there, where it gets its parameters."""
    parts = [
        each
        for each in parts_of(directory)
        if not (has_values(each[0]) and each[0].resolve() in whole.given.paths)
    ]
    outcomes: list[tuple[Path, Declaration | ValueError]] = []
    for (path, _), (reading, outcome) in zip(parts, _read_parts(whole.given, parts), strict=True):
        outcomes.append((path, outcome))
        whole.included |= reading.included - {path.resolve()}
        whole.opened |= reading.opened | {path.resolve()}
    if original := whole.given.original:  # now a file may fail before it includes another one
        whole.included.update(original.included)
    # If no table remains, the first reason is the error, and a file of another kind is not its cause.
    for path, outcome in sorted(outcomes, key=lambda each: isinstance(each[1], UnknownFormat)):
        if path.resolve() in whole.included:
            whole.found.included.append(path.resolve())
        elif isinstance(outcome, Declaration):
            if is_of_tool(path):
                _drop_repeated(outcome, whole.found)
            whole.found.extend(outcome)
        elif isinstance(outcome, UnknownFormat) or is_of_tool(path) or original:
            whole.found.skipped.append(str(outcome))
        else:
            raise outcome
    read_too = {
        each
        for path in whole.given.paths
        if path != directory.resolve()
        for each in (path.iterdir() if path.is_dir() else [path])
    }
    whole.found.notes += unread_files(directory, whole.opened | whole.included | read_too)


def _read_parts(given: Given, parts: list[Part]) -> list[tuple[Reading, Declaration | ValueError]]:
    """Read a part again when an export that it imports becomes known. An export with several values is not known."""
    results = [_read_part(Reading(given), part) for part in parts]
    exported: set[tuple[str, str]] = set()
    exports: dict[str, str] = {}
    changed = list(range(len(parts)))
    longest_chain = sum(len(reading.found.stacks) for reading, _ in results) - 1
    for _ in range(longest_chain):
        for at in changed:
            with suppress(*UNREADABLE):  # a stack that needs a missing export says so itself
                exported.update(*map(exports_about_tables, results[at][0].found.stacks))
        counts = Counter(name for name, _ in exported)
        new = {name: value for name, value in exported if counts[name] == 1 and name not in exports}
        if not new:
            break
        exports |= new
        changed = [at for at, (reading, _) in enumerate(results) if reading.imported & new.keys()]
        for at in changed:
            results[at] = _read_part(Reading(given, exports=exports), parts[at])
    for reading, _ in results:
        reading.exports = exports  # the variables of functions are evaluated later
    return results


def _read_part(reading: Reading, part: Part) -> tuple[Reading, Declaration | ValueError]:
    path, read = part
    try:
        guarded(str(path), lambda: read(reading))
    except ValueError as error:
        if isinstance(error, Unbounded) and not reading.given.original:
            raise
        return reading, error
    return reading, reading.found


def _drop_repeated(found: Declaration, earlier: Declaration) -> None:
    def address(table: DeclaredTable) -> tuple[str, str]:
        return str(table.request["TableName"]), table.region or DEFAULT_REGION

    places = {address(table): table.source for table in earlier.tables}
    accounts = {id(source): account for source, account in (*earlier.accounts, *found.accounts)}
    for table in list(found.tables):
        if (place := places.get(address(table))) is not None:
            found.tables.remove(table)
            note = f"{table.source}: table {table.request['TableName']} is taken from {place}"
            if (account := accounts.get(id(table.source))) not in (None, accounts.get(id(place))):
                note += f", and is not created in account {account}"
            found.notes.append(note)
