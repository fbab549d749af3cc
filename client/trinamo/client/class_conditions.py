"""Makes a single test of a condition decide as its class would read the item. Pure.

For DynamoDB, each test of a missing attribute is false. A class reads such a field from an earlier name, or gives it its
default. So the test gets one alternative for each way in which its attributes can be read:

    Attr("status") == "open"     status = "open" OR attribute_not_exists(status) AND attribute_exists(id)

A test of presence, such as `exists()`, sees earlier names but no defaults.
"""

import functools
import itertools
import re
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from trinamo.client.codec.parts import part_at
from trinamo.client.codec.places import Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import Field, Record, TypedMap
from trinamo.client.codec.scalars import Choice
from trinamo.client.codec.shape import Shape
from trinamo.client.codec.targets import locate
from trinamo.client.codec.unions import members_of
from trinamo.client.expressions import (
    Alternatives,
    Attr,
    Placeholders,
    Stored,
    StoredPath,
    any_of,
    tested_path,
)
from trinamo.client.subject import Subject


class _Reading(NamedTuple):
    """Where a value comes from while the paths in `missing` are missing: from another `path`, or from a `default`."""

    missing: tuple[Steps, ...]
    path: Steps = ()
    default: AttributeValue | None = None


class ClassTests:
    """The tests of one request."""

    def __init__(self, root: Shape, subject: Subject) -> None:
        self._root = root
        self._subject = subject

    def decided(
        self,
        names: Placeholders,
        text: str,
        operands: Sequence[Any],
        values: dict[str, AttributeValue],
        *,
        of_value: bool,
    ) -> str:
        """Return the text of a test with its alternatives. Raises `ValueError` for a name that an entity does not store."""
        readings: dict[Steps, list[_Reading]] = {}
        for operand in operands:
            if isinstance(operand, Stored):  # the client's own test of a version or a tag
                return text
            if (path := tested_path(operand)) is None:
                continue
            steps = names.stored_steps(path)
            if self._subject.is_entity and steps[0] not in self._subject.keys:
                _check_declared(self._root, steps, self._subject.stores_any)
            readings[steps] = [
                each
                for each in _readings(self._root, steps)
                if (
                    of_value
                    if each.default is not None
                    else not (each.missing and self._subject.is_projected)
                )
            ]
        if all(len(each) == 1 for each in readings.values()):
            return text
        bare = {names.stored_steps(each.path) for each in operands if isinstance(each, Attr)}
        _, *others = (
            dict(zip(readings, each, strict=True)) for each in itertools.product(*readings.values())
        )
        found = (self._alternative(names, text, chosen, values, bare) for chosen in others)
        alternatives = [each for each in found if each is not None]
        return any_of([text, *alternatives]) if alternatives else text

    def _alternative(
        self,
        names: Placeholders,
        text: str,
        chosen: Mapping[Steps, _Reading],
        values: dict[str, AttributeValue],
        bare: set[Steps],
    ) -> str | None:
        """Return the test for one reading of each path, or None if it is false."""
        defaults = {steps: each.default for steps, each in chosen.items() if each.default is not None}
        if len(defaults) == len(chosen):
            if not _holds(names, text, defaults, values):
                return None
            tests = []
        elif defaults.keys() <= bare:
            replacements = {
                steps: StoredPath(each.path).render(names)
                if each.default is None
                else names.stored(each.default)
                for steps, each in chosen.items()
            }
            test = _replaced(names, text, replacements)
            tests = [f"({test})" if isinstance(text, Alternatives) else test]
        else:
            return None  # DynamoDB's functions take only a path
        missing = dict.fromkeys(path for each in chosen.values() for path in each.missing)
        parts = [f"attribute_not_exists({StoredPath(path).render(names)})" for path in missing]
        for owner in dict.fromkeys(chosen[steps].missing[0][:-1] for steps in defaults):
            parts += self._exists(names, owner)
        return " AND ".join([*parts, *tests])

    def _exists(self, names: Placeholders, owner: Steps) -> list[str]:
        """Return the test that there is an object, whose field can have a default."""
        if owner:
            return [f"attribute_type({StoredPath(owner).render(names)}, {names.stored({'S': 'M'})})"]
        tests = [f"attribute_exists({names.name(name)})" for name in self._subject.witnesses]
        return [f"({any_of(tests)})"] if len(tests) > 1 else tests


def required_attribute(shape: Shape) -> list[str]:
    """Return a list with an attribute that each item of a class or union has. It is empty if there is none."""
    records = members_of(shape)
    fields = records[0].fields.values() if isinstance(records[0], Record) else ()
    return [each.attribute for each in fields if all(record.requires(each.attribute) for record in records)][
        :1
    ]


@functools.lru_cache(4_096)
def _readings(root: Shape, steps: Steps) -> Sequence[_Reading]:
    """Return the ways in which a class reads the value at a path. The first is the path itself."""
    return [
        _Reading((), steps),
        *(each for depth in range(len(steps)) for each in _in_place_of(root, steps, depth)),
    ]


def _in_place_of(root: Shape, steps: Steps, depth: int) -> Iterator[_Reading]:
    owner, rest = steps[:depth], steps[depth + 1 :]
    fields = [member.field(steps[depth]) for member in members_of(locate(root, owner, False).shape)]
    if None in fields:  # a missing attribute may also be an object of another class
        return
    missing: tuple[Steps, ...] = (steps[: depth + 1],)
    for path in dict.fromkeys(path for field in fields for path in field.earlier):
        yield _Reading(missing, (*owner, *path, *rest))
        missing = (*missing, (*owner, *path))
    default, *others = map(_default_of, fields)
    if default is not None and all(each == default for each in others) and (part := part_at(default, rest)):
        yield _Reading(missing, default=part)


def _default_of(field: Field) -> AttributeValue | None:
    """A `Literal` with one value is tested only to tell its class from others, whose items may lack it."""
    return None if isinstance(field.shape, Choice) and field.shape.is_constant else field.stored_if_missing


def _holds(
    names: Placeholders,
    text: str,
    defaults: Mapping[Steps, AttributeValue],
    values: dict[str, AttributeValue],
) -> bool:
    """Return whether DynamoDB would find a test true, if the item had the defaults."""
    from trinamo.expressions import ExpressionError, compile_condition

    labels = {steps: f"default{position}" for position, steps in enumerate(defaults)}
    try:
        test = compile_condition(_replaced(names, text, labels), None, values)
    except ExpressionError:  # the service explains it
        return False
    return test({labels[steps]: default for steps, default in defaults.items()})


def _replaced(names: Placeholders, text: str, replacements: Mapping[Steps, str]) -> str:
    by_text = {StoredPath(steps).render(names): new for steps, new in replacements.items()}
    return re.sub(r"#[^\s,()]+", lambda path: by_text.get(path[0], path[0]), text)


@functools.lru_cache(1_024)
def _check_declared(root: Shape, steps: Steps, stores_any: bool) -> None:
    for depth, name in enumerate(steps):
        if isinstance(name, int) or (stores_any and not depth):
            continue
        owner = locate(root, steps[:depth], False).shape
        if all(_lacks(member, name) for member in members_of(owner)):
            raise ValueError(
                f"this condition tests {name!r:.100}, which is not a field of {owner.name}."
                " Correct the name, or test an undeclared attribute with Raw"
            )


def _lacks(shape: Shape, name: str) -> bool:
    if not isinstance(shape, Record) or isinstance(shape, TypedMap):
        return False
    return not (shape.field(name) or name in shape.own_attributes or shape.stores_undeclared(name))
