"""Short and empty pages. Each is the engine's own answer to a smaller Limit, so it is what 1 MB of items would cause.

A short page has at least one item, so that the two behaviours find different bugs. Only a filter makes a page empty.
A page of one item keeps it and gets a cursor, as when 1 MB is reached at the last item. The next page is then empty.
"""

from collections.abc import Callable

import orjson

from trinamo.access.pages import count_of, has_cursor, limits_ending_at, reads_one_item
from trinamo.access.schemas import TableSchema
from trinamo.base import Tree
from trinamo.server.layers.behaviors.engine import ClientResponse, Downstream
from trinamo.server.layers.effects import limited


def can_be_empty(answer: Tree) -> bool:
    return 0 < count_of(answer) < int(answer.get("ScannedCount", 0))


async def short_page(engine: Downstream, answer: Tree, schema: TableSchema) -> ClientResponse | None:
    """Return about half of a page, or its only item with a cursor. Raises `ApiError`."""
    count, page = count_of(answer), None
    if count > 1:
        page = await _longest(engine, answer, lambda page: count_of(page) <= count // 2)
    elif count and not has_cursor(answer) and not reads_one_item(engine.request.accesses[0], schema):
        page = await with_cursor(engine, answer)
    if page is None or not count_of(page):
        return None
    token = "LastEvaluatedKey" if "LastEvaluatedKey" in page else "NextToken"
    items = f"{count_of(page)} of {count} items" if count > 1 else "the last item"
    return ClientResponse(orjson.dumps(page), f"the page had {items}, and a {token}")


async def with_cursor(engine: Downstream, answer: Tree) -> Tree | None:
    """Return a whole page with a cursor after its last item. None if it has read no item. Raises `ApiError`."""
    request, count = engine.request, count_of(answer)
    for limit in limits_ending_at(answer):
        page = await engine.ask(request.operation, limited(request.parameters, limit))
        if count_of(page) >= count:
            return page if has_cursor(page) else None
    return None


async def empty_page(engine: Downstream, answer: Tree) -> ClientResponse | None:
    """Return the part of a page before its first match or, if there is none, before its first item that does not match.

    Raises `ApiError`.
    """
    if not can_be_empty(answer):
        return None
    if page := await _longest(engine, answer, lambda page: not count_of(page)):
        return ClientResponse(orjson.dumps(page), "the page had no items, and a LastEvaluatedKey")
    page = await _longest(engine, answer, lambda page: count_of(page) == page["ScannedCount"])
    if page is None or count_of(page) == count_of(answer):
        return None
    return ClientResponse(orjson.dumps(page), "the page ended before an item that the filter drops")


async def _longest(engine: Downstream, answer: Tree, fits: Callable[[Tree], bool]) -> Tree | None:
    """Return the longest beginning of a page that fits, by bisection. All shorter ones must fit as well."""
    request, found = engine.request, None
    low, high = 1, answer.get("ScannedCount", count_of(answer)) - 1
    while low <= high:
        limit = (low + high) // 2
        page = await engine.ask(request.operation, limited(request.parameters, limit))
        if fits(page) and has_cursor(page):
            found, low = page, limit + 1
        else:
            high = limit - 1
    return found
