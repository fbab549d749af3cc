"""Named snapshots: files in a `Folder`, which outlast resets and, with a data directory, the server.

1. The *ID* of a named snapshot is its name, or `ACCOUNT/NAME` if it has only one account's tables. So accounts that cannot see
   each other choose their names freely.
2. The name of the file follows from the ID, also on a file system that ignores case. So a damaged file can be listed and removed.
3. A file is in the folder of the process that took the snapshot. That may be another machine, so each step asks all processes.
4. A name is never given again while it exists. If the process with the file was down, there may be two, and the newer one counts.
"""

import re
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from typing import Any, Final

from trinamo.base import StorageError, Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.server.control.live_cluster import LiveCluster, everywhere
from trinamo.server.control.snapshot_file import Snapshot, SnapshotReader, Unreadable, encode
from trinamo.world.folder import Folder
from trinamo.world.spool import Spool
from trinamo.world.threads import run_in_thread

FOLDER: Final = "snapshots"
NAMED_MAX: Final = 64
_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9_.-]{0,99}")
_ACCOUNT: Final = re.compile(r"[0-9]{12}")
_DRAWN_ID: Final = re.compile(r"s[0-9]+-[0-9a-f]{8}")
_FILE: Final = re.compile(r"(all|[0-9]{12})\.((?:[a-z0-9_.-]|\+[a-z])+)\.snapshot")

_log = Logger("trinamo.cluster")


def is_named(id_: str) -> bool:
    """Return whether a text has the form of a named snapshot's ID."""
    account, slash, name = id_.rpartition("/")
    is_name = _NAME.fullmatch(name) and not _DRAWN_ID.fullmatch(name)
    return bool(is_name and (not slash or _ACCOUNT.fullmatch(account)))


def id_of(account: str | None, name: str) -> str:
    return name if account is None else f"{account}/{name}"


def no_snapshot(id_: str) -> BadControlRequest:
    return BadControlRequest(f"there is no snapshot {id_!r}")


def _file_of(id_: str) -> str:
    account, _, name = id_.rpartition("/")
    return f"{account or 'all'}.{re.sub('[A-Z]', lambda found: '+' + found[0].lower(), name)}.snapshot"


def _identify(file: str) -> tuple[str | None, str] | None:
    """Return the account and the name for which a file stands. None if it is no snapshot's."""
    if (found := _FILE.fullmatch(file)) is None:
        return None
    name = re.sub(r"\+(.)", lambda letter: letter[1].upper(), found[2])
    return (None if found[1] == "all" else found[1], name) if is_named(name) else None


class NamedSnapshots:
    """The named snapshots of all processes. Its coroutines raise `BadControlRequest`.

    `directory` is for the spools of restores.
    """

    def __init__(self, cluster: LiveCluster, folder: Folder, directory: Path | None) -> None:
        self._cluster = cluster
        self._folder = folder
        self._directory = directory
        self.is_durable = folder.is_durable

    def __repr__(self) -> str:
        return f"<NamedSnapshots in {self._folder}>"

    def clean(self) -> None:
        """Remove the file of a snapshot that a kill has interrupted."""
        try:
            self._folder.clean()
        except StorageError as error:
            _log.warning("unfinished snapshot not removed", reason=str(error))

    async def show(self, account: str | None = None) -> list[Tree]:
        """Describe all snapshots, or those of an account, oldest first."""
        found = await self._find_all()
        return [
            {key: value for key, value in each.items() if key != "node"}
            for each in found.values()
            if account in (None, each["account"])
        ]

    async def resolve(self, given: str, confined_to: str | None) -> str:
        """Return the ID for which a name stands. Any other text is returned as it is."""
        if "/" in given or not is_named(given):
            return given
        ids = [
            id_of(each["account"], given) for each in await self.show(confined_to) if each["name"] == given
        ]
        if len(ids) > 1 and given not in ids:
            raise BadControlRequest(f"several accounts have a snapshot {given!r}: name one, such as {ids[0]}")
        return ids[0] if len(ids) == 1 else given

    async def check_free(self, account: str | None, name: str) -> None:
        """Raise `BadControlRequest` unless a new snapshot may have this name."""
        if _DRAWN_ID.fullmatch(name):
            raise BadControlRequest(f"{name!r} looks like the ID of an unnamed snapshot: choose another name")
        if not _NAME.fullmatch(name):
            raise BadControlRequest(
                "the name of a snapshot has up to 100 characters from a-z, A-Z, 0-9, '_', '.' and '-', and begins "
                "with a letter or a digit"
            )
        if account is not None and not _ACCOUNT.fullmatch(account):
            raise BadControlRequest(f"the account must have 12 digits, not {account!r}")
        shown = await self.show(account)
        if any(each["name"] == name for each in shown):
            raise BadControlRequest(f"the snapshot {name!r} exists: choose another name, or delete it first")
        if sum(each["account"] == account for each in shown) >= NAMED_MAX:
            raise BadControlRequest(f"there are already {NAMED_MAX} named snapshots: delete one first")

    async def save(self, name: str, snapshot: Snapshot) -> None:
        """Write the file of a snapshot, and close its spool."""
        parts = encode(snapshot, self._cluster.clock.wall())
        create = partial(self._folder.create, _file_of(id_of(snapshot.account, name)), parts)
        try:
            await self._in_folder("the snapshot failed", create)
        finally:
            snapshot.spool.close()

    async def load(self, id_: str) -> Snapshot:
        """Return a temporary copy of a snapshot, all of which has been checked. It also raises operating errors."""
        if (found := (await self._find_all()).get(id_)) is None:
            raise no_snapshot(id_)
        file, processes = _file_of(id_), self._cluster.processes
        read: Callable[[int, int], Awaitable[bytes]] = partial(self._read, file)
        if processes is not None and found["node"] != processes.node:
            call = partial(processes.call, found["node"], "read named snapshot", id=id_)
            read = lambda position, size: call(position=position, size=size)  # noqa: E731
        try:
            snapshot = await SnapshotReader(read).snapshot(Spool(self._directory))
            if snapshot.account != found["account"]:
                raise Unreadable(f"must be named {_file_of(id_of(snapshot.account, found['name']))}")
        except Unreadable as error:
            raise BadControlRequest(f"the snapshot was not restored: {self._problem(file, error)}") from error
        return snapshot

    async def remove(self, id_: str) -> bool:
        """Remove a snapshot from all processes, and return whether it existed."""
        return any(await everywhere(self._cluster, "remove named snapshot", id=id_))

    async def _find_all(self) -> dict[str, Tree]:
        """Return the snapshots by their IDs. Of equal ones in a shared directory, the one of this process counts."""
        processes = await everywhere(self._cluster, "list named snapshots")
        found = [each for process in reversed(processes) for each in process]
        found.sort(key=lambda each: each.get("created_at", 0.0))
        return {id_of(each["account"], each["name"]): each for each in found}

    # What each process does for the others

    async def list_here(self) -> list[Tree]:
        processes = self._cluster.processes
        found: list[Tree] = []
        for file, size in (await self._in_folder("the snapshots cannot be read", self._folder.sizes)).items():
            if (identity := _identify(file)) is None:
                continue
            entry: dict[str, Any] = {"name": identity[1], "account": identity[0], "bytes": size}
            try:
                summary = await SnapshotReader(partial(self._read, file)).summary()
                entry |= {key: summary[key] for key in ("region", "created_at", "tables")}
            except Unreadable as error:
                entry["problem"] = self._problem(file, error)
            except StorageError as error:
                entry["problem"] = str(error)
            found.append(entry | {"node": None if processes is None else processes.node})
        return found

    async def read_here(self, id_: str, position: int, size: int) -> bytes:
        read = partial(self._folder.read, _file_of(id_), position, size)
        return await self._in_folder("the snapshot was not restored", read)

    async def remove_here(self, id_: str) -> bool:
        remove = partial(self._folder.remove, _file_of(id_))
        return is_named(id_) and await self._in_folder("the snapshot was not deleted", remove)

    async def _read(self, file: str, position: int, size: int) -> bytes:
        return await run_in_thread(partial(self._folder.read, file, position, size))

    def _problem(self, file: str, error: Unreadable) -> str:
        return f"its file {file if self._directory is None else self._directory / FOLDER / file} {error}"

    @staticmethod
    async def _in_folder[T](failed: str, work: Callable[[], T]) -> T:
        try:
            return await run_in_thread(work)
        except StorageError as error:
            raise BadControlRequest(f"{failed}: {error}") from error
