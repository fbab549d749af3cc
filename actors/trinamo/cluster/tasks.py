"""Work on several partitions or tables at the same time."""

from collections.abc import Awaitable, Callable, Iterable

import trio

from trinamo.base import OperatingError


async def for_each[T](items: Iterable[T], work: Callable[[T], Awaitable[None]]) -> None:
    """Do `work` for all items concurrently. Raises the first operating error after all have ended."""
    items = list(items)
    if len(items) == 1:
        await work(items[0])
        return
    errors: list[OperatingError] = []

    async def attempt(item: T) -> None:
        try:
            await work(item)
        except OperatingError as error:
            errors.append(error)

    async with trio.open_nursery() as nursery:
        for item in items:
            nursery.start_soon(attempt, item)
    if errors:
        raise errors[0]
