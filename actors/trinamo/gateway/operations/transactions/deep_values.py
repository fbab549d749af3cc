"""Expression values with too many levels. DynamoDB does not reject them in the Update or ConditionCheck of a transaction."""

from collections.abc import Iterable, Iterator

from trinamo.model.requests.limits import NESTING_LEVELS_MAX
from trinamo.model.values.items import AttributeValue
from trinamo.model.values.validation import Attributes, read_attributes


def cut_deep_values(values: Attributes) -> Attributes:
    """Return the values, validated without the levels beyond the limit. They are changed in place.

    One level too many is kept, so that such a value equals nothing in an item.
    """
    containers = list(_overfull(values.tree.values(), 1))
    for container in containers:
        container.clear()
        container["L"] = []
    validated = read_attributes(values.tree)
    for container in containers:
        container["L"] = [{"NULL": True}]
    return validated


def _overfull(values: Iterable[AttributeValue], level: int) -> Iterator[AttributeValue]:
    """Yield the lists and maps at the last level that are not empty."""
    for value in values:
        inner = [*value.get("L", ()), *value.get("M", {}).values()]
        if level < NESTING_LEVELS_MAX:
            yield from _overfull(inner, level + 1)
        elif inner:
            yield value
