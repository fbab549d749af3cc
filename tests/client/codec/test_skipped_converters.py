"""Where 0.8.0 skipped a converter, its items are still found and read, and no write skips it again."""

import dataclasses
from datetime import date, datetime
from typing import Annotated

import pydantic
import pytest

from client.rendered import item_of
from trinamo.client import Converter, NotAnAttribute, Set
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.values import to_item

SEALED = Converter(lambda it: str(it).encode(), bytes.decode)
Cents = Annotated[int, Converter(lambda it: it * 100, lambda it: it // 100)]
Iso = Annotated[datetime, Converter(datetime.isoformat, datetime.fromisoformat)]
Tags = Annotated[list[str], Converter(",".join, lambda it: it.split(","))]
EARLY = pydantic.BeforeValidator(lambda it: it)
URL = "https://example.com/"
PLACES = ["validator", "serializer", "union", "url"]
requests = ItemRequests("t")


class WithSerializer(pydantic.BaseModel):
    @pydantic.model_serializer(mode="wrap")
    def unchanged(self, handler):
        return handler(self)


def model(hint, base=pydantic.BaseModel):
    return pydantic.create_model("Holder", __base__=base, part=(hint, ...))


def holder(place, hint, value):
    """Return an object, and the item that 0.8.0 stored for it."""
    inner, nested = model(hint), {"part": value}
    cls, part = {
        "validator": (model(Annotated[inner, EARLY]), nested),
        "serializer": (model(Annotated[inner, pydantic.WrapSerializer(lambda it, dump: dump(it))]), nested),
        "union": (model(Annotated[inner | int, EARLY]), nested),
        "url": (model(tuple[pydantic.HttpUrl, hint]), [URL, value]),
        "root": (model(pydantic.RootModel[hint], WithSerializer), value),
    }[place]
    return cls(part=part), item_of({"part": part})


@pytest.mark.parametrize("place", [*PLACES, "root"])
def test_a_secret_is_read_but_not_stored(place):
    obj, old = holder(place, Annotated[str, SEALED], "tulip")
    assert requests.loader(type(obj))(old) == obj
    with pytest.raises(NotAnAttribute, match="rewrite its items") as of_put:
        item_of(obj)
    with pytest.raises(NotAnAttribute, match="rewrite its items") as of_update:
        requests.make(changes=[Set("part", obj.part)], of=type(obj))
    with pytest.raises(NotAnAttribute, match="rewrite its items"):
        to_item(obj)
    assert "tulip" not in f"{of_put.value} {of_update.value}"


@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize(("hint", "value"), [(Cents, 12), (Tags, ["a", "b"])])
def test_a_value_that_looks_harmless_is_read_but_not_stored_either(place, hint, value):
    obj, old = holder(place, hint, value)
    assert requests.loader(type(obj))(old) == obj
    with pytest.raises(NotAnAttribute, match="remove the converter"):
        item_of(obj)


def test_a_value_that_a_read_would_change_is_not_stored():
    with pytest.raises(NotAnAttribute, match="cannot run"):
        item_of(holder("root", Cents, 12)[0])


@pytest.mark.parametrize(
    ("hint", "value"), [(pydantic.EmailStr, "ann@example.com"), (pydantic.PastDate, date(1990, 1, 2))]
)
def test_a_secret_key_finds_its_old_item_and_makes_no_second_one(hint, value):
    cls = dataclasses.make_dataclass("User", [("pk", Annotated[hint, SEALED])])
    assert requests.key({"pk": value}, cls) == {"pk": {"S": str(value)}}
    with pytest.raises(NotAnAttribute, match=f"Annotate the field as {type(value).__name__}"):
        item_of(cls(value))


def test_a_model_reads_the_plain_form_of_a_constraint():
    cls = model(Annotated[pydantic.PastDate, SEALED])
    assert requests.loader(cls)({"part": {"S": "1990-01-02"}}).part == date(1990, 1, 2)


def test_a_converter_that_cannot_run_must_leave_the_value_as_it_is():
    email = Annotated[pydantic.EmailStr, Converter(str.lower, str)]
    cls = dataclasses.make_dataclass("User", [("pk", email)])
    assert item_of(cls("ann@example.com")) == {"pk": {"S": "ann@example.com"}}
    with pytest.raises(NotAnAttribute, match="cannot run"):
        item_of(cls("Ann@example.com"))


def test_a_validator_still_migrates_the_stored_form():
    class Address(pydantic.BaseModel):
        since: Iso
        city: str = ""

    class User(pydantic.BaseModel):
        address: Address

        @pydantic.field_validator("address", mode="before")
        @classmethod
        def rename(cls, value):
            return {"city": value.get("town"), **value} if isinstance(value, dict) else value

    old = item_of({"address": {"since": "2020-01-01T00:00:00+00:00", "town": "Oslo"}})
    assert requests.loader(User)(old).address.city == "Oslo"
