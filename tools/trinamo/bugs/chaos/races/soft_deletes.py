"""Recognizes a write that marks an item as deleted. Like a DeleteItem, it usually does no harm when it is done twice."""

from collections.abc import Iterable

from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Request, changes_of


def deletion_mark(writes: Iterable[Request]) -> str:
    """Return the name or the new value of an attribute that marks an existing item as deleted, or "".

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
            for text in (name, value.get("S", "")) if is_set and not is_count else ():
                if hints.mentions(text, hints.DELETED):
                    return shortened(text)
    return ""


def not_found_error(result: Result) -> str:
    """Return the class of an error that tells a caller that its item does not exist, or ""."""
    return result.error if hints.mentions(result.error, hints.NOT_FOUND) else ""


def lowered_as_soft_delete(name: str) -> str:
    return hints.lowered_by(name, "a soft delete")
