"""Stops a run whose threads reach out of the world: to the network, or to another process."""

import functools
import os
import socket
import ssl
import subprocess
import sys
from typing import Any, Final

from trinamo.testing.patches.interpreter import BuiltinsOf, Function, Patches
from trinamo.testing.patches.pools import LOW_LEVEL_THREADS
from trinamo.testing.simulation.virtual.places import is_importing
from trinamo.testing.simulation.virtual.threads import current_thread

_ADVICE: Final = "Only DynamoDB is simulated, so replace this call with a fake."
_PROCESS_STARTERS: Final = frozenset({"fork", "forkpty", "posix_spawn", "posix_spawnp", "system"})
_BUILTINS: Final = BuiltinsOf(
    (sys.modules[os.name], LOW_LEVEL_THREADS), _PROCESS_STARTERS | {"start_new_thread"}, searches_once=True
)


def install(patches: Patches) -> None:
    for name in ("connect", "connect_ex"):
        patches.wrap(socket.socket, name, _connect)
    for name in ("send", "sendall", "sendto", "sendmsg", "recv", "recv_into", "recvfrom"):
        patches.wrap(socket.socket, name, _transfer)
    for name in ("send", "write", "read"):
        patches.wrap(ssl.SSLSocket, name, _transfer)
    patches.wrap(socket.socket, "listen", functools.partial(_unless_importing, "listens on a socket"))
    patches.wrap(socket, "getaddrinfo", _look_up)
    patches.wrap(subprocess.Popen, "__init__", _start_process)
    for _, name, builtin in _BUILTINS.find():
        is_process = name in _PROCESS_STARTERS
        patches.redirect(builtin, _start_process if is_process else _start_raw_thread)
    if (time_machine := sys.modules.get("time_machine")) is not None:
        patches.wrap(time_machine.travel, "start", _travel)


def _stop(what: str, advice: str = _ADVICE) -> None:
    __tracebackhide__ = True
    if (thread := current_thread()) is not None:
        thread.stop(what, advice)


def _shown(address: object) -> str:
    return f"{address[0]}:{address[1]}" if isinstance(address, tuple) and len(address) > 1 else repr(address)


def _connect(original: Function, connection: socket.socket, address: Any) -> Any:
    if current_thread() is not None:
        connection.close()  # libraries close it only after an `OSError`
        _stop(f"connects to {_shown(address)}")
    return original(connection, address)


def _look_up(original: Function, host: Any, port: Any, *arguments: Any, **named: Any) -> Any:
    _stop(f"connects to {_shown((host.decode() if isinstance(host, bytes) else host, port))}")
    return original(host, port, *arguments, **named)


def _transfer(original: Function, connection: socket.socket, *arguments: Any, **named: Any) -> Any:
    """An event loop wakes itself with a pair of Unix sockets, which have no names and never block."""
    if current_thread() is not None and not _is_wake_up_socket(connection):
        _stop("uses a socket")
    return original(connection, *arguments, **named)


def _is_wake_up_socket(connection: socket.socket) -> bool:
    return (
        connection.family == socket.AF_UNIX and not connection.getblocking() and not connection.getpeername()
    )


def _unless_importing(what: str, original: Function, *arguments: Any, **named: Any) -> Any:
    """Some libraries examine the machine when they are imported."""
    if current_thread() is not None and not is_importing(sys._getframe()):
        _stop(what)
    return original(*arguments, **named)


_start_process: Final = functools.partial(_unless_importing, "starts a process")


def _start_raw_thread(original: Function, *arguments: Any) -> Any:
    _stop("starts a thread with the module _thread", "Use threading.Thread, which is simulated.")
    return original(*arguments)


def _travel(original: Function, travel: Any) -> Any:
    _stop("uses time-machine", "A simulation has its own clock, so let time pass with time.sleep.")
    return original(travel)
