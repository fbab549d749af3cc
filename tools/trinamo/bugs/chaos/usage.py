"""How the application uses its data, as the ordinary calls of all tests show it. One call alone can be misleading.

The rules ask two questions to judge how harmful a wrong outcome is:

* Does any call edit this attribute? If none does, a write that puts back its old value is unlikely to lose an update.
* Does any call use the number that this write returns as an ID? Then the counter is a sequence, in which a retry that
  counts twice leaves only a gap.
"""

import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from trinamo.access.accesses import Access, Action
from trinamo.access.statements import attributes_of
from trinamo.access.writes import assigned_values, updated_attributes
from trinamo.base import Tree
from trinamo.bugs.chaos.records.runs import Request, Site

NEARBY_MAX: Final = 20  # requests before or after a write, so that a long loop takes linear time
ITEMS_MAX: Final = 100  # of one response, for the same reason


class Usage:
    """The attributes that the code under test edits, and the counters from which it draws IDs."""

    def __init__(self) -> None:
        self.edited: defaultdict[str, set[str]] = defaultdict(set)
        """By the name of a table, the attributes that some call changes in an existing item."""
        self.sequences: set[Site] = set()
        """The writes that return a number which some call then tries to store."""

    def observe(self, requests: Sequence[Request]) -> None:
        """Learn from the requests of one call."""
        for index, request in enumerate(requests):
            # A batch of PartiQL statements counts as a write even if some of them have failed.
            if not request.wrote or request.failed_statements:
                continue
            earlier, later = (
                requests[max(index - NEARBY_MAX, 0) : index],
                requests[index + 1 : index + 1 + NEARBY_MAX],
            )
            for access in request.accesses:
                if access.table:
                    self.edited[access.table.name] |= _edited_attributes(access, earlier)
            if _passes_on_a_number(request, later):
                self.sequences.add(request.site)


def _edited_attributes(write: Access, earlier: Sequence[Request]) -> set[str]:
    """Return the attributes that a write changes, without those that it writes back as the call has read them."""
    if write.action is Action.UPDATE:
        old = _item_read(write, earlier)
        unchanged = {name for name, value in assigned_values(write).items() if old.get(name) == value}
        return updated_attributes(write) - unchanged
    if write.action is Action.PUT and (old := _item_read(write, earlier)):
        new = attributes_of(write)
        return {name for name in old.keys() | new.keys() if old.get(name) != new.get(name)}
    return set()


def _item_read(write: Access, earlier: Sequence[Request]) -> Tree:
    """Return the written item as the call has read it, or an empty one.

    The ordinary run has no schemas, so the key attributes are unknown. Among the results of a Query or a batch, this
    guesses the item that has the most values in common with the write.
    """
    new = attributes_of(write)

    def shared(item: Tree) -> int:
        """Count the attributes that have the same value in the write."""
        return sum(item.get(name) == value for name, value in new.items())

    items: list[Tree] = []
    for read in earlier:
        if read.is_read and not read.error and any(part.table == write.table for part in read.accesses):
            key = read.parameters.get("Key") or {}
            # A read by key must name the written item. Other reads have no `Key`, and always pass.
            if shared(key) == len(key):
                items += read.found[:ITEMS_MAX]
    return max(filter(shared, items), key=shared, default={})


def _passes_on_a_number(write: Request, later: Sequence[Request]) -> bool:
    """Whether a later write has a number from the response to this one, as in 17 or "order-0017"."""
    items = [write.response.get("Attributes") or {}, *write.found]
    numbers = [re.escape(value["N"]) for item in items for value in item.values() if "N" in value]
    if not numbers:
        return False
    # The number must end a text, and may have leading zeros, but no other digit before it.
    ending = re.compile(rf"(?<!\d)0*({'|'.join(numbers)})$")
    others = (each for each in later if each.site != write.site and not each.is_read)
    return any(ending.search(text) for each in others for text in _scalars(each.parameters))


def _scalars(tree: object) -> Iterator[str]:
    """Yield the string values and number values in a request, which need not be valid."""
    pending = [tree]
    while pending:
        match pending.pop():
            case {"S": str(text)} | {"N": str(text)}:
                yield text
            case dict(members):
                pending += members.values()
            case list(elements):
                pending += elements
