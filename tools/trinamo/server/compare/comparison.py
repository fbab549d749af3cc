"""Performs a request locally and then at the other endpoint. The client gets the local answer.

1. One request at a time, so that both see the same order.
2. The other gets what the local cluster has performed: not a request that was throttled, nor the unprocessed part of a batch.
3. Only operations on items, tables, tags and the time to live are sent. Every request that is not compared is counted, with why.
4. A read that differs is repeated at the other for a moment, since it may have been stale there.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Final, NamedTuple

import orjson
import trio

from trinamo.access.batches import processed_request
from trinamo.access.operations import OperationEffect, Trait, operations_with, row_of
from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.faults import Fault
from trinamo.gateway.http.protocol import ApiRequest, Handle, ReplyDropped
from trinamo.model.requests.errors import ApiError, is_safe_to_retry
from trinamo.server.compare.answers import ANY, Mismatch, Rule, error_tree, mismatches
from trinamo.server.compare.differences import Compared, Differences
from trinamo.server.compare.mirror import ALL_TABLES, Mirror
from trinamo.server.compare.pages import Reads, TooLarge, has_more, is_first, read_pages, whole_request
from trinamo.server.upstream.answers import NoAnswer, tree_of
from trinamo.server.upstream.history import Write
from trinamo.server.upstream.names import accesses_of, effect_of, name_of, tables_in
from trinamo.server.upstream.removal import Patience
from trinamo.world import Clock

COMPARED: Final = (operations_with(Trait.ITEMS) - {"SearchVectors"}) | {
    *("CreateTable", "DescribeTable", "UpdateTable", "DeleteTable", "ListTables"),
    *("DescribeTimeToLive", "UpdateTimeToLive", "ListTagsOfResource", "TagResource", "UntagResource"),
}
STALE_S: Final = 2.0  # DynamoDB: usually within a second
STALE_ON_LOOPBACK_S: Final = 0.2
_CHANGE_TABLES: Final = frozenset({"UpdateTable", "StartBulkPutItems", "CreateGlobalTable"})
_PASSING_CODES: Final = frozenset(
    {
        "TransactionConflictException",
        "ReplicatedWriteConflictException",
        "TransactionInProgressException",
        "LimitExceededException",
    }
)
_PASSING_REASONS: Final = frozenset(
    {"TransactionConflict", "ThrottlingError", "ProvisionedThroughputExceeded", "RequestLimitExceeded"}
)
_OF_STATUS: Final = frozenset({"ResourceInUseException", "ResourceNotFoundException"})
_REFUSED: Final = "the local cluster was throttled, busy or affected by a fault"

_log = Logger("trinamo.upstream")


class Local(NamedTuple):
    """What the comparison must know about the local cluster."""

    clock: Clock
    wall: Callable[[], float]
    faults: Callable[[], Sequence[Fault]]
    is_realistic: bool


class _Skipped(Exception):
    """The answers are not compared. `str(error)` says why."""


class _Request(NamedTuple):
    operation: str
    parameters: Tree
    tables: frozenset[str]
    changed: frozenset[str]


class Comparison:
    """`answer` is a `Layer`. Whoever holds `turn` keeps requests out."""

    def __init__(self, local: Local, mirror: Mirror, differences: Differences) -> None:
        self.turn = trio.StrictFIFOLock()
        self.reads = Reads()
        self._local = local
        self._mirror = mirror
        self._differences = differences

    async def answer(self, handle: Handle, request: ApiRequest) -> bytes | ApiError:
        operation = request.operation
        effect = effect_of(operation, request.parameters)
        if request.background and effect is OperationEffect.NONE:
            return await handle(request)
        try:
            parameters = _copy_for_report(request.parameters)
        except orjson.JSONEncodeError:
            return await self._too_deep(handle, request, effect)
        is_of_stream = "/stream/" in str(parameters.get("ResourceArn"))
        if operation not in COMPARED or effect is OperationEffect.BEYOND or is_of_stream:
            return self._only_local(operation, parameters, await _perform(handle, request))
        async with self.turn:
            with self._aside_if_cancelled(operation, parameters):
                return await self._in_turn(handle, request, parameters)

    async def _in_turn(self, handle: Handle, request: ApiRequest, parameters: Tree) -> bytes | ApiError:
        operation = request.operation
        before = {fault: fault.fired for fault in self._local.faults()}
        answer = await _perform(handle, request)
        fired = {fault.name for fault, count in before.items() if fault.fired > count}
        try:
            if await self._compare(self._read(operation, parameters, answer), answer, fired):
                request.notes += (f"differs from {self._differences.target}",)
            self._differences.compared += 1
        except _Skipped as reason:
            self._differences.not_compared[str(reason)] += 1
        except Exception as error:  # noqa: BLE001 - whatever the other answers, the client gets the local answer
            _log.error("comparison failed", operation=operation, exc_info=error)
            self._differences.not_compared["the comparison failed"] += 1
            self._mirror.set_aside(ALL_TABLES, "the comparison failed")
        if answer is None:
            raise ReplyDropped
        return answer

    async def _too_deep(
        self, handle: Handle, request: ApiRequest, effect: OperationEffect
    ) -> bytes | ApiError:
        """Such a request can succeed, since members that an operation does not have are ignored."""
        reason = "a request is nested too deeply"
        self._differences.not_compared[reason] += 1
        answer = await handle(request)
        if effect is not OperationEffect.NONE and isinstance(answer, bytes):
            self._mirror.set_aside(ALL_TABLES, reason)
        return answer

    @contextmanager
    def _aside_if_cancelled(self, operation: str, parameters: Tree) -> Iterator[None]:
        """A client in this process can cancel a write that only one of both has performed."""
        try:
            yield
        except trio.Cancelled:
            with suppress(ApiError):
                changed = frozenset(map(name_of, tables_in(operation, parameters).changed))
                self._mirror.set_aside(changed, "a write was canceled")
            raise

    def _only_local(
        self, operation: str, parameters: Tree, answer: bytes | ApiError | None
    ) -> bytes | ApiError:
        self._differences.not_compared[f"{operation} is only performed locally"] += 1
        changes = operation in _CHANGE_TABLES or row_of(operation).effect is OperationEffect.CREATION
        if changes and not (isinstance(answer, ApiError) and answer.status < 500):
            table = accesses_of(operation, parameters)[0].name
            self._mirror.set_aside(frozenset({name_of(table)}), f"{operation} changed the table only locally")
        if answer is None:
            raise ReplyDropped
        return answer

    def _read(self, operation: str, parameters: Tree, answer: bytes | ApiError | None) -> _Request:
        try:
            named, changed = (frozenset(map(name_of, each)) for each in tables_in(operation, parameters)[:2])
        except ApiError:
            reason = "the tables of a request could not be determined"
            if (
                not isinstance(answer, ApiError)
                and effect_of(operation, parameters) is not OperationEffect.NONE
            ):
                self._mirror.set_aside(_tables_at_risk(operation, parameters), reason)
            raise _Skipped(reason) from None
        return _Request(operation, parameters, named, changed)

    async def _compare(self, request: _Request, answer: bytes | ApiError | None, fired: set[str]) -> bool:
        """Return whether the answers differ. Raises `_Skipped`."""
        if isinstance(answer, ApiError) and ("fail_before" in fired or self._has_passing_cause(answer)):
            raise _Skipped(_REFUSED)
        self.reads.forget(request.changed)
        if not all(map(self._mirror.engine.has_room_for, request.tables)):
            self._mirror.set_aside(request.tables, "the table name is too long for the prefix")
        if (reason := self._mirror.why_aside(request.tables)) is not None:
            await self._stay_aside(request, answer, reason)
            raise _Skipped(reason)
        if answer is None or (isinstance(answer, ApiError) and answer.status >= 500):
            if fired & {"lost_answer", "drop_reply"} and not fired & {"throttle", "unprocessed"}:
                await self._catch_up(request, request.parameters)
            else:
                self._mirror.set_aside(request.changed, "the outcome of a local write is unknown")
            raise _Skipped(_REFUSED)
        ours = error_tree(answer) if isinstance(answer, ApiError) else tree_of(answer)
        if ours.get("UnprocessedItems") or ours.get("UnprocessedKeys"):
            await self._catch_up(request, processed_request(request.parameters, ours))
            raise _Skipped(_REFUSED)
        if request.operation == "BatchExecuteStatement" and _has_passing_reason(ours):
            self._mirror.set_aside(request.changed, _REFUSED)
            raise _Skipped(_REFUSED)
        if request.changed:
            return await self._compare_write(request, ours)
        return await self._compare_read(request, ours, len(answer) if isinstance(answer, bytes) else 0)

    def _has_passing_cause(self, error: ApiError) -> bool:
        """Whether a request had no effect, for a reason that the other endpoint need not have at the same moment."""
        is_changing = self._local.is_realistic and error.code in _OF_STATUS
        is_refused = is_safe_to_retry(error) or error.code in _PASSING_CODES
        return is_changing or is_refused or _has_passing_reason(error_tree(error))

    # -- writes -----------------------------------------------------------------------------------------------

    async def _stay_aside(self, request: _Request, answer: bytes | ApiError | None, reason: str) -> None:
        if request.operation != "DeleteTable" or not isinstance(answer, bytes):
            self._mirror.set_aside(request.changed, reason)
            return
        with suppress(_Skipped):
            if (await self._ask(request)).get("Error") in (None, "400 ResourceNotFoundException"):
                self._mirror.record(_write(request, request.parameters))
                for table in request.changed:
                    self._mirror.aside.pop(table, None)

    async def _catch_up(self, request: _Request, performed: Tree | None) -> None:
        """Perform a write whose local answer cannot be compared."""
        if not request.changed:
            return
        if performed is None or "Error" in await self._ask(request._replace(parameters=performed)):
            self._mirror.set_aside(request.changed, "a write was only performed locally")
        else:
            self._mirror.record(_write(request, performed))

    async def _compare_write(self, request: _Request, ours: Tree) -> bool:
        theirs = await self._ask(request)
        found = mismatches(ours, theirs)
        await self._report(request, Rule(), ours, theirs, found)
        if _failures(ours) != _failures(theirs):
            self._mirror.set_aside(request.changed, "an earlier write succeeded at only one endpoint")
        if "Error" not in ours:
            self._mirror.record(_write(request, request.parameters))
        return bool(found)

    # -- reads ------------------------------------------------------------------------------------------------

    async def _compare_read(self, request: _Request, ours: Tree, size: int) -> bool:
        if self._may_be_stale(request):
            raise _Skipped("the local read may be stale")
        if request.operation == "ListTables" and self._mirror.aside:
            raise _Skipped(next(iter(self._mirror.aside.values())))
        rule, paged = Rule(), "Error" not in ours and Trait.PAGED in row_of(request.operation).traits
        if paged:
            request, ours, rule = self._comparable(request, ours, size)
        elif request.parameters.get("NextToken"):
            raise _Skipped("a NextToken works only at the endpoint that issued it")
        stale_s = STALE_ON_LOOPBACK_S if self._mirror.engine.remote.is_loopback else STALE_S
        patience = Patience(self._local.clock, 0.0 if request.parameters.get("ConsistentRead") else stale_s)
        while True:
            theirs = await self._ask(request, paged=paged)
            if paged and has_more(ours) != has_more(theirs):
                theirs["LastEvaluatedKey"] = ANY  # an engine need not know that its page is the last
            found = mismatches(ours, theirs, rule)
            if not found or self._differences.is_known(request.operation, found) or not await patience.wait():
                await self._report(request, rule, ours, theirs, found)
                return bool(found)

    def _may_be_stale(self, request: _Request) -> bool:
        lags = self._local.is_realistic or any("lag_ms" in fault.fields for fault in self._local.faults())
        return (
            lags and not request.parameters.get("ConsistentRead") and request.operation != "TransactGetItems"
        )

    def _comparable(self, request: _Request, ours: Tree, size: int) -> tuple[_Request, Tree, Rule]:
        """Return what to ask the other for a page, the local answer to that, and how to compare them."""
        parameters, index = request.parameters, request.parameters.get("IndexName")
        if request.operation == "Query" and index is None:
            if has_more(ours) and ours["ScannedCount"] != parameters.get("Limit"):
                parameters = parameters | {"Limit": ours["ScannedCount"]}
            return request._replace(parameters=parameters), ours, Rule()
        whole = self.reads.add(parameters, request.tables, ours, size)
        asked = request._replace(parameters=whole_request(parameters))
        if whole is not None:
            if not is_first(parameters):
                self._differences.partial_reads -= 1  # its first page was counted
            return asked, whole, Rule("all", self._order_of(request))
        if not is_first(parameters):
            raise _Skipped("a page in the middle of a read without a fixed order")
        self._differences.partial_reads += 1
        return asked, ours, Rule("some", self._order_of(request))

    def _order_of(self, request: _Request) -> Sequence[str]:
        """Return the attributes by which a Scan, a statement or the Query of an index must be in order."""
        [read] = accesses_of(request.operation, request.parameters)
        if request.operation == "Query":
            return self._mirror.sort_keys.get((name_of(read.name), read.index or ""), ())
        if read.statement is None:
            return ()
        from trinamo.partiql.syntax import Select

        body = read.statement.body
        return [each.name for each in body.order] if isinstance(body, Select) else []

    # -- the other endpoint -----------------------------------------------------------------------------------

    async def _ask(self, request: _Request, *, paged: bool = False) -> Tree:
        """Return the other's answer, which may be an error. Raises `_Skipped`."""
        try:
            if paged:
                return await read_pages(self._mirror.ask, request.operation, request.parameters)
            return await self._mirror.ask(request.operation, request.parameters)
        except TooLarge:
            raise _Skipped("the result is too large") from None
        except ApiError as error:
            if not isinstance(error, NoAnswer) and not is_safe_to_retry(error):
                return error_tree(error)
            reason = "the other endpoint did not respond, or throttled the request"
            if not self._differences.not_compared[reason]:
                _log.warning("response not compared", reason=str(error))
            self._mirror.set_aside(request.changed, reason)
            raise _Skipped(reason) from None

    async def _report(
        self, request: _Request, rule: Rule, ours: Tree, theirs: Tree, found: list[Mismatch]
    ) -> None:
        if not found:
            return
        with suppress(ApiError):
            if await self._mirror.has_expired_items(request.tables, self._local.wall()):
                reason = "each endpoint deletes expired items at its own time"
                self._mirror.set_aside(request.tables, reason)
                raise _Skipped(reason)
        compared = Compared(request.operation, request.parameters, request.tables, rule, ours, theirs)
        self._differences.add(compared, found, self._mirror.history)


def _copy_for_report(parameters: Tree) -> Tree:
    """Return a copy, because the operation changes its parameters. Raises `JSONEncodeError` if no report can hold them."""
    # orjson limits the depth, and the file of a difference nests the parameters three levels deep.
    nested = [[[parameters]]]
    copy: Tree = orjson.loads(orjson.dumps(nested))[0][0][0]
    return copy


async def _perform(handle: Handle, request: ApiRequest) -> bytes | ApiError | None:
    """Return the answer, None if a fault has dropped it."""
    try:
        return await handle(request)
    except ApiError as error:
        return error
    except ReplyDropped:
        return None


def _tables_at_risk(operation: str, parameters: Tree) -> frozenset[str]:
    """Return what a request may have changed although a part of it cannot be read."""
    if operation != "BatchExecuteStatement":
        return ALL_TABLES
    parts = accesses_of(operation, parameters)  # one with a problem has failed locally too
    return frozenset(part.table.name for part in parts if part.writes and part.table is not None)


def _write(request: _Request, parameters: Tree) -> Write:
    return Write(request.operation, orjson.dumps(parameters), request.tables)


def _failures(answer: Tree) -> list[bool]:
    """Return whether a write has failed, and each of its statements."""
    responses = answer.get("Responses")
    return ["Error" in answer, *("Error" in each for each in responses or () if isinstance(each, dict))]


def _has_passing_reason(answer: Tree) -> bool:
    errors = [each.get("Error") or {} for each in answer.get("Responses") or ()]
    return any(each.get("Code") in _PASSING_REASONS for each in answer.get("CancellationReasons") or errors)
