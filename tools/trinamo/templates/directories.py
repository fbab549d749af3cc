"""Directories of declarations: `cdk.out`, dumps of dynamodump, modules of Terraform, and any files side by side."""

from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from trinamo.server.init.source import Source
from trinamo.templates import terraform
from trinamo.templates.api_files import add_items
from trinamo.templates.documents import parse, read_source
from trinamo.templates.formats import read_file
from trinamo.templates.reading import Reading, members
from trinamo.templates.terraform.files import configuration_paths, is_configuration

Part = tuple[Path, Callable[[Reading], None]]
"""A file or directory, and the function that reads it."""

_SUFFIXES: Final = (".json", ".yaml", ".yml", ".template")
_DUMPED_TABLE: Final = "schema.json"
_CDK_TEMPLATE: Final = "*.template.json"


def parts_of(directory: Path) -> list[Part]:
    """Return what there is to read in a directory, in the order of the names. Raises `ValueError`."""
    if _is_dump(directory):
        return [(directory, partial(_read_dump, directory=directory))]
    if (directory / "manifest.json").is_file() and (templates := _cdk_templates(directory)):
        return templates
    entries = sorted(directory.iterdir())
    paths = [path for path in entries if path.suffix.lower() in _SUFFIXES and path.is_file()]
    parts: list[Part] = [
        (path, partial(read_file, path=path)) for path in paths if not is_configuration(path)
    ]
    if configuration_paths(directory):
        parts.append((directory, partial(terraform.read_directory, directory=directory)))
    else:
        parts += [(path, partial(read_file, path=path)) for path in directory.glob("terraform.tfstate")]
    for path in entries:
        if _is_dump(path) or (path.name == "cdk.out" and path.is_dir()):
            parts += parts_of(path)
    if not parts:
        raise ValueError(f"{directory}: no file {', '.join(_SUFFIXES)}, .tf in this directory")
    return sorted(parts, key=lambda part: is_of_tool(part[0]))


def is_of_tool(path: Path) -> bool:
    """Return whether a part is a module or the output of a tool. Other parts may have the same tables, and come first."""
    return path.is_dir() or path.name.endswith((".template", ".template.json", ".tfstate"))


def _is_dump(directory: Path) -> bool:
    schema = directory / _DUMPED_TABLE
    if not schema.is_file() or not ((directory / "data").is_dir() or list(directory.iterdir()) == [schema]):
        return False
    return '"Table"' in read_source(schema).text


def _read_dump(reading: Reading, directory: Path) -> None:
    read_file(reading, directory / _DUMPED_TABLE)
    for table in reading.found.tables:
        for path in sorted((directory / "data").glob("*.json")):
            source = read_source(path)
            add_items(
                reading,
                Source(source.name),
                table.request["TableName"],
                members(parse(source), source).get("Items"),
            )


def _cdk_templates(directory: Path) -> list[Part]:
    """Return the templates of a cloud assembly and of its stages, each with the Region of its stack."""
    regions = {}
    if (directory / "manifest.json").is_file():
        source = read_source(directory / "manifest.json")
        for artifact in members(members(parse(source), source).get("artifacts"), source).values():
            match artifact:
                case {"environment": str(environment), "properties": {"templateFile": str(name)}}:
                    regions[name] = (
                        None if environment.endswith("unknown-region") else environment.rpartition("/")[2]
                    )
    parts: list[Part] = [
        (path, partial(read_file, path=path, region=regions.get(path.name)))
        for path in sorted(directory.glob(_CDK_TEMPLATE))
    ]
    stages = (path for path in sorted(directory.glob("assembly-*")) if not path.is_symlink())
    return parts + [part for stage in stages for part in _cdk_templates(stage)]
