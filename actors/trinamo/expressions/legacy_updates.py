"""AttributeUpdates as the syntax tree of an update expression.

An entry changes one top-level attribute. Its Action, by default PUT, and its Value v mean:

    PUT v                     SET a = v
    DELETE                    REMOVE a
    DELETE v, v a set         DELETE a v
    ADD v, v a number or set  ADD a v
    ADD v, v a list           SET a = list_append(if_not_exists(a, []), v)
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from trinamo.expressions.placeholders import Placeholders
from trinamo.expressions.syntax import Action, FunctionCall, Operand, Path, UpdateTree
from trinamo.model.requests.errors import INVALID_PARAMETERS, ApiError, request_error
from trinamo.model.requests.limits import ATTRIBUTE_NAME_SIZE_MAX
from trinamo.model.values.items import AttributeValue, type_of
from trinamo.model.values.validation import EMPTY_NAME, LONG_NAME

type Entry = Mapping[str, Any]
"""The members of an attribute's update."""

_SETS: Final = frozenset({"SS", "NS", "BS"})
_ADDENDS: Final = _SETS | {"N", "L"}
_NO_ELEMENTS: Final[AttributeValue] = {"L": []}


def update_tree(updates: Mapping[str, Entry], placeholders: Placeholders) -> UpdateTree:
    """Return the update of AttributeUpdates. Raises `ApiError` for an invalid entry."""
    for attribute, entry in updates.items():
        _check(attribute, entry)
    actions = [_action(attribute, entry, placeholders) for attribute, entry in updates.items()]
    return UpdateTree(tuple(_by_section(actions)))


def _check(attribute: str, entry: Entry) -> None:
    if not attribute or len(attribute.encode()) > ATTRIBUTE_NAME_SIZE_MAX:
        raise request_error(LONG_NAME if attribute else EMPTY_NAME)
    action, value = entry.get("Action", "PUT"), entry.get("Value")
    if value is None:
        if action != "DELETE":
            raise _invalid("Only DELETE action is allowed when no attribute value is specified")
        return
    code = type_of(value)
    if action == "DELETE" and code not in _SETS:
        raise _invalid(f"DELETE action with value is not supported for the type {code}")
    if action == "ADD" and code not in _ADDENDS:
        raise _invalid(f"ADD action is not supported for the type {code}")


def _invalid(text: str) -> ApiError:
    return request_error(INVALID_PARAMETERS + text)


def _action(attribute: str, entry: Entry, placeholders: Placeholders) -> Action:
    path = placeholders.path(attribute)
    value = entry.get("Value")
    if value is None:
        return Action("REMOVE", path, None)
    match entry.get("Action", "PUT"):
        case "DELETE":
            return Action("DELETE", path, placeholders.value(value))
        case "ADD" if "L" in value:
            return Action("SET", path, _appended(path, value, placeholders))
        case "ADD":
            return Action("ADD", path, placeholders.value(value))
        case _:
            return Action("SET", path, placeholders.value(value))


def _appended(path: Path, value: AttributeValue, placeholders: Placeholders) -> Operand:
    old = FunctionCall("if_not_exists", (path, placeholders.value(_NO_ELEMENTS)))
    return FunctionCall("list_append", (old, placeholders.value(value)))


def _by_section(actions: list[Action]) -> Iterator[Action]:
    """Yield the actions grouped by section, as `UpdateTree` needs them."""
    for section in dict.fromkeys(action.section for action in actions):
        yield from (action for action in actions if action.section == section)
