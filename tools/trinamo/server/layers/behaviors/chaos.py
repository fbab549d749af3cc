"""Performs a request with a behaviour. Which request meets which is the choice of the caller.

A read is first performed as it is, so an invalid one gets its error. If chaos cannot find out what it needs, because the
engine refuses a request of its own, the client gets the engine's answer.
"""

from collections.abc import Callable, Hashable, Sequence
from contextlib import suppress
from functools import partial
from itertools import groupby, takewhile
from typing import Final

import orjson

from trinamo.access.accesses import Access, Action, table_of, writes_items
from trinamo.access.operations import changes_tables
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.faults.behaviors import LAGS, PAGES, RequestBehavior
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.gateway.large_requests import run_in_turn
from trinamo.gateway.request_faults import Billing, throttling_error
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX
from trinamo.model.tables.specs import TableAddress
from trinamo.server.layers.behaviors import pages
from trinamo.server.layers.behaviors.batches import Batches
from trinamo.server.layers.behaviors.engine import ClientResponse, Downstream
from trinamo.server.layers.behaviors.memory import Memory
from trinamo.server.layers.behaviors.recent_writes import RecentWrites, Write
from trinamo.server.layers.behaviors.schemas import Schemas, id_of, key_of
from trinamo.server.layers.behaviors.stale_reads import stale_read
from trinamo.server.layers.effects import canceled

_HOT_PARTITION: Final = "KeyRangeThroughputExceeded"
_READS: Final = PAGES | LAGS | {RequestBehavior.UNPROCESSED_KEYS}


class Chaos:
    """`now` is the wall clock of the cluster, so that a test which advances it has waited."""

    def __init__(self, now: Callable[[], float]) -> None:
        self._now = now
        self._schemas = Schemas(now)
        self._batches = Batches(self._schemas)
        self._recent = RecentWrites()
        self._tokens = Memory()

    def forget_tables(self) -> None:
        """Call this when tables have changed by other means than requests."""
        self._schemas.clear()
        self._recent.settle()

    def remember(self, write: Write) -> None:
        """Let reads miss a write that was performed without chaos."""
        self._recent.add(write)

    def lag_of(self, request: ApiRequest, fitting: list[RequestBehavior]) -> RequestBehavior | None:
        """Return the kind of lag by which a read could miss the latest write of a table, if there is one."""
        for table in map(table_of, request.accesses if self._recent else ()):
            for write in self._recent.newest_first(table.name, self._now()):
                remote = write.table.region != table.region
                lags = (each for each in fitting if (each is RequestBehavior.REPLICA_LAG) == remote)
                return next((each for each in lags if each not in write.missed_by), None)
        return None

    async def perform(
        self,
        handle: Handle,
        request: ApiRequest,
        behaviour: RequestBehavior | None = None,
        *,
        author: object = None,
        reader: Hashable = None,
    ) -> ClientResponse:
        """Perform a request, with a behaviour that fits it. Raises `ReplyDropped` if the engine does.

        A write with an `author` may be missed by later reads, once for each `reader`.
        """
        engine = Downstream(handle, request)
        if request.large:  # copying it, or parsing its statements, would hold up the event loop
            behaviour = author = None
            await run_in_turn(lambda: request.accesses)
        result = await self._refusal(engine, behaviour)
        if result is None and writes_items(request.accesses):
            result = await self._write(engine, behaviour, author)
        elif result is None and behaviour in _READS:
            result = await self._read(engine, behaviour, reader)
        elif result is None:
            result = ClientResponse(await engine.perform_as_it_is())
            if changes_tables(request.operation):
                self.forget_tables()
        if result.disturbance is not None:
            request.notes += (f"chaos {behaviour}: {result.disturbance}",)
        return result

    async def _refusal(self, engine: Downstream, behaviour: RequestBehavior | None) -> ClientResponse | None:
        request = engine.request
        token = request.parameters.get("ClientRequestToken")
        if isinstance(token, str):
            if token in self._tokens:  # it may be done already, and then DynamoDB says so
                return None
            self._tokens.add(token)
        if behaviour is RequestBehavior.TRANSACTION_CONFLICT:
            return _conflict(request)
        if behaviour is RequestBehavior.THROTTLE:
            with suppress(ApiError):
                return await self._throttle(engine)
        return None

    async def _throttle(self, engine: Downstream) -> ClientResponse:
        part = engine.request.accesses[0]
        billing = Billing((await self._schemas.of(engine, part)).on_demand)
        error = throttling_error(
            table_of(part), part.index, billing, writes=part.writes, reason=_HOT_PARTITION
        )
        return ClientResponse(error, f"the response was a {error.code}")

    # -- writes -----------------------------------------------------------------------------------------------

    async def _write(
        self, engine: Downstream, behaviour: RequestBehavior | None, author: object
    ) -> ClientResponse:
        parts = [part for part in engine.request.accesses if part.writes]
        recorded = [] if author is None else await self._before(engine, parts, author)
        result = None
        try:
            if behaviour is RequestBehavior.UNPROCESSED_ITEMS:
                with suppress(ApiError):
                    result = await self._batches.write(engine)
            result = result or ClientResponse(await engine.perform_as_it_is())
        finally:
            answer = None if result is None else result.answer
            if isinstance(answer, bytes) and recorded:
                for write in recorded:
                    self._recent.add(write)
            elif self._recent and not (isinstance(answer, ApiError) and answer.status == 400):
                for table in {part.table for part in parts}:
                    self._recent.settle(None if table is None else table.name)
        if behaviour is RequestBehavior.LOST_ANSWER and isinstance(result.answer, bytes):
            return ClientResponse(
                errors.internal_server_error(), "the write took effect, but the response was a 500 error"
            )
        return result

    async def _before(self, engine: Downstream, parts: Sequence[Access], author: object) -> list[Write]:
        """Return the items that a write will replace, or nothing if they cannot be known, as for a statement."""
        if len(parts) > TRANSACTION_ITEMS_MAX or not all(part.attributes for part in parts):
            return []
        found: dict[TableAddress, Write] = {}
        try:
            for part in parts:
                table, schema = table_of(part), await self._schemas.of(engine, part)
                write = found.setdefault(table, Write(table, {}, self._now(), author))
                key = key_of(schema, part.attributes)
                read = await engine.ask(
                    "GetItem", {"TableName": part.name, "Key": key, "ConsistentRead": True}
                )
                write.before[id_of(schema, key)] = read.get("Item")
        except ApiError:
            return []
        return list(found.values())

    # -- reads ------------------------------------------------------------------------------------------------

    async def _read(self, engine: Downstream, behaviour: RequestBehavior, reader: Hashable) -> ClientResponse:
        answer = await engine.perform(engine.request.parameters)
        if isinstance(answer, ApiError):
            return ClientResponse(answer)
        tree, result = orjson.loads(answer), None
        with suppress(ApiError):
            if behaviour is RequestBehavior.SHORT_PAGES:
                schema = await self._schemas.of(engine, engine.request.accesses[0])
                result = await pages.short_page(engine, tree, schema)
            elif behaviour is RequestBehavior.EMPTY_PAGES:
                result = await pages.empty_page(engine, tree)
            elif tree.get("UnprocessedKeys"):
                result = None
            elif behaviour is RequestBehavior.UNPROCESSED_KEYS:
                result = await self._batches.read(engine)
            else:
                result = await self._lag(engine, behaviour, tree, reader)
        return result or ClientResponse(answer)

    async def _lag(
        self, engine: Downstream, behaviour: RequestBehavior, answer: Tree, reader: Hashable
    ) -> ClientResponse | None:
        request = engine.request
        for table, group in groupby(request.accesses, lambda part: part.name):
            parts = list(group)
            address = table_of(parts[0])
            recent = list(self._recent.newest_first(address.name, self._now()))
            if not recent or (
                parts[0].members.get("ConsistentRead") and behaviour is not RequestBehavior.REPLICA_LAG
            ):
                continue
            schema = await self._schemas.of(engine, parts[0])
            if schema.is_strong and parts[0].members.get("ConsistentRead"):
                continue
            missed = list(takewhile(partial(_may_miss, behaviour, address, schema), recent))
            found = await stale_read(engine, parts, schema, missed, reader) if missed else None
            if found is None:
                continue
            members, write = found
            if request.operation == "BatchGetItem":
                answer["Responses"][table] = members["Items"]
            else:
                answer = {name: answer[name] for name in answer.keys() & {"ConsumedCapacity"}} | members
            where = f" in {write.table.region}" if behaviour is RequestBehavior.REPLICA_LAG else ""
            return ClientResponse(
                orjson.dumps(answer), f"the read missed a write{where}", author=write.author
            )
        return None


def _may_miss(behaviour: RequestBehavior, read: TableAddress, schema: TableSchema, write: Write) -> bool:
    if behaviour is not RequestBehavior.REPLICA_LAG:
        return write.table == read
    region = write.table.region
    return write.table.account == read.account and region != read.region and region in schema.lagging_regions


def _conflict(request: ApiRequest) -> ClientResponse:
    """Cancel a transaction because of its first update, which others are most likely to change, or else its first item."""
    parts = request.accesses
    busy = next((part.position for part in parts if part.action is Action.UPDATE), 0)
    text = f"it was canceled, with the reason TransactionConflict for item {busy + 1} of {len(parts)}"
    return ClientResponse(canceled(request, {busy: errors.transaction_conflict()}), text)
