"""Checks the members of a control request. The functions raise `BadControlRequest`."""

from collections.abc import Mapping
from typing import Any, Final

from trinamo.gateway.control_errors import BadControlRequest

_TYPE_NAMES: Final = {
    str: "a string",
    int: "an integer",
    bool: "true or false",
    list: "a list",
    dict: "an object",
}


def optional(body: Mapping[str, Any], name: str, kind: type) -> Any:
    return kind() if body.get(name) is None else member(body, name, kind)


def member(body: Mapping[str, Any], name: str, kind: type, default: Any = None) -> Any:
    if type(value := body.get(name, default)) is not kind:
        raise BadControlRequest(f"{name} must be {_TYPE_NAMES[kind]}, not {value!r:.64}")
    return value
