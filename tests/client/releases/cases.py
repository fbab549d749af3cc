"""The objects whose items are recorded. Every recorded release imports this file. After a change, run `record.py`."""

import collections
import enum
from collections.abc import Mapping, Sequence
from dataclasses import InitVar, dataclass, field, make_dataclass
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from typing import Annotated, Any, Generic, Literal, NamedTuple, NewType, NotRequired, TypeVar
from uuid import UUID

import attrs
import pydantic
from pydantic import BaseModel, Field
from pydantic.alias_generators import to_camel
from pydantic_core import core_schema
from typing_extensions import TypedDict

from trinamo import client

NOON = datetime(2026, 5, 4, 12, tzinfo=UTC)
ID = UUID(int=7)
HAS_ENTITIES = hasattr(client, "Entity")  # since 0.6.0, like the options of fields

Status = enum.Enum("Status", {"OPEN": "open", "DONE": "done"})
Size = enum.StrEnum("Size", {"BIG": "big"})
Level = enum.Enum("Level", {"LOW": 1})
Access = enum.IntFlag("Access", {"READ": 1, "WRITE": 2})
Deposit = make_dataclass("Deposit", [("amount", int)], frozen=True)
Withdrawal = make_dataclass("Withdrawal", [("amount", int)], frozen=True)
Bonus = make_dataclass("Bonus", [("reason", str)], bases=(Deposit,), frozen=True)


class Point(NamedTuple):
    x: int
    y: int


class Address(TypedDict):
    zip_code: str
    floor: NotRequired[int]


class Login(TypedDict):
    user: str
    password: NotRequired[Annotated[str, Field(exclude=True)]]


@dataclass
class Token:
    user: str
    secret: str = Field("", exclude=True)


@dataclass
class Shouted:
    text: str

    @pydantic.field_serializer("text")
    def shout(self, text):
        return text.upper()


@dataclass
class Square:
    side: int

    @pydantic.computed_field
    def area(self) -> int:
        return self.side**2


@dataclass
class Line:
    price: int
    rate: InitVar[int] = 2
    total: int = field(init=False)

    def __post_init__(self, rate):
        self.total = self.price * rate


@attrs.define
class Private:
    _name: str = attrs.field(converter=str.lower)


class Cat(BaseModel):
    kind: Literal["cat"] = "cat"


class Dog(BaseModel):
    kind: Literal["dog"] = "dog"


class Puppy(Dog):
    weeks: int = 3


class Animal(BaseModel):
    model_config = {"polymorphic_serialization": True}


class Bird(Animal):
    wings: int = 2


AnyDog = TypeVar("AnyDog", bound=Dog)


class Kennel(BaseModel, Generic[AnyDog]):
    dog: AnyDog


class Camel(BaseModel, alias_generator=to_camel, populate_by_name=True, extra="allow"):
    home_address: Address
    hidden: int = Field(0, exclude=True)

    @pydantic.computed_field
    def zip_length(self) -> int:
        return len(self.home_address["zip_code"])


class Sku(BaseModel):
    code: str

    @pydantic.model_serializer
    def as_text(self):
        return self.code

    @pydantic.model_validator(mode="before")
    @classmethod
    def from_text(cls, given):
        return {"code": given} if isinstance(given, str) else given


class OwnSchema(BaseModel):
    code: str

    @classmethod
    def __get_pydantic_core_schema__(cls, source, handler):
        serializer = core_schema.plain_serializer_function_ser_schema(lambda it: {"code": it.code, "v": 1})
        return {**handler(source), "serialization": serializer}


class Outdated(BaseModel):
    fax: str = Field("1", deprecated=True)


class Indexed(BaseModel):
    status: str = "open"

    def model_dump(self, **options):
        return {**super().model_dump(**options), "gpk": f"STATUS#{self.status}"}


class IndexedAndClosed(Indexed, extra="forbid"):
    pass


class IndexedAndComputed(Indexed):
    @pydantic.computed_field
    def length(self) -> int:
        return len(self.status)


class Account(BaseModel):
    user: str = "ann"
    password: str = ""

    def model_dump(self, **options):
        return super().model_dump(exclude={"password"}, **options)


class Reformatted(BaseModel):
    at: datetime = NOON
    active: bool = True
    flags: list[bool] = [True]
    price: Decimal = Decimal("1.5")

    def model_dump(self, **options):
        dumped = super().model_dump(**options | {"mode": "json"})
        return dumped | {"active": int(self.active), "flags": [int(each) for each in self.flags]}


class WithoutNone(BaseModel):
    def model_dump(self, **options):
        return super().model_dump(exclude_none=True, **options)


class FixedOptions(BaseModel, alias_generator=to_camel):
    created_at: datetime = NOON

    def model_dump(self, **options):
        return super().model_dump(mode="json", **options)


class Counts(pydantic.RootModel[dict[str, int]]):
    def model_dump(self, **options):
        return {name: count for name, count in self.root.items() if count}


# Each annotation and value becomes a field of a dataclass, of an attrs class and of two kinds of pydantic model.
FIELDS = {
    "str": (str, "é"),
    "bytes": (bytes, b"\0\xff"),
    "bool": (bool, True),
    "int": (int, 10**30),
    "Decimal": (Decimal, Decimal("1.50")),
    "float": (float, 0.1),
    "None": (str | None, None),
    "NewType": (NewType("Name", str), "ann"),
    "Literal": (Literal["a", 1], 1),
    "Enum": (Status, Status.OPEN),
    "StrEnum": (Size, Size.BIG),
    "IntFlag": (Access, Access.READ | Access.WRITE),
    "datetime": (datetime, NOON),
    "naive datetime": (datetime, NOON.replace(tzinfo=None)),
    "date and time": (tuple[date, time, timedelta], (NOON.date(), NOON.time(), timedelta(seconds=1.5))),
    "UUID": (UUID, ID),
    "Any": (Any, {"a": [1, None, {"b"}]}),
    "list": (list[Status], [Status.DONE]),
    "tuple": (tuple[int, ...], (1, 2)),
    "deque": (collections.deque[int], collections.deque([1])),
    "Sequence": (Sequence[int], [1]),
    "sets": (tuple[set[Status], frozenset[int], set[bytes]], (set(Status), frozenset({1, 2}), {b"a"})),
    "empty set": (set[str], set()),
    "empty set in a dict": (dict[str, set[str]], {"a": set()}),
    "Mapping": (Mapping[str, Deposit], {"a": Deposit(1)}),
    "StrEnum keys": (dict[Size, int], {Size.BIG: 1}),
    "union keys": (dict[Level | int | None, str], {1: "a"}),
    "int keys": (dict[int, str], {1: "a"}),
    "NamedTuple": (Point, Point(1, 2)),
    "TypedDict": (Address, {"zip_code": "1"}),
    "TypedDict with exclude": (Login, {"user": "ann", "password": "x"}),
    "dataclass with exclude": (Token, Token("ann", "x")),
    "dataclass with serializer": (Shouted, Shouted("a")),
    "dataclass with computed_field": (Square, Square(2)),
    "dataclass subclass": (Deposit, Bonus(1, "new")),
    "init=False": (Line, Line(2)),
    "private attrs field": (Private, Private("Ann")),
    "str in Status | str": (Status | str, "open"),
    "other str in Status | str": (Status | str, "new"),
    "member in Status | str": (Status | str, Status.OPEN),
    "member in str | Status": (str | Status, Status.OPEN),
    "int in Level | int": (Level | int | None, 1),
    "float in Decimal | float": (Decimal | float, 0.1),
    "Decimal in float | Decimal": (float | Decimal, Decimal("0.1")),
    "int in float | int": (float | int, 2**60 + 1),
    "str in Decimal | str": (Decimal | str, "1"),
    "str in UUID | str": (UUID | str, str(ID)),
    "UUID in UUID | str": (UUID | str, ID),
    "strings in lists of UUID | str": (list[UUID] | list[str], [str(ID)]),
    "tuple in list | tuple": (list[int] | tuple[int, ...], (1,)),
    "dict in class | dict": (Deposit | dict[str, int], {"amount": 1}),
    "set of a union": (set[Status | str], {"open"}),
    "tagged classes": (Cat | Dog, Dog()),
    "twin classes": (Deposit | Withdrawal, Withdrawal(1)),
    "lists of twin classes": (list[Deposit] | list[Withdrawal], [Withdrawal(1)]),
    "model subclass": (Dog, Puppy()),
    "SerializeAsAny": (pydantic.SerializeAsAny[Dog], Puppy()),
    "polymorphic model": (Animal, Bird()),
    "bound TypeVar": (Kennel, Kennel(dog=Puppy())),
    "aliases": (Camel, Camel(home_address={"zip_code": "1"}, more=1)),
    "PlainSerializer": (Annotated[int, pydantic.PlainSerializer(str)], 1),
    "model as text": (Sku, Sku(code="a")),
    "model with its own schema": (OwnSchema, OwnSchema(code="a")),
    "deprecated field": (Outdated, Outdated()),
    "RootModel": (pydantic.RootModel[list[int]], pydantic.RootModel[list[int]]([1])),
    "model_dump adds": (Indexed, Indexed()),
    "model_dump adds in Any": (Any, [Indexed()]),
    "model_dump adds, forbid": (IndexedAndClosed, IndexedAndClosed()),
    "model_dump adds, computed": (IndexedAndComputed, IndexedAndComputed()),
    "model_dump excludes": (Account, Account(password="x")),
    "model_dump reformats": (Reformatted, Reformatted()),
    "model_dump rejects options": (FixedOptions, FixedOptions()),
    "model_dump of a root": (Counts, Counts({"a": 1, "b": 0})),
}

if HAS_ENTITIES:
    Expiry = Annotated[datetime, client.EpochSeconds]
    Lease = pydantic.create_model("Lease", until=(Expiry, NOON), owner=(str | None, None))
    Hex = Annotated[int, client.Converter(hex, lambda text: int(text, 16))]
    Ticket = make_dataclass("Ticket", [("until", Expiry), ("secret", str, Field("", exclude=True))])
    FIELDS |= {
        "EpochSeconds beside exclude": (Ticket, Ticket(NOON, "")),
        "EpochSeconds": (Expiry, NOON),
        "EpochSeconds beside None": (list[Lease], [Lease()]),
        "OmitNone": (Annotated[str | None, client.OmitNone], None),
        "NotStored": (Annotated[int, client.NotStored], 1),
        "Converter": (Hex, 255),
        "Converter in a union": (str | Hex, 255),
        "str beside a Converter": (Hex | str, "ff"),
    }


class Case(NamedTuple):
    """An object, with the options of its entity if it has one."""

    written: Any
    entity: dict | None = None

    async def put(self, table):
        """Put the object into an empty table, and return its item. The table is empty again afterward."""
        await (table.entity(type(self.written), **self.entity) if self.entity else table).put(self.written)
        [item] = (await table.client.scan(TableName=table.name, ConsistentRead=True))["Items"]
        await _delete(table, item)
        return item

    async def read(self, table, item):
        """Return what a read makes of an item: "equal", "CannotLoad", or the text of a different object."""
        cls = type(self.written)
        await table.client.put_item(TableName=table.name, Item=item)
        try:
            if self.entity:
                found = await table.entity(cls, **self.entity).get(self.written, consistent=True)
            else:
                found = await table.get({"pk": "p", "sk": "s"}, into=cls, consistent=True)
        except client.CannotLoad:
            return "CannotLoad"
        finally:
            await _delete(table, item)
        return self.describe(found)

    def describe(self, found):
        return "equal" if found == self.written else repr(getattr(found, "it", found))


async def _delete(table, item):
    await table.client.delete_item(TableName=table.name, Key={"pk": item["pk"], "sk": item["sk"]})


_IN_KEYS = ("str", "int", "Decimal", "None", "Enum", "datetime", "UUID", "EpochSeconds")


def _holders(hint):
    fields = {"pk": str, "sk": str, "it": hint}
    yield "dataclass", make_dataclass("Holder", fields.items())
    yield "attrs", attrs.define(type("Holder", (), {"__annotations__": fields}))
    for kind, base in [("pydantic", BaseModel), ("exclude_none", WithoutNone)]:
        namespace = {"__annotations__": fields, "__module__": __name__}
        yield kind, type("Holder", (base,), namespace, arbitrary_types_allowed=True)


def cases():
    """Return all cases by their names."""
    found = {}
    for name, (hint, value) in FIELDS.items():
        for kind, cls in _holders(hint):
            found[f"{name}/{kind}"] = Case(cls(pk="p", sk="s", it=value))
            if HAS_ENTITIES and name in _IN_KEYS:
                templates = {"gpk": "IT#{it}", "gsk": "{sk}#{it}"}
                entity = {"key": {"pk": "{pk}", "sk": "{sk}"}, "indexes": {"gsi": templates}}
                found[f"{name}/{kind} entity"] = Case(cls(pk="p", sk="s", it=value), entity)
        if name.startswith("model_dump") and hint not in (Any, Counts):
            whole = pydantic.create_model("Whole", __base__=hint, pk=(str, "p"), sk=(str, "s"))
            found[f"{name}/item"] = Case(whole(**dict(value)))
    partial = pydantic.create_model("Partial", pk=(str, "p"), sk=(str, "s"), it=(int, ...))
    found["model_construct/item"] = Case(partial.model_construct())
    if HAS_ENTITIES:
        order = make_dataclass("Order", [("user", str), ("number", int), ("at", datetime), ("version", int)])
        for text in (
            "{number}",
            "N#{number:06d}",
            "N#{number:raw}",
            "{at:%Y-%m}#{number}",
            "{user:lower}#{at}",
        ):
            entity = {
                "key": {"pk": "U#{user}", "sk": f"O#{text}"},
                "version": "version",
                "tag": {"type": "order"},
            }
            found[f"{text}/entity"] = Case(order("Ann #1", 42, NOON, 0), entity)
    return found
