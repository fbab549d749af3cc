"""Gives a single value its stored form, as the put of a whole object would.

A pydantic serializer may produce the stored form, or may only format results. Its output is used if the class can read
it. Otherwise this table decides. To skip is to use the annotation's form.

    The serializer                        STORE    GUARD    FIND
    returns an unreadable digest          raise    raise    skip
    hides text in an unreadable form      raise    skip     skip
    fails, and may hide the value         raise    skip     skip
    fails in an outage                    raise    raise    raise
    hides nothing                         skip     skip     skip
"""

from typing import Any

from trinamo.client.codec.errors import NotAnAttribute
from trinamo.client.codec.places import Place, Use
from trinamo.client.codec.plain import AttributeValue, from_attribute
from trinamo.client.codec.rules import Rules, SerializerFailed, collecting_unchecked, is_outage

UNREADABLE = object()
_OUTAGE = "outage"
_AS_GIVEN = "use table(name, by_annotation=True)"


def serialize(place: Place, value: Any) -> AttributeValue:
    """Return the stored form of a normalized value. Raises `NotAnAttribute`."""
    if place.rules is None or not place.rules.serializes:
        return place.shape.dump(value)
    try:
        stored = place.rules.serialize(value)
    except SerializerFailed as failure:
        return _after_failure(place, value, failure)
    if stored is None:
        return place.shape.dump(value)
    if _is_for_display(place, place.rules, value, stored):
        return _after_unreadable(place, value, stored)
    return stored


def by_annotation(place: Place, value: Any) -> AttributeValue | None:
    try:
        return place.shape.dump(value)
    except NotAnAttribute:
        return None


def read(place: Place, rules: Rules, stored: AttributeValue) -> tuple[Any, list[str]]:
    """Return what a read makes of an attribute, or `UNREADABLE` and the kinds of pydantic's objections."""
    objections: list[str] = []
    for load in (from_attribute, place.shape.load):
        try:
            return rules.normalize(load(stored)), []
        except Exception as error:  # noqa: BLE001 - a validator may raise anything
            if hasattr(error, "error_count"):
                objections = [each["type"] for each in error.errors()]  # type: ignore[attr-defined]  # pydantic's
            elif isinstance(error, OSError):  # such as a key service that does not respond
                objections = [_OUTAGE]
    return UNREADABLE, objections


def _is_for_display(place: Place, rules: Rules, value: Any, stored: AttributeValue) -> bool:
    """Return whether the class cannot read a serializer's output, for another cause than the value itself."""
    plain = by_annotation(place, value)
    if place.trusts_serializer or plain is None or plain == stored:
        return False
    with collecting_unchecked() as skipped:
        of_output, objections = read(place, rules, stored)
        if of_output is not UNREADABLE or skipped or _OUTAGE in objections:
            return False
        of_plain, plain_objections = read(place, rules, plain)
    return of_plain is not UNREADABLE or objections != plain_objections


def _after_failure(place: Place, value: Any, failure: SerializerFailed) -> AttributeValue:
    """Return the annotation's form for a serializer that has failed, unless it might have hidden the value."""
    from trinamo.client.codec.hiding import hides_text, is_digest

    if is_outage(failure):
        raise NotAnAttribute(
            f"the serializer of {place.field_label} failed, so nothing was sent. Remove the cause of this error,"
            " and try again."
        ) from failure.__cause__
    if place.use is Use.STORE and not failure.keeps_value:
        is_hashed = failure.sample is not None and is_digest(value, failure.sample)
        if is_hashed or hides_text(place.shape, value, failure.sample):
            raise NotAnAttribute(
                f"the serializer of {place.field_label} failed for a single value, which it may hide."
                f" Put the whole object. If the value is no secret, {_AS_GIVEN}."
            ) from failure.__cause__
    return place.shape.dump(value)


def _after_unreadable(place: Place, value: Any, output: AttributeValue) -> AttributeValue:
    """Choose between a serializer's output that the class cannot read and the annotation's form."""
    from trinamo.client.codec.hiding import hides_text, is_digest

    problem = f"{place.field_label} cannot read the output of its serializer"
    is_hashed = place.use is not Use.FIND and is_digest(value, output)
    if is_hashed or (place.use is Use.STORE and hides_text(place.shape, value, output)):
        raise NotAnAttribute(
            f"{problem}, which hides the value. If that output is the stored form, make the field accept it."
            f" If the class only presents results, {_AS_GIVEN}."
        )
    return place.shape.dump(value)
