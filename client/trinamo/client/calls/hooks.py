"""The hook around each call, for traces, metrics and logs.

1. A hook cannot change the result of a call. Its block always ends without an exception, and its own errors are logged.
2. The client asks for the consumed capacity on behalf of the hook, and removes it from the response.
"""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import AbstractContextManager
from typing import Any, Final

import attrs

from trinamo.client.environment import Environment
from trinamo.client.network.transport import Transport

_METERED: Final = frozenset(
    [
        "GetItem",
        "PutItem",
        "UpdateItem",
        "DeleteItem",
        "Query",
        "Scan",
        "BatchGetItem",
        "BatchWriteItem",
        "TransactGetItems",
        "TransactWriteItems",
        "ExecuteStatement",
        "BatchExecuteStatement",
        "ExecuteTransaction",
    ]
)
"""The operations whose responses have capacity units."""


@attrs.define(eq=False)
class Call:
    """One call of an operation, with all its attempts. The fields from `duration_s` on are set when the call has ended."""

    operation: str
    """The name in the API, such as "PutItem"."""
    tables: tuple[str, ...]
    """The names of the tables in the request."""
    index: str | None = None
    """The name of the index that is read."""
    measures_capacity: bool = True
    """Set it to False before the call, and the client does not add ReturnConsumedCapacity to the request."""
    duration_s: float = 0.0
    """The time of all attempts and pauses."""
    attempts: int = 0
    """The number of attempts, including the first."""
    error: BaseException | None = None
    """What the caller receives in place of a result. This may be a cancellation."""
    consumed_capacity: float | None = None
    """The capacity units of all tables and indexes. None if the service reported none, as for a failed call."""
    capacity_by_table: dict[str, float] = attrs.field(factory=dict)
    """The capacity units of each table, with its indexes."""

    @property
    def table(self) -> str | None:
        """The name of the table. None if the request has no table, or several."""
        return self.tables[0] if len(self.tables) == 1 else None


Hook = Callable[[Call], AbstractContextManager[object]]


@attrs.frozen
class _Counted:
    """Counts the attempts of one call."""

    transport: Transport
    counted: Call

    async def call(self, operation: str, parameters: Mapping[str, Any]) -> dict[str, Any]:
        self.counted.attempts += 1
        return await self.transport.call(operation, parameters)


async def call_in_hook(
    hook: Hook,
    environment: Environment,
    transport: Transport,
    perform: Callable[[Transport, Mapping[str, Any]], Awaitable[dict[str, Any]]],
    operation: str,
    parameters: Mapping[str, Any],
) -> dict[str, Any]:
    """Perform a call within the block of a hook. `perform` makes its attempts through the given transport."""
    from trinamo.client.calls.named_tables import tables_of

    call = Call(operation, tuple(dict.fromkeys(tables_of(parameters))), parameters.get("IndexName"))
    block = _enter(hook, call)
    adds = call.measures_capacity and operation in _METERED and "ReturnConsumedCapacity" not in parameters
    if adds:
        parameters = {**parameters, "ReturnConsumedCapacity": "TOTAL"}
    begun = environment.monotonic()
    try:
        answer = await perform(_Counted(transport, call), parameters)
    except BaseException as error:
        call.error = error
        raise
    else:
        _add_capacity(call, answer.pop("ConsumedCapacity", None) if adds else answer.get("ConsumedCapacity"))
        return answer
    finally:
        call.duration_s = environment.monotonic() - begun
        try:
            if block is not None:
                block.__exit__(None, None, None)
        except Exception:  # noqa: BLE001 - logged: the call must not fail because of its hook
            _log_failure("after", call)


def _enter(hook: Hook, call: Call) -> AbstractContextManager[object] | None:
    """Enter the block of a hook. Return None if the hook fails. Raises `TypeError` if it has no block."""
    try:
        block: object = hook(call)
        if isinstance(block, AbstractContextManager):
            block.__enter__()
            return block
    except Exception:  # noqa: BLE001 - logged: the call must not fail because of its hook
        _log_failure("before", call)
        return None
    raise TypeError(
        f"a hook must return a context manager, not {type(block).__name__}: "
        "use @contextlib.contextmanager, and yield where the call is made"
    )


def _log_failure(moment: str, call: Call) -> None:
    import logging

    logging.getLogger("trinamo.client").exception("the hook failed %s %s", moment, call.operation)


def _add_capacity(call: Call, consumed: Any) -> None:
    for entry in consumed if isinstance(consumed, list) else [consumed]:
        if isinstance(entry, dict) and isinstance(units := entry.get("CapacityUnits"), int | float):
            call.consumed_capacity = (call.consumed_capacity or 0.0) + units
            table = str(entry.get("TableName", "")).rpartition("/")[2]  # it may be an ARN
            call.capacity_by_table[table] = call.capacity_by_table.get(table, 0.0) + units
