"""Reads the members of Lambda's CreateEventSourceMapping.

Each member is taken, or named in `EventSourceMapping.ignored`, or refused as Lambda refuses it for a DynamoDB stream. A
tumbling window is refused too, since it changes the events. A member that is null counts as absent.
"""

from typing import Any, Final

from trinamo.triggers.mapping import (
    BadMapping,
    EventSourceMapping,
    check_within,
    read_patterns,
    read_position,
)

SCHEMES: Final = ("http://", "https://")

_NUMBERS: Final = {
    "BatchSize": "batch_size",
    "MaximumBatchingWindowInSeconds": "batching_window_s",
    "MaximumRetryAttempts": "retries_max",
    "MaximumRecordAgeInSeconds": "record_age_max_s",
}
_FLAGS: Final = {"BisectBatchOnFunctionError": "bisect_on_error", "Enabled": "enabled"}
_TARGETS: Final = ("Table", "Function", "OnFailure", "EventSourceArn", "FunctionName")
"""They say what is connected, not how."""
_ONLY_DEFAULT: Final = {
    "ParallelizationFactor": ("parallelization factor", 1, 10, ""),
    "TumblingWindowInSeconds": ("tumbling window", 0, 900, "s"),
}
"""Numbers and their bounds. A trigger behaves as with the lower bound, which is the default."""
_NO_EFFECT: Final = ("KMSKeyArn", "KmsKeyArn", "MetricsConfig", "Tags")  # CloudFormation writes "Kms"
_OTHER_SOURCES: Final = (
    "AmazonManagedKafkaEventSourceConfig",
    "DocumentDBEventSourceConfig",
    "LoggingConfig",
    "ProvisionedPollerConfig",
    "Queues",
    "ScalingConfig",
    "SelfManagedEventSource",
    "SelfManagedKafkaEventSourceConfig",
    "SourceAccessConfigurations",
    "StartingPositionTimestamp",
    "Topics",
)
_SETTINGS: Final = (*_NUMBERS, *_FLAGS, "StartingPosition", "FunctionResponseTypes", "FilterCriteria")
_KNOWN: Final = (*_SETTINGS, *_TARGETS, *_ONLY_DEFAULT, *_NO_EFFECT, *_OTHER_SOURCES, "DestinationConfig")


def read_mapping(given: dict[str, Any]) -> EventSourceMapping:
    """Return the mapping with these members of CreateEventSourceMapping. Raises `BadMapping`."""
    fields: dict[str, Any] = {}
    ignored: list[str] = []
    for name, value in given.items():
        if name not in _KNOWN:
            raise BadMapping(f"unknown field {name}")
        if value is None:
            continue
        if name in _SETTINGS:
            fields |= _setting(name, value)
        elif name in _OTHER_SOURCES and value:
            raise BadMapping(f"{name} does not apply to DynamoDB streams")
        elif _is_ignored(name, given):
            ignored.append(name)
    return EventSourceMapping(**fields, ignored=tuple(ignored))


def failure_url(given: dict[str, Any]) -> str | None:
    """Return the URL that is told of discarded records: `OnFailure`, or else a URL in `DestinationConfig`."""
    destination = _destination(given)
    url: str | None = given.get("OnFailure")
    return url or (destination if destination.startswith(SCHEMES) else None)


def _setting(name: str, value: Any) -> dict[str, Any]:
    """Return the field of a mapping that a member sets."""
    if name in _NUMBERS:
        return {_NUMBERS[name]: _integer(name, value)}
    if name in _FLAGS:
        if not isinstance(value, bool):
            raise BadMapping(f"{name} must be true or false")
        return {_FLAGS[name]: value}
    if name == "StartingPosition":
        return {"starting_position": read_position(name, value)}
    if name == "FunctionResponseTypes":
        if value not in ([], ["ReportBatchItemFailures"]):
            raise BadMapping(f'{name} must be ["ReportBatchItemFailures"] or []')
        return {"report_failures": bool(value)}
    return {"filters": read_patterns(_criteria(value))}


def _is_ignored(name: str, given: dict[str, Any]) -> bool:
    """Return whether a member asks for something that a trigger does not do."""
    if name in _ONLY_DEFAULT:
        what, low, high, unit = _ONLY_DEFAULT[name]
        number = _integer(name, given[name])
        check_within(what, number, low, high, unit)
        if name == "TumblingWindowInSeconds" and number and given.get("Enabled") is not False:
            raise BadMapping(
                f"triggers have no tumbling windows, so the events would lack window and state: remove {name}, or call"
                " the handler without a window, as --trigger TABLE=HANDLER does"
            )
        return number != low
    if name == "DestinationConfig":
        return bool(_destination(given)) and failure_url(given) is None
    return name in _NO_EFFECT and bool(given[name])


def _integer(name: str, value: Any) -> int:
    if not isinstance(value, int) or isinstance(value, bool):
        raise BadMapping(f"{name} must be an integer")
    return value


def _destination(given: dict[str, Any]) -> str:
    match given.get("DestinationConfig") or {}:
        case {"OnFailure": {"Destination": str(destination)}}:
            return destination
        case dict(config) if not any(config.values()):
            return ""
    raise BadMapping('DestinationConfig must be {"OnFailure": {"Destination": "..."}}')


def _criteria(value: Any) -> list[str]:
    filters = value.get("Filters", None if value else []) if isinstance(value, dict) else None
    if not isinstance(filters, list) or not all(
        isinstance(each, dict) and isinstance(each.get("Pattern"), str) for each in filters
    ):
        raise BadMapping('FilterCriteria must be {"Filters": [{"Pattern": "{...}"}]}')
    return [each["Pattern"] for each in filters]
