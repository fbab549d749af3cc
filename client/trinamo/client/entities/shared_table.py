"""What the entities of one `Table` share."""

from typing import Any

import attrs

from trinamo.client.calls.caller import Caller
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.entities.layout import Layout


@attrs.frozen
class SharedTable:
    """A table, and the entities that were declared for it. `layouts` has them by the full names of their classes."""

    name: str
    client: Caller
    requests: ItemRequests
    layouts: dict[str, Layout[Any]] = attrs.field(factory=dict)

    def declare(self, layout: Layout[Any]) -> None:
        """Add an entity, or replace that of the same class. Raises `ValueError` if its keys can be another's."""
        name = f"{layout.cls.__module__}.{layout.cls.__qualname__}"  # a notebook defines a class again
        layout.check_distinct(other for key, other in self.layouts.items() if key != name)
        self.layouts[name] = layout
