"""Stored forms, the features of classes, unions and errors. The annotations here are strings."""

from __future__ import annotations

import dataclasses
import enum
import threading
from collections.abc import Sequence
from dataclasses import InitVar, dataclass, field
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal, localcontext
from typing import Annotated, Any, Generic, Literal, NewType, NotRequired, TypeAliasType, TypedDict, TypeVar
from uuid import UUID

import attrs
import pydantic
import pytest
from hypothesis import given
from hypothesis import strategies as st

from client.rendered import item_of
from trinamo.client import CannotLoad, Converter, EpochSeconds, NotAnAttribute, NotStored, OmitNone
from trinamo.client.codec.codec import Codec, codec_for
from trinamo.client.values import from_item, to_item

T = TypeVar("T")
NOON = datetime(2026, 5, 4, 12, tzinfo=UTC)
ID = UUID(int=5)
CODEC = Codec()


def again(written, into=None, codec=CODEC):
    return codec.loader(into or type(written))(codec.item(written))


def holder(hint):
    return dataclasses.make_dataclass("Holder", [("it", hint)])


class Color(enum.Enum):
    RED = "red"


@dataclass
class Cat:
    name: str
    kind: Literal["cat"] = "cat"


@dataclass
class Dog:
    name: str
    kind: Literal["dog"] = "dog"


@dataclass
class Deposit:
    amount: int


@dataclass
class Withdrawal:
    amount: int


@dataclass
class Transfer(Deposit):
    to: str


@dataclass
class Box(Generic[T]):
    content: T
    more: list[T]


@dataclass
class DatedBox(Box[date]):
    date: date | None = None


@dataclass(frozen=True, slots=True)
class Tree:
    at: datetime
    children: tuple[Tree, ...] = ()


@dataclass
class Login:
    password: InitVar[str]
    digest: int = field(init=False)

    def __post_init__(self, password):
        self.digest = len(password)


@attrs.frozen(cache_hash=True)
class Price:
    cents: int = attrs.field(converter=lambda dollars: dollars * 100)
    _at: datetime = attrs.field(converter=datetime.fromisoformat, default="2026-01-01")
    currency: str = attrs.field(converter=str.upper, default="usd")


class Filters(TypedDict):
    since: date
    colors: NotRequired[set[Color]]


class Strict(pydantic.BaseModel, strict=True, extra="forbid"):
    id: UUID = pydantic.Field(serialization_alias="ID", validation_alias="identifier")
    at: pydantic.AwareDatetime
    total: Decimal
    tags: set[str]
    link: pydantic.HttpUrl | None = None
    parent: Strict | None = None

    @pydantic.computed_field
    def double(self) -> Decimal:
        return self.total * 2


class Envelope(pydantic.BaseModel, Generic[T], extra="allow"):
    body: T


class Days(pydantic.RootModel[list[date]]):
    pass


class OwnFormat(pydantic.BaseModel):
    day: date

    @pydantic.field_serializer("day")
    def _write(self, day):
        return day.strftime("%d.%m.%Y")

    @pydantic.field_validator("day", mode="before")
    @classmethod
    def _read(cls, text):
        return datetime.strptime(text, "%d.%m.%Y").date()


Nested = TypeAliasType("Nested", list[date] | None)
LEAF = Strict(
    identifier=ID, at=NOON, total=Decimal(2), tags=set(), link=pydantic.HttpUrl("http://localhost/a")
)


@pytest.mark.parametrize(
    "written",
    [
        DatedBox(NOON.date(), [NOON.date()], NOON.date()),
        holder(Box[UUID])(Box(ID, [ID])),
        Tree(NOON, (Tree(NOON, (Tree(NOON),)),)),
        Login("secret"),
        Price(3),
        holder(Filters)({"since": NOON.date()}),
        holder(Filters)({"since": NOON.date(), "colors": set()}),
        Strict(identifier=ID, at=NOON, total=Decimal("0.5"), tags={"a"}, parent=LEAF),
        Envelope[datetime](body=NOON, other=1),
        holder(Days)(Days([NOON.date()])),
        OwnFormat(day="04.05.2026"),
        holder(Nested)([NOON.date()]),
        holder(set[frozenset[int]])({frozenset(), frozenset({1})}),
        holder(dict[tuple[int, str], int])({(1, "a"): 2}),
        holder(str | UUID)(ID),
        holder(Annotated[datetime, EpochSeconds] | datetime)(datetime(2026, 1, 1)),
        holder(UUID | str)(str(ID)),
        holder(Deposit | Withdrawal)(Withdrawal(1)),
        holder(Deposit | Transfer)(Transfer(1, "bob")),
    ],
    ids=lambda written: type(written).__name__,
)
def test_an_object_is_read_back_equal(written):
    assert again(written) == written


def test_a_class_inside_a_function_may_contain_itself():
    @dataclass
    class Link:
        next: Link | None

    assert again(Link(Link(None))) == Link(Link(None))


@pytest.mark.parametrize(
    ("hint", "value", "stored"),
    [
        (datetime, NOON.astimezone(timezone(timedelta(hours=-7))), {"it": "2026-05-04T12:00:00.000000Z"}),
        (datetime, datetime(987, 1, 2), {"it": "0987-01-02T00:00:00.000000"}),
        (Annotated[datetime | None, EpochSeconds], NOON, {"it": 1777896000}),
        (timedelta, timedelta(milliseconds=1500), {"it": Decimal("1.5")}),
        (Color, Color.RED, {"it": "red"}),
        (str | None, None, {"it": None}),
        (Annotated[str | None, OmitNone], None, {}),
        (set[str], set(), {}),
        (list[set[str]], [set(), {"a"}], {"it": [[], {"a"}]}),
        (dict[int, str], {1: "a"}, {"it": {"1": "a"}}),
        (Cat | Dog, Dog("Rex"), {"it": {"name": "Rex", "kind": "dog"}}),
        (Deposit | Withdrawal, Deposit(1), {"it": {"amount": 1}}),
        (Deposit | Withdrawal, Withdrawal(1), {"it": {"amount": 1, "__type__": "Withdrawal"}}),
    ],
)
def test_each_annotation_has_its_stored_form(hint, value, stored):
    written = holder(hint)(value)
    assert from_item(CODEC.item(written)) == stored
    assert again(written) == written


ZONES = st.integers(-720, 720).map(lambda minutes: timezone(timedelta(minutes=minutes)))
MOMENTS = st.datetimes(datetime(2, 1, 1), datetime(9998, 1, 1), timezones=ZONES)


@given(MOMENTS, MOMENTS)
def test_timestamps_sort_in_time_order(one, other):
    assert (CODEC.value(one)["S"] < CODEC.value(other)["S"]) == (one < other)


def test_the_programs_decimal_context_does_not_round_a_time():
    written = holder(Annotated[datetime, EpochSeconds])(NOON + timedelta(microseconds=1))
    with localcontext(prec=3):
        assert again(written) == written


def test_a_whole_item_is_read_as_its_own_member_or_not_at_all():
    assert again(Dog("Rex"), Cat | Dog) == Dog("Rex")
    assert again(Transfer(1, "bob"), Deposit | Transfer) == Transfer(1, "bob")
    with pytest.raises(CannotLoad, match=r"Cat\.kind: 'dog' is not a Literal"):
        again(Dog("Rex"), Cat)
    with pytest.raises(CannotLoad, match="fits both Deposit and Withdrawal"):
        again(Withdrawal(1), Deposit | Withdrawal)


def test_converters_apply_to_classes_new_types_and_single_fields():
    cents = NewType("Cents", Decimal)
    pair = Converter(lambda z: [int(z.real), int(z.imag)], lambda stored: complex(*stored))
    codec = Codec(converters={complex: pair, cents: Converter(lambda d: d * 100, lambda n: Decimal(n) / 100)})
    cls = holder(tuple[complex | None, cents, Annotated[int, Converter(hex, lambda text: int(text, 16))]])
    written = cls((1 + 2j, Decimal("1.25"), 255))
    assert from_item(codec.item(written)) == {"it": [[1, 2], 125, "0xff"]}
    assert again(written, codec=codec) == written
    assert from_item(codec.item({"z": 3j})) == {"z": [0, 3]}
    with pytest.raises(CannotLoad, match=r"Holder\.it: the converter of complex raised TypeError"):
        codec.loader(holder(complex))(to_item({"it": 1}))
    with pytest.raises(TypeError, match="must be a Converter"):
        codec_for(False, {complex: str})


@pytest.mark.parametrize(
    ("written", "reason"),
    [
        (Box(1, [2, 1j]), r"Box\.more\[1\]: DynamoDB has no complex"),
        (holder(float)(0.5), r"Holder\.it: 0.5 is a float"),
        (holder(Annotated[datetime, EpochSeconds])(datetime(2026, 1, 1)), r"Holder\.it: .* has no time zone"),
        (holder(dict[int | str, int])({1: 1}), r"Holder\.it: the key 1 would not be read back"),
        (Envelope[pydantic.SecretStr](body="x"), r"\.body: DynamoDB has no SecretStr"),
    ],
)
def test_a_value_that_cannot_be_stored_is_an_error_with_its_class_and_field(written, reason):
    with pytest.raises(NotAnAttribute, match=reason):
        CODEC.item(written)


@pytest.mark.parametrize(
    ("cls", "item", "reason"),
    [
        (Tree, {"at": "soon"}, r"Tree\.at: 'soon' is not a datetime"),
        (Tree, {"at": NOON, "children": [{"at": 1}]}, r"Tree\.children\[\]\.at: it is a int"),
        (holder("Unknown"), {"it": 1}, r"Holder\.it: its annotation cannot be evaluated.*Unknown"),
        (Login, {"digest": "x"}, r"Login\.digest: it is a str"),
    ],
)
def test_an_item_that_cannot_be_read_is_an_error_with_its_class_and_field(cls, item, reason):
    with pytest.raises(CannotLoad, match=reason):
        CODEC.loader(cls)(to_item(item))


def test_an_object_that_contains_itself_is_an_error():
    box = Box(None, [])
    box.content = box
    with pytest.raises(NotAnAttribute, match="Box: it is nested too deeply"):
        CODEC.item(box)


@dataclass
class Cached:
    count: int
    double: Annotated[int, NotStored] = field(init=False)
    lock: Any = field(init=False, default_factory=threading.Lock, compare=False)

    def __post_init__(self):
        self.double = self.count * 2


def test_derived_and_unstorable_late_fields_are_computed_again():
    assert from_item(CODEC.item(Cached(1))) == {"count": 1}
    assert CODEC.loader(Cached)(to_item({"count": 2, "double": 2})).double == 4


@dataclass
class Indexed:
    text: str
    words: set[str] = field(init=False)

    def __post_init__(self):
        self.words = set(self.text.split())


def test_a_late_set_is_computed_for_an_older_item_and_may_be_empty():
    assert CODEC.loader(Indexed)(to_item({"text": "a b"})).words == {"a", "b"}
    emptied = Indexed("a b")
    emptied.words.clear()
    assert again(emptied) == emptied


@dataclass
class SelfParsing:
    at: datetime

    def __post_init__(self):
        self.at = datetime.fromtimestamp(self.at, UTC)


def test_a_class_that_parses_the_stored_form_itself_still_gets_it():
    assert CODEC.loader(SelfParsing)(to_item({"at": 1777896000})).at == NOON
    assert CODEC.loader(Price)(to_item({"cents": 1, "currency": "eur"})).currency == "EUR"


@pytest.mark.parametrize("hint", [Decimal, float, datetime, Sequence[int], Filters, Literal["a"]])
def test_none_is_read_where_earlier_releases_did_not_check_the_annotation(hint):
    assert again(holder(hint)(None)).it is None


def test_a_number_in_a_string_keeps_loading():
    assert again(holder(Decimal)("9.95")).it == Decimal("9.95")
    assert from_item(CODEC.item(holder(Decimal | str)("9.95"))) == {"it": "9.95"}


class Account(pydantic.BaseModel):
    name: str


class Admin(Account):
    key: str


class Team(pydantic.BaseModel):
    lead: Account


def test_only_a_model_hides_the_fields_of_a_subclass():
    admin = Admin(name="ann", key="k")
    assert from_item(CODEC.item(Team(lead=admin))) == {"lead": {"name": "ann"}}
    assert from_item(CODEC.item(holder(Account)(admin))) == {"it": {"name": "ann", "key": "k"}}


@dataclass
class Tagged:
    tags: set[str] | None = None


@pytest.mark.parametrize(
    ("written", "message"),
    [
        (holder(Deposit)(Transfer(1, "bob")), "Transfer would be read back as one of Deposit"),
    ],
)
def test_a_value_that_is_not_read_back_equal_is_not_put(written, message):
    assert again(written) != written
    with pytest.raises(NotAnAttribute, match=message):
        item_of(written)
