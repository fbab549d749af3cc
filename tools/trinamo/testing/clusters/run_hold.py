"""pytest's end of a *hold*: the connection whose end makes a running server restore the run's tables.

`trinamo.server.service.run_holds` has the protocol. Only a server on this machine gets a hold. The network to another
machine may end an idle connection too early, or report its end days later.
"""

import json
import os
import socket
from contextlib import ExitStack, suppress
from typing import Any, Final, Self
from weakref import WeakSet

from trinamo.server.hold_messages import HOLD, RESTORED

HANDSHAKE_MAX_S: Final = 10.0
RESTORE_MAX_S: Final = 60.0


class RunHold:
    def __init__(self, connection: socket.socket, *, restores_at_stop: bool) -> None:
        self._connection = connection
        self.restores_at_stop = restores_at_stop
        _open.add(self)

    @classmethod
    def of(cls, connection: socket.socket, *, restores_at_stop: bool) -> Self | None:
        """Return the hold on a connection whose `hold` request has succeeded, or None if a proxy is in between."""
        with ExitStack() as on_failure, suppress(OSError):
            on_failure.callback(connection.close)
            connection.settimeout(HANDSHAKE_MAX_S)
            connection.sendall(HOLD + b"\r\n\r\n")  # the empty line makes a proxy reject it at once
            if connection.recv(len(HOLD)) == HOLD:
                on_failure.pop_all()
                return cls(connection, restores_at_stop=restores_at_stop)
        return None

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
