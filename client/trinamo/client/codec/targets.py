"""The one resolution of names, and the one conversion of values, for updates, keys and conditions.

A put gets an object, which its constructor has normalized, and serializes it. A single value takes the same two steps
here. An operand of a condition takes only the second step, because a bound need not be a valid value.
"""

import contextlib
import functools
from typing import TYPE_CHECKING, Any

import attrs

from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.plain import AttributeValue, from_attribute

if TYPE_CHECKING:  # a program with only dicts never needs shapes
    from trinamo.client.codec.rules import Rules
    from trinamo.client.codec.shape import Shape

Steps = tuple[str | int, ...]
_UNREADABLE = object()


@attrs.frozen
class Target:
    """What a class knows about a path. `steps` has the stored names, and `field` is the `Field` at its end, if any."""

    label: str
    steps: Steps
    shape: "Shape"
    field: Any
    rules: "Rules | None"

    def omits(self, value: Any) -> bool:
        """Return whether a put would leave this value out."""
        return self.field is not None and self.field.omits(value)

    def normalize(self, value: Any) -> Any:
        """Return a value as an object would hold it. Raises `CannotLoad` if the class rejects it."""
        if self.rules is None:
            return value
        try:
            normal = self.rules.normalize(value)
        except Exception as error:
            if self.omits(value) and self.field.absent is None and self.field.default is not None:
                return value  # nothing is stored, and a read does not validate the default
            # A read may accept what the constructor does not, such as an enum's value in a strict model.
            normal = self._read_back(self.rules, value)
            if normal is _UNREADABLE:
                reason = error.args[0] if error.args else error  # attrs adds the whole field to its errors
                raise CannotLoad(str(reason)).within(self.label) from error
        return value if normal is value or self._is_better_as_given(self.rules, value, normal) else normal

    def _is_better_as_given(self, rules: "Rules", value: Any, normal: Any) -> bool:
        """Return whether storing the normalized form would damage a value that can be read as it is."""
        of_given = self._read_back(rules, value)
        if of_given is _UNREADABLE:
            return False
        of_normal = self._read_back(rules, normal)
        if of_normal is _UNREADABLE:  # such as an int for a float field in a table without floats
            return True
        with contextlib.suppress(ValueError):  # the comparison of arrays has no truth value
            if of_given == normal and of_normal != normal:  # a validator changes the value at every read
                return True
        return _drops_undeclared(self.shape, self.dump(value), self.dump(normal))

    def _read_back(self, rules: "Rules", value: Any) -> Any:
        for load in (from_attribute, self.shape.load):
            with contextlib.suppress(Exception):
                return rules.normalize(load(self.dump(value)))
        return _UNREADABLE

    def checked(self, value: Any) -> Any:
        """Like `normalize`, and also raises if a read would reject the value's type."""
        value = self.normalize(value)
        if not (self.rules and self.rules.checks_type) and not self.omits(value):
            try:
                self.shape.load(self.dump(value))
            except (CannotLoad, NotAnAttribute) as error:
                error.within(self.label)
                raise
        return value

    def lookup(self, value: Any) -> Any:
        """Return the value of a key's field as an object would hold it. An invalid value stays, and finds nothing."""
        if self.rules is None:
            return value
        try:
            once = self.rules.normalize(value)
            is_changed = type(once) is type(value) and once != value
            return once if is_changed and self.rules.normalize(once) == once else value
        except Exception:  # noqa: BLE001 - a validator may raise anything
            return value

    def dump(self, value: Any) -> AttributeValue:
        """Return the stored form of a normalized value. Raises `NotAnAttribute`."""
        if self.rules is not None and self.rules.serializes:
            return self.rules.serialize(value) or self.shape.dump(value)
        return self.shape.dump(value)

    def operand(self, value: Any) -> AttributeValue:
        """Like `dump`, for a value that may have another type, or may be in its stored form already."""
        if self.rules is None or not self.rules.serializes or not self.shape.holds(value):
            return self.shape.dump(value)
        with contextlib.suppress(Exception):
            plain = self.shape.dump(value)
            if self.rules.serialize(self.rules.normalize(value)) == plain:
                return plain
        return self.dump(value)


def _drops_undeclared(shape: "Shape | None", given: AttributeValue, normal: AttributeValue) -> bool:
    """Return whether a class has ignored an entry of a dict that was given for its object."""
    if shape is None:
        return False
    for name, part in given.get("M", {}).items():
        child, kept = shape.child(name), normal.get("M", {}).get(name)
        if kept is None and "M" in normal and child is None and shape.field_named(name) is None:
            return True
        if kept is not None and _drops_undeclared(child, part, kept):
            return True
    pairs = enumerate(zip(given.get("L", ()), normal.get("L", ()), strict=False))
    return any(_drops_undeclared(shape.child(position), *pair) for position, pair in pairs)


@functools.lru_cache(4_096)
def locate(root: "Shape", steps: Steps, by_name: bool = True) -> Target:
    """Return the target of a path. With `by_name`, a step that is no stored name may be a field's name in Python."""
    if not steps:
        return Target(root.name, (), root, None, None)
    parent, step = locate(root, steps[:-1], by_name), steps[-1]
    field = parent.shape.field(step)
    if field is None and by_name and (named := parent.shape.field_named(step)) is not None:
        field, step = named, named.attribute
    name = step if field is None else field.name
    rules = parent.shape.rules(step) or (parent.rules and parent.rules.child(name))
    label = parent.label + (f"[{name}]" if isinstance(name, int) else f".{name}")
    return Target(
        label, (*parent.steps, step), parent.shape.child(step) or root.codec.shape(Any), field, rules
    )
