"""The one resolution of names, and the one conversion of values, for updates, keys and conditions.

A put gets an object, which its constructor has normalized, and serializes it. A single value takes the same two steps
here. A bound takes only the second step, because it need not be a valid value. A test for equality looks for each form
in which a write may have stored the value.
"""

import contextlib
import enum
import functools
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

import attrs

from trinamo.client.codec import losses
from trinamo.client.codec.errors import CannotLoad, NotAnAttribute, without_input
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.rules import Rules, SerializerFailed, collecting_unchecked, is_outage

if TYPE_CHECKING:  # a program with only dicts never needs shapes
    from trinamo.client.codec.shape import Shape

Steps = tuple[str | int, ...]
_UNREADABLE = object()
_OUTAGE = "outage"
_AS_GIVEN = "use table(name, by_annotation=True)"


class Use(enum.Enum):
    """What a request does with a value."""

    STORE = enum.auto()
    GUARD = enum.auto()
    """It decides a write, as in a condition."""
    FIND = enum.auto()
    """It is in a key or in a read."""


@attrs.frozen
class Target:
    """What a class knows about a path. `steps` has the stored names, and `field` is the `Field` at its end, if any."""

    label: str
    steps: Steps
    shape: "Shape"
    field: Any
    rules: Rules | None
    field_label: str
    """The label of the last declared field on the path. The steps after it may be data, such as the keys of a dict."""
    trusts_serializer: bool = False
    """Whether a serializer is used even if `rules` cannot read its output."""
    use: Use = Use.STORE
    is_read_back: bool = True
    """Whether the class must read the written item: it is an entity, or the write returns it."""

    def used_for(self, use: Use, *, is_read_back: bool = True) -> "Target":
        """Return the target for another use of its values. Only serializers depend on the use."""
        if self.rules is None or not self.rules.serializes:
            return self
        if (use, is_read_back) == (self.use, self.is_read_back):
            return self
        return attrs.evolve(self, use=use, is_read_back=is_read_back)

    def omits(self, value: Any) -> bool:
        """Return whether a put would leave this value out."""
        return self.field is not None and self.field.omits(value)

    def normalize(self, value: Any) -> Any:
        """Return a value as an object would hold it. Raises `CannotLoad` if the class rejects it."""
        if self.rules is None:
            return value
        try:
            normal = self.rules.normalize(value)
        except Exception as error:  # noqa: BLE001 - a validator may raise anything
            if self.omits(value) and self.field.absent is None and self.field.default is not None:
                return value  # nothing is stored, and a read does not validate the default
            # A read may accept what the constructor does not, such as an enum's value in a strict model.
            normal = self._read_back(self.rules, value)
            # Only a converter's output may have passed, such as a ciphertext that is long enough.
            is_output = self.shape.has_converter and isinstance(value, str) and normal != value
            if normal is _UNREADABLE or (is_output and self.shape.holds(value)):
                cause = without_input(error) if self.shape.has_converter else error
                reason = error.args[0] if error.args else cause  # attrs adds the whole field to its errors
                raise CannotLoad(str(reason)).within(self.label) from cause
        return value if normal is value or self._is_better_as_given(self.rules, value, normal) else normal

    def _is_better_as_given(self, rules: Rules, value: Any, normal: Any) -> bool:
        """Return whether storing the normalized form would damage a value that can be read as it is."""
        if self._would_bypass_converter(value):
            return False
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

    def _would_bypass_converter(self, value: Any) -> bool:
        """Return whether a value is neither of a converter's type nor in its stored form, as "1234" for a number."""
        if not self.shape.has_converter or self.shape.holds(value):
            return False
        try:
            return not self.shape.holds(self.shape.load(self.shape.dump(value)))
        except ValueError:
            return True

    def _read_back(self, rules: Rules, value: Any) -> Any:
        try:
            return self._read(rules, self.used_for(Use.STORE).dump(value))[0]
        except Exception:  # noqa: BLE001 - a serializer may raise anything
            return _UNREADABLE

    def _read(self, rules: Rules, stored: AttributeValue) -> tuple[Any, list[str]]:
        """Return what a read makes of an attribute, or `_UNREADABLE` and the kinds of pydantic's objections."""
        objections: list[str] = []
        for load in (from_attribute, self.shape.load):
            try:
                return rules.normalize(load(stored)), []
            except Exception as error:  # noqa: BLE001 - a validator may raise anything
                if hasattr(error, "error_count"):
                    objections = [each["type"] for each in error.errors()]  # type: ignore[attr-defined]  # pydantic's
                elif isinstance(error, OSError):  # such as a key service that does not respond
                    objections = [_OUTAGE]
        return _UNREADABLE, objections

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
        if self.rules is None or not self.rules.serializes:
            return self.shape.dump(value)
        try:
            stored = self.rules.serialize(value)
        except SerializerFailed as failure:
            return self._after_failure(value, failure)
        if stored is None:
            return self.shape.dump(value)
        if self._is_for_display(self.rules, value, stored):
            return self._after_unreadable(value, stored)
        return stored

    def _after_failure(self, value: Any, failure: SerializerFailed) -> AttributeValue:
        """Return the annotation's form for a serializer that has failed, unless it might have hidden the value."""
        from trinamo.client.codec.hiding import hides_text, is_digest

        if is_outage(failure):
            raise NotAnAttribute(
                f"the serializer of {self.field_label} failed, so nothing was sent. Remove the cause of this error,"
                " and try again."
            ) from failure.__cause__
        if self.use is Use.STORE and not failure.keeps_value:
            is_hashed = failure.sample is not None and is_digest(value, failure.sample)
            if is_hashed or hides_text(self.shape, value, failure.sample):
                raise NotAnAttribute(
                    f"the serializer of {self.field_label} failed for a single value, which it may hide."
                    f" Put the whole object. If the value is no secret, {_AS_GIVEN}."
                ) from failure.__cause__
        losses.report(
            f"The serializer of {self.field_label} failed for a single value, so updates and conditions"
            " use the form of its annotation. Put the whole object."
        )
        return self.shape.dump(value)

    def _after_unreadable(self, value: Any, output: AttributeValue) -> AttributeValue:
        """Choose between a serializer's output that the class cannot read and the annotation's form."""
        from trinamo.client.codec.hiding import hides_text, is_digest

        problem = f"{self.field_label} cannot read the output of its serializer"
        is_hashed = self.use is not Use.FIND and is_digest(value, output)
        if is_hashed and not self.is_read_back:
            losses.report(f"{problem}. It looks like a hash, so it is used. For a view, {_AS_GIVEN}.")
            return output
        if is_hashed or (self.use is Use.STORE and hides_text(self.shape, value, output)):
            raise NotAnAttribute(
                f"{problem}, which hides the value. If that output is the stored form, make the field accept it."
                f" If the class only presents results, {_AS_GIVEN}."
            )
        losses.report(
            f"{problem}, so keys, conditions and changes do not use that serializer."
            " If its output is the stored form, such as a hash, make the field accept it."
        )
        return self.shape.dump(value)

    def _is_for_display(self, rules: Rules, value: Any, stored: AttributeValue) -> bool:
        """Return whether the class cannot read a serializer's output, for another cause than the value itself."""
        plain = self._by_annotation(value)
        if self.trusts_serializer or plain is None or plain == stored:
            return False
        with collecting_unchecked() as skipped:
            read, objections = self._read(rules, stored)
            if read is not _UNREADABLE or skipped or _OUTAGE in objections:
                return False
            of_plain, plain_objections = self._read(rules, plain)
        return of_plain is not _UNREADABLE or objections != plain_objections

    def _by_annotation(self, value: Any) -> AttributeValue | None:
        try:
            return self.shape.dump(value)
        except NotAnAttribute:
            return None

    def accepted(self, value: Any) -> Any:
        """Like `normalize`, for a value that is only looked for. One that the class rejects stays as it is."""
        with collecting_unchecked(), contextlib.suppress(ValueError):
            return self.normalize(value)
        return value

    def forms(self, value: Any, normal: Any, dump: Callable[[Any], AttributeValue]) -> list[AttributeValue]:
        """Return the forms in which a value may be stored. `dump` stores `normal`, which a write makes of the value.

        They are the forms of today's write, of the value as given, and of 0.6.0, which converted it by annotation.
        """
        found = []
        with collecting_unchecked():
            with contextlib.suppress(Exception):  # the serializer may not expect a rejected value
                found.append(dump(normal))
            try:
                found.append(self.operand(value))
            except NotAnAttribute:
                if not found:
                    raise
            plain = self._by_annotation(value)
            if self.rules is not None and plain is not None and plain not in found:
                read = self._read(self.rules, plain)[0]
                # After a serializer that scales a number, the plain form stands for another value.
                if read is not _UNREADABLE and (read == self._read(self.rules, found[0])[0]) is True:
                    found.append(plain)
        return [each for position, each in enumerate(found) if each not in found[:position]]

    def report_change(self, value: Any, stored: AttributeValue) -> None:
        """Log if the class's own code has given a request's value another form than its annotation does."""
        if self._by_annotation(value) not in (stored, None):
            losses.report(
                f"A validator or serializer of {self.field_label} changes a key or a value of a request. If the class"
                " only presents results, use table(name, by_annotation=True). If it describes the stored items,"
                " by_annotation=False ends this message."
            )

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
