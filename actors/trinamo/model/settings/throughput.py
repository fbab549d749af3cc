"""Throughput settings of tables and indexes: provisioned, on-demand and warm capacity, and how often they may change."""

from datetime import UTC, datetime
from typing import Final

import attrs

from trinamo.model.requests.errors import invalid_parameters, limit_exceeded, validation
from trinamo.model.requests.limits import (
    CAPACITY_UNITS_MAX,
    DECREASES_ANY_TIME_MAX,
    DECREASES_MAX,
    SWITCHES_TO_ON_DEMAND_MAX,
    WARM_READ_UNITS,
    WARM_WRITE_UNITS,
)
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.specs import BillingMode, ChangeHistory, Throughput

NO_LIMIT: Final = -1  # DynamoDB: in an update, removes the limit
HOUR_S: Final = 3600
DAY_S: Final = 24 * HOUR_S

REFER_TO_GUIDE: Final = (
    "Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits."
)

_ON_DEMAND_GUIDE: Final = (
    "https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/"
    "on-demand-capacity-mode.html#on-demand-capacity-mode-initial"
)
_UNITS: Final = ("ReadCapacityUnits", "WriteCapacityUnits")
_LIMITS: Final = ("MaxReadRequestUnits", "MaxWriteRequestUnits")
_WARM: Final = ("ReadUnitsPerSecond", "WriteUnitsPerSecond")
_DAYS: Final = ("Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday", "Sunday")
_MONTHS: Final = (
    *("January", "February", "March", "April", "May", "June"),
    *("July", "August", "September", "October", "November", "December"),
)


# --- provisioned


def provisioned(given: Request) -> Throughput:
    """Return the units of a ProvisionedThroughput."""
    return Throughput(given["ReadCapacityUnits"], given["WriteCapacityUnits"])


def refuse_on_demand(given: Request | None) -> None:
    """Check that a table that is or becomes on-demand has no ProvisionedThroughput. Raises `ApiError`."""
    if given is not None:
        raise invalid_parameters(
            "Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when BillingMode is PAY_PER_REQUEST"
        )


def check_bounds(given: Request | None, index: str | None = None) -> None:
    """Check a ProvisionedThroughput against the service's maximum. Raises `ApiError`."""
    if given is None:
        return
    for name in _UNITS:
        if given[name] > CAPACITY_UNITS_MAX:
            of_index = "" if index is None else f" for index {index}"
            raise validation(f"Given value {given[name]} for {name} is out of bounds{of_index}")


def check_index_throughput(index: str, throughput: Throughput | None, mode: BillingMode) -> None:
    """Check that the throughput of a new index fits the table's billing mode. Raises `ApiError`."""
    if mode is BillingMode.PAY_PER_REQUEST and throughput is not None:
        raise invalid_parameters(
            f"ProvisionedThroughput should not be specified for index: {index} when BillingMode is PAY_PER_REQUEST"
        )
    if mode is BillingMode.PROVISIONED and throughput is None:
        raise invalid_parameters(f"ProvisionedThroughput is not specified for index: {index}")


def check_throughput_change(old: Throughput, new: Throughput, index: str | None = None) -> None:
    """Check that an update changes the throughput of a table or index. Raises `ApiError`."""
    if old != new:
        return
    owner = "the table" if index is None else f"index {index}"
    raise validation(
        f"The provisioned throughput for the {_resource(index)} will not change."
        " The requested value equals the current value."
        f" Current ReadCapacityUnits provisioned for {owner}: {old.read}. Requested ReadCapacityUnits: {new.read}."
        f" Current WriteCapacityUnits provisioned for {owner}: {old.write}."
        f" Requested WriteCapacityUnits: {new.write}. {REFER_TO_GUIDE}"
    )


def _resource(index: str | None, colon: str = "") -> str:
    """Return how an error names the table or an index. The service puts a `colon` into some."""
    return "table" if index is None else f"index{colon} {index}"


def with_throughput_change(
    changes: ChangeHistory, old: Throughput, new: Throughput, now: float, *, limited: bool = True
) -> ChangeHistory:
    """Record that the provisioned throughput changes now. If `limited`, raises `ApiError` after too many decreases."""
    pairs = [(old.read or 0, new.read or 0), (old.write or 0, new.write or 0)]
    if any(before < after for before, after in pairs):
        changes = attrs.evolve(changes, increased_at=now)
    if any(before > after for before, after in pairs):
        today = decreases_on_day(changes, now)
        if limited:
            _check_may_decrease(today, now)
        changes = attrs.evolve(changes, decreased_at=now, decreases=(*today, now)[-DECREASES_MAX:])
    return changes


def with_uncounted_decrease(old: ChangeHistory, new: ChangeHistory) -> ChangeHistory:
    """Return the history during a change of throughput: it has its time, but does not count a decrease yet."""
    return attrs.evolve(old, increased_at=new.increased_at, decreased_at=new.decreased_at)


def decreases_on_day(changes: ChangeHistory, now: float) -> tuple[float, ...]:
    """Return the times at which the throughput was decreased on the UTC day of `now`."""
    return tuple(moment for moment in changes.decreases if moment // DAY_S == now // DAY_S)


def _check_may_decrease(today: tuple[float, ...], now: float) -> None:
    if len(today) < DECREASES_ANY_TIME_MAX:
        return
    last = today[-1]
    if len(today) < DECREASES_MAX and now - last >= HOUR_S:
        return
    tomorrow = (now // DAY_S + 1) * DAY_S
    following = min(last + HOUR_S, tomorrow) if len(today) < DECREASES_MAX else tomorrow
    raise limit_exceeded(
        "Subscriber limit exceeded: Provisioned throughput decreases are limited within a given UTC day."
        f" After the first {DECREASES_ANY_TIME_MAX} decreases, each subsequent decrease in the same UTC day can be"
        f" performed at most once every {HOUR_S} seconds. Number of decreases today: {len(today)}."
        f" Last decrease at {_shown(last)}. Next decrease can be made at {_shown(following)}"
    )


def with_switch_to_on_demand(changes: ChangeHistory, now: float) -> ChangeHistory:
    """Record that the table becomes on-demand now. Raises `ApiError` if there were too many such switches."""
    recent = tuple(moment for moment in changes.switches_to_on_demand if moment > now - DAY_S)
    if len(recent) >= SWITCHES_TO_ON_DEMAND_MAX:
        raise limit_exceeded(
            "Subscriber limit exceeded: Updates to PayPerRequest mode are limited to"
            f" {SWITCHES_TO_ON_DEMAND_MAX} times in 1 day(s). Last update at {_shown(recent[-1])}."
            f" Next update can be made at {_shown(recent[0] + DAY_S)}"
        )
    return attrs.evolve(changes, switches_to_on_demand=(*recent, now))


def _shown(moment: float) -> str:
    """Return a time as these errors show it, whatever the locale."""
    time = datetime.fromtimestamp(moment, UTC)
    date = f"{_DAYS[time.weekday()]}, {_MONTHS[time.month - 1]} {time.day}, {time.year}"
    half = "AM" if time.hour < 12 else "PM"
    return f"{date} at {time.hour % 12 or 12}:{time:%M:%S} {half} Coordinated Universal Time"


# --- on-demand


def on_demand_limits(given: Request | None, mode: BillingMode, index: str | None = None) -> Throughput | None:
    """Return the OnDemandThroughput of a new table or index. `{}` counts as absent."""
    if not given:
        return None
    for name in _LIMITS:
        if name not in given:
            continue
        if mode is BillingMode.PROVISIONED:
            of_index = "" if index is None else f" for index: {index}"
            raise invalid_parameters(
                f"{name} for OnDemandThroughput{of_index} cannot be specified when table BillingMode is PROVISIONED."
            )
        _check_limit(name, given[name], index)
    return Throughput(*(given.get(name) for name in _LIMITS))


def check_may_have_limits(given: Request | None, mode: BillingMode, index: str | None = None) -> None:
    """Check that an update gives on-demand limits only to an on-demand table. Raises `ApiError`."""
    for name in _LIMITS:
        if name in (given or ()) and mode is BillingMode.PROVISIONED:
            of_index = "" if index is None else f" for index : {index}"
            raise invalid_parameters(
                f"{name} for OnDemandThroughput{of_index} cannot be specified when the table BillingMode is"
                " PROVISIONED"
            )


def updated_limits(
    given: Request | None, old: Throughput | None, index: str | None = None
) -> Throughput | None:
    """Return the limits after an update, None if none is left. Limits that are not given stay as they are."""
    old = old or Throughput()
    limits = dict(zip(_LIMITS, (old.read, old.write), strict=True)) | (given or {})
    for name, units in limits.items():
        if units not in (None, NO_LIMIT):
            _check_limit(name, units or 0, index)
    read, write = (None if units == NO_LIMIT else units for units in limits.values())
    return None if read is None and write is None else Throughput(read, write)


def _check_limit(name: str, units: int, index: str | None) -> None:
    if units < 1:
        raise invalid_parameters(
            f"Requested {name} for OnDemandThroughput for {_resource(index, ' :')} is outside of valid range"
        )


# --- warm


def warm_units(mode: BillingMode, throughput: Throughput, requested: Throughput | None) -> Throughput:
    """Return the requested warm throughput, but at least that of the billing mode."""
    read, write = WARM_READ_UNITS, WARM_WRITE_UNITS
    if mode is BillingMode.PROVISIONED:
        read, write = throughput.read or 0, throughput.write or 0
    if requested is not None:
        read, write = max(read, requested.read or 0), max(write, requested.write or 0)
    return Throughput(read, write)


def initial_warm(
    given: Request | None, mode: BillingMode, throughput: Throughput, index: str | None = None
) -> Throughput | None:
    """Return the WarmThroughput of a new table or index. `{}` counts as absent."""
    if not given:
        return None
    floor = "{}CapacityUnits of ProvisionedThroughput"
    if mode is BillingMode.PAY_PER_REQUEST:
        floor = f"initial throughput for OnDemand. See: {_ON_DEMAND_GUIDE}"
    return _at_least(given, warm_units(mode, throughput, None), index, floor)


def updated_warm(given: Request | None, current: Throughput, index: str | None = None) -> Throughput:
    """Return the warm throughput after an update, which cannot decrease it."""
    if not given:
        return current
    requested = _at_least(
        given, current, index, "current WarmThroughput, decreasing WarmThroughput is not supported"
    )
    return Throughput(
        current.read if requested.read is None else requested.read,
        current.write if requested.write is None else requested.write,
    )


def stored_warm(
    warm: Throughput, mode: BillingMode, throughput: Throughput, stored: Throughput | None
) -> Throughput | None:
    """Return the setting with which a table or index of this capacity has at least `warm`: `stored`, if that is enough."""
    is_enough = warm_units(mode, throughput, stored) == warm_units(mode, throughput, warm)
    return stored if is_enough else warm


def _at_least(given: Request, floor: Throughput, index: str | None, floor_name: str) -> Throughput:
    for name, units, kind in zip(_WARM, (floor.read, floor.write), ("Read", "Write"), strict=True):
        if name in given and given[name] < (units or 0):
            raise invalid_parameters(
                f"Requested {name} for WarmThroughput for {_resource(index)} is lower than {floor_name.format(kind)}"
            )
    return Throughput(*(given.get(name) for name in _WARM))
