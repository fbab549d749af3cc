"""With a reversible converter, each read returns what was put, and a second put stores the same item."""

import dataclasses
import itertools
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Any

import attrs
import pydantic
import pytest
from hypothesis import example, given
from hypothesis import strategies as st

import trinamo.testing
from trinamo.client import CannotLoad, Converter, Key, NotAnAttribute, Set, connect, formats
from trinamo.client.calls.item_requests import ItemRequests
from trinamo.client.codec.codec import Codec
from trinamo.client.codec.places import storing


def seal(text):
    return "v1:" + text.encode().hex()


def unseal(text):
    return bytes.fromhex(text.split("v1:")[1]).decode()


# For each kind: its class, its converter, a value for a number, and a serializer to another type.
KINDS = {
    "mills": (
        Decimal,
        Converter(lambda it: int(it * 1000), lambda it: Decimal(it) / 1000),
        lambda n: Decimal(n) / 8,
        str,
    ),
    "sealed number": (
        Decimal,
        Converter(lambda it: seal(str(it)), lambda it: Decimal(unseal(it))),
        Decimal,
        int,
    ),
    "secret": (
        pydantic.SecretStr,
        Converter(lambda it: seal(it.get_secret_value()), lambda it: pydantic.SecretStr(unseal(it))),
        lambda n: pydantic.SecretStr(f"pin {n}"),
        lambda it: it.get_secret_value(),
    ),
    "same type": (
        bytes,
        Converter(lambda it: b"z" + it, lambda it: it[1:]),
        lambda n: b"%d" % n,
        bytes.decode,
    ),
    "time": (
        datetime,
        formats.EpochMilliseconds,
        lambda n: datetime.fromtimestamp(n, UTC),
        lambda it: int(it.timestamp()),
    ),
}


def same(value):
    return value


class Early(pydantic.BaseModel):
    @pydantic.model_validator(mode="before")
    @classmethod
    def unchanged(cls, given):
        return given


class Serialized(pydantic.BaseModel):
    @pydantic.model_serializer(mode="wrap")
    def unchanged(self, handler):
        return handler(self)


BASES = {"model validator": Early, "model serializer": Serialized}
MARKS = {
    "before": pydantic.BeforeValidator(same),
    "after": pydantic.AfterValidator(same),
    "wrap": pydantic.WrapValidator(lambda it, handler: handler(it)),
    "json serializer": pydantic.PlainSerializer(str, when_used="json"),
    "wrap serializer": pydantic.WrapSerializer(lambda it, handler: handler(it)),
}
STYLES = ["dataclass", "post init", "attrs", "attrs converter", "pydantic", "other type", *BASES, *MARKS]
FORMS = ["single", "optional", "none", "list", "dict", "dataclass", "model", "models", "early model"]


def make_class(style, **hints):
    if style in ("dataclass", "post init"):
        namespace = {"__post_init__": same} if style == "post init" else {}
        return dataclasses.make_dataclass("Thing", hints.items(), namespace=namespace)
    if style.startswith("attrs"):
        converter = same if style == "attrs converter" else None
        fields = {name: attrs.field(type=hint, converter=converter) for name, hint in hints.items()}
        return attrs.make_class("Thing", fields)
    if style in MARKS:
        hints = {name: Annotated[hint, MARKS[style]] for name, hint in hints.items()}
    fields = {name: (hint, ...) for name, hint in hints.items()}
    return pydantic.create_model("Thing", __base__=BASES.get(style), **fields)


@attrs.frozen
class Part:
    kind: str
    form: str
    place: str
    number: int = 61
    strict: bool = True

    @property
    def converter(self):
        return attrs.evolve(KINDS[self.kind][1], strict=self.strict)

    def build(self, style) -> tuple[Any, Any]:
        """Return the annotation and the value of a field."""
        hint, _, make, other = KINDS[self.kind]
        value = make(self.number)
        if self.place == "field":
            hint = Annotated[hint, self.converter]
        if style == "other type":
            hint = Annotated[hint, pydantic.PlainSerializer(other)]
        match self.form:
            case "single":
                return hint, value
            case "optional" | "none":
                return hint | None, value if self.form == "optional" else None
            case "list":
                return list[hint], [value, make(7)]
            case "dict":
                return dict[str, hint], {"a": value}
        inner = make_class({"early model": "model validator"}.get(self.form, self.form), leaf=hint)
        return (list[inner], [inner(leaf=value)]) if self.form == "models" else (inner, inner(leaf=value))

    def converters(self, place):
        return {KINDS[self.kind][0]: self.converter} if self.place == place else {}

    def may_be_rejected(self, style):
        """Whether the manual says that the converter cannot run here, or that a read would not restore the value."""
        is_dumped = style in MARKS.keys() - {"after"} and "model" in self.form
        is_twice = self.kind == "same type" and not self.strict
        is_1970 = self.kind == "time" and not self.strict and 2 * 10**4 < self.number <= 2 * 10**7
        return style == "other type" or (is_dumped if self.place == "field" else is_twice or is_1970)


def make_object(style, parts):
    built = {f"part{at}": part.build(style) for at, part in enumerate(parts)}
    cls = make_class(style, pk=str, **{name: hint for name, (hint, _) in built.items()})
    return cls(pk="k", **{name: value for name, (_, value) in built.items()})


def check(style, parts):
    check_round_trip(style, parts)
    check_round_trip(style, [attrs.evolve(part, strict=False) for part in parts])


def check_round_trip(style, parts):
    obj = make_object(style, parts)
    codec = Codec(converters={cls: each for part in parts for cls, each in part.converters("table").items()})
    try:
        item = ItemRequests("t", codec=codec).for_put(obj).request["Item"]
    except NotAnAttribute, CannotLoad:
        assert any(part.may_be_rejected(style) for part in parts), parts
        return
    found = codec.loader(type(obj))(item)
    assert found == obj, parts
    assert storing(codec.item, found) == item, parts


@pytest.mark.slow
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("style", STYLES)
def test_each_field_is_read_as_it_was_put(style, kind):
    for form, place in itertools.product(FORMS, ["field", "table"]):
        check(style, [Part(kind, form, place)])


PARTS = st.builds(
    Part, *map(st.sampled_from, (list(KINDS), FORMS, ["field", "table"])), st.integers(0, 10**9)
)


@pytest.mark.slow
@example("before", [Part("same type", "model", "field", 1000), Part("sealed number", "list", "table")])
@given(st.sampled_from(STYLES), st.lists(PARTS, min_size=2, max_size=3))
def test_fields_do_not_change_how_their_neighbors_are_read(style, parts):
    check(style, parts)


async def check_reads(table, obj):
    cls, key = type(obj), {"pk": "k"}
    item = await table.get(key, consistent=True)
    found = [
        await table.get(key, consistent=True, into=cls),
        *await table.query(Key("pk") == "k", consistent=True, into=cls).all(),
        *await table.batch_get([key], consistent=True, into=cls),
        (await anext(table.stream(start="oldest", poll_s=0.01, into=cls))).new,
        await table.put(obj, returning="old", into=cls),
        await table.update(key, Set("part0", obj.part0), into=cls),
    ]
    assert found == [obj] * 6
    await table.batch_put([found[0]])
    assert await table.get(key, consistent=True) == item
    assert await table.delete(key, returning="old", into=cls) == obj


@pytest.mark.slow
@pytest.mark.parametrize("style", STYLES)
async def test_each_kind_of_read_returns_what_was_put(style, autojump_clock):
    combinations = zip(itertools.cycle(KINDS), itertools.product(FORMS, ["field", "table", "connection"]))
    async with trinamo.testing.cluster(nodes=1) as cluster:
        for kind, (form, place) in combinations:
            part = Part(kind, form, place)
            async with connect(cluster, converters=part.converters("connection")) as db:
                table = db.table("things", converters=part.converters("table"))
                await table.create({"pk": "S"}, stream="new_and_old")
                obj = make_object(style, [part])
                try:
                    await table.put(obj)
                except NotAnAttribute:
                    assert part.may_be_rejected(style), part
                    assert await table.scan(consistent=True).all() == []
                else:
                    await check_reads(table, obj)
                await table.drop()


def test_the_converter_of_a_table_stands_in_for_a_skipped_one():
    check("before", [Part("mills", "model", "field"), Part("sealed number", "single", "table")])


@pytest.mark.parametrize(
    "converter", [Converter(seal, unseal, strict=True), Converter(str.encode, bytes.decode)]
)
def test_a_converter_of_text_leaves_the_keys_of_a_dict_alone(converter):
    codec = Codec(converters={str: converter})
    obj = make_class("dataclass", names=dict[str, str])({"a": "b"})
    assert codec.loader(type(obj))(codec.item(obj)) == obj


def test_an_output_that_the_table_would_convert_for_good_is_not_stored():
    obj = make_object("other type", [Part("mills", "list", "field")])
    with pytest.raises(NotAnAttribute, match="replaces its converter"):
        storing(Codec(converters={str: Converter(seal, unseal, strict=True)}).item, obj)
