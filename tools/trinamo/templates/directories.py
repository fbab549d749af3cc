"""Directories of declarations: `cdk.out`, dumps of dynamodump, modules of Terraform, and any files side by side."""

import re
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from trinamo.server.init.source import Source, UnknownFormat
from trinamo.templates import amplify, cdk, terraform
from trinamo.templates.api_files import add_items
from trinamo.templates.documents import parse, read_source
from trinamo.templates.formats import TERRAGRUNT, read_file
from trinamo.templates.other_files import is_of_other_tool
from trinamo.templates.reading import DeclaredTable, Reading, members
from trinamo.templates.terraform.files import configuration_paths, is_configuration
from trinamo.templates.unread_files import unread_files

Part = tuple[Path, Callable[[Reading], None]]
"""A file or directory, and the function that reads it."""

_SUFFIXES: Final = (".json", ".yaml", ".yml", ".template")
_OF_TYPESCRIPT: Final = ("package.json", "package-lock.json", "tsconfig.json")
_OF_SHAPE: Final = re.compile(r"(?i)schema|definition|indexes")  # also if a member is misspelled
_DUMPED_TABLE: Final = "schema.json"


def parts_of(directory: Path) -> list[Part]:
    """Return what there is to read in a directory, in the order of the names. Raises `ValueError`."""
    if _is_dump(directory):
        return [(directory, partial(_read_dump, directory=directory))]
    if cdk.is_assembly(directory):
        return [(stack.path, partial(_read_stack, stack=stack)) for stack in cdk.stacks_of(directory)]
    if templates := [*amplify.templates_in(directory), *amplify.apis_in(directory)]:
        return [(path, partial(read_file, path=path)) for path in templates]
    assembly = amplify.assembly_of(directory)
    entries = sorted(each for each in directory.iterdir() if not (assembly and each.name in _OF_TYPESCRIPT))
    paths = [path for path in entries if path.suffix.lower() in _SUFFIXES and path.is_file()]
    parts: list[Part] = [
        (path, partial(_read_unnamed, path=path)) for path in paths if not is_configuration(path)
    ]
    if configuration_paths(directory):
        parts.append((directory, partial(terraform.read_directory, directory=directory)))
    else:
        parts += [(path, partial(read_file, path=path)) for path in directory.glob("terraform.tfstate")]
    for path in entries:
        if _is_dump(path) or (path.name == "cdk.out" and path.is_dir()):
            parts += parts_of(path)
    if assembly is not None:
        parts += parts_of(assembly)
    units = (each for depth in range(3) for each in directory.glob("*/" * depth + "terragrunt.hcl"))
    if not configuration_paths(directory) and (unit := next(units, None)):
        parts.insert(0, (unit, partial(_reject_unit, unit=unit)))
    if not parts:
        notes = [*unread_files(directory, ()), *amplify.missing_models(directory, (), ())]
        below = "".join(f"; {each.removeprefix(f'{directory}: ')}" for each in notes)
        raise ValueError(f"{directory}: no file {', '.join(_SUFFIXES)}, .tf in this directory{below}")
    return sorted(parts, key=lambda part: is_of_tool(part[0]))


def is_of_tool(path: Path) -> bool:
    """Return whether a part is a module or the output of a tool. Other parts may have the same tables, and come first."""
    return path.is_dir() or path.name.endswith((".template", ".template.json", ".tfstate"))


def _read_unnamed(reading: Reading, path: Path) -> None:
    """Read a file that the user has not named. An application's settings or a Scan request may only refer to a table."""
    read_file(reading, path)
    found = reading.found
    if found.tables and not (found.stacks or found.items or any(map(_has_shape, found.tables))):
        raise UnknownFormat(f"{path}: this has a TableName but no KeySchema, so it creates no table")


def _reject_unit(_: Reading, unit: Path) -> None:
    raise UnknownFormat(f"{unit}: Trinamo does not evaluate this file: {TERRAGRUNT}")


def _has_shape(table: DeclaredTable) -> bool:
    return any(_OF_SHAPE.search(str(name)) for name in table.request)


def _is_dump(directory: Path) -> bool:
    schema = directory / _DUMPED_TABLE
    if not schema.is_file() or not ((directory / "data").is_dir() or list(directory.iterdir()) == [schema]):
        return False
    try:
        return '"Table"' in read_source(schema).text
    except ValueError:  # the reader of a dump reports it
        return not is_of_other_tool(schema)


def _read_dump(reading: Reading, directory: Path) -> None:
    read_file(reading, directory / _DUMPED_TABLE)
    reading.opened.add((directory / _DUMPED_TABLE).resolve())
    for table in reading.found.tables:
        for path in sorted((directory / "data").glob("*.json")):
            source = read_source(path)
            reading.opened.add(path.resolve())
            add_items(
                reading,
                Source(source.name),
                table.request["TableName"],
                members(parse(source), source).get("Items"),
            )


def _read_stack(reading: Reading, stack: cdk.CdkStack) -> None:
    read_file(reading, stack.path, stack.region)
    if stack.account is not None:
        reading.found.accounts += [(table.source, stack.account) for table in reading.found.tables]
