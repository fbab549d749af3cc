"""A converter that fails is never silent, and items from before it open with a `load` that reads both forms."""

import dataclasses
import itertools
import re
from datetime import date, datetime
from decimal import Decimal
from fractions import Fraction
from typing import Annotated, Literal

import attrs
import pydantic
import pytest

from client.codec.test_converter_round_trips import Early
from last_release import ROOT
from trinamo.client import CannotLoad, Converter, NotAnAttribute, formats
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import Codec
from trinamo.client.codec.places import storing

EARLY = pydantic.BeforeValidator(lambda it: it)
PLACES = ["field", "table", "list", "nested", "early nested", "dumped", "union", "attrs"]


class WrongKey(Exception):
    pass


class Vault:
    """Gives another ciphertext each time."""

    def __init__(self):
        self.key, self.nonces = "a", itertools.count()
        self.dump_error = self.load_error = None

    def dump(self, text):
        if self.dump_error:
            raise self.dump_error
        return f"{self.key}:{next(self.nonces)}:{text.encode().hex()}"

    def load(self, text):
        if self.load_error or not text.startswith(f"{self.key}:"):
            raise self.load_error or WrongKey
        return bytes.fromhex(text.split(":")[2]).decode()


def model(hint, base=None):
    return pydantic.create_model("Card", __base__=base, code=(hint, ...))


def stored(place, vault, load=None, **options):
    """Return an object, its loader, its item, and its item from before the converter."""
    converter = Converter(vault.dump, load or vault.load, **options)
    sealed, nested = Annotated[str, converter], {"code": "orchid"}
    cls, value = {
        "field": (model(sealed), "orchid"),
        "table": (model(str, Early), "orchid"),
        "list": (model(list[sealed], Early), ["orchid"]),
        "nested": (model(model(sealed)), nested),
        "early nested": (model(model(sealed), Early), nested),
        "dumped": (model(Annotated[model(str), pydantic.BeforeValidator(lambda it: {**it})]), nested),
        "union": (model(list[sealed] | int), ["orchid"]),
        "attrs": (
            attrs.make_class("Card", {"code": attrs.field(type=sealed, converter=str.strip)}),
            "orchid",
        ),
    }[place]
    codec = Codec(converters={str: converter} if place in ("table", "dumped") else {})
    obj = cls(code=value)
    is_twice = place == "table" and not converter.strict  # a dict is converted once
    return (
        obj,
        codec.loader(cls),
        storing(codec.item, {"code": value} if is_twice else obj),
        Codec().item({"code": value}),
    )


@pytest.mark.parametrize("place", PLACES)
def test_a_wrong_key_raises_without_the_value(place):
    obj, load, item, _ = stored(place, vault := Vault())
    assert load(item) == obj
    vault.key = "b"
    with pytest.raises(CannotLoad, match=r"Card\.code.*WrongKey") as caught:
        load(item)
    assert b"orchid".hex() not in str(caught.value)


@pytest.mark.slow
@pytest.mark.parametrize("place", PLACES)
@pytest.mark.parametrize("strict", [False, True])
def test_a_failed_load_raises_whatever_the_value_looks_like(place, strict):
    obj, load, item, old = stored(place, vault := Vault(), strict=strict)
    assert load(item) == obj
    vault.key = "b"
    for each in item, old:
        with pytest.raises(CannotLoad, match=r"Card\.code.*WrongKey") as caught:
            load(each)
        assert "orchid" not in str(caught.value)


@pytest.mark.slow
@pytest.mark.parametrize("place", PLACES)
def test_an_outage_raises(place):
    _, load, item, _ = stored(place, vault := Vault())
    for errors in (None, RuntimeError), (RuntimeError, RuntimeError), (PermissionError, TimeoutError):
        vault.dump_error, vault.load_error = errors
        with pytest.raises(CannotLoad):
            load(item)


@pytest.mark.slow
@pytest.mark.parametrize("place", PLACES)
def test_an_old_item_opens_with_the_load_that_the_error_and_the_changelog_show(place):
    _, load, _, old = stored(place, vault := Vault())
    with pytest.raises(CannotLoad) as caught:
        load(old)
    remedy = re.search(r"load=(lambda .*? else stored)", str(caught.value))[1]
    assert remedy in (ROOT / "CHANGELOG.md").read_text()
    both_forms = eval(
        remedy, {"decrypt": vault.load, "is_ciphertext": lambda stored: stored.startswith("a:")}
    )
    obj, load, item, old = stored(place, vault, both_forms)
    assert load(old) == obj
    vault.dump_error = PermissionError
    assert load(old) == load(item) == obj


def test_a_dump_that_keeps_its_own_output_is_loaded():
    codec = Codec(converters={str: Converter(lambda it: "#" + it.removeprefix("#"), lambda it: it[1:])})
    obj = model(str, Early)(code="orchid")
    assert codec.loader(type(obj))(codec.item(obj)) == obj


def test_a_validator_that_needs_a_dict_gets_loaded_values():
    vault = Vault()

    class Wallet(pydantic.BaseModel):
        card: model(Annotated[str, Converter(vault.dump, vault.load)])
        copied = pydantic.field_validator("card", mode="before")(lambda it: {**it})

    wallet = Wallet(card={"code": "orchid"})
    assert Codec().loader(Wallet)(Codec().item(wallet)) == wallet


def test_a_serializer_prepares_a_value_for_its_converter():
    days = Annotated[list[date], formats.JsonText, pydantic.PlainSerializer(lambda it: list(map(str, it)))]
    obj = model(days)(code=[date(2031, 5, 6)])
    item = storing(Codec().item, obj)
    assert item == {"code": {"S": '["2031-05-06"]'}}
    assert Codec().loader(type(obj))(item) == obj


def test_a_skipped_converter_that_rejects_the_value_stores_nothing():
    vault = Vault()
    vault.dump_error = ValueError
    sealed = Annotated[str, Converter(vault.dump, vault.load)]
    for hint, value in [
        (Annotated[model(sealed), EARLY], {"code": "orchid"}),
        (Annotated[sealed, pydantic.PlainSerializer(lambda it: [it])], "orchid"),
        (tuple[pydantic.HttpUrl, sealed], ("https://example.com/", "orchid")),
    ]:
        with pytest.raises(NotAnAttribute, match="raised ValueError"):
            storing(Codec().item, model(hint)(code=value))


def test_a_write_never_skips_a_strict_converter():
    doubled = Annotated[int, Converter(lambda it: it * 2, lambda it: it // 2, strict=True)]
    for hint, value in [
        (Annotated[model(doubled), EARLY], {"code": 3}),
        (Annotated[doubled, pydantic.PlainSerializer(str)], 3),
    ]:
        with pytest.raises(NotAnAttribute, match="othing was sent"):
            storing(Codec().item, model(hint)(code=value))


def test_a_second_converter_runs_only_if_a_read_copes_with_it():
    cls = dataclasses.make_dataclass("Fee", [("amount", Annotated[int, Converter(Decimal, int)])])
    assert storing(Codec(converters={Decimal: Converter(str, Decimal)}).item, cls(3)) == {
        "amount": {"S": "3"}
    }
    cents = Converter(lambda it: int(it * 100), lambda it: Decimal(it) / 100, strict=True)
    with pytest.raises(NotAnAttribute, match="the table also converts the Decimal"):
        storing(Codec(converters={Decimal: cents}).item, cls(3))


def test_an_overridden_dump_replaces_the_format_of_its_table():
    class Lease(Early):
        ends: datetime

        def model_dump(self, **options):
            return {"ends": int(self.ends.timestamp())}

    codec, lease = Codec(converters={datetime: formats.EpochMilliseconds}), Lease(ends=2 * 10**9)
    assert codec.loader(Lease)(codec.item(lease)) == lease


@pytest.mark.parametrize("strict", [False, True])
@pytest.mark.parametrize("form", ["text", "list", "class"])
def test_another_member_of_a_union_never_hides_a_wrong_key(form, strict):
    vault = Vault()
    sealed = Annotated[str, Converter(vault.dump, vault.load, strict=strict)]
    one, other = (dataclasses.make_dataclass("Pin", [("code", each)]) for each in (sealed, str))
    hint, value = {
        "text": (sealed | str, "orchid"),
        "list": (list[sealed] | list[str], ["orchid"]),
        "class": (one | other, one("orchid")),
    }[form]
    for cls in dataclasses.make_dataclass("Card", [("code", hint)]), model(hint), model(hint, Early):
        item, load = storing(Codec().item, cls(code=value)), Codec().loader(cls)
        assert load(item).code == value
        vault.key += "b"
        with pytest.raises(CannotLoad):
            load(item)


def test_the_other_members_beside_a_strict_converter_are_read():
    vault = Vault()
    sealed = Annotated[str, Converter(vault.dump, vault.load, strict=True)]
    secret = dataclasses.make_dataclass("Secret", [("code", sealed), ("kind", Literal["secret"])])
    public = dataclasses.make_dataclass("Public", [("code", str), ("kind", Literal["public"])])
    assert Codec().loader(secret | public)(Codec().item(obj := public("a", "public"))) == obj
    cls = dataclasses.make_dataclass("Card", [("code", sealed | int | bytes | date)])
    for value in "a", 1, b"a", date(2031, 5, 6):
        assert Codec().loader(cls)(storing(Codec().item, cls(value))).code == value


def test_a_member_of_another_type_reads_what_a_converter_rejects():
    cls = dataclasses.make_dataclass("Share", [("part", Annotated[Fraction, Converter(str, Fraction)] | str)])
    item = storing(Codec().item, cls("the rest"))
    assert (item, Codec().loader(cls)(item)) == ({"part": {"S": "the rest"}}, cls("the rest"))


def test_pydantic_never_gets_a_ciphertext_because_another_part_has_failed():
    vault = Vault()
    inner = [("code", Annotated[str, Converter(vault.dump, vault.load)]), ("tries", int)]
    cls = model(dataclasses.make_dataclass("Pin", inner))
    with pytest.raises(CannotLoad, match="tries"):
        Codec().loader(cls)(Codec().item({"code": {"code": vault.dump("orchid"), "tries": "3"}}))


@pytest.mark.parametrize("base", [None, Early])
def test_a_converted_output_of_a_serializer_is_rejected(base):
    obj = model(Annotated[Decimal, pydantic.PlainSerializer(int)], base)(code=3)
    doubled = Converter(lambda it: it * 2, lambda it: it // 2)
    with pytest.raises(NotAnAttribute, match="changes the type"):
        ItemRequests("t", codec=Codec(converters={int: doubled})).for_put(obj)
    with pytest.raises(NotAnAttribute, match="Nothing was sent"):
        storing(Codec(converters={int: attrs.evolve(doubled, strict=True)}).item, obj)
