"""Which values of a TTL attribute never expire. The adviser and chaos both report them."""

from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

SECONDS_MAX: Final = 10**12  # in milliseconds, 2001; in seconds, later than the year 9999 that means never


def ttl_mistake(value: Mapping[str, Any]) -> str | None:
    """Return the end of the sentence "The TTL is …", if DynamoDB would never delete an item with this attribute value."""
    if "S" in value:
        return "a string"
    if "N" in value and Decimal(value["N"]) >= SECONDS_MAX:
        return "in milliseconds or a finer unit"
    return None
