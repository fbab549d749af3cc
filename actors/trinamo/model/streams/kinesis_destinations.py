"""Kinesis data stream destinations: the changes of a table are also written to a Kinesis data stream.

    ENABLING → ACTIVE ⇄ UPDATING        ENABLING → ENABLE_FAILED        ACTIVE → DISABLING → DISABLED

Enabling a destination again creates a new one, which receives the changes from then on. At most two destinations of a
table are in a status other than DISABLED and ENABLE_FAILED. DescribeKinesisStreamingDestination also shows the last two
in these.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

import attrs

from trinamo.model.requests.errors import limit_exceeded, validation
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member, Structure
from trinamo.model.tables.specs import Destination, DestinationStatus, TableSpec

DESTINATIONS_MAX: Final = 2  # DynamoDB
FIRST_NUMBER: Final = 1_000_000
"""The number of a table's first destination. Releases up to 0.14.0 began at 1, and such tables keep their form of event IDs."""
_CONFIGURATION: Final = Structure(
    "KinesisStreamingConfiguration",
    Member("ApproximateCreationDateTimePrecision", String(one_of=("MILLISECOND", "MICROSECOND"))),
)
STREAM_ARN: Final = Member("StreamArn", String(37, 1024), required=True)
ENABLE_CONFIGURATION: Final = Member("EnableKinesisStreamingConfiguration", _CONFIGURATION)
UPDATE_CONFIGURATION: Final = Member("UpdateKinesisStreamingConfiguration", _CONFIGURATION)

_ARN: Final = re.compile(r"arn:aws[a-z-]*:kinesis:[a-z0-9-]+:[0-9]{12}:stream/[a-zA-Z0-9_.-]+")

_TRANSITIONS: Final = (DestinationStatus.ENABLING, DestinationStatus.DISABLING, DestinationStatus.UPDATING)
_ENDED: Final = (DestinationStatus.DISABLED, DestinationStatus.ENABLE_FAILED)


def _invalid_state(verb: str, operation: str, wanted: str) -> str:
    return (
        f"Table is not in a valid state to {verb} Kinesis Streaming Destination: "
        f"{operation} must be {wanted} to perform {verb.upper()} operation."
    )


def with_enabled(spec: TableSpec, stream_arn: str, precision: str | None, now: float) -> TableSpec:
    """Return the spec with a new destination that is ENABLING. Raises `ApiError` if it is not allowed."""
    if _ARN.fullmatch(stream_arn) is None:
        raise validation(f"{stream_arn} is not the ARN of a Kinesis data stream")
    if any(each.stream_arn == stream_arn and each.status not in _ENDED for each in spec.destinations):
        raise validation(
            _invalid_state("enable", "EnableKinesisStreamingDestination", "DISABLED or ENABLE_FAILED")
        )
    others = [each for each in spec.destinations if each.stream_arn != stream_arn]
    if sum(each.status not in _ENDED for each in others) >= DESTINATIONS_MAX:
        raise limit_exceeded(f"A table has at most {DESTINATIONS_MAX} Kinesis data stream destinations")
    number = max((each.number + 1 for each in spec.destinations), default=FIRST_NUMBER)
    enabled = Destination(number, stream_arn, DestinationStatus.ENABLING, precision, now)
    ended = [each for each in others if each.status in _ENDED]
    kept = [each for each in others if each not in ended[:-DESTINATIONS_MAX]]
    return attrs.evolve(spec, destinations=(*kept, enabled))


def with_disabled(spec: TableSpec, stream_arn: str) -> TableSpec:
    """Return the spec with a destination that is DISABLING. Raises `ApiError` if it was not ACTIVE."""
    return _with_active(spec, stream_arn, "disable", DestinationStatus.DISABLING)


def with_precision(spec: TableSpec, stream_arn: str, precision: str | None) -> TableSpec:
    """Return the spec with a destination that is UPDATING to this precision. Raises `ApiError` if it was not ACTIVE."""
    found = next((each for each in spec.destinations if each.stream_arn == stream_arn), None)
    if found is not None and found.status is DestinationStatus.ACTIVE and found.precision == precision:
        raise validation(f"Precision is already set to the desired value of {precision} for {stream_arn}")
    return _with_active(spec, stream_arn, "update", DestinationStatus.UPDATING, precision)


def _with_active(
    spec: TableSpec, stream_arn: str, verb: str, status: DestinationStatus, precision: str | None = None
) -> TableSpec:
    found = [
        each
        for each in spec.destinations
        if each.stream_arn == stream_arn and each.status is DestinationStatus.ACTIVE
    ]
    if not found:
        text = _invalid_state(verb, "KinesisStreamingDestination", "ACTIVE")
        raise validation(text.replace("to disable", "to enable"))  # observed
    changed = attrs.evolve(found[0], status=status, precision=precision or found[0].precision)
    return attrs.evolve(
        spec, destinations=tuple(changed if each is found[0] else each for each in spec.destinations)
    )


def is_in_transition(spec: TableSpec) -> bool:
    """Whether a destination is ENABLING, DISABLING or UPDATING."""
    return any(each.status in _TRANSITIONS for each in spec.destinations)


def receiving_destinations(spec: TableSpec) -> tuple[Destination, ...]:
    """Return the destinations that receive changes."""
    return tuple(
        each for each in spec.destinations if each.status not in (*_ENDED, DestinationStatus.DISABLING)
    )


def with_completed_transitions(spec: TableSpec, problem: Callable[[Destination], str | None]) -> TableSpec:
    """Return the spec with pending status changes of its destinations completed.

    `problem` returns the reason why a destination cannot receive changes, None if it can.
    """
    return attrs.evolve(spec, destinations=tuple(_completed(each, problem) for each in spec.destinations))


def _completed(destination: Destination, problem: Callable[[Destination], str | None]) -> Destination:
    match destination.status:
        case DestinationStatus.ENABLING:
            reason = problem(destination)
            status = DestinationStatus.ACTIVE if reason is None else DestinationStatus.ENABLE_FAILED
            return attrs.evolve(destination, status=status, description=reason)
        case DestinationStatus.UPDATING:
            return attrs.evolve(destination, status=DestinationStatus.ACTIVE)
        case DestinationStatus.DISABLING:
            return attrs.evolve(destination, status=DestinationStatus.DISABLED)
        case _:
            return destination


def description(destination: Destination) -> Mapping[str, Any]:
    """Return the KinesisDataStreamDestination that describes a destination."""
    members = {
        "StreamArn": destination.stream_arn,
        "DestinationStatus": destination.status.value,
        "DestinationStatusDescription": destination.description,
        "ApproximateCreationDateTimePrecision": destination.precision or "MILLISECOND",
    }
    return {name: value for name, value in members.items() if value is not None}
