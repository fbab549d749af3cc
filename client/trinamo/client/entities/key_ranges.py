"""Turns conditions on the fields of a sort key into a range of keys. Pure.

A query gives values for the first fields of the template, and may give bounds or a prefix for the next field.
"""

import operator
import sys
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

import attrs

from trinamo.client.codec.codec import codec_for
from trinamo.client.codec.plain import from_attribute
from trinamo.client.entities.slots import Slot
from trinamo.client.entities.templates import Template
from trinamo.client.expressions import Raw, Stored

Bound = tuple[str, str, Any]
"""A field, one of `<`, `<=`, `>`, `>=` and `begins_with`, and a value."""
_COMPARISONS: Final = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


@attrs.frozen
class KeyRange:
    """The sort keys from `low` to `high` that begin with `prefix`. None is no restriction.

    DynamoDB's BETWEEN includes both ends, so the client drops the keys in `excluded`. A time format gives many times the
    same key, so the client also compares the objects with the bounds in `times`.
    """

    low: Any = None
    high: Any = None
    prefix: Any = None
    excluded: tuple[Any, ...] = ()
    times: tuple[Bound, ...] = ()

    def admits(self, obj: Any) -> bool:
        """Return whether an object is within the bounds in `times`."""
        moments = [(getattr(obj, name), sign, bound) for name, sign, bound in self.times]
        return all(
            not isinstance(moment, datetime) or _COMPARISONS[sign](_aware(moment), _aware(bound))
            for moment, sign, bound in moments
        )

    def __contains__(self, key: Any) -> bool:
        if self.prefix is not None and not key.startswith(self.prefix):
            return False
        is_inside = (self.low is None or self.low <= key) and (self.high is None or key <= self.high)
        return is_inside and key not in self.excluded

    @property
    def is_single(self) -> bool:
        """Whether the range is one key."""
        return self.low is not None and self == KeyRange(self.low, self.low)

    def condition(self, fixed: Mapping[str, Any], attribute: str | None) -> Raw:
        """Return the key condition for this range of an attribute, where the earlier attributes are `fixed`."""
        terms, names, values = [], {}, {}
        for position, (name, value) in enumerate(fixed.items()):
            label = f"_partition{position or ''}"
            terms.append(f"#{label} = :{label}")
            names[f"#{label}"], values[f":{label}"] = name, value
        text, bounds = self._comparison()
        if attribute is not None and text:
            terms.append(text)
            names["#_sort"] = attribute
            values.update(bounds)
        stored = {label: Stored(codec_for().value(value)) for label, value in values.items()}
        return Raw(" AND ".join(terms), names, stored)

    def _comparison(self) -> tuple[str, dict[str, Any]]:
        if self.prefix:
            return "begins_with(#_sort, :_low)", {":_low": self.prefix}
        if not self.low and isinstance(self.low, str | bytes | None):  # DynamoDB rejects an empty key value
            if self.high is None:
                return "", {}
            return f"#_sort {'<' if self.high in self.excluded else '<='} :_high", {":_high": self.high}
        if self.high is None:
            return f"#_sort {'>' if self.low in self.excluded else '>='} :_low", {":_low": self.low}
        if self.low >= self.high:  # DynamoDB rejects a reversed range
            return "#_sort = :_low", {":_low": self.low}
        return "#_sort BETWEEN :_low AND :_high", {":_low": self.low, ":_high": self.high}


def hull(ranges: Sequence[KeyRange]) -> KeyRange:
    """Return a range that contains all of these."""
    if len(ranges) == 1:
        return ranges[0]
    lows, highs = [each.low for each in ranges], [each.high for each in ranges]
    return KeyRange(None if None in lows else min(lows), None if None in highs else max(highs))


def key_range(template: Template, values: Mapping[str, Any], bounds: Sequence[Bound]) -> KeyRange:
    """Return the keys whose first fields have `values`, and whose next field is in `bounds`. Raises `ValueError`."""
    bounded = {name for name, _, _ in bounds}
    count = 0
    while count < len(template.names) and template.names[count] in values.keys() - bounded:
        count += 1
    following = template.names[count:]
    if not following:
        key = from_attribute(template.render(values))
        return KeyRange(key, key)
    for name in following[1:]:
        if name != following[0] and (name in values or name in bounded):
            raise ValueError(
                f"a query by {name} needs one value for {following[0]}, because the key is {template.text!r}"
            )
    slot = template.slots[count]
    head = "" if template.is_native else template.beginning(values, count)
    if not bounds:
        return _beginning_with(head)
    signs = [sign[0] for _, sign, _ in bounds]
    if sorted(signs) not in (["<"], [">"], ["<", ">"], ["b"]):
        raise ValueError(f"a query takes a lower and an upper bound for {slot.field.name}, or a prefix")
    if signs == ["b"]:
        return _with_prefix(template, slot, head, bounds[0][2])
    if not template.is_native and not slot.is_ordered:
        raise ValueError(
            f"the keys {template.text!r} do not sort by {slot.field.name}, so a query cannot bound it"
        )
    found = attrs.evolve(_beginning_with(head), prefix=None)
    for _, sign, value in bounds:
        if template.is_native:
            found = _bounded(found, sign, from_attribute(slot.attribute(value)), "")
        elif slot.truncates(value):
            found = _bounded(found, f"{sign[0]}=", head + slot.text(value), slot.follower)
            found = attrs.evolve(found, times=(*found.times, (slot.field.name, sign, value)))
        else:
            found = _bounded(found, sign, head + slot.text(value), slot.follower)
    return found


def _aware(moment: datetime) -> datetime:
    """A time format writes a naive value as if it were in UTC."""
    return moment.replace(tzinfo=UTC) if moment.utcoffset() is None else moment


def _bounded(found: KeyRange, sign: str, key: Any, follower: str) -> KeyRange:
    """Add a bound. The keys with the bound's value are `key`, or begin with `key` and `follower`."""
    if follower and sign in (">", "<="):
        key = _after(key + follower[0])
    elif not follower and sign in ("<", ">"):
        found = attrs.evolve(found, excluded=(*found.excluded, key))
    return attrs.evolve(found, low=key) if sign[0] == ">" else attrs.evolve(found, high=key)


def _with_prefix(template: Template, slot: Slot, head: str, prefix: Any) -> KeyRange:
    if template.is_native and isinstance(prefix, bytes):
        return KeyRange(prefix, None, prefix)
    is_text = slot.stored_as in ("S", None) or "%" in slot.style
    if not is_text or not isinstance(prefix, str):
        raise ValueError(
            f"begins_with needs a string, and a field that is stored as one; {slot.field.name} takes bounds"
        )
    is_escaped = not template.is_native and "%" not in slot.style
    return _beginning_with(head + (slot.escaped(prefix) if is_escaped else prefix))


def _beginning_with(prefix: str) -> KeyRange:
    if not prefix:
        return KeyRange()
    after = _after(prefix)
    return KeyRange(prefix, after, prefix, (after,))


def _after(prefix: str) -> str | None:
    """Return the least string that is greater than all strings with a prefix, or None if there is none."""
    prefix = prefix.rstrip(chr(sys.maxunicode))
    if not prefix:
        return None
    following = "\ue000" if prefix[-1] == "\ud7ff" else chr(ord(prefix[-1]) + 1)  # UTF-8 has no surrogates
    return prefix[:-1] + following
