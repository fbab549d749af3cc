"""Opening files of items: compressed or not, with progress, and complete or not at all."""

import codecs
import io
import os
import pickle
import stat
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import IO, Any, Final

from trinamo.base.text import wrong_byte
from trinamo.formats import compression
from trinamo.formats.errors import FileError, InvalidFile
from trinamo.formats.streams import peek, pieces_of
from trinamo.item_files.changes import ReadOptions

Advance = Callable[[int], None]

_SPOOLED_IN_MEMORY: Final = 1 << 20
BYTE_ORDER_MARK: Final = "\ufeff"
"""Readers remove it from the text, because a codec that `--encoding` names may keep it."""


class _ProgressFile(io.FileIO):
    """A file that reports how many bytes are read."""

    def __init__(self, path: Path, advance: Advance) -> None:
        super().__init__(path)
        self._advance = advance

    def readinto(self, buffer: Any) -> int:
        count = super().readinto(buffer)
        self._advance(count)
        return count


@contextmanager
def reading(path: Path, advance: Advance) -> Iterator[IO[bytes]]:
    """Open a file for reading; `-` is stdin. Raises `InvalidFile`.

    Gzip and Zstandard are decompressed. `advance` is called with the number of bytes read from disk.
    """
    try:
        if str(path) == "-":
            yield decompressed(sys.stdin.buffer)
            return
        with io.BufferedReader(_ProgressFile(path, advance)) as file:
            yield decompressed(file)
    except compression.READ_ERRORS as error:
        raise InvalidFile(f"{path}: {getattr(error, 'strerror', None) or error}") from None


def decompressed(file: IO[bytes]) -> IO[bytes]:
    """Return the content of a file that may be compressed. Its name does not tell: browsers unpack what they download."""
    head, whole = peek(file)
    return compression.decompressed(whole, compression.compression_of(head))


def decoded(file: IO[bytes], name: str, options: ReadOptions) -> Iterator[str]:
    """Yield the text of a file, piece by piece. Raises `InvalidFile`."""
    line = 1
    try:
        for at, text in enumerate(codecs.iterdecode(pieces_of(file), options.encoding or "utf-8")):
            if not at and "\0" in text[:2]:  # UTF-16 without a byte order mark can be valid UTF-8
                raise UnicodeError(f"this is not {options.encoding or 'UTF-8'} text")
            yield text if at else text.removeprefix(BYTE_ORDER_MARK)
            line += text.count("\n")
    except UnicodeError as error:
        raise not_text(error, name, line, "UTF-8", options) from None


def not_text(error: UnicodeError, name: str, line: int, form: str, options: ReadOptions) -> InvalidFile:
    """Return the error for bytes that begin in `line`. `form` is what to choose when the file is saved again."""
    encoding = options.encoding or "UTF-8"
    cause = wrong_byte(error, encoding, line) if isinstance(error, UnicodeDecodeError) else error
    is_import = options.table is not None  # `item transact` has no such flag
    other = f", or name its encoding with {options.flag('--encoding')}" if is_import else ""
    return InvalidFile(f"{name}: {cause}: save the file as {form}{other}")


@contextmanager
def spooled[T](values: Iterable[T]) -> Iterator[Iterator[T]]:
    """Take all values, and then give them again. Most wait in a temporary file. Raises `FileError`."""
    with tempfile.SpooledTemporaryFile(_SPOOLED_IN_MEMORY) as file:
        count = 0
        for value in values:
            try:
                file.write(pickle.dumps(value))
                file.flush()
            except OSError as error:
                with suppress(OSError):  # it would fail again, and hide this error
                    file.close()
                raise FileError(f"a temporary file in {tempfile.gettempdir()}: {error.strerror}") from None
            count += 1
        file.seek(0)
        yield (pickle.load(file) for _ in range(count))


@contextmanager
def writing(path: Path) -> Iterator[IO[bytes]]:
    """Open a file for writing; `-` is stdout. A `.gz` or `.zst` file is compressed.

    The file gets its name when it is complete, so an interrupted export leaves none. Otherwise this acts like a shell's `>`.
    """
    if str(path) == "-":
        yield sys.stdout.buffer
        return
    try:
        is_stream = path.exists() and not path.is_file()  # such as a named pipe
        with path.open("wb") if is_stream else _replacing(Path(os.path.realpath(path))) as file:
            if kind := compression.ENDINGS.get(path.suffix.lower()):
                with compression.compressing(file, kind, path.stem) as compressed:
                    yield compressed
            else:
                yield file
    except OSError as error:
        raise FileError(f"{path}: {error.strerror or error}") from None


@contextmanager
def _replacing(path: Path) -> Iterator[IO[bytes]]:
    """Write a temporary file that no more users can read than `path`, and then give it that name."""
    try:
        old = path.stat()
    except FileNotFoundError:
        old = None
    if old and not old.st_mode & stat.S_IWUSR:
        raise FileError(f"{path} is read-only: remove it, or choose another name")
    partial = path.with_name(f"{path.name}.partial")
    partial.unlink(missing_ok=True)
    try:
        with open(
            partial, "xb", opener=lambda name, flags: os.open(name, flags, 0o600 if old else 0o666)
        ) as file:
            if old and sys.platform != "win32":
                _copy_access(old, file.fileno())
            yield file
        partial.replace(path)
    finally:
        partial.unlink(missing_ok=True)


def _copy_access(old: os.stat_result, descriptor: int) -> None:
    with suppress(OSError):  # only a member may choose the group, and only root the owner
        os.fchown(descriptor, -1, old.st_gid)
        os.fchown(descriptor, old.st_uid, -1)
    has_group = os.fstat(descriptor).st_gid == old.st_gid
    with suppress(OSError):  # some file systems have no modes
        os.fchmod(descriptor, old.st_mode & (0o777 if has_group else 0o707))
