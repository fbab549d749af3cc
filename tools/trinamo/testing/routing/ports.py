"""Connects to the ports of this machine, even in a test that has blocked its sockets."""

import _socket  # tools such as pytest-socket replace only the functions of `socket`
from contextlib import ExitStack, suppress
from typing import Final

THIS_MACHINE: Final = ("127.0.0.1", "::1", "localhost", "0.0.0.0")
_CONNECT_S_MAX: Final = 0.25  # Windows takes two seconds to refuse a connection


def is_this_machine(host: str) -> bool:
    return host in THIS_MACHINE or host.startswith("127.")


def accepts_connections(host: str, port: int) -> bool:
    with suppress(OSError):
        connected(host, port, _CONNECT_S_MAX).close()
        return True
    return False


def connected(host: str, port: int, seconds_max: float | None) -> _socket.socket:
    """Return a socket that is connected to the first address that accepts it. Raises `OSError`."""
    failure = OSError(f"{host} has no address")
    for family, kind, protocol, _, address in _socket.getaddrinfo(host, port, 0, _socket.SOCK_STREAM):
        try:
            with ExitStack() as on_failure:
                connection = _socket.socket(family, kind, protocol)
                on_failure.callback(connection.close)
                connection.settimeout(seconds_max)
                connection.connect(address)
                on_failure.pop_all()
                return connection
        except OSError as error:
            failure = error
    raise failure
