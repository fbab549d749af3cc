"""The one resolution of names, and the one conversion of values, for updates, keys and conditions.

A put gets an object, which its constructor has validated, and serializes it. A single value has three verbs:

    to_store   a value of Set, a new element     validated, then serialized
    to_match   ==, is_in, contains, Delete       each form in which a write may have stored it
    to_bound   a bound, a key, a term of a sum   only serialized, because it need not be a valid value
"""

import contextlib
import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

import attrs

from trinamo.client.codec import losses
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute
from trinamo.client.codec.places import Place, Steps
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.rules import collecting_unchecked
from trinamo.client.codec.serializing import UNREADABLE, by_annotation, read, serialize
from trinamo.client.codec.validating import normalize, normalize_if_valid

if TYPE_CHECKING:  # a program with only dicts never needs shapes
    from trinamo.client.codec.shape import Shape

SETS: Final = ("SS", "NS", "BS")


@attrs.frozen
class Target(Place):
    """Converts the values of a request for one path."""

    def to_store(self, value: Any, *, is_normal: bool = False) -> "NewValue":
        """Convert a value that an update stores. Raises `CannotLoad` if the class rejects it.

        With `is_normal`, the validators have seen the value already.
        """
        return NewValue(self, value if is_normal else normalize(self, value))

    def to_match(
        self, value: Any, *, within: "Target | None" = None, element: "Target | None" = None
    ) -> "Match":
        """Convert a value that is looked for. The class rejects none.

        For an element, `within` is the target of its container. For some members of a set, `element` is their target.
        """
        if element is not None:
            return Match(self, value, {normalize_if_valid(element, each) for each in value}, self.to_bound)
        normal = value if self.rules is None else normalize_if_valid(self, value)
        if within is not None:
            return Match(self, value, normal, functools.partial(_serialize_element, within, self))
        return Match(self, value, normal, functools.partial(serialize, self))

    def to_bound(self, value: Any) -> AttributeValue:
        """Convert a value that may have another type, or may be in its stored form already. Raises `NotAnAttribute`."""
        if self.rules is None or not self.rules.serializes or not self.shape.holds(value):
            return self.shape.dump(value)
        with contextlib.suppress(Exception):  # a validator may raise anything
            plain = self.shape.dump(value)
            if self.rules.serialize(self.rules.normalize(value)) == plain:
                return plain
        return serialize(self, value)

    def report_change(self, value: Any, stored: AttributeValue) -> None:
        """Log if the class's own code has given a request's value another form than its annotation does."""
        if by_annotation(self, value) not in (stored, None):
            losses.report(
                f"A validator or serializer of {self.field_label} changes a key or a value of a request. If the class"
                " only presents results, use table(name, by_annotation=True). If it describes the stored items,"
                " by_annotation=False ends this message."
            )


@attrs.define
class NewValue:
    """A value that an update stores. `normal` is that value as an object would hold it."""

    target: Target
    normal: Any

    def attribute(self) -> AttributeValue:
        """Return the stored form. Raises `NotAnAttribute`."""
        return serialize(self.target, self.normal)

    def check_type(self) -> None:
        """Raise if a read would reject the value's type."""
        target = self.target
        is_checked = target.rules is not None and target.rules.checks_type
        if is_checked or target.omits(self.normal):
            return
        try:
            target.shape.load(self.attribute())
        except (CannotLoad, NotAnAttribute) as error:
            error.within(target.label)
            raise


@attrs.define
class Match:
    """A value that is looked for. A write would make `normal` of it, and would store that with `dump`."""

    target: Target
    given: Any
    normal: Any
    dump: Callable[[Any], AttributeValue]

    def without_serializers(self) -> "Match":
        """Return the match for an attribute that is written by its annotation."""
        return Match(attrs.evolve(self.target, rules=None), self.given, self.normal, self.target.shape.dump)

    def attributes(self) -> list[AttributeValue]:
        """Return the forms of today's write, of the value as given, and of 0.6.0, which converted it by annotation."""
        found = []
        with collecting_unchecked():
            with contextlib.suppress(Exception):  # the serializer may not expect a rejected value
                found.append(self.dump(self.normal))
            try:
                found.append(self.target.to_bound(self.given))
            except NotAnAttribute:
                if not found:
                    raise
            plain = by_annotation(self.target, self.given)
            if plain is not None and plain not in found and self._is_read_alike(plain, found[0]):
                found.append(plain)
        return [each for position, each in enumerate(found) if each not in found[:position]]

    def _is_read_alike(self, plain: AttributeValue, written: AttributeValue) -> bool:
        """Return whether two forms stand for the same value. After a serializer that scales a number, they do not."""
        rules = self.target.rules
        if rules is None:
            return False
        value, _ = read(self.target, rules, plain)
        return value is not UNREADABLE and (value == read(self.target, rules, written)[0]) is True


def _serialize_element(container: Target, target: Target, element: Any) -> AttributeValue:
    """Return the stored form of a new element, which the serializer of the whole container also sees."""
    alone = [element] if container.shape.empty_set() is None else {element}
    ((kind, held),) = container.to_bound(alone).items()
    if not container.shape.holds(alone) or kind not in (*SETS, "L") or len(held) != 1:
        return serialize(target, element)
    return held[0] if kind == "L" else {kind[0]: held[0]}


@functools.lru_cache(4_096)
def locate(root: "Shape", steps: Steps, by_name: bool = True) -> Target:
    """Return the target of a path. With `by_name`, a step that is no stored name may be a field's name in Python."""
    if not steps:
        return Target(root.name, (), root, None, None, root.name)
    parent, step = locate(root, steps[:-1], by_name), steps[-1]
    field = parent.shape.field(step)
    if field is None and by_name and (named := parent.shape.field_named(step)) is not None:
        field, step = named, named.attribute
    name = step if field is None else field.name
    rules = parent.shape.rules(step) or (parent.rules and parent.rules.child(name))
    label = parent.label + (f"[{name}]" if isinstance(name, int) else f".{name}")
    is_prepared = (rules and rules.is_prepared) or (parent.rules and parent.rules.prepares_parts())
    return Target(
        label,
        (*parent.steps, step),
        parent.shape.child(step) or root.codec.shape(Any),
        field,
        rules,
        parent.field_label if field is None else label,
        parent.trusts_serializer or bool(is_prepared),
    )
