"""Terraform's resources of Application Auto Scaling, if they are for DynamoDB, and the same inputs of the usual module."""

from collections.abc import Mapping
from typing import Any, Final

from trinamo.server.init.source import Source
from trinamo.templates.reading import Reading, Request, members
from trinamo.templates.scaling import PUT_ACTION, PUT_POLICY, REGISTER, add_scaling, add_target_tracking
from trinamo.templates.terraform.resources import OF_EVERY_RESOURCE
from trinamo.templates.terraform.values import known

SCALING: Final = {
    "aws_appautoscaling_target": REGISTER,
    "aws_appautoscaling_policy": PUT_POLICY,
    "aws_appautoscaling_scheduled_action": PUT_ACTION,
}

_Arguments = dict[str, "_Arguments | None"]
"""The names of arguments, and for a block those in it."""
_LIMITS: Final[_Arguments] = dict.fromkeys(("min_capacity", "max_capacity"))
_NAMES: Final[_Arguments] = dict.fromkeys(("service_namespace", "resource_id", "scalable_dimension"))
_TRACKING: Final = ("target_value", "scale_in_cooldown", "scale_out_cooldown")
_SUSPENDED: Final = (
    "dynamic_scaling_in_suspended",
    "dynamic_scaling_out_suspended",
    "scheduled_scaling_suspended",
)
_ARGUMENTS: Final[dict[str, _Arguments]] = {
    REGISTER: {**_NAMES, **_LIMITS, "suspended_state": dict.fromkeys(_SUSPENDED)},
    PUT_POLICY: {
        **_NAMES,
        "policy_type": None,
        "target_tracking_scaling_policy_configuration": {
            **dict.fromkeys((*_TRACKING, "disable_scale_in")),
            "predefined_metric_specification": {"predefined_metric_type": None},
        },
    },
    PUT_ACTION: {
        **_NAMES,
        **dict.fromkeys(("schedule", "timezone", "start_time", "end_time")),
        "scalable_target_action": _LIMITS,
    },
}
_IRRELEVANT: Final = (
    *OF_EVERY_RESOURCE,
    "name",
    "tags",
    "role_arn",
    "alarm_arns",
)  # name and tags are read apart
_NAME_MEMBERS: Final = {PUT_POLICY: "PolicyName", PUT_ACTION: "ScheduledActionName"}


def read_scaling(
    reading: Reading, source: Source, region: str | None, kind: str, arguments: Mapping[str, Any]
) -> None:
    """Read a resource of one of the kinds `SCALING`. Raises `ValueError`."""
    if known(arguments.get("service_namespace")) != "dynamodb":
        return
    operation = SCALING[kind]
    with reading.accounted(arguments, source, "", _IRRELEVANT) as watched:
        request = _request(watched, _ARGUMENTS[operation], source)
    if operation == REGISTER:
        with reading.optional("a tag of this target"):
            tags = members(known(arguments.get("tags")), source)
            request["Tags"] = {key: known(tags[key]) for key in tags}
    else:
        request[_NAME_MEMBERS[operation]] = known(arguments.get("name"))
    add_scaling(reading, source, region, operation, request)


def _request(block: Mapping[str, Any], wanted: _Arguments, source: Source) -> Request:
    request: Request = {}
    for name, inner in wanted.items():
        value = known(block.get(name))
        if inner is not None:
            first = known(next(iter(value), None)) if isinstance(value, list) else value
            value = None if first is None else _request(members(first, source), inner, source)
        request[name.title().replace("_", "")] = value
    return request


def read_scaling_of_module(
    reading: Reading, source: Source, region: str | None, call: Mapping[str, Any]
) -> None:
    """Read the auto scaling that the registry's usual module makes of its inputs. Raises `ValueError`."""
    if call.get("autoscaling_enabled") not in (True, "true"):
        return
    defaults = {"target_value": 70, **members(call.get("autoscaling_defaults"), source)}

    def add(index: str, capacity: str, minimum: Any, maximum: Any, given: Mapping[str, Any]) -> None:
        limits = {"MinCapacity": known(minimum), "MaxCapacity": known(maximum)}
        tracking = {
            name.title().replace("_", ""): known(given.get(name, defaults.get(name))) for name in _TRACKING
        }
        add_target_tracking(
            reading, source, region, (str(call.get("name")), index, capacity), limits, tracking
        )

    for capacity in ("Read", "Write"):
        word = capacity.lower()
        if given := members(call.get(f"autoscaling_{word}"), source):
            add("", capacity, call.get(f"{word}_capacity"), given.get("max_capacity"), given)
        for index, written in members(call.get("autoscaling_indexes"), source).items():
            given = members(known(written), source)
            add(index, capacity, given.get(f"{word}_min_capacity"), given.get(f"{word}_max_capacity"), given)
