"""A request never has the plain value in place of a serializer's output, however harmless that output looks."""

import dataclasses
import hashlib
from typing import Annotated, Literal

import pydantic
import pytest
from pydantic import BeforeValidator, Field, PlainSerializer

from client.rendered import write_of
from trinamo.client import Attr, Converter, NotAnAttribute, Set, connect
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.testing import cluster


def sha(value):
    return hashlib.sha256(str(value).encode()).hexdigest()


def offline(_):
    raise ConnectionError("no key service")


def unknown_key(_):
    raise KeyError("no such key")


class Member(pydantic.BaseModel):
    id: str
    password: Annotated[str, Field(max_length=40), PlainSerializer(sha)]
    pin: Annotated[int, PlainSerializer(sha)]
    card: Annotated[str, Field(pattern="^[0-9]+$"), PlainSerializer(lambda it: "**" + it[-2:])]
    phone: Annotated[str, Field(pattern="^[0-9]+$"), PlainSerializer(lambda it: f"{it[:3]}-{it[3:]}")]
    state: Annotated[Literal["wip"], PlainSerializer(lambda _: "In progress")]
    salary: Annotated[int, PlainSerializer(offline)]
    bonus: Annotated[int, BeforeValidator(lambda it: it if it == 5 else offline(it)), PlainSerializer(hex)]
    codes: list[Annotated[str, PlainSerializer(unknown_key)]]
    salted: int
    title: str

    @pydantic.field_serializer("salted")
    def with_salt(self, value):
        return sha(f"{self.id}{value}")

    @pydantic.field_serializer("title")
    def styled(self, value):
        return value.upper() if self.id else value


class Guest(pydantic.BaseModel):
    salary: Annotated[int, PlainSerializer(str)]


def sent(of=Member, changes=(), **parts):
    return list(write_of(*changes, of=of, **parts)["ExpressionAttributeValues"].values())


@pytest.mark.parametrize(("name", "value"), [("password", "tulip"), ("pin", 8271)])
def test_an_unreadable_digest_is_rejected(name, value):
    for write in {"changes": [Set(name, value)]}, {"condition": Attr(name) != value}:
        for reader in {"returning": "new"}, {"returning": "old"}, {}:
            with pytest.raises(NotAnAttribute, match=r"make the field accept it.*by_annotation=True"):
                sent(**write, **reader)


@pytest.mark.parametrize(
    ("path", "value"), [("card", "8271"), ("phone", "8271"), ("codes[0]", "8271"), ("codes", ["8271"])]
)
def test_a_value_that_may_be_hidden_is_stored_only_by_annotation(path, value):
    with pytest.raises(NotAnAttribute, match="by_annotation=True") as caught:
        sent(changes=[Set(path, value)])
    assert "8271" not in str(caught.value)
    assert "8271" in str(sent(changes=[Set(path, value)], code="off"))


@pytest.mark.parametrize("of", [Member, Member | Guest])
def test_an_outage_of_a_serializer_raises(of):
    for write in {"changes": [Set("salary", 5)]}, {"condition": Attr("salary") != 5}:
        with pytest.raises(NotAnAttribute, match="try again"):
            sent(of, **write)


def test_an_outage_of_a_validator_does_not_skip_the_serializer():
    assert sent(changes=[Set("bonus", 5)]) == [{"S": "0x5"}]


@pytest.mark.parametrize(("name", "value"), [("card", "8271"), ("state", "wip"), ("salted", 8271)])
def test_a_filter_never_sends_the_plain_value(name, value):
    with pytest.raises(NotAnAttribute, match="by_annotation=True"):
        ItemRequests("t").make(filter=Attr(name) == value, of=Member)


@dataclasses.dataclass
class Label:
    text: str
    is_loud: bool = False

    @pydantic.field_serializer("text")
    def styled(self, text):
        return text.upper() if self.is_loud else text


class Parcel(pydantic.BaseModel):
    id: str
    label: Label
    note: str
    is_loud: bool

    @pydantic.field_serializer("note")
    def styled(self, note):
        return note.upper() if getattr(self, "is_loud", False) else note


@pytest.mark.parametrize("path", ["note", "label.text"])
async def test_a_serializer_that_needs_other_fields_gets_the_stored_ones(autojump_clock, path):
    async with cluster(nodes=1) as running, connect(running) as db:
        await (parcels := db.table("parcels")).create({"id": "S"})
        await parcels.put(Parcel(id="a", label=Label("glass", True), note="glass", is_loud=True))
        for change, options in [([], {"returning": "old"}), (["REMOVE gone"], {})]:
            with pytest.raises(NotAnAttribute, match="needs the whole object"):
                await parcels.update({"id": "a"}, Set(path, "books"), *change, into=Parcel, **options)
        await parcels.update({"id": "a"}, Set(path, "books"), into=Parcel)
        assert await parcels.scan(filter=Attr(path) == "BOOKS").count() == 1


def test_a_converter_is_not_taken_for_the_output_of_a_failed_serializer():
    class Keyed(pydantic.BaseModel):
        id: str
        token: Annotated[str, Converter(sha, str)]

        @pydantic.model_serializer(mode="wrap")
        def with_key(self, handler):
            return {**handler(self), "pk": self.id}

    assert sent(Keyed, changes=[Set("token", "tulip")]) == [{"S": sha("tulip")}]
