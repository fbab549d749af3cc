"""Filter patterns, which select the records that a trigger delivers.

A pattern is a JSON object with the structure of a record. Its leaves are lists of alternatives for a value
(`trinamo.triggers.operators`).

1. Every member of a pattern must match, and one alternative of each leaf. Of `"$or": [pattern, ...]` one pattern must match.
2. A list in the record matches if one of its elements does. All members must match in the same element.
3. Only the leaves of a record are values. `{"exists": false}` matches if no element of any list has a leaf at this path.
4. A dot in a name is the same as nesting, in patterns and in records.

Source: AWS Lambda, "Filter rule syntax" of event source mappings, and Amazon EventBridge, "Event pattern syntax".
"""

from collections.abc import Callable, Mapping
from functools import cache
from typing import Any, Final

import orjson

from trinamo.triggers.operators import BadPattern, read_alternative

PATTERN_SIZE_MAX: Final = 4096  # Lambda: characters of one pattern
DEPTH_MAX: Final = 100  # an item has 32 levels, and each takes two in a record
_OR: Final = "$or"

_Path = tuple[str, ...]
_Lacks = Callable[[_Path], bool]
"""Whether the record has no leaf at a path."""
_Test = Callable[[list[Any], _Lacks], bool]
"""Takes what a record has at one place, with lists flattened."""


class Pattern:
    """A parsed pattern."""

    def __init__(self, text: str) -> None:
        """Parse a pattern. Raises `BadPattern`."""
        if len(text) > PATTERN_SIZE_MAX:
            raise BadPattern(f"a pattern can have at most {PATTERN_SIZE_MAX} characters")
        try:
            tree = orjson.loads(text)
        except ValueError as error:
            raise BadPattern(f"a pattern must be JSON: {error}") from None
        self.text = text
        self._test = _object(tree, "the pattern", (), 0)

    def __repr__(self) -> str:
        return f"<Pattern {self.text}>"

    def matches(self, record: Mapping[str, Any]) -> bool:
        """Return whether a record matches."""

        @cache  # each element of a list may ask
        def lacks(path: _Path) -> bool:
            return all(isinstance(each, dict) for each in _descend([record], path))

        return self._test([record], lacks)


# Parsing


def _object(tree: Any, where: str, path: _Path, depth: int) -> _Test:
    if not isinstance(tree, dict) or not tree:
        raise BadPattern(f"{where} must be an object with at least one field")
    tests = [_member(name, value, path, depth) for name, value in tree.items()]

    def test(found: list[Any], lacks: _Lacks) -> bool:
        return any(all(each([element], lacks) for each in tests) for element in found or [{}])

    return test


def _member(name: str, value: Any, path: _Path, depth: int) -> _Test:
    steps = tuple(name.split("."))
    depth += len(steps)
    if depth > DEPTH_MAX:
        raise BadPattern(f"a pattern can be nested at most {DEPTH_MAX} levels deep")
    if name == _OR:
        if not isinstance(value, list) or len(value) < 2:
            raise BadPattern('"$or" takes a list of at least two patterns')
        choices = [_object(each, 'a choice of "$or"', path, depth) for each in value]
        return lambda found, lacks: any(choice(found, lacks) for choice in choices)
    path += steps
    test = _leaf(value, name, path) if isinstance(value, list) else _object(value, f'"{name}"', path, depth)
    return lambda found, lacks: test(_descend(found, steps), lacks)


def _leaf(alternatives: list[Any], name: str, path: _Path) -> _Test:
    if not alternatives:
        raise BadPattern(f'"{name}" has an empty list of alternatives')
    tests = [read_alternative(each, name) for each in alternatives]
    may_lack = {"exists": False} in alternatives

    def test(found: list[Any], lacks: _Lacks) -> bool:
        leaves = (each for each in found if not isinstance(each, dict))
        return any(each(leaf) for leaf in leaves for each in tests) or (may_lack and lacks(path))

    return test


# Records


def _descend(found: list[Any], path: _Path) -> list[Any]:
    """Return what these values have at a path. A list gives its elements."""
    for step in path:
        found = [child for each in found if isinstance(each, dict) for child in _children(each, step)]
    return found


def _children(parent: dict[str, Any], step: str) -> list[Any]:
    value = parent.get(step, [])
    children = value if isinstance(value, list) else [value]
    prefix = f"{step}."
    dotted = {name.removeprefix(prefix): each for name, each in parent.items() if name.startswith(prefix)}
    if not dotted:
        return children
    return [value | dotted] if isinstance(value, dict) else [*children, dotted]
