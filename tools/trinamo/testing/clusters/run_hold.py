"""pytest's end of a *hold*: the connection whose end makes a running server restore the run's tables.

`trinamo.server.service.run_holds` has the protocol. Only a server whose own process listens at the URL's port on this machine
gets a hold. A tunnel, a container's port or a network may end the connection during a test, or report its end days later.
Subprocesses and forks do not keep the hold open, so what they write after pytest's end stays.
"""

import json
import os
import socket
from contextlib import ExitStack, suppress
from typing import Any, Final, Self
from weakref import WeakSet

from trinamo.server.hold_messages import HOLD, MAY_RESTART, RESTORED
from trinamo.testing.routing.process_table import process_table

HANDSHAKE_MAX_S: Final = 10.0
RESTORE_MAX_S: Final = 60.0


class RunHold:
    def __init__(self, connection: socket.socket, *, pid: int, restores_at_stop: bool) -> None:
        self._connection = connection
        own = os.getpid()
        self.is_own_server = restores_at_stop and pid in (own, *process_table().descendants(own))
        self._may_restart = False
        self.restores_at_stop = restores_at_stop
        _open.add(self)

    @classmethod
    def of(cls, connection: socket.socket, *, pid: int, restores_at_stop: bool) -> Self | None:
        """Return the hold on a connection whose `hold` request has succeeded, or None if a proxy is in between."""
        with ExitStack() as on_failure, suppress(OSError):
            on_failure.callback(connection.close)
            if process_table().listener_among({pid}, connection.getpeername()[1]) is None:
                return None
            connection.settimeout(HANDSHAKE_MAX_S)
            connection.sendall(HOLD + b"\r\n\r\n")  # the empty line makes a proxy reject it at once
            if connection.recv(len(HOLD)) == HOLD:
                on_failure.pop_all()
                return cls(connection, pid=pid, restores_at_stop=restores_at_stop)
        return None

    def allow_restart(self, is_allowed: bool) -> None:
        """Say whether a server that this process has started keeps the run's writes if it stops now."""
        if self.is_own_server and is_allowed != self._may_restart:
            self._may_restart = is_allowed
            with suppress(OSError):  # the server has stopped
                self._connection.sendall(MAY_RESTART if is_allowed else HOLD)

    def wait_restored(self) -> dict[str, Any] | None:
        """After the server's port has closed, return the changes that it has undone. Return None if it has not."""
        received = b""
        with suppress(OSError):
            self._connection.settimeout(RESTORE_MAX_S)
            while self.restores_at_stop and (more := self._connection.recv(65_536)):
                received += more
        with suppress(ValueError):
            return dict(json.loads(received.removeprefix(RESTORED)))
        return None

    def close(self) -> None:
        self._connection.close()


_open = WeakSet[RunHold]()


def _close_inherited() -> None:
    """A forked child that outlives pytest would delay the restore until its own end. Other subprocesses inherit no socket."""
    for hold in _open:
        hold.close()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_close_inherited)
