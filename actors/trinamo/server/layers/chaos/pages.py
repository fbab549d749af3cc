"""Short and empty pages. Each is the engine's own answer to a smaller Limit, so it is what 1 MB of items would cause.

A short page has at least one item, so that the two behaviours find different bugs. Only a filter makes a page empty.
"""

from collections.abc import Callable

import orjson

from trinamo.server.layers.chaos.engine import Downstream, Result, Tree
from trinamo.server.layers.effects import limited


def can_be_short(answer: Tree) -> bool:
    return _count(answer) > 1


def can_be_empty(answer: Tree) -> bool:
    return 0 < _count(answer) < int(answer.get("ScannedCount", 0))


async def short_page(engine: Downstream, answer: Tree) -> Result | None:
    """Return about half of a page. Raises `ApiError`."""
    if not can_be_short(answer):
        return None
    count = _count(answer)
    page = await _longest(engine, answer, lambda page: _count(page) <= count // 2)
    if page is None or not _count(page):
        return None
    token = "LastEvaluatedKey" if "LastEvaluatedKey" in page else "NextToken"
    return Result(orjson.dumps(page), f"the page had {_count(page)} of {count} items, and a {token}")


async def empty_page(engine: Downstream, answer: Tree) -> Result | None:
    """Return the part of a page before its first match or, if there is none, before its first item that does not match.

    Raises `ApiError`.
    """
    if not can_be_empty(answer):
        return None
    if page := await _longest(engine, answer, lambda page: not _count(page)):
        return Result(orjson.dumps(page), "the page had no items, and a LastEvaluatedKey")
    page = await _longest(engine, answer, lambda page: _count(page) == page["ScannedCount"])
    if page is None or _count(page) == _count(answer):
        return None
    return Result(orjson.dumps(page), "the page ended before an item that the filter drops")


async def _longest(engine: Downstream, answer: Tree, fits: Callable[[Tree], bool]) -> Tree | None:
    """Return the longest beginning of a page that fits, by bisection. All shorter ones must fit as well."""
    request, found = engine.request, None
    low, high = 1, answer.get("ScannedCount", _count(answer)) - 1
    while low <= high:
        limit = (low + high) // 2
        page = await engine.ask(request.operation, limited(request.parameters, limit))
        if fits(page) and ("LastEvaluatedKey" in page or "NextToken" in page):
            found, low = page, limit + 1
        else:
            high = limit - 1
    return found


def _count(answer: Tree) -> int:
    return int(answer.get("Count", len(answer.get("Items", ()))))
