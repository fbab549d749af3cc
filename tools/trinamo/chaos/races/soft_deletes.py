"""Recognizes a write that marks an item as deleted. Like a DeleteItem, it usually does no harm when it is done twice."""

from collections.abc import Iterable

from trinamo.chaos import hints
from trinamo.chaos.records.results import Result
from trinamo.chaos.records.runs import Request, changes_of


def marks_as_deleted(writes: Iterable[Request]) -> bool:
    """Whether the writes set an attribute of an existing item, and its name or its new value has a word such as "deleted".

    SET deleted_at = :now
    SET #status = :archived
    """
    for before, after in changes_of(writes).values():
        if not before.item or not after.item:
            continue
        for name, value in after.item.items():
            is_set = value != before.item.get(name) and value not in ({"BOOL": False}, {"NULL": True})
            # A number that the item had before is a counter, such as `deleted_files`, and no mark.
            is_count = "N" in value and name in before.item
            if is_set and not is_count and hints.mentions(f"{name} {value.get('S', '')}", hints.DELETED):
                return True
    return False


def says_it_is_gone(result: Result) -> bool:
    """Whether a caller is told that its item does not exist, by an HTTP status or by the class of an error."""
    return result.status in (404, 410) or hints.mentions(result.error, hints.NOT_FOUND)
