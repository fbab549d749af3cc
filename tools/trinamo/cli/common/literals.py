"""The values in a typed expression that need a closer look: DynamoDB JSON, and digits that may be a string."""

import re
from typing import Any, Final

from trinamo.item_files.values import AttributeValue

PADDED: Final = re.compile(r"-?0[0-9]")
"""The start of a number that JSON would reject."""
CODE: Final = re.compile(r"-?0[0-9]{2}")
"""The start of a ZIP code or an ID. Two digits are not enough, because `date` prints months and hours so."""
DATE_OR_PHONE: Final = re.compile(
    r"""(19|20)[0-9]{2}-1[0-2] | [0-9]{2}-(19|20)[0-9]{2} | [0-9]{3}-[0-9]{4}
      | [0-9]{3,}-0[0-9]+ | 0[0-9]{2,}-[0-9]+""",
    re.VERBOSE,
)
"""Two numbers with a hyphen that no script means as a subtraction."""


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


def with_types(plain: AttributeValue) -> AttributeValue:
    """Return a value in which each part that is DynamoDB JSON has its type. The other parts stay plain."""
    if (typed := typed_value(plain)) is not None:
        return typed
    if "L" in plain:
        return {"L": [with_types(element) for element in plain["L"]]}
    if "M" in plain:
        return {"M": {name: with_types(value) for name, value in plain["M"].items()}}
    return plain
