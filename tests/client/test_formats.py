"""The formats write and read what other libraries do."""

from dataclasses import make_dataclass
from datetime import UTC, datetime, timedelta, timezone
from typing import Annotated

import pydantic
import pytest
from pynamodb import attributes

from trinamo.client import Add, NotAnAttribute, formats
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import codec_for
from trinamo.client.codec.plain import from_item

AT = datetime(2026, 3, 1, 12, 0, 0, 123999, tzinfo=timezone(timedelta(hours=2)))


def dataclass_of(hint):
    return make_dataclass("Row", [("it", hint)])


def model_of(hint):
    return pydantic.create_model("Row", it=(hint, ...))


def written_by(attribute, value):
    stored = attribute.serialize(value)
    return value, int(stored) if attribute.attr_type == "N" else stored, attribute.deserialize(stored)


@pytest.mark.parametrize("make", [dataclass_of, model_of])
@pytest.mark.parametrize(
    ("converter", "value", "stored", "read"),
    [
        (formats.PynamoDateTime, *written_by(attributes.UTCDateTimeAttribute(), AT)),
        (formats.PynamoDateTime, *written_by(attributes.UTCDateTimeAttribute(), datetime(987, 1, 2))),
        (formats.PynamoTTL, *written_by(attributes.TTLAttribute(), AT)),
        (formats.JsonText, *written_by(attributes.JSONAttribute(), {"é": [1.5, None]})),
        (formats.PynamoLegacyBinary, *written_by(attributes.BinaryAttribute(legacy_encoding=True), b"\xff")),
        (formats.JavaScriptDate, AT, "2026-03-01T10:00:00.123Z", AT.replace(microsecond=123000)),
        (formats.EpochMilliseconds, AT, 1772359200123, AT.replace(microsecond=123000)),
        (formats.zero_padded(6), 42, "000042", 42),
    ],
)
def test_a_format_has_the_form_of_its_library(make, converter, value, stored, read):
    cls = make(Annotated[type(value) | None, converter])
    item = codec_for().item(cls(it=value))
    assert from_item(item) == {"it": stored}
    assert codec_for().loader(cls)(item).it == read


@pytest.mark.parametrize(
    ("converter", "value"),
    [
        (formats.JavaScriptDate, AT.replace(tzinfo=None)),
        (formats.EpochMilliseconds, AT.astimezone(UTC).replace(tzinfo=None)),
        (formats.zero_padded(2), 100),
        (formats.zero_padded(2), -1),
    ],
)
def test_a_format_rejects_what_it_cannot_hold(converter, value):
    with pytest.raises(NotAnAttribute, match=r"Row\.it"):
        codec_for().item(dataclass_of(Annotated[type(value), converter])(value))


def test_a_duration_is_added_in_the_unit_of_the_format():
    cls = dataclass_of(Annotated[datetime, formats.EpochMilliseconds])
    request = ItemRequests("rows").make(changes=[Add("it", timedelta(minutes=1))], of=cls)
    assert request["ExpressionAttributeValues"] == {":v0": {"N": "60000"}}
