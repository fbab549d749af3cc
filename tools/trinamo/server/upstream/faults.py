"""Injected faults of requests, applied to the JSON on its way to another engine (`trinamo.gateway.request_faults`)."""

import orjson

from trinamo.base import Tree
from trinamo.faults import Faults
from trinamo.faults.fault import note_changed_read
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.request_faults import BillingOf, Effects, choose_effects, perform_with_effects
from trinamo.gateway.stream_pages import StreamPage
from trinamo.model.values.sizes import item_size
from trinamo.server.layers.effects import canceled, limited, perform_in_part
from trinamo.server.upstream.answers import Send, tree_of
from trinamo.server.upstream.names import name_of
from trinamo.server.upstream.sent_tokens import SentTokens
from trinamo.world import Clock


async def send_with_faults(
    faults: Faults, clock: Clock, billing_of: BillingOf, tokens: SentTokens, request: ApiRequest, send: Send
) -> bytes:
    """Perform an operation with the faults that select it. Raises `ApiError`, `ReplyDropped`."""
    effects = await choose_effects(faults, clock, billing_of, request)
    if tokens.is_repeated(request.parameters) and any(part.writes for part in request.accesses):
        effects.refused.clear()
    answer = await perform_with_effects(request, effects, lambda rest: _send(rest, effects, send))
    if effects.short_pages is not None and tree_of(answer).keys() & {"LastEvaluatedKey", "NextToken"}:
        note_changed_read(effects.short_pages)
    return answer


async def _send(request: ApiRequest, effects: Effects, send: Send) -> bytes:
    operation, parameters = request.operation, request.parameters

    async def send_part(part: Tree) -> Tree:
        return tree_of(await send(operation, part))

    if effects.refused:
        effects.has_refused = True
        raise canceled(request, effects.refused)
    if effects.unprocessed:
        return await perform_in_part(
            request, lambda table, at: at in effects.unprocessed.get(name_of(table), ()), send_part
        )
    if effects.stream_page is not None and operation == "GetRecords":
        return await _get_fewer_records(parameters, effects.stream_page, send)
    if effects.page_items is not None:
        return await send(operation, limited(parameters, effects.page_items))
    answer = await send(operation, parameters)
    if effects.page_bytes is not None and (count := _count_within(tree_of(answer), effects.page_bytes)):
        return await send(operation, limited(parameters, count))
    return answer


async def _get_fewer_records(parameters: Tree, page: StreamPage, send: Send) -> bytes:
    """Only the engine can make an iterator within a page, so a page that is too long is read again."""
    answer = await send("GetRecords", dict(parameters))
    records = tree_of(answer).get("Records") or ()
    count = page.take(
        each.get("dynamodb", {}).get("SizeBytes") or len(orjson.dumps(each)) for each in records
    )
    if not page.is_shortened:
        return answer
    if count:
        return await send("GetRecords", limited(parameters, count))
    return orjson.dumps({"Records": [], "NextShardIterator": parameters["ShardIterator"]})


def _count_within(page: Tree, size_max: int) -> int | None:
    """Return the number of items with which a page exceeds a size, None if it does not. Only those returned are known."""
    size = 0
    for count, item in enumerate(page.get("Items") or (), 1):
        size += item_size(item)
        if size > size_max:
            return count
    return None
