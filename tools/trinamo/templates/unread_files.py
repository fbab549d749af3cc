"""Names the files below a directory that may have tables, items or parameters, and that no reader has opened."""

import os
import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from itertools import islice
from pathlib import Path
from typing import Final

from trinamo.templates import cdk
from trinamo.templates.accounting import shortened
from trinamo.templates.callers import Caller

HAS_TABLES: Final = "name such a file, or its directory, to have it read"
"""The end of the note about files with tables."""

_FILES_MAX: Final = 2_000  # the directory may be the root of a large repository
_BYTES_MAX: Final = 256 << 10
_OF_TOOLS: Final = (
    "node_modules",
    "venv",
    "vendor",
    "site-packages",
    "__pycache__",
    "cdk.out",
    "#current-cloud-backend",
    "awscloudformation",
)
_OF_ITEMS: Final = (".csv", ".tsv", ".jsonl", ".ndjson", ".ion")
_OF_TABLES: Final = (".json", ".yaml", ".yml", ".template", ".tf", ".tofu", ".tfstate", ".config")
_TABLE: Final = re.compile(
    rb'AWS::DynamoDB::|::SimpleTable|AmplifyDynamoDBTable"|"aws(cc)?_dynamodb_table"'
    rb'|/dynamodb-table/|KeySchema|KeyAttributes|"PutRequest"'
)
_ITEMS: Final = re.compile(rb'[^"]*+(?:"\w++"[\s\d:,]*+)*?"Items?"[\s:\[{]++"[^"]++"[\s:{]++"[A-Z]{1,4}"')
"""The beginning of a page of Scan, or of a line of an export."""


def unread_files(directory: Path, read: Collection[Path], caller: Caller = Caller.COMMAND) -> Iterator[str]:
    """Yield at most one note for each kind of file. `read` has the resolved paths of the files and directories that were read."""

    def note(paths: list[Path], reason: str) -> Iterator[str]:
        names = [str(path.relative_to(directory)) for path in paths if path.resolve() not in read]
        if names:
            yield f"{directory}: {shortened(names)} {'is' if len(names) == 1 else 'are'} left out: {reason}"

    assembly = directory if cdk.is_assembly(directory) else directory / "cdk.out"
    yield from note(
        cdk.templates_in(assembly), "not in manifest.json, so left over from an earlier `cdk synth`"
    )
    if assembly == directory:
        return
    beside = sorted(path for path in directory.iterdir() if path.is_file())
    below = list(dict.fromkeys([*beside, *islice(_files_below(directory), _FILES_MAX)]))
    below = [path for path in below if path.resolve() not in read]
    items = set(filter(_has_items, below))
    yield from note([path for path in below if path in items], "`trinamo import` reads such items")
    yield from note(list(filter(_has_parameters, below)), f"give such values with {caller.parameters}")
    if not any(path.suffix == ".tfvars" for path in read):  # else the others are for other environments
        yield from note(list(filter(_has_variables, below)), "name such a file too, to have its values used")
    tables = [path for path in below if path not in items and _has_table(path)]
    yield from note(tables, HAS_TABLES)


def _files_below(directory: Path) -> Iterator[Path]:
    for parent, directories, files in os.walk(directory):
        directories[:] = sorted(each for each in directories if each[0] != "." and each not in _OF_TOOLS)
        yield from (Path(parent, name) for name in sorted(files))


def _has_items(path: Path) -> bool:
    name = path.name.lower()
    bare = name.removesuffix(".gz").removesuffix(".zst")
    if bare.endswith(".json"):
        return bare != name or bool(_ITEMS.match(_beginning(path)))
    return bare.endswith(_OF_ITEMS)


def _has_variables(path: Path) -> bool:
    return (
        path.suffix == ".tfvars"
        and path.name != "terraform.tfvars"
        and not path.name.endswith(".auto.tfvars")
    )


def _has_parameters(path: Path) -> bool:
    return path.name == "samconfig.toml" and b"parameter_overrides" in _beginning(path)


def _has_table(path: Path) -> bool:
    return path.suffix.lower() in _OF_TABLES and bool(_TABLE.search(_beginning(path)))


def _beginning(path: Path) -> bytes:
    if path.is_file():  # a pipe would block
        with suppress(OSError), path.open("rb") as file:
            return file.read(_BYTES_MAX).replace(b"\0", b"")  # for UTF-16
    return b""
