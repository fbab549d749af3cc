"""Compares two tables in constant memory.

Each is scanned once, and the hashes of its items are added up, so that their order does not matter. Only if the sums differ
is each item looked up on the other side. Items whose time to live has passed do not count: either side may have deleted them.
"""

from collections.abc import Awaitable, Callable
from contextlib import aclosing
from typing import Final

import attrs
import trio

from trinamo.client.calls.batches import WRITES_MAX
from trinamo.client.calls.pace import Pace
from trinamo.copying.definitions import Table
from trinamo.copying.items import (
    Item,
    Write,
    fingerprint,
    is_live,
    key_of,
    read_keys,
    scan,
    synchronize,
)

EXAMPLES_MAX: Final = 3


@attrs.define
class Verdict:
    """The result of a comparison. `items` counts those of the source, and `examples` has keys that differ."""

    items: int = 0
    differing: int = 0
    examples: list[Item] = attrs.Factory(list)


@attrs.frozen
class Verification:
    """Compares a table with its copy. `expiry` is the attribute of the time to live."""

    source: Table
    target: Table
    expiry: str | None
    pace: Pace
    segments: int
    write: Write
    """For a repair."""
    on_items: Callable[[int], None] = lambda _: None

    async def run(self, *, repair: bool = False) -> Verdict:
        """Compare the tables. With `repair`, also give the target the source's state of each item that differs."""
        now = self.source.caller.environment.wall()
        (items, ours), (_, theirs) = await self._sum(self.source, now), await self._sum(self.target, now)
        verdict = Verdict(items)
        if ours != theirs:
            await self._look_up(self.source, self.target, verdict, repair)
            await self._look_up(self.target, self.source, verdict, repair)
        return verdict

    async def _sum(self, table: Table, now: float) -> tuple[int, int]:
        """Return the number of items, and the sum of their hashes."""
        count = total = 0

        async def add(items: list[Item]) -> None:
            nonlocal count, total
            count += len(items)
            total += sum(
                int.from_bytes(fingerprint(item)) for item in items if is_live(item, self.expiry, now)
            )
            self.on_items(len(items))

        await self._visit(table, add)
        return count, total

    async def _look_up(self, table: Table, other: Table, verdict: Verdict, repair: bool) -> None:
        """Count the items of a table that the other lacks, and for the source those that differ."""
        names = table.key

        def differs(item: Item, twin: Item | None) -> bool:
            now = table.caller.environment.wall()
            if twin is None or not is_live(twin, self.expiry, now):
                return is_live(item, self.expiry, now)
            return (
                table is self.source
                and is_live(item, self.expiry, now)
                and fingerprint(item) != fingerprint(twin)
            )

        async def compare(items: list[Item]) -> None:
            for start in range(0, len(items), WRITES_MAX):
                some = items[start : start + WRITES_MAX]
                keys = [key_of(item, names) for item in some]
                found = await read_keys(other, keys)
                wrong = [
                    key
                    for key, item in zip(keys, some, strict=True)
                    if differs(item, found.get(fingerprint(key)))
                ]
                verdict.differing += len(wrong)
                verdict.examples += wrong[: EXAMPLES_MAX - len(verdict.examples)]
                if repair:
                    await synchronize(self.source, self.write, wrong, self.pace)

        await self._visit(table, compare)

    async def _visit(self, table: Table, visit: Callable[[list[Item]], Awaitable[None]]) -> None:
        async def visit_segment(segment: int) -> None:
            async with aclosing(scan(table, self.pace, segment, self.segments)) as pages:
                async for items, _ in pages:
                    await visit(items)

        async with trio.open_nursery() as nursery:
            for segment in range(self.segments):
                nursery.start_soon(visit_segment, segment)
