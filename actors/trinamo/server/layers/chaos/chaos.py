"""Performs a request with a behaviour. Which request meets which is the choice of the caller.

A read is first performed as it is, so an invalid one gets its error. If chaos cannot find out what it needs, because the
engine refuses a request of its own, the client gets the engine's answer.
"""

from collections.abc import Callable, Hashable
from contextlib import suppress
from functools import partial
from itertools import takewhile
from typing import Final

import orjson

from trinamo.faults.target import target_of
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX
from trinamo.model.tables.specs import TableAddress
from trinamo.server.layers.chaos import pages
from trinamo.server.layers.chaos.batches import Batches
from trinamo.server.layers.chaos.behaviours import LAGS, PAGES, Behaviour, reads_of, writes
from trinamo.server.layers.chaos.engine import Downstream, Result, Tree
from trinamo.server.layers.chaos.memory import Memory
from trinamo.server.layers.chaos.recent_writes import RecentWrites, Write
from trinamo.server.layers.chaos.schemas import Schema, Schemas
from trinamo.server.layers.chaos.stale_reads import stale_read

_CHANGES_OF_TABLES: Final = frozenset({"CreateTable", "UpdateTable", "DeleteTable"})
_READS: Final = PAGES | LAGS | {Behaviour.UNPROCESSED_KEYS}


class Chaos:
    """`now` is the wall clock of the cluster, so that a test which advances it has waited."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._schemas = Schemas()
        self._batches = Batches()
        self._recent = RecentWrites()
        self._tokens = Memory()

    def forget_tables(self) -> None:
        """Call this when tables have changed by other means than requests."""
        self._schemas.clear()
        self._recent.settle()

    def lag_of(self, request: ApiRequest, fitting: list[Behaviour]) -> Behaviour | None:
        """Return the kind of lag by which a read could miss the latest write of a table, if there is one."""
        for part in target_of(request.operation, request.parameters).parts if self._recent else ():
            for write in self._recent.newest_first(part.table, self._now()):
                remote = write.table.region != request.region
                lags = (each for each in fitting if (each is Behaviour.REPLICA_LAG) == remote)
                return next((each for each in lags if each not in write.missed_by), None)
        return None

    async def perform(
        self,
        handle: Handle,
        request: ApiRequest,
        behaviour: Behaviour | None = None,
        *,
        author: object = None,
        reader: Hashable = None,
    ) -> Result:
        """Perform a request, with a behaviour that fits it. Raises `ReplyDropped` if the engine does.

        A write with an `author` may be missed by later reads, once for each `reader`.
        """
        engine = Downstream(handle, request)
        if request.large:
            behaviour = author = None  # copies of it would hold up the event loop
        result = await self._refusal(engine, behaviour)
        if result is None and writes(request.operation, request.parameters):
            result = await self._write(engine, behaviour, author)
        elif result is None and behaviour in _READS:
            result = await self._read(engine, behaviour, reader)
        elif result is None:
            result = Result(await engine.perform_as_it_is())
            if request.operation in _CHANGES_OF_TABLES:
                self.forget_tables()
        if result.disturbance is not None:
            request.notes += (f"chaos {behaviour}: {result.disturbance}",)
        return result

    async def _schema(self, engine: Downstream, table: str) -> Schema:
        return await self._schemas.of(engine, table, self._now())

    async def _refusal(self, engine: Downstream, behaviour: Behaviour | None) -> Result | None:
        request = engine.request
        token = request.parameters.get("ClientRequestToken")
        if isinstance(token, str):
            if token in self._tokens:  # it may be done already, and then DynamoDB says so
                return None
            self._tokens.add(token)
        if behaviour is Behaviour.TRANSACTION_CONFLICT:
            return _conflict(request)
        if behaviour is Behaviour.THROTTLE:
            with suppress(ApiError):
                return await self._throttle(engine)
        return None

    async def _throttle(self, engine: Downstream) -> Result | None:
        target = target_of(engine.request.operation, engine.request.parameters)
        if not target.parts:
            return None
        table = target.parts[0].table
        on_demand = (await self._schema(engine, table)).on_demand
        code = "ThrottlingException" if on_demand else "ProvisionedThroughputExceededException"
        index = target.parts[0].index
        reason = (
            f"{'Index' if index else 'Table'}{'Write' if target.writes else 'Read'}KeyRangeThroughputExceeded"
        )
        resource = engine.address(table).arn + (f"/index/{index}" if index else "")
        return Result(errors.throttled(code, reason, resource), f"the answer was a {code}")

    # -- writes -----------------------------------------------------------------------------------------------

    async def _write(self, engine: Downstream, behaviour: Behaviour | None, author: object) -> Result:
        tables = {part.table for part in target_of(engine.request.operation, engine.request.parameters).parts}
        recorded = [] if author is None else await self._before(engine, author)
        result = None
        try:
            if behaviour is Behaviour.UNPROCESSED_ITEMS:
                with suppress(ApiError):
                    result = await self._batches.write(engine, partial(self._schema, engine))
            result = result or Result(await engine.perform_as_it_is())
        finally:
            answer = None if result is None else result.answer
            if isinstance(answer, bytes) and recorded:
                for write in recorded:
                    self._recent.add(write)
            elif self._recent and not (isinstance(answer, ApiError) and answer.status == 400):
                for table in tables or {""}:  # statements have no parts with a table
                    self._recent.settle(table or None)
        if behaviour is Behaviour.LOST_ANSWER and isinstance(result.answer, bytes):
            return Result(
                errors.internal_server_error(), "it took effect, but the answer was a 500", result.answer
            )
        return result

    async def _before(self, engine: Downstream, author: object) -> list[Write]:
        """Return the items that a write will replace, or nothing if they cannot be known."""
        parts = target_of(engine.request.operation, engine.request.parameters).parts
        if len(parts) > TRANSACTION_ITEMS_MAX or not all(part.table for part in parts):
            return []
        if b":table/" in orjson.dumps(engine.request.parameters):
            return []  # of an ARN, a part has only the name
        found: dict[str, Write] = {}
        try:
            for part in parts:
                schema = await self._schema(engine, part.table)
                write = found.setdefault(
                    part.table, Write(engine.address(part.table), {}, self._now(), author)
                )
                read = {
                    "TableName": part.table,
                    "Key": schema.key_of(part.attributes),
                    "ConsistentRead": True,
                }
                write.before[schema.id_of(part.attributes)] = (await engine.ask("GetItem", read)).get("Item")
        except ApiError:
            return []
        return list(found.values())

    # -- reads ------------------------------------------------------------------------------------------------

    async def _read(self, engine: Downstream, behaviour: Behaviour, reader: Hashable) -> Result:
        answer = await engine.perform()
        if isinstance(answer, ApiError):
            return Result(answer)
        tree, result = orjson.loads(answer), None
        with suppress(ApiError):
            if behaviour is Behaviour.SHORT_PAGES:
                result = await pages.short_page(engine, tree)
            elif behaviour is Behaviour.EMPTY_PAGES:
                result = await pages.empty_page(engine, tree)
            elif tree.get("UnprocessedKeys"):
                result = None
            elif behaviour is Behaviour.UNPROCESSED_KEYS:
                result = await self._batches.read(engine, partial(self._schema, engine))
            else:
                result = await self._lag(engine, behaviour, tree, reader)
        return result or Result(answer)

    async def _lag(
        self, engine: Downstream, behaviour: Behaviour, answer: Tree, reader: Hashable
    ) -> Result | None:
        request = engine.request
        for table, asked in reads_of(request.operation, request.parameters).items():
            address = engine.address(table)
            recent = list(self._recent.newest_first(address.name, self._now()))
            if not recent or (asked.get("ConsistentRead") and behaviour is not Behaviour.REPLICA_LAG):
                continue
            schema = await self._schema(engine, table)
            missed = list(takewhile(partial(_may_miss, behaviour, address, schema), recent))
            found = await stale_read(engine, table, asked, schema, missed, reader) if missed else None
            if found is None:
                continue
            members, write = found
            if request.operation == "BatchGetItem":
                answer["Responses"][table] = members["Items"]
            else:
                answer = {name: answer[name] for name in answer.keys() & {"ConsumedCapacity"}} | members
            where = f" in {write.table.region}" if behaviour is Behaviour.REPLICA_LAG else ""
            return Result(
                orjson.dumps(answer), f"the answer was from before a write{where}", author=write.author
            )
        return None


def _may_miss(behaviour: Behaviour, read: TableAddress, schema: Schema, write: Write) -> bool:
    if behaviour is not Behaviour.REPLICA_LAG:
        return write.table == read
    region = write.table.region
    return write.table.account == read.account and region != read.region and region in schema.lagging_regions


def _conflict(request: ApiRequest) -> Result | None:
    """Cancel a transaction because of its first update, which others are most likely to change, or else its first item."""
    actions = request.parameters.get("TransactItems") or request.parameters.get("TransactStatements")
    if not isinstance(actions, list) or len(actions) > TRANSACTION_ITEMS_MAX:
        return None
    busy = next(
        (number for number, each in enumerate(actions) if isinstance(each, dict) and "Update" in each), 0
    )
    reasons = [errors.transaction_conflict() if number == busy else None for number in range(len(actions))]
    text = f"it was canceled, with the reason TransactionConflict for item {busy + 1} of {len(actions)}"
    return Result(errors.transaction_canceled(reasons), text)
