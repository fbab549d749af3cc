"""The type arguments of a field's class are followed, or its values are refused."""

import builtins
import collections
import types
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, datetime
from typing import Annotated, Any

import pydantic
import pytest
from typing_extensions import TypedDict

from client.rendered import item_of, write_of
from trinamo.client import Converter, EpochSeconds, NotAnAttribute, NotStored, Set
from trinamo.client.codec.codec import codec_for

Sealed = Annotated[str, Converter(lambda text: text[::-1], lambda stored: stored[::-1])]
NOON = datetime(2031, 5, 6, 12, tzinfo=UTC)
FROZEN = [types.MappingProxyType, *([builtins.frozendict] if hasattr(builtins, "frozendict") else [])]


def holder(hint):
    return make_dataclass("Holder", [("part", hint)])


def read_back(obj):
    return codec_for().loader(type(obj))(item_of(obj))


@pytest.mark.parametrize("cls", FROZEN)
def test_an_immutable_mapping_converts_its_values(cls):
    obj = holder(cls[str, Sealed])(cls({"pin": "orchid"}))
    assert item_of(obj) == {"part": {"M": {"pin": {"S": "dihcro"}}}}
    assert (read_back(obj), type(read_back(obj).part)) == (obj, cls)
    assert read_back(obj := holder(cls[int, datetime])(cls({7: NOON}))) == obj


class Secrets(TypedDict, extra_items=Sealed):
    owner: str


class MoreSecrets(Secrets):
    pass


@pytest.mark.parametrize("cls", [Secrets, MoreSecrets])
def test_the_extra_items_of_a_typed_dict_are_converted(cls):
    obj = holder(cls)({"owner": "ann", "pin": "orchid"})
    assert item_of(obj) == {"part": {"M": {"owner": {"S": "ann"}, "pin": {"S": "dihcro"}}}}
    assert read_back(obj) == obj
    assert "orchid" not in str(write_of(Set("part.pin", "orchid"), of=type(obj)))


class Box[T](pydantic.BaseModel):
    content: T


def test_an_object_of_a_generic_model_takes_the_arguments_of_its_field():
    item = item_of(holder(Box[Sealed])(Box(content="orchid")))
    assert item == {"part": {"M": {"content": {"S": "dihcro"}}}}


def test_the_converter_of_a_dicts_text_keys_is_not_skipped():
    cls = holder(dict[Sealed, int])
    for write in lambda: item_of(cls({"orchid": 1})), lambda: write_of(Set("part", {"orchid": 1}), of=cls):
        with pytest.raises(NotAnAttribute, match="Give the whole dict a Converter"):
            write()


class Registry[T](dict[str, T]):
    pass


class Vault(dict[str, Sealed]):
    pass


class Stack[T](list[T]):
    pass


@pytest.mark.parametrize(
    ("hint", "value"),
    [
        (Registry[Sealed], Registry(pin="orchid")),
        (Vault, Vault(pin="orchid")),
        (collections.ChainMap[str, list[Sealed]], collections.ChainMap({"pins": ["orchid"]})),
        (Stack[Annotated[datetime, EpochSeconds]], Stack([NOON])),
        (Registry[datetime], Registry(since=NOON)),
        (Stack[datetime], Stack([NOON])),
    ],
)
def test_another_class_whose_arguments_need_a_conversion_is_refused(hint, value):
    for write in lambda: item_of(holder(hint)(value)), lambda: write_of(Set("part", value), of=holder(hint)):
        with pytest.raises(
            NotAnAttribute, match=r"Holder\.part: .*Annotate it as a list, set or dict, or give"
        ):
            write()


@pytest.mark.parametrize("obj", [holder(Registry[int])(Registry(a=1)), holder(Stack[Any])(Stack(["a"]))])
def test_another_class_with_plain_arguments_is_stored(obj):
    assert read_back(obj) == obj


@pytest.mark.parametrize("base", [pydantic.BaseModel, object])
def test_a_subclass_is_stored_unless_it_has_more_fields_or_a_sibling(base):
    def subclass(name, parent, **fields):
        if base is object:
            return make_dataclass(name, list(fields.items()), bases=(parent,))
        return pydantic.create_model(name, __base__=parent, **fields)

    address = subclass("Address", base, city=str)
    created = subclass("Created", address)
    assert read_back(holder(address)(created(city="Oslo"))).part == address(city="Oslo")
    larger = subclass("Larger", address, street=str)
    for value in created(city="Oslo"), larger(city="Oslo", street="Storgata"):
        with pytest.raises(NotAnAttribute, match="would be read back as one of Address"):
            item_of(holder(address)(value))


def test_a_late_field_that_cannot_be_stored_names_its_remedy():
    def with_event(hint):
        @dataclass
        class Aggregate:
            id: str
            events: hint = field(init=False, default_factory=list)

        (obj := Aggregate("a")).events.append(object())
        return obj

    with pytest.raises(NotAnAttribute, match=r"Aggregate\.events: .*DynamoDB has no object.*NotStored"):
        item_of(with_event(list[Any]))
    assert item_of(with_event(Annotated[list[Any], NotStored])) == {"id": {"S": "a"}}
