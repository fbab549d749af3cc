"""The handshake of a TCP connection between nodes: each end proves that it knows the secret of the cluster.

    connecting node                                    accepting node
    "trinamo2", nonce A, length of a name, name     →
                                                    ←  nonce B, HMAC-SHA256(secret, "accept" A name B)
    HMAC-SHA256(secret, "connect" A name B)         →
    frames                                          ↔  frames

1. Before the proof, a node reads nothing else from the other end, and sends it no frame.
2. A proof is valid for one connection, one direction and one name. So it can neither be replayed nor sent back.
3. The name says to which of the networks behind the port the connection belongs. If there is none with this name, the
   accepting end closes the connection without an answer.

The version of the messages that follow is exchanged by `trinamo.actor.peers`.
"""

import hmac
import secrets
from collections.abc import Container
from typing import Final

import trio

from trinamo.base import WireError
from trinamo.world.stream import ByteStream

SECRET_SIZE: Final = 32
NONCE_SIZE: Final = 32
DIGEST_SIZE: Final = 32
NAME_SIZE_MAX: Final = 255
_MAGIC: Final = b"trinamo2"


class NotServed(WireError):
    """The other end connects to a name that no network behind the port has."""

    def __init__(self, name: str) -> None:
        super().__init__(f"{name!r} is not served here")
        self.name = name


def new_secret() -> bytes:
    """Return a secret for the nodes of one cluster."""
    return secrets.token_bytes(SECRET_SIZE)


async def prove_connecting(stream: ByteStream, secret: bytes, name: str) -> None:
    """Perform the part of the connecting node. Raises `WireError` if the other end does not know the secret."""
    encoded = name.encode()
    assert len(encoded) <= NAME_SIZE_MAX
    opening = secrets.token_bytes(NONCE_SIZE) + bytes([len(encoded)]) + encoded
    await stream.send_all(_MAGIC + opening)
    answer = await _receive(stream, NONCE_SIZE + DIGEST_SIZE)
    nonces = opening + answer[:NONCE_SIZE]
    if not hmac.compare_digest(answer[NONCE_SIZE:], _proof(secret, b"accept", nonces)):
        is_http = answer.startswith(b"HTTP/")
        raise WireError(
            "it is an HTTP port" if is_http else "the other end does not know the secret of this cluster"
        )
    await stream.send_all(_proof(secret, b"connect", nonces))


async def prove_accepting(stream: ByteStream, secret: bytes, names: Container[str]) -> str:
    """Perform the part of the accepting node, and return the name that the other end connects to.

    Raises `WireError` if the other end does not know the secret, and `NotServed` if the name is not one of `names`.
    """
    opening = await _receive(stream, len(_MAGIC) + NONCE_SIZE + 1)
    if not opening.startswith(_MAGIC):
        raise WireError("the other end is not a node")
    encoded = await _receive(stream, opening[-1])
    name = encoded.decode(errors="replace")
    if name not in names:
        raise NotServed(name)
    nonce = secrets.token_bytes(NONCE_SIZE)
    nonces = opening.removeprefix(_MAGIC) + encoded + nonce
    await stream.send_all(nonce + _proof(secret, b"accept", nonces))
    if not hmac.compare_digest(await _receive(stream, DIGEST_SIZE), _proof(secret, b"connect", nonces)):
        raise WireError("the other end does not know the secret of this cluster")
    return name


def _proof(secret: bytes, end: bytes, nonces: bytes) -> bytes:
    return hmac.digest(secret, end + nonces, "sha256")


async def _receive(stream: ByteStream, size: int) -> bytes:
    """Return exactly `size` bytes: what follows them belongs to the first frame."""
    received = b""
    while len(received) < size:
        more = await stream.receive_some(size - len(received))
        if not more:
            raise trio.BrokenResourceError
        received += more
    return received
