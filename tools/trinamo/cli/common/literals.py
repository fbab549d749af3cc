"""The values in a typed expression that need a closer look: DynamoDB JSON, and digits that may be a string."""

import json
import re
from typing import Any, Final

from trinamo.item_files.values import AttributeValue, Item

PADDED: Final = re.compile(r"-?0[0-9]")
"""The start of a number that JSON would reject."""
CODE: Final = re.compile(r"-?0[0-9]{2}")
"""The start of a ZIP code or an ID."""
FROM_DATE: Final = re.compile(r"-?0([0-9]{1,3}|[0-9]([0-5][0-9]){2})(\.[0-9]+)?")
"""A number that a script may have from `date`, as with %m, %j, %H%M or %H%M%S."""
DATE_OR_PHONE: Final = re.compile(
    r"(19|20)[0-9]{2}-0[0-9]+ | 0[0-9]-(19|20)[0-9]{2} | [0-9]{3,}-0[0-9]{3,} | 0[0-9]{4,}-[0-9]+", re.VERBOSE
)
"""Two numbers with a hyphen that no script means as a subtraction. Without a leading zero, they may be `$a-$b`."""


def typed_value(plain: AttributeValue) -> AttributeValue | None:
    """Return what a value that was read as plain JSON means in DynamoDB JSON, or None if it is not DynamoDB JSON."""
    members = plain.get("M", {})
    if len(members) != 1:
        return None
    [(code, held)] = members.items()
    typed: Any
    match code, held:
        case ("S" | "N" | "B", {"S": typed}) | ("BOOL", {"BOOL": typed}) | ("NULL", {"BOOL": True as typed}):
            return {code: typed}
        case "SS" | "NS" | "BS", {"L": elements}:
            typed = [element.get("S") for element in elements]
            return None if None in typed else {code: typed}
        case "L", {"L": elements}:
            typed = [typed_value(element) for element in elements]
            return None if None in typed else {code: typed}
        case "M", {"M": attributes}:
            typed = {name: typed_value(value) for name, value in attributes.items()}
            return None if None in typed.values() else {code: typed}
    return None


def typed_attribute_warnings(item: Item) -> list[str]:
    """Return a warning if some attributes of a plain item are DynamoDB JSON. If all are, the service rejects the key."""
    names = [name for name, value in item.items() if typed_value(value) is not None]
    if not 0 < len(names) < len(item):
        return []
    return [
        f"{names[0]} is read as a map: DynamoDB JSON needs --dynamodb-json, and a type for each attribute"
    ]


def repeated_name_warnings(text: str | bytes) -> list[str]:
    """Return a warning for each name to which an object in this valid JSON gives two values."""
    repeated: dict[str, None] = {}

    def read_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        found = dict(pairs)
        repeated.update(dict.fromkeys(name for name, value in pairs if value != found[name]))
        return found

    json.loads(text, object_pairs_hook=read_object, parse_int=str, parse_float=str)
    return [f"an object repeats {name}; only the last value was read" for name in repeated]


def with_types(plain: AttributeValue) -> AttributeValue:
    """Return a value in which each part that is DynamoDB JSON has its type. The other parts stay plain."""
    if (typed := typed_value(plain)) is not None:
        return typed
    if "L" in plain:
        return {"L": [with_types(element) for element in plain["L"]]}
    if "M" in plain:
        return {"M": {name: with_types(value) for name, value in plain["M"].items()}}
    return plain
