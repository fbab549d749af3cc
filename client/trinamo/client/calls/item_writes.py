"""Sends the write of one item. Some writes with a class need the stored item first, alone or in a transaction."""

import contextlib
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final, Protocol

import attrs

from trinamo.client.calls import sparse_keys
from trinamo.client.calls.caller import Caller
from trinamo.client.codec.plain import StoredItem
from trinamo.client.errors import ConditionalCheckFailed, DynamoError, TransactionConflict, advise
from trinamo.client.retries import Attempts, InvariantCondition

_BRACKETS: Final = re.compile(r"\([^()]*\)")
_OR: Final = re.compile(r"(?<![\w#:])OR\b", re.IGNORECASE)


class Pending(Protocol):
    """A write that depends on the stored item. None is a missing item."""

    async def read(self, client: Caller) -> StoredItem | None:
        """Return the item for the first attempt."""

    def request_for(self, item: StoredItem | None) -> dict[str, Any]:
        """Return the parameters. Raises `CannotLoad` if the class rejects the result."""

    def is_outdated(self, item: StoredItem | None, found: StoredItem | None) -> bool:
        """Return whether the request for `item` has failed only because the table had `found` instead."""


@attrs.frozen
class ItemWrite:
    """The parameters of one write. With `pending`, the stored item may still change them."""

    request: dict[str, Any]
    pending: Pending | None = attrs.field(default=None, kw_only=True)
    if_missing: str | None = attrs.field(default=None, kw_only=True)
    """Why the client has required that the item exists."""

    def explain(self, error: Exception, reason: DynamoError | None) -> None:
        """Add a line to an error, if this write has failed for a reason that the program has not given."""
        if self.if_missing and isinstance(reason, ConditionalCheckFailed) and "Item" not in reason.members:
            advise(error, self.if_missing)


class Retries:
    """The pauses of a write whose item changes between its read and its request. They are those of a conflict."""

    def __init__(self, client: Caller, operation: str) -> None:
        self._environment = client.environment
        self._attempts = Attempts(client.retries, operation, {})

    async def pause(self) -> None:
        """Wait before the next attempt. Raises `TransactionConflict` after the last."""
        message = (
            "Other writes kept changing the attributes that the item's class needs for this update. Keep a busy counter"
            " out of that class's code for whole objects, or update it without the class"
        )
        conflict = TransactionConflict("TransactionConflictException", message, 400, {})
        environment = self._environment
        await environment.sleep(self._attempts.failed(conflict, environment.rng, environment.monotonic()))


async def send(client: Caller, operation: str, write: ItemWrite) -> dict[str, Any]:
    """Perform a write, and return the response."""
    pending = write.pending
    if pending is None:
        return await _send_once(client, operation, write, None)
    with contextlib.suppress(_Outdated):
        return await _send_once(client, operation, write, await pending.read(client))
    from trinamo.client.calls.item_locks import lock_of

    async with lock_of(write.request):
        item, retries = await pending.read(client), Retries(client, operation)
        while True:
            try:
                return await _send_once(client, operation, write, item)
            except _Outdated as outdated:
                item = outdated.found
            await retries.pause()


@attrs.define
class _Outdated(Exception):
    """The table had another item than the one that the request was made for."""

    found: StoredItem | None


async def _send_once(
    client: Caller, operation: str, write: ItemWrite, item: StoredItem | None
) -> dict[str, Any]:
    pending = write.pending
    request = write.request if pending is None else pending.request_for(item)
    try:
        if operation == "PutItem":
            return await sparse_keys.write(client, operation, request)
        return await client.call(operation, request)
    except ConditionalCheckFailed as error:
        found = error.members.get("Item")
        if pending is not None and pending.is_outdated(item, found):
            raise _Outdated(found) from None
        write.explain(error, error)
        raise


async def batch_puts(client: Caller, writes: Sequence[ItemWrite]) -> list[dict[str, Any]]:
    """Return the entries of a BatchWriteItem for the puts of one table."""
    items = [write.request["Item"] for write in writes]
    if pending := {position: write.pending for position, write in enumerate(writes) if write.pending}:
        puts: list[Any] = list(pending.values())  # each is a `KeepingPut`
        for position, item in zip(pending, await puts[0].read_all(client, puts), strict=True):
            items[position] = pending[position].request_for(item)["Item"]
    return [{"PutRequest": {"Item": item}} for item in items]


def guarded(
    request: Mapping[str, Any],
    tests: Sequence[str],
    names: Mapping[str, str],
    values: Mapping[str, Any],
    *,
    is_invariant: bool,
) -> dict[str, Any]:
    """Return a request that also requires some tests. With `is_invariant`, they still hold after the write."""
    condition = request.get("ConditionExpression")
    text = " AND ".join([*tests, _as_operand(condition)] if condition else tests)
    is_invariant = is_invariant and (not condition or isinstance(condition, InvariantCondition))
    found = {
        **request,
        "ConditionExpression": InvariantCondition(text) if is_invariant else text,
        "ExpressionAttributeNames": {**request.get("ExpressionAttributeNames", {}), **names},
        "ReturnValuesOnConditionCheckFailure": "ALL_OLD",
    }
    if values:
        found["ExpressionAttributeValues"] = {**request.get("ExpressionAttributeValues", {}), **values}
    return found


def _as_operand(condition: str) -> str:
    """Return a condition as an operand of AND. DynamoDB rejects redundant parentheses."""
    outer, count = condition, 1
    while count:
        outer, count = _BRACKETS.subn(" ", outer)
    return f"({condition})" if _OR.search(outer) else condition
