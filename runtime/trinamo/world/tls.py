"""TLS between nodes. Both ends show a certificate, and each must be signed by the CA of the cluster.

Host names are not compared. The CA signs nothing but the nodes of one cluster, so every holder of a certificate is one of
them.
"""

import ssl
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import Final

import attrs
import trio

from trinamo.world.stream import TcpStream

_RECORD_SIZE: Final = 16_384  # RFC 8446, 5.1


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
    """A connection that is encrypted, once `handshake` has returned. One task may receive and one may send.

    `trio.SSLStream` returns one record, of 16 KB at most, in each pass of the event loop. On a busy node, heartbeats would wait
    for seconds behind the other records. This class decrypts all that has arrived. TLS 1.3 has no renegotiation, so a read
    never needs a write.
    """

    __slots__ = ("_incoming", "_outgoing", "_stream", "_tls")

    def __init__(self, stream: TcpStream, tls: Tls, *, accepted: bool) -> None:
        self._stream = stream
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        context = tls.accepting if accepted else tls.connecting
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_side=accepted)

    async def handshake(self) -> None:
        """Exchange certificates. Raises `trio.BrokenResourceError`, whose cause is an `ssl.SSLError` if one was refused."""
        while True:
            try:
                self._tls.do_handshake()
            except ssl.SSLWantReadError:
                pass
            except ssl.SSLError as error:
                raise trio.BrokenResourceError from error
            else:
                return await self._flush()
            await self._flush()
            if received := await self._stream.receive_some(_RECORD_SIZE):
                self._incoming.write(received)
            else:
                self._incoming.write_eof()

    async def receive_some(self, max_bytes: int) -> bytes:
        """Wait for bytes and return them; `b""` when the peer has finished. Raises `trio.BrokenResourceError`."""
        while (plain := self._decrypt(max_bytes)) is None:
            received = await self._stream.receive_some(max(max_bytes, _RECORD_SIZE))
            if not received:
                return b""  # an end without a closing message is no attack here: frames have a length
            self._incoming.write(received)
        return plain

    def _decrypt(self, max_bytes: int) -> bytes | None:
        """Return the content of the complete records, `b""` after a closing message, or None if more must arrive."""
        parts: list[bytes] = []
        try:
            while max_bytes and (part := self._tls.read(min(max_bytes, _RECORD_SIZE))):
                parts.append(part)
                max_bytes -= len(part)
        except ssl.SSLWantReadError:
            return b"".join(parts) or None
        except ssl.SSLError as error:
            raise trio.BrokenResourceError from error
        return b"".join(parts)

    async def send_all(self, data: bytes) -> None:
        """Send all bytes. Raises `trio.BrokenResourceError`."""
        try:
            self._tls.write(data)
        except ssl.SSLError as error:
            raise trio.BrokenResourceError from error
        await self._flush()

    async def _flush(self) -> None:
        if self._outgoing.pending:
            await self._stream.send_all(self._outgoing.read())

    def close(self) -> None:
        """Close the connection at once. Safe to call twice."""
        self._stream.close()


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
