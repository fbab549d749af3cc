"""Gzip for the bodies of requests and responses (RFC 1952, RFC 9110 8.4 and 12.5.3).

A request with `Content-Encoding: gzip` is decompressed up to the size limit of a request, so a decompression bomb takes
16 MB for a moment. A response is compressed if the client accepts gzip and the body is large enough. SDKs that check
the CRC ask for `identity` and get plain bodies. Errors are never compressed: DynamoDB sends their bodies plain too,
and the SDK for Java cannot read them otherwise.
"""

import functools
import zlib
from typing import Final

import trio

from trinamo.gateway.http.requests import BODY_SIZE_MAX

COMPRESSED_SIZE_MIN: Final = 1_460
"""Smaller bodies fit into one TCP segment, so compression would not make them arrive earlier."""

GZIP_LINE: Final = b"Content-Encoding: gzip\r\n"

_LEVEL: Final = 1  # JSON of items shrinks to a quarter; level 6 saves another tenth for 2.5 times the work
_SLICE_SIZE: Final = 65_536  # compressing this much takes 0.55 ms, between two checkpoints
_GZIP: Final = zlib.MAX_WBITS | 16  # zlib.h: "add 16 to write a simple gzip header"
_ACCEPTED_SIZE_MAX: Final = 256  # browsers send 30 bytes; longer headers are ignored, which bounds the cache


class NotGzip(Exception):
    """The body is not valid gzip."""


class TooLarge(Exception):
    """The decompressed body is larger than a request may be."""


def decompress(body: bytes) -> bytes:
    """Return the decompressed body. Raises `NotGzip` and `TooLarge`.

    Only one gzip member is accepted: a body of many empty members would take time without limit.
    """
    decompressor = zlib.decompressobj(_GZIP)
    try:
        decompressed = decompressor.decompress(body, BODY_SIZE_MAX + 1)
    except zlib.error as error:
        raise NotGzip from error
    if len(decompressed) > BODY_SIZE_MAX:
        raise TooLarge
    if not decompressor.eof or decompressor.unused_data:
        raise NotGzip
    return decompressed


async def compress(body: bytes) -> bytes:
    """Return the body in gzip. A checkpoint after each slice."""
    compressor = zlib.compressobj(_LEVEL, wbits=_GZIP)
    compressed = []
    for start in range(0, len(body), _SLICE_SIZE):
        if start:
            await trio.lowlevel.checkpoint()
        compressed.append(compressor.compress(body[start : start + _SLICE_SIZE]))
    compressed.append(compressor.flush())
    return b"".join(compressed)


@functools.lru_cache(256)
def _includes_gzip(accepted: bytes) -> bool:
    for coding in accepted.lower().split(b","):
        name, _, parameters = coding.partition(b";")
        if name.strip() in (b"gzip", b"x-gzip"):
            return _quality(parameters) > 0
    return False


def accepts_gzip(accept_encoding: bytes) -> bool:
    """Return whether an Accept-Encoding header asks for gzip. `*` does not count."""
    return len(accept_encoding) <= _ACCEPTED_SIZE_MAX and _includes_gzip(accept_encoding)


def _quality(parameters: bytes) -> float:
    name, _, value = parameters.partition(b"=")
    if name.strip() != b"q":
        return 1.0
    try:
        return float(value)
    except ValueError:
        return 0.0
