"""The JSON of a command that needs a closer look: DynamoDB JSON without its flag, and repeated names."""

import copy
import json
from typing import Any

from trinamo.item_files.values import AttributeValue, display_value, to_value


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


def check_plain(plain: Any) -> None:
    """Raise `ValueError` if a value from `load_plain` is valid DynamoDB JSON, which would become a map."""
    if _is_typed(plain):
        raise ValueError(
            f"{display_value(to_value(plain))[:40]} is DynamoDB JSON, which needs --dynamodb-json; "
            'for a map, write {"$M": {…}}'
        )


def check_plain_item(plain: dict[str, Any]) -> None:
    """Apply `check_plain` to an item that mixes both forms. If all values are typed, the service rejects the key."""
    if not all(map(_is_typed, plain.values())):
        for value in plain.values():
            check_plain(value)


def _is_typed(plain: Any) -> bool:
    """`{"N": "north"}` is invalid in DynamoDB JSON, so it can only be meant as a map."""
    if not isinstance(plain, dict) or "$M" in plain or (typed := typed_value(to_value(plain))) is None:
        return False
    from trinamo.model.requests.errors import ApiError
    from trinamo.model.values.validation import read_attributes

    try:
        return read_attributes({"value": copy.deepcopy(typed)}).error is None
    except ApiError:
        return False


def check_names(text: str | bytes) -> None:
    """Raise `ValueError` if an object in this valid JSON gives one name two values."""

    def read_object(pairs: list[tuple[str, Any]]) -> dict[str, Any]:
        found = dict(pairs)
        for name, value in pairs:
            if value != found[name]:
                raise ValueError(f"an object repeats {name}: keep one value")
        return found

    json.loads(text, object_pairs_hook=read_object, parse_int=str.encode, parse_float=str.encode)


def with_types(plain: AttributeValue) -> AttributeValue:
    """Return a value in which each part that is DynamoDB JSON has its type. The other parts stay plain."""
    if (typed := typed_value(plain)) is not None:
        return typed
    if "L" in plain:
        return {"L": [with_types(element) for element in plain["L"]]}
    if "M" in plain:
        return {"M": {name: with_types(value) for name, value in plain["M"].items()}}
    return plain
