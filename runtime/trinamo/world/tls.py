"""TLS between nodes. Both ends show a certificate, and each must be signed by the CA of the cluster.

Host names are not compared. The CA signs nothing but the nodes of one cluster, so every holder of a certificate is one of
them.
"""

import ssl
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import attrs
import trio

from trinamo.world.stream import TcpStream


@attrs.frozen(eq=False)
class Tls:
    """The certificate of a node, and the CA that must have signed those of others."""

    accepting: ssl.SSLContext
    connecting: ssl.SSLContext


def read_tls(certificate: Path, key: Path, ca: Path) -> Tls:
    """Read PEM files. Raises `ValueError` with one line that names the file, also if other nodes would refuse the certificate."""
    tls = load_tls(certificate, key, ca)
    try:
        _connect_to_itself(tls)
    except ssl.SSLError as error:
        reason = error.verify_message if isinstance(error, ssl.SSLCertVerificationError) else error.reason
        raise ValueError(f"{certificate}: nodes that trust {ca} reject this certificate: {reason}") from error
    return tls


def load_tls(certificate: Path, key: Path, ca: Path) -> Tls:
    """Read PEM files, whether or not the CA has signed the certificate. Raises `ValueError` as `read_tls`."""
    for path in (certificate, key, ca):
        _check_readable(path)
    contexts = [ssl.SSLContext(purpose) for purpose in (ssl.PROTOCOL_TLS_SERVER, ssl.PROTOCOL_TLS_CLIENT)]
    for context in contexts:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_REQUIRED
        context.minimum_version = ssl.TLSVersion.TLSv1_3
        _read(ca, lambda: context.load_verify_locations(ca))  # noqa: B023  # called at once
        _read(certificate, lambda: context.load_cert_chain(certificate, key, password=_refuse_password))  # noqa: B023
    return Tls(*contexts)


class TlsStream:
    """A connection that is encrypted, once `handshake` has returned."""

    __slots__ = ("_stream", "_tls")

    def __init__(self, stream: TcpStream, tls: Tls, *, accepted: bool) -> None:
        self._stream = stream
        context = tls.accepting if accepted else tls.connecting
        # The end of a connection without a closing message is no attack here: frames have a length.
        self._tls = trio.SSLStream(_Transport(stream), context, server_side=accepted, https_compatible=True)

    async def handshake(self) -> None:
        """Exchange certificates. Raises `trio.BrokenResourceError`, whose cause is an `ssl.SSLError` if one was refused."""
        await self._tls.do_handshake()

    async def receive_some(self, max_bytes: int) -> bytes:
        """Wait for bytes and return them; `b""` when the peer has finished. Raises `trio.BrokenResourceError`."""
        return bytes(await self._tls.receive_some(max_bytes))

    async def send_all(self, data: bytes) -> None:
        """Send all bytes. Raises `trio.BrokenResourceError`."""
        await self._tls.send_all(data)

    def close(self) -> None:
        """Close the connection at once. Safe to call twice."""
        self._stream.close()


class _Transport(trio.abc.Stream):
    """A `TcpStream` with the interface that `trio.SSLStream` needs."""

    def __init__(self, stream: TcpStream) -> None:
        self._stream = stream

    async def receive_some(self, max_bytes: int | None = None) -> bytes:
        return await self._stream.receive_some(max_bytes or 65_536)

    async def send_all(self, data: bytes | bytearray | memoryview) -> None:
        await self._stream.send_all(bytes(data))

    async def wait_send_all_might_not_block(self) -> None:
        await trio.lowlevel.checkpoint()

    async def aclose(self) -> None:
        await self._stream.aclose()


def _connect_to_itself(tls: Tls) -> None:
    """Perform a handshake in memory. Raises `ssl.SSLError` if one end refuses the certificate."""
    to_accepting, to_connecting = ssl.MemoryBIO(), ssl.MemoryBIO()
    ends = (
        tls.connecting.wrap_bio(to_connecting, to_accepting),
        tls.accepting.wrap_bio(to_accepting, to_connecting, server_side=True),
    )
    for _ in range(2):  # each end sends twice at most
        for end in ends:
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()


def _check_readable(path: Path) -> None:
    try:
        path.read_bytes()
    except OSError as error:  # `ssl` does not say which file it is
        raise ValueError(f"{path}: {error.strerror}") from error


def _read(path: Path, load: Callable[[], None]) -> None:
    try:
        load()
    except ssl.SSLError as error:
        if error.reason == "KEY_VALUES_MISMATCH":
            raise ValueError(f"{path}: the key of --tls-key belongs to another certificate") from error
        raise ValueError(f"{path}: not a suitable PEM file: {error.reason or error}") from error


def _refuse_password() -> str:
    raise ValueError("the key of --tls-key is protected by a password, which is not supported")
