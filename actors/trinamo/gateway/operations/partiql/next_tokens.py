"""The NextToken of ExecuteStatement, which says where the next page begins.

A token is the base64 of

    checksum (8 bytes) | fingerprint of statement and parameters (16 bytes) | position

The position is the key of the last row that was read. A page that ends after ten key ranges may have no row, so its position is
one byte: the count of finished ranges. Every key is longer than that.

The checksum detects texts that are not tokens; it is no signature. The fingerprint detects a token of another statement.
"""

import hashlib
from base64 import b64decode, b64encode
from binascii import Error as Base64Error
from typing import Final

from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.shapes import Request
from trinamo.model.values.items import encode_item

_CHECKSUM_SIZE: Final = 8
_FINGERPRINT_SIZE: Final = 16

type Position = bytes | int
"""The key of the last row, or the count of finished ranges."""


def encode_token(request: Request, position: Position) -> str:
    """Return the token that continues a request after a position."""
    rest = _fingerprint(request) + (bytes([position]) if isinstance(position, int) else position)
    return b64encode(_digest(_CHECKSUM_SIZE, rest) + rest).decode()


def position_of(request: Request) -> Position | None:
    """Return the position after which a request continues, None without a NextToken. Raises `ApiError` for an invalid one."""
    token = request.get("NextToken")
    if token is None:
        return None
    try:
        content = b64decode(token, validate=True)
    except Base64Error, ValueError:
        raise validation("Invalid NextToken") from None
    checksum, rest = content[:_CHECKSUM_SIZE], content[_CHECKSUM_SIZE:]
    if checksum != _digest(_CHECKSUM_SIZE, rest) or len(rest) < _FINGERPRINT_SIZE:
        raise validation("Invalid NextToken")
    if rest[:_FINGERPRINT_SIZE] != _fingerprint(request):
        raise token_mismatch()
    position = rest[_FINGERPRINT_SIZE:]
    return position[0] if len(position) == 1 else position


def token_mismatch() -> ApiError:
    """Return the error of a token that belongs to another request."""
    return validation("NextToken does not match request")


def _fingerprint(request: Request) -> bytes:
    values = {str(at): each.tree["value"] for at, each in enumerate(request.get("Parameters", ()))}
    return _digest(_FINGERPRINT_SIZE, request["Statement"].encode(), encode_item(values))


def _digest(size: int, *parts: bytes) -> bytes:
    found = hashlib.blake2b(digest_size=size)
    for part in parts:
        found.update(len(part).to_bytes(8))
        found.update(part)
    return found.digest()
