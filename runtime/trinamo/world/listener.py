"""TCP listeners for the programs of users. The `Network` between nodes uses them too."""

import contextlib
import errno
import ipaddress
import socket
import sys
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

import trio

from trinamo.world.stream import TcpStream

if TYPE_CHECKING:
    from trinamo.world.connection_counts import ConnectionCounts

LOOPBACK_HOSTS: Final = ("127.0.0.1", "::1")

DESCRIPTORS_MAX: Final = 10_240  # macOS accepts no more, and no more are needed

_BACKLOG: Final = 1_024  # many clients may connect at once; the kernel lowers this to its own limit
_ACCEPTED_AT_ONCE: Final = 8
"""Under load a pass of the event loop takes milliseconds."""
_ACCEPT_PAUSE_S: Final = 0.1  # as long as trio waits when there are no file descriptors left
_OUT_OF_RESOURCES: Final = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOBUFS})
_NO_IPV6: Final = frozenset({errno.EAFNOSUPPORT, errno.EADDRNOTAVAIL})
_PORT_TRIES: Final = 32
"""How often to look for a port that is free on all hosts. One that the kernel chooses for the first is rarely taken on
another."""


def raise_descriptor_limit() -> int:
    """Let this process open as many files and sockets as the system permits, up to `DESCRIPTORS_MAX`. Return how many."""
    try:
        import resource
    except ImportError:  # Windows has no such limit for sockets
        return DESCRIPTORS_MAX
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    wanted = DESCRIPTORS_MAX if hard == resource.RLIM_INFINITY else min(hard, DESCRIPTORS_MAX)
    if soft != resource.RLIM_INFINITY and soft < wanted:
        with contextlib.suppress(OSError, ValueError):  # macOS has another limit, which `hard` does not show
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return wanted
    return DESCRIPTORS_MAX if soft == resource.RLIM_INFINITY else soft


class TcpListener:
    """Accepts connections on one port of one or more hosts.

    `multiprocessing` can give it to other processes. Then each connection is accepted by one of them.
    """

    def __init__(self, listeners: Sequence[socket.socket]) -> None:
        self._listeners = tuple(listeners)
        self.counts: ConnectionCounts | None = None
        """Set if several processes accept from these sockets, and should get equal shares."""

    def __repr__(self) -> str:
        return f"<TcpListener {' '.join(self.addresses)}>"

    @property
    def port(self) -> int:
        """The port, the same on all hosts."""
        port = self._listeners[0].getsockname()[1]
        assert isinstance(port, int)
        return port

    @property
    def addresses(self) -> list[str]:
        """Where to connect: `127.0.0.1:8000`, `[::1]:8000`."""
        names = [listener.getsockname()[:2] for listener in self._listeners]
        return [f"[{host}]:{port}" if ":" in host else f"{host}:{port}" for host, port in names]

    @property
    def exposed(self) -> bool:
        """Whether other machines can connect."""
        hosts = [str(listener.getsockname()[0]) for listener in self._listeners]
        return not all(ipaddress.ip_address(host.partition("%")[0]).is_loopback for host in hosts)

    async def serve(self, accept: Callable[[TcpStream], None]) -> None:
        """Give each new connection to `accept`, until cancelled. The listener is closed then."""
        try:
            async with trio.open_nursery() as nursery:
                for listener in self._listeners:
                    nursery.start_soon(_accept, listener, accept, self.counts)
        finally:
            self.close()

    def close(self) -> None:
        """Stop listening and free the port. Safe to call twice. Accepted connections stay open."""
        for listener in self._listeners:
            if listener.fileno() != -1:
                trio.lowlevel.notify_closing(listener)
                listener.close()


async def open_listener(hosts: Iterable[str] = LOOPBACK_HOSTS, port: int = 0) -> TcpListener:
    """Listen on `port` of all `hosts`; 0 finds a port that is free on all of them.

    On a machine without IPv6, `::1` is skipped if there are other hosts. Raises `OSError` if the port is taken or a host is
    not this machine's; its `strerror` is one line for a person.
    """
    addresses = [address for host in hosts for address in await _resolve(host, port)]
    for tries_left in reversed(range(_PORT_TRIES)):
        try:
            return TcpListener(_listen(addresses, port))
        except OSError as error:
            if port != 0 or error.errno != errno.EADDRINUSE or not tries_left:
                raise
    raise AssertionError("the last try returns or raises")


def listen_on(bound: socket.socket) -> TcpListener:
    """Listen on a socket that has an address already. It stays open when the listener is closed, and can be used again."""
    listener = bound.dup()
    listener.listen(_BACKLOG)
    listener.setblocking(False)
    return TcpListener([listener])


_Address = tuple[socket.AddressFamily, str]


async def _resolve(host: str, port: int) -> list[_Address]:
    try:
        found = await trio.socket.getaddrinfo(host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE)
    except socket.gaierror as error:
        raise OSError(errno.EADDRNOTAVAIL, f"cannot listen on {host}: {error.strerror}") from error
    return list(dict.fromkeys((family, str(address[0])) for family, _, _, _, address in found))


def _listen(addresses: Sequence[_Address], port: int) -> list[socket.socket]:
    listeners: list[socket.socket] = []
    refusal: OSError | None = None
    for family, host in addresses:
        try:
            listeners.append(_listener(family, host, port))
        except OSError as error:
            if family != socket.AF_INET6 or error.errno not in _NO_IPV6:
                _close_all(listeners)
                raise
            refusal = error
        else:
            port = listeners[-1].getsockname()[1]
    if not listeners:
        raise refusal or OSError(errno.EINVAL, "no host to listen on")
    return listeners


def _listener(family: socket.AddressFamily, host: str, port: int) -> socket.socket:
    listener = None
    try:
        listener = socket.socket(family, socket.SOCK_STREAM)
        # A port whose last connections are in TIME_WAIT counts as free; one with a listener does not.
        # Windows does so by itself. There the option would let two servers have one port.
        if sys.platform != "win32":
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        if family == socket.AF_INET6:
            listener.setsockopt(socket.IPPROTO_IPV6, socket.IPV6_V6ONLY, 1)  # 0.0.0.0 has its own socket
        listener.bind((host, port))
        listener.listen(_BACKLOG)
        listener.setblocking(False)
    except OSError as error:
        if listener is not None:
            listener.close()
        raise OSError(error.errno, _reason(error, host, port)) from error
    return listener


def _reason(error: OSError, host: str, port: int) -> str:
    if error.errno == errno.EADDRINUSE:
        return f"port {port} on {host} is taken"
    return f"cannot listen on port {port} of {host}: {error.strerror}"


def _close_all(listeners: Iterable[socket.socket]) -> None:
    for listener in listeners:
        listener.close()


async def _accept(
    listener: socket.socket, accept: Callable[[TcpStream], None], counts: "ConnectionCounts | None"
) -> None:
    while True:
        await trio.lowlevel.wait_readable(listener)
        await _accept_some(listener, accept, counts)


async def _accept_some(
    listener: socket.socket, accept: Callable[[TcpStream], None], counts: "ConnectionCounts | None"
) -> None:
    for _ in range(_ACCEPTED_AT_ONCE):
        if counts is not None and not await counts.wait_turn(listener):
            return
        try:
            connection = listener.accept()[0]
        except OSError as error:
            # Other errors mean that no connection waits, or that one ended before it was accepted.
            if error.errno in _OUT_OF_RESOURCES:
                await trio.sleep(_ACCEPT_PAUSE_S)
            return
        try:
            stream = TcpStream(connection, None if counts is None else partial(counts.add, -1))
        except OSError:  # it ended just now
            connection.close()
            continue
        if counts is not None:
            counts.add(1)
        accept(stream)
