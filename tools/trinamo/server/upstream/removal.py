"""Removes what a run has created, and nothing else (`trinamo.server.upstream.ownership`).

A table that is in use, as by an import or a new GSI, delays the next test by at most `BETWEEN_TESTS_S`. The end of a run waits
`WAIT_MAX_S` for that table, and then leaves it to the next run.
"""

import math
from typing import Final

import attrs

from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.model.requests.errors import ApiError
from trinamo.server.upstream.answers import NOT_FOUND, NoAnswer
from trinamo.server.upstream.forwarder import Forwarder
from trinamo.server.upstream.ownership import describe, owns, prefix_of
from trinamo.server.upstream.record import Record
from trinamo.usage.charges import THROTTLING_CODES
from trinamo.world import Clock

WAIT_MAX_S: Final = 120.0  # for one table: DynamoDB deletes none that it is still creating or updating
BETWEEN_TESTS_S: Final = (
    10.0  # enough for a new table, whereas a new GSI can block DeleteTable for 17 minutes
)
PAUSE_MIN_S: Final = 0.01
PAUSE_MAX_S: Final = 1.0
_IN_USE: Final = frozenset({"ResourceInUseException", "BackupInUseException"})
_BUSY: Final = _IN_USE | {"LimitExceededException", *THROTTLING_CODES}
_UNSEEN: Final = "IsUnseen"

_log = Logger("trinamo.upstream")


class Patience:
    """Growing pauses, up to a deadline."""

    def __init__(self, clock: Clock, seconds: float = WAIT_MAX_S) -> None:
        self._clock = clock
        self._until = clock.monotonic() + seconds
        self._pause_s = PAUSE_MIN_S

    async def wait(self) -> bool:
        """Pause, or return False if the time is over."""
        now = self._clock.monotonic()
        if now >= self._until:
            return False
        await self._clock.sleep_until(now + self._pause_s)
        self._pause_s = min(2 * self._pause_s, PAUSE_MAX_S)
        return True


async def describe_new(forwarder: Forwarder, record: Record, clock: Clock, name: str) -> Tree | None:
    """Describe a table, and wait if the engine may not know yet that the run has created it. Raises `ApiError`.

    DynamoDB does not know the table of an import for half a minute. Here it is CREATING meanwhile.
    """
    patience = Patience(clock, record.unseen_until.get(name, -math.inf) - clock.monotonic())
    while (description := await describe(forwarder, name)) is None and await patience.wait():
        pass
    if description is not None or name not in record.imports:
        return description
    if await _is_in_progress(forwarder, record.imports[name]):
        return {"TableId": record.tables[name], "TableStatus": "CREATING", _UNSEEN: True}
    return await describe(forwarder, name)  # the import may have just ended


async def _is_in_progress(forwarder: Forwarder, import_arn: str) -> bool:
    try:
        answer = await forwarder.ask("DescribeImport", {"ImportArn": import_arn})
    except ApiError as error:
        if error.code != "ImportNotFoundException":
            raise
        return False
    return (answer.get("ImportTableDescription") or {}).get("ImportStatus") == "IN_PROGRESS"


@attrs.frozen(eq=False)
class Removal:
    """The removal of all that is in a record."""

    forwarder: Forwarder
    record: Record
    clock: Clock
    ended_prefix: str | None = None
    """The prefix of the test that has ended, if another follows. What is in use then stays in the record without a word."""

    async def find_obstacle(self) -> list[str]:
        """Return the lines of a refusal, if it is known in advance that `run` would remove only a part."""
        names = [*self.record.tables, *sorted(self.record.backups)]
        for name in list(self.record.tables) if len(names) > 1 else ():
            try:
                description = await describe(self.forwarder, name) or {}
            except NoAnswer as error:
                reason = error.message or error.code
            except ApiError:
                continue  # `run` retries, and reports what still fails
            else:
                if not (
                    description.get("DeletionProtectionEnabled") and owns(self.record, name, description)
                ):
                    continue
                reason = "it is protected against deletion, so turn that off first"
            others = (f"{each} was not removed either" for each in names if each != name)
            return [f"{name} was not removed: {reason}", *others]
        return []

    async def run(self) -> list[str]:
        """Return a line about everything that is left. It stays in the record."""
        problems = []
        names = iter([*self.record.tables, *sorted(self.record.backups)])
        for name in names:
            try:
                await self._remove_patiently(name)
            except ApiError as error:
                problems.append(f"{name} was not removed: {error.message or error.code}")
                if isinstance(error, NoAnswer):  # each further request could wait as long
                    problems += (f"{each} was not removed either" for each in names)
        return problems

    async def _remove_patiently(self, name: str) -> None:
        patience = Patience(self.clock)
        # Only one reset waits for it.
        brief = Patience(
            self.clock, BETWEEN_TESTS_S if self.ended_prefix and self.ended_prefix in name else 0
        )
        while name in self.record.tables or name in self.record.backups:
            try:
                await (self._remove_table(name) if name in self.record.tables else self._remove_backup(name))
            except ApiError as error:
                if self.ended_prefix and error.code in _IN_USE:
                    if await brief.wait():
                        continue
                    return
                if error.code in _BUSY and await patience.wait():
                    continue
                if error.code not in (NOT_FOUND, "BackupNotFoundException"):
                    raise
            self.record.forget(name)

    async def _remove_backup(self, arn: str) -> None:
        await self.forwarder.send("DeleteBackup", {"BackupArn": arn})

    async def _remove_table(self, name: str) -> None:
        description = await describe_new(self.forwarder, self.record, self.clock, name)
        if description is None:
            return
        if _UNSEEN in description:  # DeleteTable would not find it
            raise ApiError("ResourceInUseException", "its import is still in progress")
        if not owns(self.record, name, description):
            is_confirmed = self.record.tables.get(name) is not None
            reason = (
                "someone else has created it again"
                if is_confirmed
                else "no response to CreateTable has given its ID"
            )
            _log.warning("table is not removed", table=name, reason=reason)
            return
        is_temporary = name.startswith(prefix_of(self.record))
        if is_temporary and description.get("DeletionProtectionEnabled"):
            await self.forwarder.send("UpdateTable", {"TableName": name, "DeletionProtectionEnabled": False})
        if is_temporary:
            await self._remove_replicas(name, description)
        if description.get("TableStatus") != "DELETING":
            await self.forwarder.send("DeleteTable", {"TableName": name})
        patience = Patience(self.clock)
        while not is_temporary and await self._is_deleting(name):  # its name is to be free after a reset
            if not await patience.wait():
                raise ApiError(
                    "ResourceInUseException", f"it is still DELETING after {WAIT_MAX_S:.0f} seconds"
                )

    async def _remove_replicas(self, name: str, description: Tree) -> None:
        """Begin to remove one replica, and raise until none is left. DynamoDB takes one such change at a time."""
        arn = str(description.get("TableArn"))
        others = [each for each in description.get("Replicas") or () if f":{each['RegionName']}:" not in arn]
        if not others:
            return
        if all(each.get("ReplicaStatus") in ("ACTIVE", None) for each in others):
            update = {"Delete": {"RegionName": others[0]["RegionName"]}}
            await self.forwarder.send("UpdateTable", {"TableName": name, "ReplicaUpdates": [update]})
        raise ApiError("ResourceInUseException", f"it still has a replica in {others[0]['RegionName']}")

    async def _is_deleting(self, name: str) -> bool:
        description = await describe(self.forwarder, name)
        return description is not None and owns(self.record, name, description)
