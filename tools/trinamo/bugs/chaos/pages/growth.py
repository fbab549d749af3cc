"""Grades the verdict on an unread page by how likely its range is to outgrow one page.

Code that stops before the last page is wrong only if the range gets that large. The evidence comes from the tests: the size
of the items, and whether the code under test adds items to the range.
"""

from collections.abc import Iterator, Sequence
from typing import Final

import attrs

from trinamo.access.accesses import Action, table_of
from trinamo.access.statements import attributes_of
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import ExaminedCall, Verdict
from trinamo.bugs.chaos.pages.key_lists import has_unread_keys, key_list_of
from trinamo.bugs.chaos.pages.paging import cursor_of
from trinamo.bugs.chaos.pages.ranges import covers, cursor_attributes
from trinamo.bugs.chaos.records.runs import Request
from trinamo.model.values.sizes import item_size

PAGE_SIZE: Final = 1 << 20  # DynamoDB
PAGE_ITEMS_MAX: Final = 10_000  # smaller items are mostly roles or settings, of which there are few


def graded_by_growth(call: ExaminedCall, verdict: Verdict, pages_read: int = 1) -> Verdict:
    """Add to a verdict how many items the bug needs, and lower it to advice unless the range is likely to get that many.

    Orders of 500 bytes that the code adds are likely to fill a page. Roles of 30 bytes, or a table that only the tests fill, are not.
    """
    read = verdict.request
    # `pages_read` counts the pages that the code reads. The test's own items already exceed one, so no estimate is needed.
    if _has_filled_a_page(read) and pages_read == 1:
        return attrs.evolve(verdict, text=f"{verdict.text}. The page also has a cursor without chaos")
    added = [each for each in _added_items(call, read) if _belongs_to(read, each)]
    examples = _whole_items(read) or added
    # `doubted` lowers the verdict to advice, and adds the sentence to its text.
    if not examples:
        return verdict.doubted(_threshold(read, pages_read, None))
    items_per_page = _items_per_page(read, examples)
    threshold = _threshold(read, pages_read, items_per_page)
    if not added:
        return verdict.doubted(threshold)
    text = f"{verdict.text}. {threshold}, and the code adds items to this range"
    return attrs.evolve(verdict, text=text, confirmed=verdict.confirmed and items_per_page < PAGE_ITEMS_MAX)


def graded_as_unread(verdict: Verdict) -> Verdict:
    """Lower the verdict on a page that is merely unread to advice, unless the test's own items have filled a page."""
    if _has_filled_a_page(verdict.request):
        return verdict
    # This advice keeps a mark that the outcome is wrong, and that only the evidence of so many items is missing.
    return verdict.without_trigger("This test does not have that many")


def _threshold(read: Request, pages_read: int, items_per_page: float | None) -> str:
    """Return the sentence that says how much data needs more pages than the code reads."""
    size = f"{pages_read} MB of items"
    if items_per_page is not None:
        size = f"about {_rounded(items_per_page * pages_read):,} items of this size"
    # A SELECT that lists keys also ends its page after `page_length` of them. If each key is one item, and so many
    # items fit in a page, that limit always comes first.
    keys = key_list_of(read)
    if keys is None:
        return f"This matters from {size}"
    by_keys = f"This matters from {keys.page_length * pages_read + 1} keys in the statement"
    all_items_fit = keys.are_items and items_per_page is not None and items_per_page >= keys.page_length
    return by_keys if all_items_fit else f"{by_keys}, or from {size}"


def _has_filled_a_page(read: Request) -> bool:
    """Whether the undisturbed page has ended at 1 MB or at ten keys. A page that ends at its Limit may be all that the code wants."""
    return has_unread_keys(read) or (bool(cursor_of(read)) and "Limit" not in read.parameters)


def _items_per_page(read: Request, examples: Sequence[Tree]) -> float:
    count = PAGE_SIZE * len(examples) / sum(map(item_size, examples))
    return float(min(count, read.parameters.get("Limit") or count))


def _rounded(count: float) -> int:
    return int(float(f"{count:.2g}"))


def _whole_items(read: Request) -> list[Tree]:
    """Return the items of the response if it shows all their attributes. DynamoDB measures a page before the projection."""
    is_only_counted = not all(read.found)
    is_projected = read.accesses[0].members.get("ProjectionExpression")
    return [] if is_projected or is_only_counted else read.found


def _added_items(call: ExaminedCall, read: Request) -> Iterator[Tree]:
    """Yield the items of the puts that may create an item. Any other condition means that the put replaces one."""
    for part in call.suite.writes_to(table_of(read.accesses[0]).name, Action.PUT):
        condition = part.members.get("ConditionExpression")
        may_create = not condition or "attribute_not_exists" in str(condition)
        item = attributes_of(part)
        if item and may_create:
            yield dict(item)


def _belongs_to(read: Request, item: Tree) -> bool:
    """Whether a written item shows that the range of a read grows.

    Another test may add to another partition, such as another user's orders. Its item counts if it is of the same kind as an
    item that was read: the two have more than half of their non-key attributes in common.
    """
    if covers(read, item):
        return True
    if not covers(read, item, in_any_partition=True):
        return False
    key = set(cursor_attributes(read))
    added, of_read_items = item.keys() - key, [found.keys() - key for found in _whole_items(read)]
    return any(len(added & names) * 2 > len(added | names) for names in of_read_items)
