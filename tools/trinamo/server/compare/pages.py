"""Reads with pages. Engines end pages where they like, so pages are joined before they are compared."""

from collections.abc import Awaitable, Callable
from typing import Final

import orjson

from trinamo.base import Tree
from trinamo.server.compare.answers import ANY

Ask = Callable[[str, Tree], Awaitable[Tree]]
"""Performs an operation. Raises `ApiError`."""

SIZE_MAX: Final = 8 << 20  # of the pages of one read
READS_MAX: Final = 8  # that have begun and not ended
_CURSORS: Final = {"LastEvaluatedKey": "ExclusiveStartKey", "NextToken": "NextToken"}
_POSITION: Final = frozenset({"ExclusiveStartKey", "NextToken", "Limit"})


class TooLarge(Exception):
    """The pages of a read are larger than `SIZE_MAX`."""


def has_more(page: Tree) -> bool:
    return any(page.get(cursor) for cursor in _CURSORS)


def is_first(parameters: Tree) -> bool:
    return not any(parameters.get(start) for start in _CURSORS.values())


def whole_request(parameters: Tree) -> Tree:
    """Return the request for all pages of all segments."""
    left_out = _POSITION | {"Segment", "TotalSegments"}
    return {member: value for member, value in parameters.items() if member not in left_out}


def joined(pages: list[Tree]) -> Tree:
    """Return pages as one. What they have consumed depends on where they end."""
    if len(pages) == 1:
        return pages[0]
    whole = {**pages[-1], "ConsumedCapacity": ANY}
    for member in whole.keys() & {"Count", "ScannedCount"}:
        whole[member] = sum(page.get(member, 0) for page in pages)
    if "Items" in whole:
        whole["Items"] = [item for page in pages for item in page.get("Items", ())]
    return whole


async def read_pages(ask: Ask, operation: str, parameters: Tree) -> Tree:
    """Read until the end, or until the request's Limit is used up. Raises `ApiError`, `TooLarge`."""
    pages, size, left = [], 0, parameters.get("Limit")
    while True:
        page = await ask(operation, parameters)
        pages.append(page)
        if left is not None:
            left -= page.get("ScannedCount", left)
        if not has_more(page) or (left is not None and left <= 0):
            return joined(pages)
        size += len(orjson.dumps(page))
        if size > SIZE_MAX:
            raise TooLarge
        parameters = parameters | {start: page[last] for last, start in _CURSORS.items() if page.get(last)}
        parameters |= {} if left is None else {"Limit": left}


class Reads:
    """The pages that clients have got of reads without a fixed order."""

    def __init__(self) -> None:
        self._reads: dict[bytes, tuple[frozenset[str], list[Tree], int]] = {}

    def add(self, parameters: Tree, tables: frozenset[str], page: Tree, size: int) -> Tree | None:
        """Keep a page. If it is the last, and all are known and of the same state of the table, return them as one."""
        if parameters.get("Segment") is not None:
            return None
        pages: list[Tree] = []
        if not is_first(parameters):
            start = parameters.get("ExclusiveStartKey") or parameters.get("NextToken")
            if (begun := self._reads.pop(_key(parameters, start), None)) is None:
                return None
            pages, size = begun[1], begun[2] + size
        pages.append(page)
        if not has_more(page):
            return joined(pages)
        if size <= SIZE_MAX:
            if len(self._reads) >= READS_MAX:
                del self._reads[next(iter(self._reads))]
            self._reads[_key(parameters, page.get("NextToken") or page["LastEvaluatedKey"])] = (
                tables,
                pages,
                size,
            )
        return None

    def clear(self) -> None:
        self._reads.clear()

    def forget(self, changed: frozenset[str]) -> None:
        self._reads = {key: read for key, read in self._reads.items() if read[0].isdisjoint(changed)}


def _key(parameters: Tree, start: object) -> bytes:
    return orjson.dumps([whole_request(parameters), start], option=orjson.OPT_SORT_KEYS)
