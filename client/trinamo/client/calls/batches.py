"""Any number of gets or writes with BatchGetItem and BatchWriteItem, until nothing is left unprocessed.

1. Unprocessed items are sent again before later ones, after a pause that grows while there is no progress. So of two puts of the
   same key in different requests, the later one wins.
2. Requests are sent one after the other, so that a table that cannot keep up gets no more load.
3. `Unprocessed` has exactly the items that were not done. If a failed attempt may have written some of them, the result is
   `OutcomeUnknown`.
"""

from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any, Final

from trinamo.client.calls import sparse_keys
from trinamo.client.calls.caller import Caller, uncertain_failures
from trinamo.client.environment import rng_of
from trinamo.client.errors import OutcomeUnknown, Throttled, Unprocessed, name_tables

_Send = Callable[[Sequence[dict[str, Any]]], Awaitable[list[dict[str, Any]]]]

GETS_MAX: Final = 100  # DynamoDB: keys of one BatchGetItem
WRITES_MAX: Final = 25  # and writes of one BatchWriteItem


async def get_all(
    client: Caller, table: str, keys: Sequence[dict[str, Any]], how: Mapping[str, Any]
) -> list[dict[str, Any]]:
    """Return the items of all keys. `how` has the other parameters of the table. Raises `Unprocessed`."""
    found: list[dict[str, Any]] = []

    async def send(some: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
        request = {"RequestItems": {table: {**how, "Keys": some}}}
        answer = await client.call("BatchGetItem", request)
        for items in answer.get("Responses", {}).values():
            found.extend(items)
        return [key for part in answer.get("UnprocessedKeys", {}).values() for key in part["Keys"]]

    await _send_all(client, table, keys, GETS_MAX, send)
    return found


async def write_all(client: Caller, table: str, writes: Sequence[dict[str, Any]]) -> None:
    """Perform all writes. Raises `Unprocessed` or `OutcomeUnknown`."""

    async def send(some: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
        answer = await sparse_keys.write(client, "BatchWriteItem", {"RequestItems": {table: some}})
        left = [write for part in answer.get("UnprocessedItems", {}).values() for write in part]
        if not left:
            doubts.clear()  # they concern only writes that are now done
        return left

    with uncertain_failures() as doubts:
        try:
            await _send_all(client, table, writes, WRITES_MAX, send)
        except Unprocessed as error:
            if doubts:
                unknown = OutcomeUnknown("BatchWriteItem", f"{doubts[0]}; then {error}")
                name_tables(unknown, [table])
                raise unknown from doubts[0]
            raise


async def _send_all(
    client: Caller, table: str, wanted: Sequence[dict[str, Any]], count_max: int, send: _Send
) -> None:
    """Send all requests, `count_max` at a time. `send` returns those that were not processed. Raises `Unprocessed`."""
    for start in range(0, len(wanted), count_max):
        some = wanted[start : start + count_max]
        behind = wanted[start + count_max :]
        tries = 0
        while some:
            try:
                left = await send(some)
            except Throttled as error:  # the service processed none of them
                raise Unprocessed(table, [*some, *behind]) from error
            if left:
                # A batch that was half processed is progress, and still a reason to slow down.
                tries = tries + 1 if len(left) == len(some) else 1
                pause = client.retries.pause(tries, rng_of(client.environment))
                if pause is None:
                    raise Unprocessed(table, [*left, *behind])
                await client.environment.sleep(pause)
            some = left
