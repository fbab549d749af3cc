"""Fields that applications often have are stored and read back."""

import dataclasses
import enum
import json
from decimal import Decimal
from typing import Annotated

import orjson
import pydantic
import pytest

from trinamo.client import CannotLoad, NotAnAttribute, Set
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import Codec

CODEC = Codec(floats=True)
Name = enum.StrEnum("Name", {"SIZE": "Size"})


def model(hint, default=...):
    return pydantic.create_model("Entry", part=(hint, default))


def read_back(obj):
    return CODEC.loader(type(obj))(orjson.loads(orjson.dumps(CODEC.item(obj))))


@pydantic.dataclasses.dataclass
class Reading:
    values: pydantic.JsonValue
    unit: str = None


@pytest.mark.parametrize(
    "obj",
    [
        model(pydantic.JsonValue)(part={"a": [0.1, {"b": 2.5}, 3, None]}),
        model(list[pydantic.JsonValue] | None)(part=[[0.1]]),
        model(model(pydantic.JsonValue))(part={"part": [0.1]}),
        model(int, None)(),
        model(Annotated[str, pydantic.BeforeValidator(lambda it: it.strip())], None)(),
        model(list[model(list[str], None)])(part=[{}]),
        model(int, pydantic.Field(alias=Name.SIZE))(Size=3),
        Reading({"a": [0.1]}),
    ],
    ids=repr,
)
def test_an_object_is_read_as_it_was_put(obj):
    assert read_back(obj) == obj


def test_a_dataclass_keeps_its_decimals():
    obj = dataclasses.make_dataclass("Entry", [("part", pydantic.JsonValue)])({"a": [Decimal("0.1")]})
    assert read_back(obj) == obj


def test_null_does_not_become_another_default():
    with pytest.raises(CannotLoad):
        CODEC.loader(model(int, 5))({"part": {"NULL": True}})


@pytest.mark.parametrize("serialize", [",".join, lambda it: json.dumps(it)])
def test_a_serializer_that_only_formats_text_is_skipped_only_by_annotation(serialize):
    cities = ["Rome", "Paris", "Malmö"]
    cls = model(Annotated[list[str], pydantic.PlainSerializer(serialize)])
    with pytest.raises(NotAnAttribute, match="by_annotation=True"):
        ItemRequests("t").make(changes=[Set("part", cities)], of=cls)
    request = ItemRequests("t", code="off").make(changes=[Set("part", cities)], of=cls)
    assert list(request["ExpressionAttributeValues"].values()) == [CODEC.value(cities)]
