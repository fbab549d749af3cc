"""Makes up another element for a set, a list or a map. A string with a JSON array or object counts as a list or a map."""

from typing import Any, Final

from trinamo.base import Tree
from trinamo.bugs.chaos.pages.fillers import varied
from trinamo.bugs.chaos.records.nested_values import opened, with_part

_DISTANCE: Final = 1_000  # from an existing element; a test's own elements are often numbered 1, 2, 3
_FIRST_ELEMENT: Final = {"S": "added by B"}


def with_another_element(old: Tree, new: Tree) -> Tree:
    """Return the old value, with one more element in each collection that differs from the new value.

    A missing value is an empty dict. So is the result if no collection differs. The element resembles an existing one,
    since the code may crash on another type.
    """
    code = next(iter(opened(old or new)), "")
    if old == new or code not in ("L", "M", "SS", "NS", "BS"):
        return {}
    before, after = opened(old).get(code, ()), opened(new).get(code, ())
    if code == "M":
        content: Any = _with_another_member(dict(before), dict(after))
    elif code == "L":
        content = [*before, _similar_to([_FIRST_ELEMENT, *before, *after][-1])]
    else:
        element_code = code[0]
        model = {element_code: [*before, *after][-1]}
        content = [*before, _similar_to(model)[element_code]]
    return with_part(old or new, (), {code: content}) if content and content != before else {}


def _with_another_member(before: Tree, after: Tree) -> Tree:
    """A map gets no new key if the call changes all its members. It is then one value, such as a position."""
    grown = {name: with_another_element(old, after.get(name, {})) or old for name, old in before.items()}
    if before.keys() == after.keys() and all(before[name] != after[name] for name in before):
        return grown
    name, model = [*before.items(), *after.items()][-1]
    return grown | {_similar_to({"S": name})["S"]: model}


def _similar_to(element: Tree) -> Tree:
    if "M" in element:
        return {"M": {name: varied(member, _DISTANCE) for name, member in element["M"].items()}}
    return varied(element, _DISTANCE)
