"""Key templates such as `TRADE#{at}#{id}`: they make a key attribute from fields, and find the fields in one. Pure."""

import re
import string
from collections.abc import Mapping
from typing import Any

import attrs

from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import Field
from trinamo.client.entities.key_text import SEPARATOR
from trinamo.client.entities.slots import Slot


@attrs.frozen
class Template:
    """The template of one key attribute: the literal `head`, and then the `slots` with their literal followers.

    A native template has a single field, and the key is the field's own stored value: a string, number or binary.
    """

    attribute: str
    text: str
    head: str
    slots: tuple[Slot, ...]
    is_native: bool
    names: tuple[str, ...]
    pattern: re.Pattern[str]

    @classmethod
    def parse(cls, attribute: str, text: str, fields: Mapping[str, Field], *, sorts: bool) -> Template:
        """Return the template for a text. `sorts` is true for a sort key. Raises `ValueError`."""
        literals, named = _split(text)
        for name, _ in named:
            if name not in fields:
                raise ValueError(f"{{{name}}} is not a field; the fields are {', '.join(fields)}")
        if not all(literals[1:-1]):
            raise ValueError(f"two fields must have {SEPARATOR} between them")
        slots = tuple(
            Slot.of(fields[name], style, follower, sorts=sorts)
            for (name, style), follower in zip(named, literals[1:], strict=True)
        )
        is_alone = literals == ["", ""]
        is_native = any(slot.style == "native" for slot in slots)
        if is_native and not is_alone:
            raise ValueError("a native field must be the whole template")
        for field in fields.values():
            if field.attribute == attribute:
                if not is_alone or slots[0].field is not field or slots[0].style not in ("", "native"):
                    raise ValueError(f"the key would replace the field {field.name}; use another attribute")
                is_native = True
        pattern = re.escape(literals[0]) + "".join(f"({s.pattern}){re.escape(s.follower)}" for s in slots)
        names = tuple(slot.field.name for slot in slots)
        return cls(attribute, text, literals[0], slots, is_native, names, re.compile(pattern))

    @property
    def is_field(self) -> bool:
        """Whether the attribute is one of the object's own fields, so that nothing is derived."""
        return self.is_native and self.slots[0].field.attribute == self.attribute

    def render(self, values: Mapping[str, Any]) -> AttributeValue:
        """Return the key attribute for the values of fields. Raises `ValueError` or `TypeError`."""
        if self.is_native:
            return self.slots[0].attribute(values[self.names[0]])
        return {"S": self.beginning(values, len(self.slots))}

    def beginning(self, values: Mapping[str, Any], count: int) -> str:
        """Return the text that precedes the slot at the position `count`."""
        text = self.head
        for slot in self.slots[:count]:
            text += slot.text(values[slot.field.name]) + slot.follower
        return text

    def matches(self, key: AttributeValue) -> bool:
        """Return whether a key attribute has the form of this template."""
        return self.is_native or ("S" in key and self.pattern.fullmatch(key["S"]) is not None)

    def fields_in(self, key: AttributeValue) -> dict[str, AttributeValue]:
        """Return the fields in a matching key attribute, by their stored names. Raises `ValueError`."""
        if self.is_native:
            return {self.slots[0].field.attribute: key}
        found = self.pattern.fullmatch(key["S"])
        assert found is not None
        texts = zip(self.slots, found.groups(), strict=True)
        return {slot.field.attribute: slot.parse(text) for slot, text in texts}

    def overlaps(self, other: Template) -> bool:
        """Return whether a key might match both templates."""
        if self.is_native or other.is_native:
            return True
        ours, theirs = self._segments(), other._segments()
        shorter = self if len(ours) < len(theirs) else other
        can_align = len(ours) == len(theirs) or any("rest" in slot.options for slot in shorter.slots)
        return can_align and all(map(_Segment.overlaps, ours, theirs))

    def _segments(self) -> list[_Segment]:
        """Split the template at its separators."""
        segments = [_Segment()]
        pieces: list[str | Slot] = [self.head]
        for slot in self.slots:
            pieces += [slot, slot.follower]
        for piece in pieces:
            if isinstance(piece, Slot):
                segments[-1].add_slot(piece)
                continue
            for position, literal in enumerate(piece.split(SEPARATOR)):
                if position:
                    segments.append(_Segment())
                segments[-1].add_literal(literal)
        return segments


@attrs.define
class _Segment:
    """The part of a template between two separators. `head` is its literal text before the first slot."""

    head: str = ""
    pattern: str = ""
    has_slot: bool = False

    def add_literal(self, literal: str) -> None:
        self.pattern += re.escape(literal)
        if not self.has_slot:
            self.head += literal

    def add_slot(self, slot: Slot) -> None:
        self.pattern += slot.pattern
        self.has_slot = True

    def overlaps(self, other: _Segment) -> bool:
        if not self.has_slot:
            return re.fullmatch(other.pattern, self.head) is not None
        if not other.has_slot:
            return other.overlaps(self)
        return self.head.startswith(other.head) or other.head.startswith(self.head)


def _split(text: str) -> tuple[list[str], list[tuple[str, str]]]:
    """Return the literal texts of a template, and the name and format of each field between them."""
    if not text:
        raise ValueError("a key cannot be empty")
    literals, named = [""], []
    for literal, name, style, conversion in string.Formatter().parse(text):
        literals[-1] += literal
        if conversion:
            raise ValueError(f"a template has no conversions such as !{conversion}")
        if name is not None:
            named.append((name, style or ""))
            literals.append("")
    return literals, named
