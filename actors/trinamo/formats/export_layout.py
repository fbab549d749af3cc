"""The objects of an export, and their keys below its prefix.

    AWSDynamoDB/<id>/_started                         empty
    AWSDynamoDB/<id>/data/<26 characters>.json.gz     a line for each item; or .ion.gz
    AWSDynamoDB/<id>/manifest-files.json              a line for each data file: item count, MD5, key
    AWSDynamoDB/<id>/manifest-summary.json            about the whole export
    AWSDynamoDB/<id>/manifest-….md5                   MD5 of the manifest, in base64

The data files of all incremental exports are in `AWSDynamoDB/data/`.
"""

import base64
import hashlib
import zlib
from collections.abc import Iterator, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final, NamedTuple

import orjson

from trinamo.formats.compression import GZIP_LEVEL
from trinamo.formats.lines import LINE_FORMATS

ROOT: Final = "AWSDynamoDB"
FILES: Final = "manifest-files.json"
SUMMARY: Final = "manifest-summary.json"
INCREMENT: Final = "IncrementalExportSpecification"
_GZIP_HEADER: Final = 16 + zlib.MAX_WBITS


class WrittenFile(NamedTuple):
    """A data file: the number of its items, and its MD5 in base64."""

    items: int
    md5: str


class GzipLines:
    """A compressed file in memory, which grows line by line."""

    def __init__(self) -> None:
        self.count = 0
        self._compressor = zlib.compressobj(GZIP_LEVEL, wbits=_GZIP_HEADER)
        self._content = bytearray()

    def add(self, line: bytes) -> None:
        self.count += 1
        self._content += self._compressor.compress(line)

    def finish(self) -> bytes:
        return bytes(self._content + self._compressor.flush())


def md5_of(content: bytes) -> str:
    return base64.b64encode(hashlib.md5(content, usedforsecurity=False).digest()).decode()


def root_below(prefix: str | None) -> str:
    """Return the key of the folder `AWSDynamoDB` below a prefix, which may end with a slash."""
    return f"{prefix.removesuffix('/')}/{ROOT}" if prefix else ROOT


def format_time(seconds: float, precision: str = "milliseconds") -> str:
    """Return a time as `2020-11-04T07:28:34.028Z`."""
    return datetime.fromtimestamp(seconds, UTC).isoformat(timespec=precision).replace("+00:00", "Z")


class ExportLayout:
    """The keys and manifests of the export with this ExportDescription. Its data files may be multipart uploads."""

    def __init__(self, described: Mapping[str, Any], *, is_multipart: bool = False) -> None:
        self._is_multipart = is_multipart
        self._described = described
        self._id = described["ExportArn"].rpartition("/")[2]
        root = root_below(described.get("S3Prefix"))
        self.lines = LINE_FORMATS[described["ExportFormat"]]
        self.folder = f"{root}/{self._id}"
        self.started_key = f"{self.folder}/_started"
        self.summary_key = f"{self.folder}/{SUMMARY}"
        self._data = f"{root if INCREMENT in described else self.folder}/data"

    def data_key(self, number: int) -> str:
        """Return the key of a data file. It looks random, but is the same when the file is written again."""
        digest = hashlib.sha256(f"{self._described['ExportArn']} {number}".encode()).digest()
        return f"{self._data}/{base64.b32encode(digest)[:26].decode().lower()}{self.lines.ending}"

    def manifests(
        self, files: Sequence[WrittenFile], ended_at: float, billed: int
    ) -> Iterator[tuple[str, bytes]]:
        """Yield the keys and contents of the manifests and their checksums. The summary is the last."""
        listed = b"".join(self._line(number, file) for number, file in enumerate(files))
        summary = orjson.dumps(self._summary(sum(file.items for file in files), ended_at, billed))
        for name, content in ((FILES, listed), (SUMMARY, summary)):
            yield f"{self.folder}/{name.removesuffix('.json')}.md5", md5_of(content).encode()
            yield f"{self.folder}/{name}", content

    def _line(self, number: int, file: WrittenFile) -> bytes:
        digest = base64.b64decode(file.md5)
        of_parts = hashlib.md5(digest, usedforsecurity=False).hexdigest()  # S3: the MD5 of the parts' MD5s
        line = {
            "itemCount": file.items,
            "md5Checksum": file.md5,
            "etag": f"{of_parts}-1" if self._is_multipart else digest.hex(),
            "dataFileS3Key": self.data_key(number),
        }
        return orjson.dumps(line, option=orjson.OPT_APPEND_NEWLINE)

    def _summary(self, items: int, ended_at: float, billed: int) -> dict[str, Any]:
        described, increment = self._described, self._described.get(INCREMENT)
        if increment is None:
            times = {"exportTime": format_time(described["ExportTime"])}
            kind = {"exportType": "FULL_EXPORT"}
        else:
            times = {f"export{end}Time": format_time(increment[f"Export{end}Time"]) for end in ("From", "To")}
            kind = {"outputView": increment["ExportViewType"], "exportType": "INCREMENTAL_EXPORT"}
        return {
            "version": "2020-06-30" if increment is None else "2023-08-01",
            "exportArn": described["ExportArn"],
            "startTime": format_time(described["StartTime"]),
            "endTime": format_time(ended_at),
            "tableArn": described["TableArn"],
            "tableId": described.get("TableId"),
            **times,
            "s3Bucket": described.get("S3Bucket"),
            "s3Prefix": described.get("S3Prefix"),
            "s3SseAlgorithm": described.get("S3SseAlgorithm"),
            "s3SseKmsKeyId": described.get("S3SseKmsKeyId"),
            "manifestFilesS3Key": f"{self.folder}/{FILES}",
            "billedSizeBytes": billed,
            "itemCount": items,
            "outputFormat": described["ExportFormat"],
            **kind,
        }
