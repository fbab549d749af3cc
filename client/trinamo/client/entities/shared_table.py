"""What the entities of one `Table` share."""

from typing import TYPE_CHECKING, Any

import attrs

from trinamo.client.calls.caller import Caller
from trinamo.client.calls.item_requests import ItemRequests

if TYPE_CHECKING:
    from trinamo.client.entities.layout import Layout


@attrs.frozen
class SharedTable:
    """A table, and the entities that were declared for it."""

    name: str
    client: Caller
    requests: ItemRequests
    layouts: "list[Layout[Any]]" = attrs.field(factory=list)

    def declare(self, layout: "Layout[Any]") -> None:
        """Add an entity, or replace its earlier declaration. Raises `ValueError` if its keys can be another's."""
        others = [other for other in self.layouts if not _replaces(layout, other)]
        layout.check_distinct(others)
        self.layouts[:] = [*others, layout]  # earlier entities share the list


def _replaces(new: "Layout[Any]", old: "Layout[Any]") -> bool:
    if new.cls is old.cls:
        return new.overlaps(old)  # otherwise the class has two entities
    # A notebook defines a class again.
    return (new.cls.__module__, new.cls.__qualname__) == (old.cls.__module__, old.cls.__qualname__)
