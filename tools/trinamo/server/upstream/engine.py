"""Another engine as one run uses it, from the start to the end.

A *temporary* run has a prefix and leaves nothing behind. If it crashes, the next one at that engine removes its tables. Any other
run leaves its tables there, and they are nobody's from then on. If it crashes, the next one in that directory continues it.
"""

import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Any, Final

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.server.remote import Remote, configured_stream_delay_s
from trinamo.server.upstream.answers import Send
from trinamo.server.upstream.forwarder import Forwarder, RemoteFailed, open_forwarder
from trinamo.server.upstream.ownership import Ownership, prefix_of
from trinamo.server.upstream.prefix import ALTERNATOR_NAME_SIZE_MAX, Prefix
from trinamo.server.upstream.record import Record, default_directory
from trinamo.server.upstream.removal import Patience, Removal, describe_new
from trinamo.world import Clock, system_random

ALTERNATOR_DELAY_S: Final = (
    11.0  # its default `alternator_streams_time_window_s`, and a second for the clocks
)
_RUN_BITS: Final = 48
_NAME_SIZE_MAX: Final = 255  # DynamoDB: of a table

_log = Logger("trinamo.upstream")


class RemoteEngine:
    """Performs operations at another engine."""

    def __init__(self, remote: Remote, forwarder: Forwarder, record: Record, clock: Clock) -> None:
        self.remote = remote
        self.forwarder = forwarder
        self._record = record
        self._clock = clock
        self._ownership = Ownership(remote, forwarder, record, clock)
        try:
            self._stream_delay_s = configured_stream_delay_s()
        except ValueError as error:
            raise RemoteFailed(str(error)) from None
        self._resets = 0
        self._prefix = ""
        self.send: Send = self._ownership.send
        self._change_prefix()

    def __repr__(self) -> str:
        return f"<RemoteEngine {self.remote.target} {self._record!r}>"

    @property
    def tables(self) -> list[str]:
        """The tables that this run has created, as clients name them."""
        names = (name for name in self._record.tables if name.startswith(self._prefix))
        return sorted(name.removeprefix(self._prefix) for name in names)

    def stream_delay_s(self) -> float:
        """Return how long the engine may take to publish a change in a stream."""
        if self._stream_delay_s is not None:
            return self._stream_delay_s
        return ALTERNATOR_DELAY_S if self.forwarder.arns.is_alternator else 0.0

    def has_room_for(self, table: str) -> bool:
        """Whether a name that is not too long stays so with the prefix."""
        size_max = ALTERNATOR_NAME_SIZE_MAX if self.forwarder.arns.is_alternator else _NAME_SIZE_MAX
        return not size_max - len(self._prefix) < len(table) <= size_max

    def show(self) -> dict[str, Any]:
        return {
            "target": self.remote.target,
            "region": self.forwarder.region,
            "loopback": self.remote.is_loopback,
            "writes": "all tables" if self.remote.writes_anywhere and not self._prefix else "own tables",
            "prefix": self._prefix,
        }

    async def wait_settled(self, table: str) -> bool:
        """Wait until a table and its indexes are ACTIVE, or it is gone. Return False if that takes too long.

        Raises `ApiError`.
        """
        patience, name = Patience(self._clock), self._prefix + table
        while True:
            description = await describe_new(self.forwarder, self._record, self._clock, name)
            if description is None or _is_active(description):
                return True
            if not await patience.wait():
                return False

    async def reset(self) -> list[str]:
        """Remove the tables and backups of this run. Return a line about each that is left.

        A temporary run goes on with another prefix, so it leaves those that stay in use to a later reset.
        """
        if self.remote.temporary:
            return await self._remove_all(self._prefix)
        if refusal := await Removal(self.forwarder, self._record, self._clock).find_obstacle():
            return refusal
        before = [*self._record.tables, *sorted(self._record.backups)]
        problems = await self._remove_all(None)
        gone = [
            each for each in before if each not in self._record.tables and each not in self._record.backups
        ]
        return [*problems, f"these are gone: {', '.join(gone)}"] if problems and gone else problems

    async def _remove_all(self, ended_prefix: str | None) -> list[str]:
        self._change_prefix()
        await self._ownership.check_last_writes()
        return await Removal(self.forwarder, self._record, self._clock, ended_prefix).run()

    async def finish(self) -> list[str]:
        """End the run, and return what the user must be told."""
        target = self.remote.target
        if self.remote.temporary:
            left = await self._remove_all(None)
            return [f"at {target}, {line}; the next run tries again" for line in left]
        await self._ownership.check_last_writes()
        kept = self.tables
        self._record.close(discard=True)
        changes = "" if self.remote.is_loopback else ", and writing to them will need --allow-writes"
        later = f"resets in later runs will not remove them{changes}"
        return [f"these tables stay at {target}: {', '.join(kept)}", later] if kept else []

    def _change_prefix(self) -> None:
        if self.remote.temporary:
            self._resets += 1
            self._prefix = f"{prefix_of(self._record)}{self._resets}-"
            self.send = Prefix(self._ownership.send, self._prefix).send


def _is_active(description: Tree) -> bool:
    indexes = description.get("GlobalSecondaryIndexes") or ()
    statuses = [description.get("TableStatus"), *(index.get("IndexStatus") for index in indexes)]
    return all(status in ("ACTIVE", None) for status in statuses)


@asynccontextmanager
async def open_engine(remote: Remote, clock: Clock) -> AsyncIterator[RemoteEngine]:
    """Begin a run. One that ends without `RemoteEngine.finish` counts as crashed. Raises `RemoteFailed`."""
    async with open_forwarder(remote) as forwarder:
        directory = remote.records or default_directory()
        try:
            record = await _open_record(remote, forwarder, clock)
        except OSError as error:
            raise RemoteFailed(
                f"the record of created tables cannot be kept in {directory} (see XDG_STATE_HOME): {error}"
            ) from None
        try:
            yield RemoteEngine(remote, forwarder, record, clock)
        finally:
            record.close()


async def _open_record(remote: Remote, forwarder: Forwarder, clock: Clock) -> Record:
    directory = remote.records or default_directory()
    place = "temporary" if remote.temporary else os.getcwd()
    scope = "\n".join([remote.target.rstrip("/"), forwarder.region, forwarder.owner, place])
    for crashed in Record.abandoned(directory, scope):
        if not remote.temporary:
            if crashed.tables:
                _log.warning("run continues after a crash", tables=", ".join(crashed.tables))
            return crashed
        try:
            for line in await Removal(forwarder, crashed, clock).run():
                _log.warning("table from an earlier run was not deleted", reason=line)
        finally:
            crashed.close()
    record = None
    while record is None:
        # Not the cluster's random numbers: workers with the same seed would share their tables.
        record = Record.create(directory, scope, f"{system_random().getrandbits(_RUN_BITS):012x}")
    return record
