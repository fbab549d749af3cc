"""The tables at the other endpoint, which get the same writes as the local ones.

A table whose two states may differ is *set aside* until it is deleted or reset. So one cause is reported once.
"""

from typing import Final

import orjson

from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.model.requests.errors import ApiError
from trinamo.server.upstream.engine import RemoteEngine
from trinamo.server.upstream.history import CHANGE_STATUS, Write, WriteLog, perform_fully
from trinamo.server.upstream.names import ARN, with_tables
from trinamo.world import Clock

ASIDE_MAX: Final = 10_000
ANY_TABLE: Final = ""
"""The name in `Mirror.aside` that stands for every table."""
ALL_TABLES: Final = frozenset({ANY_TABLE})

_log = Logger("trinamo.upstream")


class Mirror:
    """Performs operations at the other endpoint, and knows which of its tables can be compared."""

    def __init__(self, engine: RemoteEngine, clock: Clock) -> None:
        self.engine = engine
        self.history = WriteLog()
        self.aside: dict[str, str] = {}
        """Why a table is set aside, by its name."""
        self.sort_keys: dict[tuple[str, str], tuple[str, ...]] = {}
        """By table and index."""
        self._expiring: dict[str, str] = {}  # the attribute of each table's time to live
        self._clock = clock
        self._arn_head: str | None = None

    def __repr__(self) -> str:
        return f"<Mirror {self.engine!r} aside={len(self.aside)}>"

    async def ask(self, operation: str, parameters: Tree) -> Tree:
        """Perform an operation, and wait until its table has settled. Raises `ApiError`."""
        request = with_tables(parameters, self._translate)
        answer = await perform_fully(self.engine, self._clock, operation, request)
        if operation in CHANGE_STATUS:
            described = answer.get("TableDescription") or {}
            if arn := ARN.match(described.get("TableArn", "")):
                self._arn_head = arn[1]
            if not await self.engine.wait_settled(described.get("TableName", "")):
                self.set_aside(
                    frozenset({described["TableName"]}), "the other endpoint is slow to change a table"
                )
        return answer

    def _translate(self, table: str) -> str:
        arn = ARN.match(table)
        if arn is None or self._arn_head is None or not table.startswith("arn:aws:dynamodb:"):
            return table
        return self._arn_head + table[arn.start(2) :]

    def why_aside(self, tables: frozenset[str]) -> str | None:
        return next((self.aside[name] for name in (ANY_TABLE, *tables) if name in self.aside), None)

    def set_aside(self, tables: frozenset[str], reason: str) -> None:
        for name in tables if len(self.aside) < ASIDE_MAX else ALL_TABLES:
            self.aside.setdefault(name, reason)

    def record(self, write: Write) -> None:
        """Note a write that both have performed."""
        self.history.add(write)
        if write.operation in (*CHANGE_STATUS, "UpdateTimeToLive"):
            [table] = write.tables
            self._note_settings(write.operation, table, orjson.loads(write.body))

    def _note_settings(self, operation: str, table: str, request: Tree) -> None:
        if operation == "DeleteTable":
            self._expiring.pop(table, None)
            self.sort_keys = {key: names for key, names in self.sort_keys.items() if key[0] != table}
        elif operation == "UpdateTimeToLive":
            self._expiring[table] = request["TimeToLiveSpecification"]["AttributeName"]
        created = [
            each["Create"] for each in request.get("GlobalSecondaryIndexUpdates") or () if each.get("Create")
        ]
        for index in TableSchema.of(
            {"GlobalSecondaryIndexes": created} if created else request
        ).indexes.values():
            self.sort_keys[table, index.name] = index.sort_key

    async def has_expired_items(self, tables: frozenset[str], now: float) -> bool:
        """Whether the other endpoint still has items that the local cluster may have deleted. Raises `ApiError`."""
        for table in tables & self._expiring.keys():
            request: Tree = {
                "TableName": table,
                "Select": "COUNT",
                "FilterExpression": "#expires <= :now",
                "ExpressionAttributeNames": {"#expires": self._expiring[table]},
                "ExpressionAttributeValues": {":now": {"N": f"{now:.0f}"}},
            }
            while not (page := await self.ask("Scan", request))["Count"] and page.get("LastEvaluatedKey"):
                request["ExclusiveStartKey"] = page["LastEvaluatedKey"]
            if page["Count"]:
                return True
        return False

    async def reset(self) -> None:
        """Remove all tables. Those that stay are removed later, and no longer seen meanwhile."""
        self.history, self.aside, self.sort_keys, self._expiring = WriteLog(), {}, {}, {}
        for line in await self.engine.reset():
            _log.warning("comparison table was not deleted", reason=line)

    async def restore(self, history: WriteLog, aside: dict[str, str]) -> None:
        """Return to the state of a snapshot."""
        await self.reset()
        self.aside = dict(aside)
        if not history.is_complete:
            self.aside[ANY_TABLE] = "a snapshot has too much data to be written again"
        for write in history.writes:
            try:
                if (reason := self.why_aside(write.tables)) is not None:
                    self.set_aside(write.tables, reason)
                    continue
                await self.ask(write.operation, orjson.loads(write.body))
            except ApiError:
                self.set_aside(write.tables, "the data of a snapshot was not written again")
            else:
                self.record(write)
