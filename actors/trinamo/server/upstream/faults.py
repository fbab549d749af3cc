"""Injected faults of requests, applied to the JSON on its way to another engine (`trinamo.gateway.request_faults`)."""

from collections.abc import Callable
from typing import Final

import orjson

from trinamo.access.batches import add_unprocessed, split_batch
from trinamo.faults import Faults
from trinamo.gateway.http.protocol import ApiRequest, ReplyDropped
from trinamo.gateway.request_faults import Billing, Effects, choose_effects, perform_statements
from trinamo.model.requests.errors import transaction_canceled
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.sizes import item_size
from trinamo.server.upstream.forwarder import tree_of
from trinamo.server.upstream.names import Tree, name_of
from trinamo.server.upstream.prefix import Send
from trinamo.world import Clock

_ACTIONS: Final = ("TransactItems", "TransactStatements")


async def send_with_faults(
    faults: Faults,
    clock: Clock,
    billing_of: Callable[[TableAddress], Billing],
    request: ApiRequest,
    send: Send,
) -> bytes:
    """Perform an operation with the faults that select it. Raises `ApiError`, `ReplyDropped`."""
    effects = await choose_effects(faults, clock, billing_of, request)
    answer = await perform_statements(
        request, effects, lambda rest: _send(rest.operation, rest.parameters, effects, send)
    )
    if effects.error is not None:
        raise effects.error
    if effects.drops_reply:
        raise ReplyDropped
    return answer


async def _send(operation: str, parameters: Tree, effects: Effects, send: Send) -> bytes:
    if effects.refused:
        actions = next(parameters[member] for member in _ACTIONS if isinstance(parameters.get(member), list))
        raise transaction_canceled([effects.refused.get(position) for position in range(len(actions))])
    if effects.unprocessed:
        sent, left = split_batch(
            parameters, lambda table, at: at in effects.unprocessed.get(name_of(table), ())
        )
        tree = tree_of(await send(operation, sent))
        add_unprocessed(operation, tree, left)
        return orjson.dumps(tree)
    if effects.page_items is not None:
        return await send(operation, _limited(parameters, effects.page_items))
    answer = await send(operation, parameters)
    if effects.page_bytes is not None and (count := _count_within(tree_of(answer), effects.page_bytes)):
        return await send(operation, _limited(parameters, count))
    return answer


def _limited(parameters: Tree, count: int) -> Tree:
    limit = parameters.get("Limit")
    return (
        {**parameters, "Limit": count}
        if limit is None or (type(limit) is int and limit > count)
        else parameters
    )


def _count_within(page: Tree, size_max: int) -> int | None:
    """Return the number of items with which a page exceeds a size, None if it does not. Only those returned are known."""
    size = 0
    for count, item in enumerate(page.get("Items") or (), 1):
        size += item_size(item)
        if size > size_max:
            return count
    return None
