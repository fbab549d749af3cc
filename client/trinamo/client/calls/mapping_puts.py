"""Sends the put of a mapping with `into=`.

Where a strict converter cannot run, the value must be a stored form. `load` cannot show that, because it may accept plain
text. So the put gets the condition that the item has this value already.
"""

from collections.abc import Mapping
from typing import Any

from trinamo.client.calls import sparse_keys
from trinamo.client.calls.caller import Caller
from trinamo.client.calls.item_requests import ItemRequests, Returning
from trinamo.client.codec.errors import ConverterFailed
from trinamo.client.codec.mappings import entries_of
from trinamo.client.codec.parts import part_at
from trinamo.client.codec.plain import from_attribute
from trinamo.client.errors import ConditionalCheckFailed
from trinamo.client.expressions import Attr, Condition, Path, Raw, Stored


async def put_mapping(
    client: Caller,
    requests: ItemRequests,
    mapping: Mapping[str, Any],
    into: Any,
    condition: Condition | str | None,
    returning: Returning | None,
) -> dict[str, Any]:
    """Return the response. Raises `NotAnAttribute`, and the errors of the service."""
    may_be_read = getattr(client, "_has_read_without_class", False)
    entries = entries_of(requests.codec, into, mapping, is_old=returning == "old", may_be_read=may_be_read)
    others = {name: value for name, value in mapping.items() if name not in entries.formatted}
    item = requests.item(others) | entries.formatted
    if returning != "old":  # otherwise the class describes the replaced item
        requests.report_unreadable(into, item)
    required = {steps: part for steps in entries.unconverted if (part := part_at({"M": item}, steps))}
    for steps, part in required.items():
        is_unchanged = Attr(Path(steps)) == Stored(part)
        if isinstance(condition, str):
            condition = Raw(condition)
        condition = is_unchanged if condition is None else is_unchanged & condition
    request = requests.make(condition=condition, returning=returning, of=None if condition is None else into)
    try:
        return await sparse_keys.write(client, "PutItem", request | {"Item": item})
    except ConditionalCheckFailed as error:
        for steps, part in required.items():
            old = part_at({"M": error.members.get("Item", {})}, steps)
            if old is None or from_attribute(old) != from_attribute(part):
                raise ConverterFailed(
                    f"{entries.unconverted[steps]} The converter is strict, and the item does not have this value,"
                    " so nothing was stored. If the value is a stored form, remove into=."
                ) from None
        raise
