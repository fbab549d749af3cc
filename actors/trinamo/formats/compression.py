"""Gzip and Zstandard, by the names of `InputCompressionType`."""

import gzip
import zlib
from collections.abc import Callable, Iterator
from typing import IO, Any, Final, cast

from trinamo.formats.errors import MissingExtra
from trinamo.formats.streams import PIECE_SIZE, joined, peek

READ_ERRORS: Final = (OSError, EOFError, zlib.error)
"""What reading a damaged or cut file raises."""
ENDINGS: Final = {".gz": "GZIP", ".zst": "ZSTD"}
_MAGIC: Final = {b"\x1f\x8b": "GZIP", b"\x28\xb5\x2f\xfd": "ZSTD"}
IDLE_MAX: Final = 512 << 10
"""Bytes of padding and empty members or frames. One read skips them all, and no other task runs meanwhile."""
GZIP_LEVEL: Final = 4  # much faster than the default of 9, and files are hardly larger


def compression_of(head: bytes) -> str:
    """Return the compression of a file that begins with these bytes."""
    return next((name for magic, name in _MAGIC.items() if head.startswith(magic)), "NONE")


def decompressed(file: IO[bytes], compression: str) -> IO[bytes]:
    """Return the content of a file. Raises `MissingExtra`; reading it raises `READ_ERRORS`."""
    if compression == "GZIP":
        return joined(_pieces(file, lambda counted: gzip.GzipFile(fileobj=counted, mode="rb")))
    return joined(_zstd_pieces(_zstd(), file)) if compression == "ZSTD" else file


def compressing(file: IO[bytes], compression: str, name: str = "") -> IO[bytes]:
    """Return a file that writes into `file`, and leaves it open. Equal content gives equal bytes. Raises `MissingExtra`."""
    if compression == "ZSTD":
        return cast(IO[bytes], _zstd().ZstdFile(file, "wb"))
    return cast(IO[bytes], gzip.GzipFile(name, "wb", GZIP_LEVEL, file, mtime=0))


class _Counted:
    """A file that may be read for `IDLE_MAX` bytes after each `reset`."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._count = 0

    def seekable(self) -> bool:
        return False

    def reset(self) -> None:
        self._count = 0

    def read(self, size: int = -1) -> bytes:
        data = self._file.read(size)
        self._count += len(data)
        if self._count > IDLE_MAX:
            raise OSError(f"it has more than {IDLE_MAX} bytes in a row without content")
        return data


def _pieces(file: IO[bytes], open_content: Callable[[Any], Any]) -> Iterator[bytes]:
    counted = _Counted(file)
    content = open_content(counted)
    while piece := content.read1(PIECE_SIZE):
        counted.reset()
        yield piece


def _zstd_pieces(zstd: Any, file: IO[bytes]) -> Iterator[bytes]:
    head, whole = peek(file)
    if not head:
        return  # as for gzip, an empty file has no content
    try:
        yield from _pieces(whole, zstd.ZstdFile)
    except zstd.ZstdError as error:
        raise OSError(str(error)) from None


def _zstd() -> Any:
    try:
        from compression import zstd
    except ImportError:
        raise MissingExtra("Zstandard needs a Python that was built with libzstd") from None
    return zstd
