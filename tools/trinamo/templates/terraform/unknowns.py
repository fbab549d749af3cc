"""How the stand-ins of a survey pass through Terraform's expressions."""

import re
from typing import Any, Final

from trinamo.permissions.unknown_names import has_unknown, is_unknown

_OF_TEXTS: Final = ("format", "lower", "tostring", "trimspace", "jsonencode", "templatefile")
_OF_COLLECTIONS: Final = (
    *("concat", "flatten", "compact", "distinct", "tolist", "toset", "element", "one"),
    *("join", "formatlist", "jsondecode", "length"),
)
_NAME: Final = re.compile(r"[\w.-]*")


def has_unknown_result(function: str, arguments: list[Any]) -> bool:
    """Whether the result depends on what a stand-in stands for. Some functions only pass it on."""
    if function in _OF_TEXTS:
        return False
    if function == "length" and isinstance(arguments[0], str):
        return has_unknown(arguments)
    return any(map(is_unknown, arguments)) if function in _OF_COLLECTIONS else has_unknown(arguments)


def is_part_of_name(value: Any) -> bool:
    """Whether a branch only chooses a name, which the table and its policies then share."""
    return (
        isinstance(value, str) and bool(value) and not value.isupper() and _NAME.fullmatch(value) is not None
    )
