"""Time to live: the setting of a table, and when its items expire.

A change of the setting takes time. `TableSpec.time_to_live` is the requested attribute. Until the change is in force,
items may expire by another attribute or not at all. Expiry times of items are in microseconds since 1970.
"""

from typing import Any, Final

import attrs

from trinamo.model.requests.errors import validation
from trinamo.model.requests.scalar_shapes import Boolean
from trinamo.model.requests.shapes import Member, Structure
from trinamo.model.tables.request_shapes import KEY_NAME
from trinamo.model.tables.specs import TableSpec
from trinamo.model.values.items import Item

AGE_MAX_US: Final = 5 * 365 * 86_400 * 1_000_000
"""DynamoDB: items that expired more than five years ago are not deleted."""
CHANGE_INTERVAL_S: Final = 1830  # observed: another change is refused for 30 to 31 minutes
SPECIFICATION: Final = Member(
    "TimeToLiveSpecification",
    Structure(
        "TimeToLiveSpecification",
        Member("AttributeName", KEY_NAME, required=True),
        Member("Enabled", Boolean(), required=True),
    ),
    required=True,
)


def with_time_to_live(
    spec: TableSpec, attribute: str, *, enabled: bool, now: float, interval_s: float
) -> TableSpec:
    """Return the spec with time to live enabled or disabled. Raises `ApiError` if the change is not allowed.

    Another change is refused for `interval_s` after the last one.
    """
    current = spec.time_to_live
    if current is None and not enabled:
        raise validation("TimeToLive is already disabled")
    if current not in (None, attribute):
        raise validation(
            f"TimeToLive is active on a different AttributeName: current AttributeName is {current}"
        )
    if current is not None and enabled:
        raise validation("TimeToLive is already enabled")
    last = spec.changes.time_to_live_at
    if interval_s and last is not None and now - last < interval_s:  # `last` may be of a clock that is ahead
        raise validation("Time to live has been modified multiple times within a fixed interval")
    return attrs.evolve(
        spec,
        time_to_live=attribute if enabled else None,
        changes=attrs.evolve(spec.changes, time_to_live_at=now),
    )


def description(attribute: str | None) -> dict[str, str]:
    """Return the TimeToLiveDescription. As observed, it has the final status right after a change."""
    if attribute is None:
        return {"TimeToLiveStatus": "DISABLED"}
    return {"TimeToLiveStatus": "ENABLED", "AttributeName": attribute}


def expires_at(item: Item, attribute: str) -> int | None:
    """Return when an item expires, None for never. The attribute must be a number of seconds since 1970."""
    value = item.get(attribute)
    text: str | None = None if value is None else value.get("N")
    if text is None or text[0] == "-":  # before 1970: expired more than five years ago
        return None
    whole, _, fraction = text.partition(".")
    return int(whole) * 1_000_000 + int(f"{fraction:0<6}"[:6])


def has_expired(item: Item, attribute: str, now: int, until: int = 0) -> bool:
    """Whether an item is to be deleted at the time `now` because it has expired, or will have by `until`."""
    moment = expires_at(item, attribute)
    return moment is not None and now - AGE_MAX_US <= moment < max(now, until)


def seconds_in(value: Any) -> float:
    """Return the number in an attribute value from a file, which may have any spelling. Return 0 if there is none."""
    try:
        return float(value.get("N", 0))
    except AttributeError, TypeError, ValueError:
        return 0


def is_expired_on_arrival(item: Item, attribute: str, now_s: float) -> bool:
    """Like `has_expired`, for an item from a file."""
    return now_s - AGE_MAX_US / 1e6 <= seconds_in(item.get(attribute)) < now_s


def expiry_note(count: int, attribute: str) -> str:
    return f"TTL deletes {count:,} of the items, because their {attribute} has passed"
