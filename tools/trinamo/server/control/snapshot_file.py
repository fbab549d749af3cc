"""A snapshot, and its bytes in a file (docs/design/formats.md).

A file is `_MAGIC` and a sequence of frames. A frame is a length, a CRC-32 and a payload. Each CRC continues the one before,
so a frame is valid only in its own place. All versions keep that, and the two numbers in the first frame.

    summary             CBOR: the version, the format of the records and rows, the scope, the time, and what follows
    each table          CBOR: its record of the catalog, and the positions of its rows in the spool
    each target         its record of the catalog
    each slice of rows  a record of the spool
"""

import struct
import zlib
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, Final

import attrs
import cbor2

from trinamo.cluster import TableRecord
from trinamo.cluster.records import decode_record, encode_record
from trinamo.lsm.formats import SUBSETS
from trinamo.lsm.layout import FORMAT
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.server.control.kept_records import KeptRecords
from trinamo.server.control.kept_tables import Likenesses
from trinamo.supervisor.tables.table_snapshots import SavedTable
from trinamo.world.spool import Spool

VERSION: Final = 1
_MAGIC: Final = b"Trinamo snapshot\n"
_HEADER: Final = struct.Struct(">II")
_FRAME_MAX: Final = 64 << 20  # far above any slice. A damaged length must not fill the memory
_READ_SIZE: Final = 256 << 10

Read = Callable[[int, int], Awaitable[bytes]]
"""Returns the bytes of a file for a position and a size, or fewer at its end."""


@attrs.frozen
class Snapshot:
    """The tables of an account and a Region; None means any. Their rows are in `spool`."""

    account: str | None
    region: str | None
    spool: Spool
    copies: list[SavedTable]
    targets: list[ScalableTarget]
    likenesses: Likenesses = attrs.Factory(dict)
    """Only the process that took the snapshot has these, and no file does."""
    unprocessed: list[KeptRecords] = attrs.Factory(list)
    """Only an unnamed snapshot has these."""


class Unreadable(Exception):
    """A file holds no snapshot that this version can restore. The text continues "its file ..."."""


def encode(snapshot: Snapshot, created_at: float) -> Iterator[bytes]:
    """Yield the parts of a snapshot's file. Raises `StorageError`."""
    yield _MAGIC
    crc = 0
    for payload in _payloads(snapshot, created_at):
        crc = zlib.crc32(payload, crc)
        yield _HEADER.pack(len(payload), crc) + payload


def _payloads(snapshot: Snapshot, created_at: float) -> Iterator[bytes]:
    yield cbor2.dumps(
        {
            "version": VERSION,
            "format": FORMAT,
            "account": snapshot.account,
            "region": snapshot.region,
            "created_at": created_at,
            "tables": sum(each.record.is_visible and not each.record.is_journal for each in snapshot.copies),
            "copies": len(snapshot.copies),
            "targets": len(snapshot.targets),
            "end": snapshot.spool.end,
        }
    )
    for copy in snapshot.copies:
        yield cbor2.dumps((encode_record(copy.record), copy.start, copy.end))
    yield from map(encode_record, snapshot.targets)
    yield from snapshot.spool.read(0, snapshot.spool.end)


class SnapshotReader:
    """Reads one file from its start. Its methods raise `Unreadable`, and the errors of `read` and of the spool."""

    def __init__(self, read: Read) -> None:
        self._read = read
        self._position = 0
        self._buffer = bytearray()
        self._crc = 0

    async def summary(self) -> dict[str, Any]:
        if await self._take(len(_MAGIC)) != _MAGIC:
            raise self._damaged()
        summary: dict[str, Any] = cbor2.loads(await self._frame())
        if summary["version"] != VERSION or summary["format"] not in {FORMAT, *SUBSETS}:
            raise Unreadable("is from a newer version of Trinamo: upgrade Trinamo")
        return summary

    async def snapshot(self, spool: Spool) -> Snapshot:
        """Copy all rows into an empty spool. So all is checked before a table changes, and the file is not needed again."""
        summary = await self.summary()
        copies: list[SavedTable] = []
        for _ in range(summary["copies"]):
            encoded, start, end = cbor2.loads(await self._frame())
            record = decode_record(encoded)
            assert isinstance(record, TableRecord)
            copies.append(SavedTable(record, spool, start, end))
        records = [decode_record(await self._frame()) for _ in range(summary["targets"])]
        while spool.end < summary["end"]:
            spool.append(await self._frame())
        targets = [each for each in records if isinstance(each, ScalableTarget)]
        return Snapshot(summary["account"], summary["region"], spool, copies, targets)

    async def _frame(self) -> bytes:
        length, crc = _HEADER.unpack(await self._take(_HEADER.size))
        if not 0 < length <= _FRAME_MAX:  # zeros would pass as an empty first frame
            raise self._damaged()
        payload = await self._take(length)
        self._crc = zlib.crc32(payload, self._crc)
        if self._crc != crc:
            raise self._damaged()
        return payload

    async def _take(self, size: int) -> bytes:
        while len(self._buffer) < size:
            if not (part := await self._read(self._position, _READ_SIZE)):
                raise self._damaged()
            self._position += len(part)
            self._buffer += part
        taken = bytes(self._buffer[:size])
        del self._buffer[:size]
        return taken

    @staticmethod
    def _damaged() -> Unreadable:
        return Unreadable("is damaged: replace it with a copy, or delete the snapshot")
