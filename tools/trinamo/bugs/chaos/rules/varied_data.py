"""Gives a read many items or none, and finds a later request that grows with them until DynamoDB rejects it.

* The code queries items, and deletes them in one batch or transaction. That request fails for too many items, or for none.
* The code copies the items of a read into a list of another item. That item can exceed 400 KB.

The range may never have so many items, or so few, so the findings are advice.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Final

from trinamo.access.batches import length_of
from trinamo.access.operations import Trait, row_of
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import GROWING_ITEM, REJECTED_REQUEST
from trinamo.bugs.chaos.pages.paging import Pages, first_pages
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.plans import NothingFound, Plan
from trinamo.bugs.chaos.records.runs import (
    Abandoned,
    Request,
    rejection,
    written,
)
from trinamo.model.requests.limits import (
    BATCH_STATEMENTS_MAX,
    BATCH_WRITES_MAX,
    ITEM_SIZE_MAX,
    TRANSACTION_ITEMS_MAX,
)
from trinamo.model.values.sizes import item_size

COPIES_MAX: Final = 3_000  # more fillers would cost seconds

_PARTS_MAX: Final = {"BatchWriteItem": BATCH_WRITES_MAX, "BatchExecuteStatement": BATCH_STATEMENTS_MAX}
"""Other batches take as many parts as a transaction."""


def checks(call: ExaminedCall) -> Iterator[Check]:
    # An empty item stands for one that was only counted.
    for read in (each for each in first_pages(call) if each.found and all(each.found)):
        for later in call.usual.since(read.address)[1:]:
            if later.error or later.address.ordinal:  # the first request of each site is enough
                continue
            if row_of(later.operation).traits & (Trait.BATCH | Trait.TRANSACTION):
                yield Check(REJECTED_REQUEST, later, partial(_batch, call, read, later), read.site)
            elif not read.parameters.get("Limit") and _size(later) and _copies(later, read):
                yield Check(GROWING_ITEM, later, partial(_copy, call, read, later), read.site)


def _with_fillers(read: Request, count: int) -> Plan:
    """Return a plan in which a read gets one page of `count` made-up items."""
    return Plan(Pages(read.address, (tuple(range(1, count + 1)),)))


def _batch(call: ExaminedCall, read: Request, batch: Request) -> Experiment:
    """Give the read one item more than the batch can take, if its Limit allows that. Then give it no item."""
    most = _PARTS_MAX.get(batch.operation, TRANSACTION_ITEMS_MAX)
    count = min(read.parameters.get("Limit") or most + 1, most + 1)
    with suppress(Abandoned):  # the run is given up if the call sends a request for each item
        run = yield from call.run(_with_fillers(read, count))
        if any(
            each.site == batch.site and each.error and length_of(each.parameters) > most
            for each in run.requests
        ):
            text = f"the {read.operation} returned {count} items, and the {batch.operation} then exceeded its limit of {most}"
            return Verdict(batch, text, confirmed=False, related=[read.sender])
    harm = rejection((yield from call.run(Plan(NothingFound(read.site)))), batch.site)
    text = f"the {read.operation} returned no item, and {harm}"
    return Verdict(batch, text, confirmed=False, related=[read.sender]) if harm else None


def _size(write: Request | None) -> int:
    """Return the size of the largest item that a write has left."""
    return (
        max((item_size(after.item or {}) for _, after in write.changes.values()), default=0) if write else 0
    )


def _copies(write: Request, read: Request) -> bool:
    """Whether a write stores values from a read in a list, map or set of another item."""
    values = (value for _, after in write.changes.values() for value in (after.item or {}).values())
    collections = [each for each in values if each.keys() & {"L", "M", "SS", "NS"}]
    return write.items.isdisjoint(read.items) and not scalars(collections).isdisjoint(scalars(read.found))


def _copy(call: ExaminedCall, read: Request, write: Request) -> Experiment:
    """Measure how much the written item grows for each item that is read. Then try enough items for 400 KB, to look for a cap."""
    sizes = []
    # Each run must write one item from that site. The last two sizes give the growth for each item.
    for count in 1, 2, 200, 400:
        run = yield from call.run(_with_fillers(read, count))
        if written(run.requests)[write.site] != 1:
            return None
        sizes.append(_size(run.find(write.address)))
    bytes_per_item = (sizes[3] - sizes[2]) / 200
    if bytes_per_item < 1:
        return None
    count = int(ITEM_SIZE_MAX / bytes_per_item) + 1
    run = yield from call.run(_with_fillers(read, min(count, COPIES_MAX)))
    # The code has no cap if DynamoDB rejects the item, or if the item still grows with the most fillers that are tried.
    is_unbounded = rejection(run, write.site) or _size(run.find(write.address)) >= bytes_per_item * COPIES_MAX
    text = f"the call copies all items of a {read.operation} into one item, which reaches 400 KB with about {count:,} items"
    return Verdict(write, text, confirmed=False, related=[read.sender]) if is_unbounded else None


RULE: Final = Rule(checks)
