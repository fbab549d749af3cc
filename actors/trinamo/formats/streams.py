"""Files that are read piece by piece."""

import io
import itertools
from collections.abc import Iterable, Iterator
from typing import IO, Any, Final

LINE_SIZE_MAX: Final = 64 << 20
"""A compressed file can hold a line of 1 GB in 1 MB. Items are far smaller: the JSON of one has up to 4 MB."""
SEPARATORS_MAX: Final = 1_000_000
"""In one record. Each short value takes about 100 bytes of memory, and an item has at most 409,600 values."""
PIECE_SIZE: Final = 64 << 10


class _Joined(io.RawIOBase):
    """A file whose content comes from an iterator."""

    def __init__(self, pieces: Iterable[bytes]) -> None:
        self._pieces = filter(None, pieces)
        self._left = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        left = self._left or memoryview(next(self._pieces, b""))
        count = min(len(buffer), len(left))
        buffer[:count], self._left = left[:count], left[count:]
        return count


def joined(pieces: Iterable[bytes]) -> IO[bytes]:
    """Return a file that consists of these pieces."""
    return io.BufferedReader(_Joined(pieces), PIECE_SIZE)


def pieces_of(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the rest of a file, piece by piece."""
    while piece := file.read(PIECE_SIZE):
        yield piece


def peek(file: IO[bytes]) -> tuple[bytes, IO[bytes]]:
    """Return the beginning of a file, which may be a pipe, and a file that still has all of the content."""
    head = file.read(PIECE_SIZE)
    return head, joined(itertools.chain([head], pieces_of(file)))
