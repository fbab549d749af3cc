"""Opening files: compression, progress, and names that only complete files get."""

import gzip
import io
import os
import stat
import sys
from pathlib import Path
from typing import Any

import pytest

from trinamo.formats.errors import FileError, InvalidFile
from trinamo.item_files.changes import ReadOptions
from trinamo.item_files.csv_files import Dialect, read_csv
from trinamo.item_files.files import reading, writing
from trinamo.item_files.json_files import read_json


@pytest.mark.parametrize("name", ["f.jsonl", "f.jsonl.gz"])
def test_a_file_gets_its_name_when_it_is_complete(name: str, tmp_path: Path) -> None:
    path = tmp_path / name
    path.write_bytes(b"before")
    with writing(path) as file:
        file.write(b"a\nb\n")
        assert path.read_bytes() == b"before"
    content = path.read_bytes()
    assert (gzip.decompress(content) if path.suffix == ".gz" else content) == b"a\nb\n"
    assert list(tmp_path.iterdir()) == [path]
    with pytest.raises(KeyError), writing(path):
        raise KeyError
    assert path.read_bytes() == content
    assert list(tmp_path.iterdir()) == [path]


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no modes, and its links need a privilege")
@pytest.mark.parametrize("mode", [0o600, 0o660])
def test_a_replaced_file_keeps_its_mode_and_its_link(mode, tmp_path):
    (target := tmp_path / "f.jsonl").write_bytes(b"before")
    target.chmod(mode)
    (link := tmp_path / "latest.jsonl").symlink_to(target.name)
    with writing(link) as file:
        assert stat.S_IMODE(os.fstat(file.fileno()).st_mode) == mode
        file.write(b"after")
    assert (link.is_symlink(), target.read_bytes(), stat.S_IMODE(target.stat().st_mode)) == (
        True,
        b"after",
        mode,
    )


@pytest.mark.skipif(sys.platform == "win32", reason="Windows has no named pipes in directories")
def test_a_named_pipe_is_written_to_and_not_replaced(tmp_path):
    os.mkfifo(pipe := tmp_path / "f.jsonl")
    with open(os.open(pipe, os.O_RDONLY | os.O_NONBLOCK), "rb") as reader:
        with writing(pipe) as file:
            file.write(b"items")
        assert reader.read() == b"items"


def test_a_read_only_file_is_not_replaced(tmp_path):
    (path := tmp_path / "f.jsonl").write_bytes(b"before")
    path.chmod(0o444)
    with pytest.raises(FileError, match="read-only"), writing(path):
        pass
    assert path.read_bytes() == b"before"


def test_reading_reports_its_progress_in_bytes(tmp_path: Path) -> None:
    path = tmp_path / "f.gz"
    path.write_bytes(gzip.compress(b"x" * 100_000))
    steps: list[int] = []
    with reading(path, steps.append) as file:
        assert len(file.read()) == 100_000
    assert sum(steps) == path.stat().st_size


@pytest.mark.parametrize(
    "content", [b"\x1f\x8bno gzip", gzip.compress(b"x" * 1000, mtime=0)[:-9], b"\x1f\x8b\x08" + bytes(30)]
)
def test_a_damaged_gzip_file_is_an_error(content: bytes, tmp_path: Path) -> None:
    path = tmp_path / "f.gz"
    path.write_bytes(content)
    with pytest.raises(InvalidFile), reading(path, lambda count: None) as file:
        file.read()


class Endless(io.RawIOBase):
    """A file that begins with some text, and then repeats a character without end."""

    def __init__(self, begin: bytes, rest: bytes) -> None:
        self._begin, self._rest = begin, rest

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any) -> int:
        begin, self._begin = self._begin[: len(buffer)], self._begin[len(buffer) :]
        buffer[:] = begin.ljust(len(buffer), self._rest)
        return len(buffer)


@pytest.mark.slow
@pytest.mark.parametrize(
    "begin", [b'["', b'{"id": {"S": "', b'{"id":\n"', b'{"Item": {"id": {"S": "a"}}}\n"']
)
def test_an_endless_json_value_is_an_error(begin: bytes) -> None:
    file = io.BufferedReader(Endless(begin, b"x"))
    with pytest.raises(InvalidFile, match=r"f:[12]: more than 64 MB in one JSON value"):
        list(read_json(file, "f", ReadOptions()))


@pytest.mark.slow
@pytest.mark.parametrize("begin", [b"", b"id\n", b'id\n"'])
def test_an_endless_csv_line_is_an_error(begin: bytes) -> None:
    file = io.BufferedReader(Endless(begin, b"x"))
    with pytest.raises(InvalidFile, match=r"f:[12]: more than 64 MB in one line"):
        list(read_csv(file, "f", Dialect(), ReadOptions()))
