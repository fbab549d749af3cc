"""Buckets in a directory: each folder in it is a bucket, and the path of a file below that is its key.

Nothing outside the directory is read or written: a key with an empty part, `.` or `..` is refused, and so is every symbolic link.
"""

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count, islice
from pathlib import Path
from typing import IO, Final

from trinamo.s3.store import Bucket, Listed, StoreFailed, no_such_bucket
from trinamo.world.threads import run_in_thread

_PARTIAL: Final = ".trinamo-partial-"  # files that are being written, at the top of their bucket
_CODES: Final = {errno.EACCES: "S3AccessDenied", errno.EROFS: "S3AccessDenied", errno.ENOENT: "S3NoSuchKey"}


class DirectoryStore:
    """Implements `ObjectStore`. Owners and encryption have no meaning here."""

    def __init__(self, root: Path) -> None:
        self._root = root.resolve()

    def __repr__(self) -> str:
        return f"<DirectoryStore {self._root}>"

    async def put(self, bucket: Bucket, key: str, content: bytes) -> None:
        await self._run(bucket, lambda folder: _write(folder, _below(folder, key), content))

    async def find(self, bucket: Bucket, prefix: str, count_max: int) -> list[Listed]:
        return await self._run(bucket, lambda folder: sorted(islice(_walk(folder, prefix), count_max)))

    async def open(self, bucket: Bucket, key: str) -> IO[bytes]:
        return await self._run(bucket, lambda folder: _below(folder, key).open("rb"))

    async def _run[T](self, bucket: Bucket, work: Callable[[Path], T]) -> T:
        def run() -> T:
            folder = _below(self._root, bucket.name)
            if folder.parent != self._root or not folder.is_dir():
                raise no_such_bucket(f"the directory of --s3 has no folder {bucket.name}")
            return work(folder)

        try:
            return await run_in_thread(run)
        except OSError as error:
            name = str(error.filename or bucket.name).removeprefix(f"{self._root}{os.sep}")
            code = _CODES.get(error.errno or 0, "S3InternalError")
            raise StoreFailed(code, f"{_text(name)}: {error.strerror}") from None


def _text(name: str) -> str:
    return name.encode(errors="replace").decode()


def _denied(key: str, why: str) -> StoreFailed:
    return StoreFailed("S3AccessDenied", f"Access Denied ({_text(key)!r} {why})")


def _below(folder: Path, key: str) -> Path:
    """Return the path of a key. Raises `StoreFailed` if it could lead elsewhere."""
    path = folder
    for part in key.split("/"):
        if part in ("", ".", "..") or "\0" in part or (path / part).name != part:
            raise _denied(key, "cannot be a path in the directory of --s3")
        path /= part
        if path.is_symlink():
            raise _denied(key, "leads through a symbolic link")
    return path


def _write(folder: Path, path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    partial, file = _new_partial(folder)
    try:
        with file:
            file.write(content)
            file.flush()
            os.fsync(file.fileno())
        partial.replace(path)
    except OSError:
        partial.unlink(missing_ok=True)
        raise
    for parent in path.relative_to(folder).parents:  # a job's checkpoint says that the file exists
        _sync_folder(folder / parent)


def _sync_folder(folder: Path) -> None:
    with suppress(OSError):  # Windows and some file systems cannot
        descriptor = os.open(folder, os.O_RDONLY)
        try:
            os.fsync(descriptor)
        finally:
            os.close(descriptor)


def _new_partial(folder: Path) -> tuple[Path, IO[bytes]]:
    for number in count():
        path = folder / f"{_PARTIAL}{number}"
        try:
            return path, path.open("xb")
        except FileExistsError:
            continue  # another writer has it
    raise AssertionError("the numbers do not end")


def _walk(bucket: Path, prefix: str) -> Iterator[Listed]:
    folders = [""]
    while folders:
        above = folders.pop()
        with os.scandir(bucket / above) as entries:
            for entry in entries:
                key = above + entry.name
                if not (key.startswith(prefix) or prefix.startswith(f"{key}/")) or key.startswith(_PARTIAL):
                    continue
                if entry.is_symlink():
                    raise _denied(key, "is a symbolic link")
                if key != _text(key):
                    raise _denied(key, "is not a valid UTF-8 name")
                if entry.is_dir():
                    folders.append(f"{key}/")
                elif entry.is_file() and key.startswith(prefix):
                    yield Listed(key, entry.stat().st_size)
