"""Converts the entries of a mapping that is put with `into=`.

An entry takes its field's form if only the annotation knows that form: a converter of the field or of a `NewType`, or
`EpochSeconds`. Every other entry is converted by its own type, as without `into=`.
"""

import functools
from collections.abc import Mapping
from typing import Any

from trinamo.client.codec import losses
from trinamo.client.codec.codec import Codec, codec_for
from trinamo.client.codec.places import storing
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.records import Field, Record, TypedMap
from trinamo.client.codec.scalars import Choice, Converted, Epoch, Unresolved
from trinamo.client.codec.unions import members_of


def formatted_entries(
    codec: Codec, into: Any, item: Mapping[str, Any], *, is_old: bool
) -> dict[str, AttributeValue]:
    """Return the entries whose fields have their own format. With `is_old`, the class describes the replaced item."""
    records = _classes_of(codec, into, item)
    entries = {}
    for name, value in item.items():
        owners = [each for each in records if each.field(name)] or records
        fields = [field for each in owners if (field := _formatted_fields(each).get(name))]
        if not fields or value is None or fields[0].omits(value):
            continue
        field = fields[0]
        if is_old:
            _report(field, value, 'with returning="old", into= describes the old item')
        elif field.attribute != name:
            _report(field, value, f"its stored name is {field.attribute}")
        elif any(each.by_attribute[name].hint != field.hint for each in owners):
            _report(field, value, "the mapping fits several members of the union")
        else:
            entries[name] = storing(field.dump, value)
            if not isinstance(owners[0], TypedMap):  # a mapping is the object of a TypedDict
                _report_same_type(field, value, from_attribute(entries[name]))
    return entries


def _classes_of(codec: Codec, into: Any, item: Mapping[str, Any]) -> list[Record]:
    """Return the members of a union that the mapping's `Literal` fields allow."""
    records = [each for each in members_of(codec.shape(into)) if isinstance(each, Record)]
    return [each for each in records if _has_literals(each, item)] or records


def _has_literals(record: Record, item: Mapping[str, Any]) -> bool:
    literals = [field for field in record.fields.values() if isinstance(field.shape, Choice)]
    return all(field.shape.holds(item[field.attribute]) for field in literals if field.attribute in item)


@functools.lru_cache(1_024)
def _formatted_fields(record: Record) -> Mapping[str, Field]:
    """Return the fields with their own format, by their stored names and their names in Python."""
    fields = [field for field in record.fields.values() if _has_own_format(field)]
    by_name = {field.name: field for field in fields if field.name not in record.by_attribute}
    return by_name | {field.attribute: field for field in fields}


def _has_own_format(field: Field) -> bool:
    without_table = codec_for().shape(field.hint)
    if any(isinstance(each, Converted | Epoch | Unresolved) for each in without_table.descendants()):
        return True
    converted = [each.hint for each in field.shape.descendants() if isinstance(each, Converted)]
    return not all(isinstance(hint, type) for hint in converted)  # a value does not show its NewType


def _report_same_type(field: Field, value: Any, output: Any) -> None:
    """Log if the type of an entry does not show whether it is a stored form.

    A trial of `load` cannot decide that: it may accept plain text, and must not run on untrusted input.
    """
    if (
        field.shape.has_converter
        and type(output) is type(value)
        and field.shape.holds(output)
        and output != value
    ):
        losses.report(
            f"A put of a mapping converts {field.owner}.{field.name}, even if it is converted already."
            " If the mapping has stored forms, remove into=. Otherwise put an object."
        )


def _report(field: Field, value: Any, reason: str) -> None:
    is_stored_form = not field.shape.holds(value) and not isinstance(value, Mapping | list)
    if not is_stored_form:
        losses.report(
            f"A put of a mapping stores {field.owner}.{field.name} without its converter or format, because"
            f" {reason}. Put an object instead."
        )
