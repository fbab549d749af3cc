"""A record that would take much memory is rejected, however well it is compressed."""

import gzip
import io

import pytest

from fuzzers.items import read_by_command
from trinamo.formats.compression import decompressed
from trinamo.formats.errors import InvalidFile


@pytest.mark.parametrize(
    ("kind", "start", "part", "count", "reason"),
    [
        (
            "csv",
            b"id,x\n",
            b'"\n"' + b"," * 1000,
            1100,
            "file:2: more than 64 MB or 1,000,000 delimiters and line breaks in one row",
        ),
        ("csv", b'id,x\na,"', b"\n", 2_000_000, "file:2: more than 64 MB or 1,000,000 delimiters"),
        ("json", b'{"id": "a", "x": [', b"null,", 8_000_000, "more than 1,000,000 values"),
    ],
    ids=["csv", "unclosed quote", "json"],
)
@pytest.mark.slow
def test_a_record_with_millions_of_values_is_rejected(kind, start, part, count, reason):
    with pytest.raises(InvalidFile, match=reason):
        read_by_command(gzip.compress(start + part * count, 1), kind)


def test_zstandard_frames_without_content_are_not_skipped_forever():
    skippable = b"\x50\x2a\x4d\x18" + (4000).to_bytes(4, "little") + bytes(4000)
    with pytest.raises(OSError, match="without content"):
        decompressed(io.BytesIO(skippable * 200), "ZSTD").read()
