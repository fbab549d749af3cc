"""Moves items: by a parallel scan, or by their keys.

Every write gives the target what the source has at that moment, by a strong read. So any of them may be repeated, and
the order of changes in a stream does not matter.
"""

import hashlib
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final, NamedTuple

import orjson

from trinamo.client.calls.batches import WRITES_MAX, get_all, write_all
from trinamo.client.calls.pace import Pace
from trinamo.copying.definitions import Table
from trinamo.model.values.numbers import canonical

Item = dict[str, Any]

_BATCH_SIZE_MAX: Final = 1_000_000  # of JSON. DynamoDB accepts 16 MB, but nginx by default only 1 MiB
_EXPIRED_MAX_S: Final = 5 * 365 * 86_400  # DynamoDB keeps an item whose time is longer ago


class ItemState(NamedTuple):
    """A key with its item, or with None if it has none."""

    key: Item
    item: Item | None


Write = Callable[[Sequence[ItemState]], Awaitable[None]]
"""Gives keys of the target these states."""
OnItems = Callable[[int], None]
"""Gets the number of items that a step has finished."""


async def scan(
    table: Table, pace: Pace, segment: int, segments: int, after: Item | None = None
) -> AsyncGenerator[tuple[list[Item], Item | None]]:
    """Yield each page of a segment with the key to continue after, which is None for the last one."""
    request: dict[str, Any] = {"TableName": table.name, "ConsistentRead": True, "Limit": pace.page_items}
    if segments > 1:
        request |= {"Segment": segment, "TotalSegments": segments}
    while True:
        page = await table.caller.call("Scan", request | ({"ExclusiveStartKey": after} if after else {}))
        await pace.take(len(page["Items"]))
        after = page.get("LastEvaluatedKey")
        yield page["Items"], after
        if not after:
            return


async def write_states(table: Table, states: Sequence[ItemState], on_items: OnItems = lambda _: None) -> None:
    """Write the items unchanged and in batches, whatever the table has."""
    writes = [
        {"DeleteRequest": {"Key": key}} if item is None else {"PutRequest": {"Item": item}}
        for key, item in states
    ]
    for part in request_slices(writes):
        await write_all(table.caller, table.name, writes[part], exact=True, on_written=on_items)


def request_slices(writes: Sequence[Mapping[str, Any]]) -> Iterator[slice]:
    """Divide writes or statements by the size of a request. One that exceeds that size is sent alone."""
    start = size = 0
    for at, write in enumerate(writes):
        more = len(orjson.dumps(write))
        if size and size + more > _BATCH_SIZE_MAX:
            yield slice(start, at)
            start, size = at, 0
        size += more
    if size:
        yield slice(start, None)


async def read_keys(table: Table, keys: Sequence[Item]) -> dict[bytes, Item]:
    """Return the items that exist, by the `fingerprint` of their keys."""
    items = await get_all(table.caller, table.name, keys, {"ConsistentRead": True})
    names = table.key
    return {fingerprint(key_of(item, names)): item for item in items}


async def synchronize(source: Table, write: Write, keys: Sequence[Item], pace: Pace) -> None:
    """Make the target have what the source has for these keys, which differ from each other: an item, or none."""
    for start in range(0, len(keys), WRITES_MAX):
        some = keys[start : start + WRITES_MAX]
        await pace.take(len(some))
        found = await read_keys(source, some)
        await write([ItemState(key, found.get(fingerprint(key))) for key in some])


def is_live(item: Item, expiry: str | None, now: float) -> bool:
    """Return False if TTL may delete the item. `expiry` is the attribute of the time to live."""
    ends = item.get(expiry or "", {}).get("N")
    return ends is None or not now - _EXPIRED_MAX_S < Decimal(ends) <= now


def key_of(item: Item, names: Iterable[str]) -> Item:
    return {name: item[name] for name in names}


def fingerprint(item: Item) -> bytes:
    """Return a hash that is the same for equal items, however a server orders names and sets, or writes numbers."""
    text = orjson.dumps({name: _normal(value) for name, value in item.items()}, option=orjson.OPT_SORT_KEYS)
    return hashlib.blake2b(text, digest_size=16).digest()


def _normal(value: Mapping[str, Any]) -> Any:
    [(code, content)] = value.items()
    match code:
        case "N":
            return code, canonical(content)
        case "NS":
            return code, sorted(map(canonical, content))
        case "SS" | "BS":
            return code, sorted(content)
        case "L":
            return code, [_normal(each) for each in content]
        case "M":
            return code, {name: _normal(each) for name, each in content.items()}
    return code, content
