"""Compressed files give their content in bounded steps."""

import gzip
import io
import random

import pytest

from trinamo.formats.compression import decompressed


@pytest.mark.slow
@pytest.mark.parametrize("filler", [b"\0", gzip.compress(b"")], ids=["padding", "empty members"])
def test_a_gzip_file_that_goes_on_without_content_is_refused(filler):
    file = io.BytesIO(gzip.compress(b"line\n") + filler * (2_000_000 // len(filler)))
    content = decompressed(file, "GZIP")
    assert content.readline() == b"line\n"
    with pytest.raises(OSError, match="without content"):
        content.read()
    assert file.tell() < 1_000_000


def test_members_that_hardly_compress_are_read_whole():
    noise = random.Random(1).randbytes(1_000_000)
    assert decompressed(io.BytesIO(2 * gzip.compress(noise, 1) + bytes(512)), "GZIP").read() == 2 * noise
