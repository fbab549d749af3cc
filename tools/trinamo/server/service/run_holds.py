"""Restores the tables of a test run that cannot do so itself, because pytest was killed or the server stops.

pytest keeps one connection open for its run: the *hold*. The operating system closes it however pytest ends.

    pytest                          server
    POST runs/ID/hold       ->
                            <-      200, and the connection leaves HTTP
    HOLD                    ->
                            <-      HOLD
    MAY_RESTART or HOLD     ->      at any time: whether a stop leaves the writes, as tests expect that restart their own server
                            <-      RESTORED and the changes as JSON, if the server has restored the tables before it stops

1. The exchange of `HOLD` shows that no HTTP proxy is in between. Such a proxy closes connections while pytest still runs.
2. A run without a hold is never restored here. Its process may have ended long ago, and the writes since then are somebody's work.
3. The runs of a server that stops are restored newest first, so that the oldest checkpoint remains.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import orjson
import trio

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.gateway.connections import ByteStream
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.hold_messages import HOLD, MAY_RESTART, RESTORED
from trinamo.world import Clock

HOLDS_MAX: Final = 256  # each has a file descriptor
HANDSHAKE_MAX_S: Final = 10.0
RECEIVE_SIZE: Final = 64

Restore = Callable[[], Awaitable[Tree | None]]
"""Returns the changes that it has undone, as `Runs.changes` does, or None if the run has ended. Raises `BadControlRequest`."""

_log = Logger("trinamo.server")


class RunHolds:
    """The holds whose connections this process has accepted.

    `restores_at_stop` is False if there is no data directory, or if the cluster may continue in other processes.
    """

    def __init__(self, clock: Clock, *, restores_at_stop: bool) -> None:
        self.restores_at_stop = restores_at_stop
        self._clock = clock
        self._held: dict[ByteStream, Restore] = {}  # the newest comes last
        self._run_ids: dict[ByteStream, str] = {}
        self._may_restart: set[ByteStream] = set()
        self._restoring = trio.Lock()
        self._connections = 0
        self.nursery: trio.Nursery | None = None
        """Runs a task for each connection. It must outlast the HTTP server."""

    def __repr__(self) -> str:
        return f"<RunHolds {len(self._held)}>"

    @property
    def has_room(self) -> bool:
        return self.nursery is not None and self._connections < HOLDS_MAX

    @property
    def is_restoring(self) -> bool:
        return self._restoring.locked()

    @property
    def run_ids(self) -> list[str]:
        """The runs whose processes are certainly alive."""
        return [self._run_ids[stream] for stream in self._held if stream in self._run_ids]

    async def wait_restored(self) -> None:
        """Wait for the restores in progress. A new run would otherwise save half-restored tables, and return to them."""
        if self.is_restoring:
            async with self._restoring:
                pass

    def add(self, run_id: str, restore: Restore, stream: ByteStream) -> None:
        """Take a connection over from the HTTP server."""
        assert self.nursery is not None
        self._connections += 1
        self._run_ids[stream] = run_id
        self.nursery.start_soon(self._watch, restore, stream)

    async def stop(self) -> None:
        """Restore the runs in progress. Call this when the ports are closed, and the nodes still run."""
        if not self._connections:
            return
        for stream in reversed([*self._held]) if self.restores_at_stop else ():
            if stream in self._may_restart:
                _log.warning("the writes of a test run stay, since its tests may restart this server")
            elif (changes := await self._restore(stream, "the server stops")) is not None:
                with suppress(trio.BrokenResourceError, trio.ClosedResourceError):
                    await stream.send_all(RESTORED + orjson.dumps(changes))
        async with self._restoring:  # a killed run may be half restored
            self._held.clear()

    async def _watch(self, restore: Restore, stream: ByteStream) -> None:
        try:
            with suppress(trio.BrokenResourceError):  # Windows resets the connections of a killed process
                if await self._is_direct(stream):
                    self._held[stream] = restore
                    await stream.send_all(HOLD)
                    while received := await stream.receive_some(RECEIVE_SIZE):
                        self._may_restart.discard(stream)
                        if received.endswith(MAY_RESTART):
                            self._may_restart.add(stream)
            await self._restore(stream, "its process has ended")
        finally:
            self._connections -= 1
            del self._run_ids[stream]
            self._may_restart.discard(stream)
            await stream.aclose()

    async def _is_direct(self, stream: ByteStream) -> bool:
        with self._clock.cancel_scope(self._clock.monotonic() + HANDSHAKE_MAX_S):
            return await stream.receive_some(len(HOLD)) == HOLD
        return False

    async def _restore(self, stream: ByteStream, cause: str) -> Tree | None:
        """Restore the run of a connection. Return the undone changes, or None if nothing was restored now."""
        async with self._restoring:
            if (restore := self._held.pop(stream, None)) is None:
                return None
            try:
                changes = await restore()
            except BadControlRequest as error:
                _log.warning("the writes of a test run were not undone", cause=cause, reason=str(error))
                return None
            except Exception:  # noqa: BLE001 - a bug ends this restore, not the server
                _log.exception("the writes of a test run were not undone", cause=cause)
                return None
        if changes and (tables := sorted([*changes["old_tables"], *changes["new_tables"]])):
            _log.warning("undid all writes since a test run began", cause=cause, tables=", ".join(tables))
        return changes
