"""Decides whether `trinamo.client` may keep a request for a fixed port of this machine, such as localhost:9000.

The developer's own cluster may listen there, and a test must not touch its data. A request for a *safe* port stays unchanged,
and the tests' cluster takes all others. These are the rules:

1. A port is safe if a process of this run listens there.
2. It is also safe if nothing listens there, as in a test of an outage.
3. Rule 2 leaves out the ports at which the project expects its dev cluster, unless this run starts a server there.
   Otherwise a suite would pass only while the dev cluster is running.
4. Once the cluster has taken a port's requests, it keeps them, so that a client never changes between two sets of tables.
"""

import os
import re
from typing import Final

from trinamo.testing.patches.sensing import unsensed
from trinamo.testing.routing.environment import ENDPOINTS
from trinamo.testing.routing.ports import accepts_connections
from trinamo.testing.routing.process_table import process_table

_DEV_PORT: Final = 8000
_USUAL_PORTS: Final = (_DEV_PORT, 8001, 4566)  # with the manual's TCP port, and LocalStack
_DEV_WITHOUT_PORT: Final = re.compile(r"trinamo\S* dev\b(?!.*--port)")


class FixedPorts:
    """`own_url` is the URL of the tests' cluster, if that is in this process.

    A server that has detached from its parent is no longer our descendant. It is recognized by that URL, which it has inherited
    in an environment variable.
    """

    def __init__(self, own_url: str | None) -> None:
        self.first_process = os.getpid()
        """The process that began the run. With pytest-xdist, that is the controller."""
        self._own_url = own_url
        self._table = process_table()
        self._taken: set[int] = set()
        """The ports whose requests the cluster has taken (rule 4)."""
        self._servers: dict[int, int] = {}
        """The process of this run that last listened at each port."""
        self._checked: set[int] = set()
        """The ports at which a server of this run was found during the running test."""

    def begin_test(self) -> None:
        """Check each server again, because another program may have its port by now."""
        self._checked.clear()

    def is_safe(self, host: str, port: int, *, is_configured: bool) -> bool:
        """`is_configured` says whether the environment named this endpoint when the run began."""
        if port in self._taken:
            return False
        if port in self._checked:
            return True
        with unsensed():
            is_safe = self._examine(host, port, is_configured or port in _USUAL_PORTS)
        if not is_safe:
            self._taken.add(port)
        return is_safe

    def _examine(self, host: str, port: int, is_for_dev_cluster: bool) -> bool:
        """Apply rules 1 to 3. The port's last server is tried first, which saves reading all processes."""
        if port in self._servers and self._find_server({self._servers[port]}, port):
            return True
        processes = self._processes_of_run()
        if self._find_server(processes, port):
            return True
        # Rule 3. A port in `_servers` has had a server of this run before.
        if is_for_dev_cluster and port not in self._servers and not self._is_starting(processes, port):
            return False
        # A server of this run may have opened the port since the search.
        return not accepts_connections(host, port) or self._find_server(self._processes_of_run(), port)

    def _find_server(self, processes: set[int], port: int) -> bool:
        """Return whether one of `processes` listens at a port, and remember that process."""
        pid = self._table.listener_among(processes, port)
        if pid is not None:
            self._servers[port] = pid
            self._checked.add(port)
        return pid is not None

    def _is_starting(self, processes: set[int], port: int) -> bool:
        """Guess from the command lines whether a subprocess is about to listen at a port. Its server may need a moment to start."""
        for command in map(self._table.command, processes - {self.first_process, os.getpid()}):
            has_default_port = port == _DEV_PORT and _DEV_WITHOUT_PORT.search(command)
            if has_default_port or re.search(rf"[ =]{port}\b", command):
                return True
        return False

    def _processes_of_run(self) -> set[int]:
        table, roots = self._table, {self.first_process, os.getpid()}
        if self._own_url is not None:
            roots |= {pid for pid in table.pids() if table.has_variable(pid, ENDPOINTS[0], self._own_url)}
        return {*roots, *table.descendants(*roots)}
