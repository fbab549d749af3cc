"""Effects that chaos and an upstream's faults both produce by editing JSON, so that they work in front of any engine.

Both take the error for a throttle from `trinamo.gateway.request_faults`, as the faults of our own nodes do.
"""

from collections.abc import Awaitable, Callable, Mapping

import orjson

from trinamo.access.batches import add_unprocessed, has_tables, split_batch
from trinamo.base import Tree
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.model.requests.errors import ApiError, transaction_canceled


def limited(parameters: Tree, count: int) -> Tree:
    """Return a read whose page ends after at most `count` items. An invalid Limit stays, so that the engine rejects it."""
    if "VectorSearch" in parameters:  # Alternator's has no next page, so a lower Limit would lose items
        return parameters
    limit = parameters.get("Limit")
    is_longer = limit is None or (type(limit) is int and limit > count)
    return {**parameters, "Limit": count} if is_longer else parameters


def canceled(transaction: ApiRequest, reasons: Mapping[int, ApiError]) -> ApiError:
    """Return the error of a transaction whose parts at these positions have failed."""
    count = transaction.accesses[-1].position + 1
    return transaction_canceled([reasons.get(position) for position in range(count)])


async def perform_in_part(
    batch: ApiRequest, is_held: Callable[[str, int], bool], send: Callable[[Tree], Awaitable[Tree]]
) -> bytes:
    """Send a batch without some parts, and return these as unprocessed. Raises `ApiError`.

    `is_held` takes the name or ARN of a table, and a position among the parts of that table.
    """
    sent, left = split_batch(batch.parameters, is_held)
    answer = await send(sent) if has_tables(sent) else {}
    add_unprocessed(batch.operation, answer, left)
    return orjson.dumps(answer)
