"""The results of Query and Scan: items one after the other, or pages with tokens to continue from later.

A token has the position of each segment of a read: base64 of the JSON array `[position, ...]`. A position is null at
the beginning, true at the end, and otherwise the key of the last item that was read. A token is valid only for the same
read of the same table. It contains item keys in readable form.

1. `Page.token` is the position after the last item of the page. No item up to there is returned again.
2. Nothing stays open between two pages, so an iteration can stop anywhere.
3. Segments are read in parallel, one page of each at a time.
"""

import base64
import binascii
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any, Final, Generic, Literal, TypeVar

import anyio
import attrs
import orjson

T = TypeVar("T")

Position = dict[str, Any] | Literal[True] | None
"""The position of a segment: an item's key in DynamoDB's JSON, None at the beginning, True at the end."""

SEGMENTS_MAX: Final = 1_000_000  # DynamoDB's TotalSegments


@attrs.frozen
class Portion:
    """One answer: items in DynamoDB's JSON, and the position after them."""

    items: list[dict[str, Any]]
    at: Position
    count: int
    scanned: int


@attrs.frozen
class Page(Generic[T]):
    """Some of the results, and a token for the next page.

    `scanned` is the number of items before the filter. `token` is None after the last page.
    """

    items: list[T]
    token: str | None
    count: int
    scanned: int


@attrs.frozen(kw_only=True)
class Reading(Generic[T]):
    """How to read: `fetch(position, segment, limit)` sends one request, `make` converts an item in DynamoDB's JSON.

    `exact` means that there is no filter, so the service's Limit bounds the results exactly. `key_of` returns the
    position after an item. It is None if the results do not include the keys.
    """

    fetch: Callable[[dict[str, Any] | None, int, int | None], Awaitable[Portion]]
    make: Callable[[dict[str, Any]], T]
    segments: int = 1
    limit: int | None = None
    page_size: int | None = None
    exact: bool = True
    key_of: Callable[[dict[str, Any], Position], Awaitable[dict[str, Any]]] | None = None


class Results(Generic[T]):
    """The results of a query or scan. Iterate over them, or over their `pages`. Each iteration reads from the beginning."""

    def __init__(self, reading: Reading[T], counting: Reading[Any], start: str | None) -> None:
        self._reading = reading
        self._counting = counting
        self._start = [None] * reading.segments if start is None else decode_token(start, reading.segments)

    def __aiter__(self) -> AsyncIterator[T]:
        return _Items(self.pages())

    def pages(self) -> AsyncIterator[Page[T]]:
        """Iterate over pages, including empty ones."""
        return _Pages(self._reading, list(self._start))

    async def all(self) -> list[T]:
        """Return all items."""
        return [item async for item in self]

    async def first(self) -> T | None:
        """Return the first item, or None if there are no items."""
        async for item in self:
            return item
        return None

    async def count(self) -> int:
        """Return the number of items, without fetching them. Ignores `limit`."""
        return sum([page.count async for page in _Pages(self._counting, list(self._start))])


class _Items(Generic[T]):
    def __init__(self, pages: AsyncIterator[Page[T]]) -> None:
        self._pages = pages
        self._items: list[T] = []  # the next item is the last element

    def __aiter__(self) -> "_Items[T]":
        return self

    async def __anext__(self) -> T:
        while not self._items:
            self._items = (await anext(self._pages)).items[::-1]
        return self._items.pop()


class _Pages(Generic[T]):
    def __init__(self, reading: Reading[T], at: list[Position]) -> None:
        self._reading = reading
        self._at = at
        self._left = reading.limit
        self._ended = reading.limit == 0

    def __aiter__(self) -> "_Pages[T]":
        return self

    async def __anext__(self) -> Page[T]:
        if self._ended or all(at is True for at in self._at):
            raise StopAsyncIteration
        portions = await self._round()
        items = [item for portion in portions for item in portion.items]
        if self._left is not None:
            self._left -= len(items)
            self._ended = self._left == 0
        done = all(at is True for at in self._at)
        return Page(
            [self._reading.make(item) for item in items],
            None if done else encode_token(self._at),
            sum(portion.count for portion in portions),
            sum(portion.scanned for portion in portions),
        )

    async def _round(self) -> list[Portion]:
        """Read one page of every unfinished segment, in parallel."""
        segments = [segment for segment, at in enumerate(self._at) if at is not True]
        if len(segments) == 1:
            return [await self._fetch(segments[0])]
        portions: dict[int, Portion] = {}
        failures: list[Exception] = []

        async def fetch(segment: int) -> None:
            try:
                portions[segment] = await self._fetch(segment)
            except Exception as error:  # noqa: BLE001 - raised below: users expect one error, not a group
                failures.append(error)
                tasks.cancel_scope.cancel()

        async with anyio.create_task_group() as tasks:
            for segment in segments:
                tasks.start_soon(fetch, segment)
        if failures:
            raise failures[0]
        return [portions[segment] for segment in segments]

    async def _fetch(self, segment: int) -> Portion:
        reading, at = self._reading, self._at[segment]
        assert at is not True
        limit = reading.page_size
        if self._left is not None and (reading.exact or reading.key_of is None):
            limit = min(self._left, limit or self._left)  # the service returns at most `Limit` items
        portion = await reading.fetch(at, segment, limit)
        if self._left is not None and len(portion.items) > self._left:
            assert reading.key_of is not None
            kept = portion.items[: self._left]
            position = await reading.key_of(kept[-1], portion.at)
            portion = attrs.evolve(portion, items=kept, count=len(kept), at=position)
        self._at[segment] = portion.at
        return portion


def encode_token(at: list[Position]) -> str:
    """Return the token for these positions."""
    return base64.urlsafe_b64encode(orjson.dumps(at)).decode()


def decode_token(token: str, segments: int) -> list[Position]:
    """Return the positions of a token. Raises `ValueError` if it is invalid, or has another number of segments."""
    try:
        at = orjson.loads(base64.b64decode(token, altchars=b"-_", validate=True))
    except (binascii.Error, orjson.JSONDecodeError, ValueError):
        raise ValueError("that is not a page token") from None
    if type(at) is not list or not all(one is None or one is True or type(one) is dict for one in at):
        raise ValueError("that is not a page token")
    if len(at) != segments:
        raise ValueError(f"the token belongs to a read with {len(at)} segments, not {segments}")
    return at
