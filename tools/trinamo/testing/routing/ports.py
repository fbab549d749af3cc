"""Finds out whether a port of this machine is open, even in a test that has blocked its sockets."""

import _socket  # tools such as pytest-socket replace only the functions of `socket`
from contextlib import closing, suppress
from typing import Final

THIS_MACHINE: Final = ("127.0.0.1", "::1", "localhost", "0.0.0.0")
_CONNECT_S_MAX: Final = 0.25  # Windows takes two seconds to refuse a connection


def is_this_machine(host: str) -> bool:
    return host in THIS_MACHINE or host.startswith("127.")


def accepts_connections(host: str, port: int) -> bool:
    try:
        addresses = _socket.getaddrinfo(host, port, 0, _socket.SOCK_STREAM)
    except OSError:
        return False
    for family, kind, protocol, _, address in addresses:
        with suppress(OSError), closing(_socket.socket(family, kind, protocol)) as probe:
            probe.settimeout(_CONNECT_S_MAX)
            probe.connect(address)
            return True
    return False
