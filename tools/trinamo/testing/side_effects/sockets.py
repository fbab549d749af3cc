"""Senses the traffic of Python's sockets, also of those that are already open.

All traffic is a contact, except:

* traffic with Trinamo itself, whose writes chaos can undo;
* the pair of sockets with which an event loop wakes itself, and the server's side of a connection within this process;
* botocore's reads from a local *emulator* of another AWS service, such as moto's server. A write has the reach `EMULATOR`.

A server that listens in this process belongs to the test, and so does a server of moto that the suite resets. Contacts with
these have the reach `OWN_SERVER`.

Audit events show a lookup, a connection and a datagram. Traffic on an open socket raises no event, so the methods of
sockets are patched. A contact with a socket `may_lock`, because the code could take a lock there, as in Redis.
"""

import ipaddress
import socket
import ssl
from contextlib import suppress
from typing import Any, Final
from urllib.parse import urlsplit
from weakref import WeakSet

from trinamo.testing.callers.context import READS, other_aws_operation
from trinamo.testing.patches.moto import is_server_reset
from trinamo.testing.patches.threads import ANYIO_SEND
from trinamo.testing.side_effects.contacts import (
    Contact,
    ContactReach,
    before_call,
    before_library_call,
    on_audit_event,
)
from trinamo.testing.side_effects.origins import outer_frames

_TRAFFIC: Final = ("send", "sendall", "sendmsg", "sendfile", "recv", "recvfrom", "recv_into")
_WAKE_UPS: Final = frozenset(
    {"socketpair", "_fallback_socketpair", "_write_to_self", "_read_from_self", "wakeup_thread_and_signal_safe", "drain"}
)  # fmt: skip
"""The functions in which event loops use their own pair of sockets. On Windows, that pair has loopback addresses."""


class Sockets:
    """The sensor of sockets. Each `_on_` method returns the contact that is about to happen, or None."""

    def __init__(self) -> None:
        self.cluster = urlsplit("")
        """The URL of Trinamo, whose traffic does not count."""
        self.tcp_port: int | None = None
        """The port of Trinamo's own TCP protocol, whose traffic does not count either."""
        self._listening: WeakSet[socket.socket] = WeakSet()
        self._of_emulators: WeakSet[socket.socket] = WeakSet()
        """The connections of botocore to other AWS services on this machine. The code reads their responses later."""
        self._moto_ports: set[int] = set()
        """The local ports at which the suite resets moto's server. Such a server holds only the data of tests."""

    def install(self) -> None:
        on_audit_event("socket.getaddrinfo", self._on_lookup)
        on_audit_event("socket.connect", self._on_connect)
        on_audit_event("socket.sendto", lambda sock, address: self._contact("sends to", sock, address))
        on_audit_event(
            "socket.sendmsg", lambda sock, address: address and self._contact("sends to", sock, address)
        )
        before_call(socket.socket, "listen", lambda sock, *_: self._listening.add(sock))
        for name in _TRAFFIC:
            before_call(socket.socket, name, self._on_traffic)
        for name in "send", "write", "read":
            before_call(ssl.SSLSocket, name, self._on_traffic)
        before_library_call("http.client:HTTPConnection.putrequest", self._on_http_request, "method", "url")
        # uvloop does not use Python's sockets.
        before_library_call("uvloop:Loop.create_connection", self._on_connection, "host", "port")
        uvloop_socket = Contact("opens a socket of uvloop", may_lock=True, is_network=True)
        before_library_call(
            "uvloop:Loop.create_unix_connection,create_datagram_endpoint", lambda *_: uvloop_socket
        )
        before_library_call(
            "asyncio.streams:StreamWriter.write,writelines",
            lambda writer, *_: self._on_transport(writer.transport),
        )
        before_library_call(ANYIO_SEND, lambda stream, *_: self._on_transport(stream._transport))

    def _on_http_request(self, connection: Any, method: str, url: str, *_: Any) -> None:
        """Learn the port of moto's server from a request that resets it."""
        is_direct = str(url).startswith("/")  # a proxy gets the whole URL
        if is_server_reset(method, url) and is_direct and _is_local(connection.host):
            self._moto_ports.add(connection.port)

    def _on_connect(self, sock: Any, address: Any) -> Contact | None:
        contact = self._contact("connects to", sock, address)
        return None if contact is None else contact._replace(new_socket=sock)

    def _on_connection(self, loop: Any, *more: Any) -> Contact | None:
        """Sense uvloop's `create_connection`. Without a host and a port, it takes over a socket whose connection was sensed."""
        # The arguments are the protocol's factory, the host and the port.
        address = more[-2:]
        return (
            self._contact("connects to", None, address)
            if len(address) == 2 and type(address[1]) is int
            else None
        )

    def _on_transport(self, transport: Any) -> Contact | None:
        """Sense a write to a stream of asyncio or AnyIO under uvloop. Other event loops use Python's sockets, which are patched."""
        is_of_uvloop = type(transport).__module__.startswith("uvloop")
        return (
            self._on_traffic(sock) if is_of_uvloop and (sock := transport.get_extra_info("socket")) else None
        )

    def _on_lookup(self, host: Any, port: Any, *_: Any) -> Contact | None:
        """Report a DNS lookup as the connection that follows it, because only the lookup has the host name that the user knows."""
        name = host.decode() if isinstance(host, bytes) else host
        if _is_local(name) or name == self.cluster.hostname or not port:
            return None
        return Contact(f"connects to {name}:{port}", may_lock=True, is_network=True)

    def _on_traffic(self, sock: socket.socket, *_: Any) -> Contact | None:
        try:
            peer = sock.getpeername()
        except OSError:  # it is not connected, so the call fails too
            return None
        if not peer or self._is_served_here(sock.getsockname()):
            return None  # one of a pair of sockets, or a server's side of a connection
        return self._contact("uses a connection to", sock, peer)

    def _contact(self, verb: str, sock: Any, address: Any) -> Contact | None:
        """Describe traffic with an address, or return None if it does not count."""
        if not isinstance(address, tuple):  # a Unix socket
            name = address.decode(errors="replace") if isinstance(address, bytes) else str(address)
            return Contact(f"{verb} {name}", self._reach_of(address), may_lock=True, is_network=True)
        host, port = address[:2]
        cluster, text = self.cluster, f"{verb} {host}:{port}"
        # This is Trinamo. If its host is remote, the socket has only an IP address for that name, so the port alone decides.
        if port in (cluster.port, self.tcp_port) and (_is_local(host) or not _is_local(cluster.hostname)):
            return None
        if not _is_local(host):
            return Contact(text, may_lock=True, is_network=True)
        if _wakes_an_event_loop():
            return None
        reach = self._reach_of(address)
        # botocore is sending a request for another AWS service to this machine, and so to an emulator.
        if (operation := other_aws_operation.get()) is not None:
            with suppress(TypeError):  # a socket of C cannot be kept
                self._of_emulators.add(sock)
            # An emulator in this process ends with the tests, so only a write to another process lasts.
            is_lasting_write = reach is ContactReach.OUTSIDE and not operation.startswith(READS)
            return (
                Contact(f"sends {operation} to {host}:{port}", ContactReach.EMULATOR, is_network=True)
                if is_lasting_write
                else None
            )
        if port in self._moto_ports:
            reach = ContactReach.OWN_SERVER
        return None if sock in self._of_emulators else Contact(text, reach, may_lock=True, is_network=True)

    def _reach_of(self, address: Any) -> ContactReach:
        return ContactReach.OWN_SERVER if self._is_served_here(address) else ContactReach.OUTSIDE

    def _is_served_here(self, address: Any) -> bool:
        """Whether this process listens at an address. For TCP the port decides, since a server may listen on all hosts."""
        for listener in list(self._listening):
            with suppress(OSError):  # it is closed
                bound_to = listener.getsockname()
                have_ports = isinstance(bound_to, tuple) and isinstance(address, tuple)
                if bound_to == address or (have_ports and bound_to[1] == address[1]):
                    return True
        return False


def _wakes_an_event_loop() -> bool:
    frame, module = next(outer_frames())
    return module.partition(".")[0] in ("socket", "asyncio", "trio") and frame.f_code.co_name in _WAKE_UPS


def _is_local(host: str | None) -> bool:
    if not host or host == "localhost":
        return True
    try:
        address = ipaddress.ip_address(host)
    except ValueError:
        return False
    return address.is_loopback or address.is_unspecified
