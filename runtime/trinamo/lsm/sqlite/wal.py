"""Finds damage in SQLite's write-ahead log (WAL) that SQLite takes for the end of the log.

The rule is that of `trinamo.lsm.wal`: a valid commit must not follow an invalid frame, unless a machine crash left a gap.

    header: magic | version | page size | sequence | salt, 8 bytes | checksum, 8 bytes      u32, big-endian
    frame:  page number | nonzero for a commit | salt, 8 bytes | checksum, 8 bytes | page

Each checksum continues the one before it.
"""

import struct
from pathlib import Path
from typing import Final

from trinamo.base import StorageDamaged

_HEADER_SIZE: Final = 32
_FRAME_HEADER_SIZE: Final = 24
_OS_PAGE_SIZE: Final = 4_096
_CHECKSUM: Final = struct.Struct(">II")


def check_wal(path: Path) -> None:
    """Raise `StorageDamaged` if the WAL of a database that is not open has a damaged frame before its end."""
    log = path.read_bytes()
    if len(log) <= _HEADER_SIZE:
        return
    words = ">II" if log[3] & 1 else "<II"
    salt, previous = log[16:24], log[24:32]
    if not any(salt) or _checksum(log[:24], bytes(8), words) != previous:  # SQLite syncs it before any frame
        raise StorageDamaged(f"{path} is damaged at byte 0")
    size = _FRAME_HEADER_SIZE + int.from_bytes(log[8:12])
    bad = None
    for start in range(_HEADER_SIZE, len(log) - size + 1, size):
        frame = log[start : start + size]
        expected = salt + _checksum(frame[:8] + frame[_FRAME_HEADER_SIZE:], previous, words)
        is_valid, is_commit, previous = frame[8:24] == expected, any(frame[4:8]), frame[16:24]
        if bad is None and not is_valid:
            if _is_unwritten(log, start, start + size):
                return
            bad = start
        elif bad is not None and is_valid and is_commit:
            raise StorageDamaged(f"{path} is damaged at byte {bad}")


def _checksum(content: bytes, previous: bytes, words: str) -> bytes:
    first, second = _CHECKSUM.unpack(previous)
    for even, odd in struct.iter_unpack(words, content):
        first = (first + even + second) & 0xFFFFFFFF
        second = (second + odd + first) & 0xFFFFFFFF
    return _CHECKSUM.pack(first, second)


def _is_unwritten(log: bytes, start: int, end: int) -> bool:
    """Whether a page of the operating system has only zeros from its beginning, or from that of a write to this frame."""
    pages = range(start + -start % _OS_PAGE_SIZE, end, _OS_PAGE_SIZE)
    return any(
        not any(log[position : position - position % _OS_PAGE_SIZE + _OS_PAGE_SIZE])
        for position in (start, start + _FRAME_HEADER_SIZE, *pages)
    )
