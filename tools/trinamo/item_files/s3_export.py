"""Directories in the layout of DynamoDB's exports to S3, which `aws s3 sync` copies from and to a bucket.

`trinamo.formats.export_layout` has the layout. S3 keys may have a prefix; only the part from `AWSDynamoDB/` on is used here.
"""

import base64
import hashlib
import json
import secrets
import time
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, Final

import attrs

from trinamo.formats.errors import FileError, InvalidFile
from trinamo.formats.export_layout import FILES, ROOT, SUMMARY, ExportLayout, GzipLines, WrittenFile, md5_of
from trinamo.item_files.changes import WrongOptions
from trinamo.item_files.json_files import export_line
from trinamo.item_files.values import Item

_FILE_BYTES_MAX: Final = 32 << 20  # of uncompressed lines; then the next file begins
MANIFESTS: Final = (FILES, SUMMARY)
_CHECKSUMS: Final = (".md5", ".checksum")


@attrs.frozen
class DataFile:
    """A data file. Count and checksum come from the manifest, and are None without one."""

    path: Path
    item_count: int | None = None
    md5: str | None = None


# Reading.


def export_files(export: Path) -> list[DataFile]:
    """Return the data files of the export in a folder, after checking them. Raises `FileError` if one is missing or damaged."""
    for name in MANIFESTS:
        _check_manifest(export / name)
    summary = _load(export / SUMMARY) if (export / SUMMARY).exists() else {}
    if summary.get("outputFormat", "DYNAMODB_JSON") not in ("DYNAMODB_JSON", "ION"):
        raise InvalidFile(f"{export}: the format {summary['outputFormat']} is not supported in this version")
    files = [_listed(export, line) for line in (export / FILES).read_bytes().splitlines() if line.strip()]
    count = sum(file.item_count or 0 for file in files)
    if summary.get("itemCount") not in (None, count):
        raise InvalidFile(
            f"{export / FILES} lists {count} items, but the summary says {summary['itemCount']}"
        )
    for file in files:
        _check_data(file)
    return files


def own_files(export: Path) -> list[Path]:
    """Return the files that an export may have beside its data files."""
    manifests = [(export / name).with_suffix(each) for name in MANIFESTS for each in (".json", *_CHECKSUMS)]
    return [*manifests, export / "_started", export.parent / "_started"]


def find_export(path: Path, *, below_prefixes: bool = False) -> Path | None:
    """Return the folder of the export at or below `path`. With `below_prefixes`, `path` may be a whole bucket."""
    if path.name in MANIFESTS:
        return path.parent
    if (path / FILES).exists():
        return path
    found = sorted(
        manifest.parent for pattern in (f"*/{FILES}", f"{ROOT}/*/{FILES}") for manifest in path.glob(pattern)
    )
    if not found and below_prefixes:
        found = sorted(manifest.parent for manifest in path.glob(f"**/{ROOT}/*/{FILES}"))
    if len(found) > 1:
        raise WrongOptions(f"{path} has several exports; choose one: {', '.join(map(str, found))}")
    return found[0] if found else None


def _load(path: Path) -> dict[str, Any]:
    try:
        loaded = json.loads(path.read_bytes())
    except (OSError, ValueError, RecursionError) as error:
        raise InvalidFile(f"{path}: {error}") from None
    if not isinstance(loaded, dict):
        raise InvalidFile(f"{path} is not a manifest")
    return loaded


def _check_manifest(path: Path) -> None:
    # AWS's guide says .checksum, and its exports have .md5. Neither says how the digest is written.
    for checksum in map(path.with_suffix, _CHECKSUMS):
        if checksum.exists() and path.exists():
            digest = _md5(path)
            if checksum.read_bytes().strip() not in (
                digest.encode(),
                base64.b64decode(digest).hex().encode(),
            ):
                raise InvalidFile(f"{path} does not match its checksum in {checksum.name}")


def _listed(export: Path, line: bytes) -> DataFile:
    try:
        listed = json.loads(line)
        key = str(listed["dataFileS3Key"])
        file = DataFile(_path_of(export, key), int(listed["itemCount"]), listed.get("md5Checksum"))
    except (ValueError, LookupError, TypeError, OverflowError, RecursionError) as error:
        raise InvalidFile(f"{export / FILES}: {type(error).__name__}: {error}") from None
    if not file.path.is_file():
        raise InvalidFile(f"{file.path} is listed in the manifest, but missing")
    return file


def _path_of(export: Path, key: str) -> Path:
    """Return the path of the file with an S3 key: below the same `AWSDynamoDB`, or else beside the manifest."""
    parts = key.split("/")
    if ".." in parts:
        raise ValueError(f"{key!r} is not the key of an export's file")
    if export.parent.name == ROOT and ROOT in parts:
        rest = parts[len(parts) - parts[::-1].index(ROOT) :]
        return export.parent.joinpath(*rest)
    return export / "data" / parts[-1]


def _check_data(file: DataFile) -> None:
    if file.md5 is not None and _md5(file.path) != file.md5:
        raise InvalidFile(f"{file.path} is damaged: its MD5 differs from the manifest's")


# Writing.


def write_export(
    items: Iterable[Item], root: Path, described: dict[str, Any], format_: str = "DYNAMODB_JSON"
) -> Path:
    """Write an export of a table below `root`, and return its directory. The manifests are written last."""
    begun, arn = time.time(), described.get("TableArn", "")
    layout = ExportLayout(
        {
            "ExportArn": f"{arn}/export/{int(begun * 1000):014}-{secrets.token_hex(4)}",
            "ExportFormat": format_,
            "StartTime": begun,
            "ExportTime": begun,
            "TableArn": arn,
            "TableId": described.get("TableId"),
        }
    )
    export, files = root / layout.folder, list[WrittenFile]()
    try:
        (export / "data").mkdir(parents=True)
        (root / layout.started_key).touch()
        for count, content in _data_files(map(export_line(format_), items)):
            (root / layout.data_key(len(files))).write_bytes(content)
            files.append(WrittenFile(count, md5_of(content)))
        for key, content in layout.manifests(files, time.time(), described.get("TableSizeBytes", 0)):
            (root / key.replace(".md5", ".checksum")).write_bytes(content)  # the name in AWS's guide
    except OSError as error:
        raise FileError(f"{export}: {error.strerror or error}") from None
    return export


def _data_files(lines: Iterable[bytes]) -> Iterator[tuple[int, bytes]]:
    """Yield the number of items and the content of each data file. There is at least one, even if there are no items."""
    file, size = GzipLines(), 0
    for line in lines:
        file.add(line)
        size += len(line)
        if size >= _FILE_BYTES_MAX:
            yield file.count, file.finish()
            file, size = GzipLines(), 0
    yield file.count, file.finish()


def _md5(path: Path) -> str:
    with path.open("rb") as file:
        return base64.b64encode(hashlib.file_digest(file, _new_md5).digest()).decode()


def _new_md5() -> Any:
    return hashlib.md5(usedforsecurity=False)  # a checksum
