"""Saves the items of a project's table in the data directory, before DeleteTable reaches that table through its alias.

1. A fixture may delete the table for each test. So only the first deletion with items is saved, until the deletions pause.
2. A copy is never replaced or removed, because any of them may have the project's items. A full folder gets no new copy.
3. The copy is a file. A backup would appear in responses, and would hold the table's space on a full disk.
4. The deletion proceeds without a copy, and the log says why there is none. It says so once for a series,
   because a line for each test would block a server whose stderr is an unread pipe.
"""

import hashlib
import math
from collections.abc import Awaitable
from pathlib import Path
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress
from trinamo.server.calls import call
from trinamo.server.init.commands import NAME_MAX, Commands
from trinamo.server.init.project_file import replace_durably
from trinamo.server.init.tables import no_echo_of, tell
from trinamo.server.service.cluster import Cluster
from trinamo.world.threads import run_in_thread

COPY_BYTES_MAX: Final = 64 << 20  # the client waits for the copy
FOLDER_BYTES_MAX: Final = 512 << 20
FOLDER_FILES_MAX: Final = 1000
PAUSE_S: Final = 60.0  # after that, the table may have the user's own items again


class _NotSaved(Exception):
    """A copy would exceed a limit."""


@attrs.define
class _Series:
    """Deletions of one table that follow each other without a pause."""

    last_at: float = -math.inf
    has_repeated: bool = False


@attrs.define(eq=False)
class DeletedItems:
    """Wraps the engine of the server at `url`, so it only sees requests that are permitted."""

    _cluster: Cluster
    _engine: Handle
    _folder: Path
    _url: str
    _series: dict[TableAddress, _Series] = attrs.Factory(dict)
    _saving: trio.Lock = attrs.Factory(trio.Lock)
    """A second DeleteTable must not remove the table during the copy."""

    def answer(self, request: ApiRequest) -> Awaitable[bytes | ApiError]:
        """This is a `Handle`."""
        if request.operation == "DeleteTable":
            cluster = self._cluster
            for named in filter(None, (part.table for part in request.accesses)):
                table = cluster.aliases.resolve(named, cluster.stored_tables())
                if table != named and table.account == cluster.account:
                    return self._delete(request, table)
        return self._engine(request)

    async def _delete(self, request: ApiRequest, table: TableAddress) -> bytes | ApiError:
        record = self._cluster.stored_tables().get(table)
        if record is None or record.spec.deletion_protection:
            return await self._engine(request)
        async with self._saving:
            outcome = await self._before_deletion(table)
        if outcome is not None:  # before the deletion, whose response may be lost
            line = f"a client in {request.region} asked to delete the project's table {table.name} in {table.region}"
            tell([f"{line}; {outcome}"], no_echo_of(self._cluster.sandboxes.initial_tables))
        response = await self._engine(request)
        if outcome is not None and isinstance(response, ApiError):
            self._series.pop(table, None)  # the table may stay, and get more items
        return response

    async def _before_deletion(self, table: TableAddress) -> str | None:
        """Save the table if this begins a series. Return what the user must know."""
        now, series = self._cluster.clock.monotonic(), self._series.get(table, _Series())
        if now < series.last_at + PAUSE_S:
            self._series[table] = _Series(now, has_repeated=True)
            if series.has_repeated:
                return None
            return f"its items are not saved again, and further deletions are not logged, until the deletions pause for {PAUSE_S:.0f} seconds"
        try:
            lines = await self._read(table)
            if not lines:
                return None
            file = await run_in_thread(lambda: self._write(table, lines))
        except (ApiError, OSError, _NotSaved) as error:
            outcome = f"its items were not saved: {error}"
        else:
            commands = Commands(self._url, table.account if self._cluster.config.auth is None else None)
            command = commands.to_import(table.name, table.region, str(file))
            outcome = f"once the table exists again, this restores its items: {command}"
        self._series[table] = _Series(self._cluster.clock.monotonic())
        return outcome

    async def _read(self, table: TableAddress) -> bytes:
        """Return the items as the lines of an export. Raises `ApiError` or `_NotSaved`."""
        cluster, lines, start = self._cluster, bytearray(), dict[str, Any]()
        # An injected fault must neither stop the copy, nor be used up by it.
        engine = self._engine
        if cluster.injector.affects_operations and cluster.nodes:
            engine = max(cluster.nodes, key=lambda node: node.has_quorum_contact).handle
        while True:
            scan = {"TableName": table.name, "ConsistentRead": True, **start}
            page = await call(engine, "Scan", scan, table[:2])
            lines += b"".join(orjson.dumps({"Item": item}) + b"\n" for item in page["Items"])
            if len(lines) > COPY_BYTES_MAX:
                raise _NotSaved(f"they exceed {COPY_BYTES_MAX >> 20} MiB")
            if "LastEvaluatedKey" not in page:
                return bytes(lines)
            start = {"ExclusiveStartKey": page["LastEvaluatedKey"]}

    def _write(self, table: TableAddress, lines: bytes) -> Path:
        """Return the file with these lines. Its name has their digest, so equal copies share it. Raises `OSError` or `_NotSaved`."""
        file = self._folder / f"{table.name[:NAME_MAX]}-{hashlib.sha256(lines).hexdigest()[:12]}.jsonl"
        if not file.exists():
            self._folder.mkdir(exist_ok=True)
            sizes = [len(lines), *(each.stat().st_size for each in self._folder.iterdir())]
            if len(sizes) > FOLDER_FILES_MAX or sum(sizes) > FOLDER_BYTES_MAX:
                raise _NotSaved(f"{self._folder} is full; remove the copies that you no longer need")
            replace_durably(file, lines)
        return file
