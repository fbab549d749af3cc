"""Which tables at the engine belong to this run: it records those that it creates, and refuses writes to others.

1. A table belongs to the run if it still has the id that its creation answered. So one that somebody has made again does not.
2. If that answer never came, the table belongs to the run only if its name has the run's random prefix.
3. The id is checked before each change of a table's settings, and for writes of items at most `CHECKED_S` before. DynamoDB has
   no condition on the id of a table, so this window cannot be closed. The next check reports the writes in it.
4. What cannot be classified is refused.
"""

import re
from collections import Counter
from contextlib import suppress
from typing import Any, Final

from trinamo.access.operations import OperationEffect, Trait, row_of
from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.model.requests.errors import ApiError
from trinamo.server.remote import Remote
from trinamo.server.upstream.answers import NOT_FOUND, tree_of
from trinamo.server.upstream.forwarder import Forwarder
from trinamo.server.upstream.names import created_table, effect_of, name_of, tables_in
from trinamo.server.upstream.record import Record
from trinamo.world import Clock, move_on_at

CHECKED_S: Final = 1.0
LAST_CHECK_MAX_S: Final = 2.0  # an engine that does not respond must not delay the end of a run
UNSEEN_S: Final = 5.0  # DynamoDB: DescribeTable is eventually consistent, for a few seconds after CreateTable
_STREAM: Final = re.compile(r"/stream/[0-9][0-9T:.-]*\Z")

_log = Logger("trinamo.upstream")


def prefix_of(record: Record) -> str:
    """Return how the names of a temporary run's tables begin."""
    return f"trinamo-{record.run}-"


def id_of(description: Tree) -> str | None:
    """Return what tells a table from others of the same name."""
    found = description.get("TableId") or description.get("CreationDateTime")
    return None if found is None else str(found)


def owns(record: Record, name: str, description: Tree) -> bool:
    """Whether the table with this description is the one that a run has created."""
    if name not in record.tables:
        return False
    id_ = record.tables[name]
    return name.startswith(prefix_of(record)) if id_ is None else id_ == id_of(description)


async def describe(forwarder: Forwarder, table: str) -> Tree | None:
    """Return the description of a table, None if there is none. Raises `ApiError`."""
    try:
        description: Tree = (await forwarder.ask("DescribeTable", {"TableName": table})).get("Table") or {}
    except ApiError as error:
        if error.code == NOT_FOUND:
            return None
        raise
    return description


class Ownership:
    """Performs operations with a forwarder, as far as the run may."""

    def __init__(self, remote: Remote, forwarder: Forwarder, record: Record, clock: Clock) -> None:
        self._remote = remote
        self._forwarder = forwarder
        self._record = record
        self._clock = clock
        self._guards = remote.temporary or not remote.writes_anywhere
        self._checked: dict[str, float] = {}  # by the name or ARN of a request
        self._unchecked: Counter[str] = Counter()  # the writes since the last check, by the name of a table

    def __repr__(self) -> str:
        return f"<Ownership {self._record!r}>"

    async def send(self, operation: str, parameters: Tree) -> bytes:
        """Raises `ApiError`."""
        if self._guards:
            parameters = await self._checked_request(operation, parameters)
        if (table := created_table(operation, parameters)) is not None:
            return await self._create(operation, parameters, table)
        answer = await self._forwarder.send(operation, parameters)
        if operation in ("DeleteTable", "CreateBackup", "DeleteBackup"):
            self._note(operation, parameters, tree_of(answer))
        return answer

    async def check_last_writes(self) -> None:
        """Report the writes that no later check has followed, if their table was replaced."""

        async def check() -> None:
            for name in list(self._unchecked):
                with suppress(ApiError):
                    await self._check_table(name, fresh=True)

        if not self._unchecked:
            return
        is_in_time = await move_on_at(self._clock, self._clock.monotonic() + LAST_CHECK_MAX_S, check)
        if not is_in_time:
            _log.warning("stopped checking whether tables were replaced", tables=", ".join(self._unchecked))
        self._unchecked.clear()

    # -- the guard --------------------------------------------------------------------------------------------

    async def _checked_request(self, operation: str, parameters: Tree) -> Tree:
        effect = effect_of(operation, parameters)
        if effect is OperationEffect.NONE:
            return parameters
        _, changed, request = tables_in(operation, parameters)
        if effect is OperationEffect.BEYOND and not self._remote.writes_anywhere:
            raise self._refusal(f"this {operation} changes more than the tables of this run")
        if operation == "DeleteBackup":
            arn = parameters.get("BackupArn")
            if arn is not None and arn not in self._record.backups and not self._has_prefix(arn):
                raise self._refusal("this run has not created the backup")
        if created_table(operation, parameters) is None:
            for named in dict.fromkeys(changed):
                table = _STREAM.sub("", named) if "Resource" in operation else named
                await self._check_table(table, fresh=Trait.ITEMS not in row_of(operation).traits)
        return request

    async def _check_table(self, table: str, *, fresh: bool) -> None:
        name, now = name_of(table), self._clock.monotonic()
        if not fresh and name in self._record.tables and now < self._checked.get(table, now):
            if not self._has_prefix(name):  # nobody else creates such a table
                self._unchecked[name] += 1
            return
        self._checked.pop(table, None)
        try:
            description = await describe(self._forwarder, table)
        except ApiError as error:
            if error.code == "ValidationException" and (self._has_prefix(name) or "table/" not in table):
                return  # it names no table of others, and the request itself has the right error
            raise
        unchecked = self._unchecked.pop(name, 0)
        if description is None or description.get("TableStatus") == "DELETING":
            if self._has_prefix(name):  # nobody else creates it meanwhile, so the engine may answer
                return
            raise ApiError(NOT_FOUND, "Requested resource not found")
        if not owns(self._record, name, description):
            if unchecked:
                _log.warning(
                    "table was replaced; the last writes may have reached the new table",
                    table=name,
                    requests=unchecked,
                )
            raise self._refusal(f"this run has not created the table {name}")
        self._checked = {each: until for each, until in self._checked.items() if until > now}
        self._checked[table] = now + CHECKED_S

    def _has_prefix(self, table: str) -> bool:
        return name_of(table).startswith(prefix_of(self._record))

    def _refusal(self, reason: str) -> ApiError:
        remedy = "" if self._remote.writes_anywhere else "; see --allow-writes"
        return ApiError(
            "AccessDeniedException",
            f"Trinamo did not forward this request to {self._remote.target}: {reason}{remedy}",
        )

    # -- the record -------------------------------------------------------------------------------------------

    async def _create(self, operation: str, parameters: Tree, table: str) -> bytes:
        record, name = self._record, name_of(table)
        before = await self._describe_before(table)
        # If the name is in the record, the same request may be under way or have succeeded.
        is_new = before is None and name not in record.tables
        try:
            if is_new:
                record.set_table(name, None)
        except OSError as error:
            text = f"Trinamo did not forward this request, because it cannot write {record.path}: {error}"
            raise ApiError("ServiceUnavailable", text, status=503) from None
        try:
            answer = await self._forwarder.send(operation, parameters)
        except ApiError as error:
            if error.status < 500 and is_new and record.tables.get(name, "") is None:
                record.forget(name)
            raise
        tree = tree_of(answer)
        created = tree.get("TableDescription") or tree.get("ImportTableDescription") or {}
        id_ = id_of(created)
        # A repeated ImportTable answers with the table of the first.
        if before is None or id_ not in (None, id_of(before)):
            record.set_table(name, id_, created.get("ImportArn"))
            if not self._remote.is_loopback:
                record.unseen_until[name] = self._clock.monotonic() + UNSEEN_S
        return answer

    async def _describe_before(self, table: str) -> Tree | None:
        try:
            return await describe(self._forwarder, table)
        except ApiError as error:
            if error.code != "ValidationException":  # the request itself has the right error
                raise
        return None

    def _note(self, operation: str, parameters: Tree, answer: dict[str, Any]) -> None:
        if operation == "DeleteTable":
            self._record.forget(name_of(str(parameters.get("TableName"))))
            self._checked.clear()
        elif operation == "DeleteBackup":
            self._record.forget(str(parameters.get("BackupArn")))
        elif (arn := answer.get("BackupDetails", {}).get("BackupArn")) is not None:
            self._record.add_backup(arn)
