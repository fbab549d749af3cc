"""Frames: payloads on a stream of bytes.

    +----------------+----------------+------------------+
    | length, u32 BE | crc32c, u32 BE | payload          |
    +----------------+----------------+------------------+

`length` counts the payload only. The checksum (Castagnoli, as RocksDB and iSCSI use it) covers the payload.
Anything else raises `WireError`. The caller then closes the stream, since the boundaries of further frames are lost.
"""

import struct

from google_crc32c import value as crc32c

from trinamo.base import WireError

FRAME_SIZE_MAX = 64 * 1024 * 1024
"""Largest payload. DynamoDB's largest request is 16 MB; a batch of several plus overhead stays far below this."""

_HEADER = struct.Struct(">II")
HEADER_SIZE = _HEADER.size


def encode_frame(payload: bytes) -> bytes:
    """Return the frame that carries `payload`."""
    if len(payload) > FRAME_SIZE_MAX:
        raise WireError(f"payload of {len(payload)} bytes exceeds the frame limit of {FRAME_SIZE_MAX}")
    return _HEADER.pack(len(payload), crc32c(payload)) + payload


def decode_frame(frame: bytes) -> bytes:
    """Return the payload of one frame. Raises `WireError`."""
    if len(frame) < HEADER_SIZE:
        raise WireError(f"a frame has at least {HEADER_SIZE} bytes, this one has {len(frame)}")
    length, checksum = _HEADER.unpack_from(frame)
    payload = frame[HEADER_SIZE:]
    if len(payload) != length:
        raise WireError(f"frame announces {length} bytes and holds {len(payload)}")
    if crc32c(payload) != checksum:
        raise WireError("frame checksum does not match its payload")
    return payload


class FrameDecoder:
    """Cuts a stream into payloads. `size_max` bounds the size of each, and so the memory that a stream can use."""

    __slots__ = ("_buffer", "size_max")

    def __init__(self, size_max: int = FRAME_SIZE_MAX) -> None:
        self._buffer = bytearray()
        self.size_max = size_max

    def feed(self, data: bytes) -> list[bytes]:
        """Add received bytes and return the payloads that are now complete, in order. Raises `WireError`."""
        return [*map(decode_frame, self.split(bytes(data)))]

    def split(self, data: bytes) -> list[bytes]:
        """Add received bytes and return the frames that are now complete, without checking their checksums. Raises `WireError`."""
        buffer = self._buffer
        if buffer:
            buffer += data
            if len(buffer) - HEADER_SIZE < self.announced <= self.size_max:
                return []
            data = bytes(buffer)
            buffer.clear()
        frames: list[bytes] = []
        offset, size = 0, len(data)
        while size - offset >= HEADER_SIZE:
            length = _HEADER.unpack_from(data, offset)[0]
            if length > self.size_max:
                raise WireError(f"frame announces {length} bytes, more than the limit of {self.size_max}")
            end = offset + HEADER_SIZE + length
            if size < end:
                break
            frames.append(data[offset:end])  # no copy if it is all of them
            offset = end
        if offset < size:
            buffer += data[offset:]
        return frames

    @property
    def pending(self) -> int:
        """The number of bytes of an incomplete frame."""
        return len(self._buffer)

    @property
    def announced(self) -> int:
        """The size of the payload of an incomplete frame, 0 if its header is not complete."""
        return int(_HEADER.unpack_from(self._buffer)[0]) if len(self._buffer) >= HEADER_SIZE else 0
