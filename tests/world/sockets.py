"""Connected sockets on loopback. What one sends has arrived at the other when `send` returns."""

import select
import socket
import struct

import pytest

from trinamo.world import stream

needs_epoll = pytest.mark.skipif(not hasattr(select, "epoll"), reason="only Linux has epoll")


@pytest.fixture(params=[pytest.param("epoll", marks=needs_epoll), "selectors"])
def poller(request, monkeypatch):
    """Run a test with the poller of Linux, and with that of macOS."""
    monkeypatch.setattr(stream, "_HAS_EPOLL", request.param == "epoll")
    return request.param


def tcp_pair() -> tuple[socket.socket, socket.socket]:
    """Return the client's and the server's end of a connection."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
        client = socket.create_connection(listener.getsockname(), timeout=10)
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return client, listener.accept()[0]


RESET_AT_CLOSE = socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)
"""Arguments of `setsockopt`."""
