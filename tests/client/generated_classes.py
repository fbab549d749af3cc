"""Hypothesis strategies for dataclasses, attrs classes and pydantic models, each with a strategy for its objects."""

import dataclasses
import enum
import itertools
from collections.abc import Mapping, Sequence
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, Union
from uuid import UUID

import attrs
import pydantic
from hypothesis import strategies as st
from typing_extensions import TypedDict

from trinamo.client import Converter, EpochSeconds


class Kind(NamedTuple):
    hint: Any
    values: st.SearchStrategy


class Side(enum.Enum):
    BUY = "buy"
    SELL = 2
    BOTH = (1, "x")


class Rights(enum.Flag):
    READ = 1
    WRITE = 2


class Isin:
    """A class that only its converter can store."""

    def __init__(self, code):
        self.code = code

    def __eq__(self, other):
        return isinstance(other, Isin) and other.code == self.code

    def __hash__(self):
        return hash(self.code)


CONVERTERS = {Isin: Converter(lambda isin: isin.code, Isin)}
_numbers = itertools.count()
_TEXTS = st.text(max_size=4) | st.sampled_from(["buy", "1", "2026-01-02", str(UUID(int=1))])
_ZONES = st.integers(-720, 720).map(lambda minutes: timezone(timedelta(minutes=minutes)))
_MOMENTS = st.datetimes(datetime(2, 1, 1), datetime(9998, 1, 1), timezones=st.just(UTC) | _ZONES)
SCALARS = [
    Kind(str, _TEXTS),
    Kind(int, st.integers(-(10**37), 10**37)),
    Kind(bool, st.booleans()),
    Kind(bytes, st.binary(max_size=4)),
    Kind(Decimal, st.decimals(-(10**9), 10**9, places=6)),
    Kind(float, st.floats(1e-100, 1e100) | st.floats(-1e100, -1e-100) | st.just(0.0)),
    Kind(datetime, _MOMENTS | st.datetimes()),
    Kind(Annotated[datetime, EpochSeconds], _MOMENTS),
    Kind(date, st.dates()),
    Kind(time, st.times()),
    Kind(timedelta, st.timedeltas()),
    Kind(UUID, st.uuids()),
    Kind(Side, st.sampled_from(list(Side))),
    Kind(Rights, st.integers(0, 3).map(Rights)),
    Kind(Literal["a", 7], st.sampled_from(["a", 7])),
    Kind(Isin, st.builds(Isin, _TEXTS)),
]


@st.composite
def kinds(draw, depth, *, in_model):
    """Return an annotation. A model contains only models, because pydantic rebuilds other classes by its own rules."""
    shapes = [
        "list",
        "sequence",
        "tuple",
        "pair",
        "set",
        "dict",
        "optional",
        "union",
        "row",
        "typed",
        "class",
        "twins",
    ]
    shape = draw(st.sampled_from(["scalar"] * 4 + shapes)) if depth else "scalar"
    key = draw(st.sampled_from(SCALARS))
    if shape == "scalar":
        return key
    if shape in ("class", "twins"):
        return draw(classes(depth - 1, in_model=in_model, twins=shape == "twins"))
    one, other = draw(kinds(depth - 1, in_model=in_model)), draw(kinds(depth - 1, in_model=in_model))
    lists = st.lists(one.values, max_size=2)
    match shape:
        case "list":
            return Kind(list[one.hint], lists)
        case "sequence":
            return Kind(Sequence[one.hint], lists)
        case "tuple":
            return Kind(tuple[one.hint, ...], lists.map(tuple))
        case "pair":
            return Kind(tuple[one.hint, other.hint], st.tuples(one.values, other.values))
        case "set":
            cls = draw(st.sampled_from([set, frozenset]))
            return Kind(cls[key.hint], st.lists(key.values, max_size=3).map(cls))
        case "dict":
            cls = draw(st.sampled_from([dict, Mapping]))
            return Kind(cls[key.hint, one.hint], st.dictionaries(key.values, one.values, max_size=2))
        case "optional":
            return Kind(Union[one.hint, None], st.none() | one.values)  # noqa: UP007
        case "union":
            return Kind(Union[one.hint, other.hint], one.values | other.values)  # noqa: UP007
        case "row":
            row = NamedTuple(f"Row{next(_numbers)}", [("a", one.hint), ("b", other.hint)])  # noqa: UP014
            return Kind(row, st.builds(row, one.values, other.values))
    typed = TypedDict(f"Typed{next(_numbers)}", {"a": one.hint, "b": other.hint})  # noqa: UP013
    return Kind(typed, st.fixed_dictionaries({"a": one.values, "b": other.values}))


@st.composite
def classes(draw, depth=2, *, in_model=False, twins=False):
    """Return a class. With `twins`, return a union of two classes that have the same fields and no tag."""
    library = _model if in_model else draw(st.sampled_from([_dataclass, _attrs_class, _model]))
    fields = draw(st.lists(kinds(depth, in_model=library is _model), min_size=1, max_size=3))
    fields = {f"f{position}": kind for position, kind in enumerate(fields)}
    flags = draw(st.tuples(*[st.booleans()] * 4))
    made = [library(f"Class{next(_numbers)}", fields, *flags) for _ in range(1 + twins)]
    values = st.fixed_dictionaries({name: kind.values for name, kind in fields.items()})
    return Kind(Union[*(cls for cls, _ in made)], st.one_of([values.map(make) for _, make in made]))


def _dataclass(name, fields, frozen, slots, kw_only, has_late_field):
    first, *rest = fields
    options = {"frozen": frozen, "slots": slots, "kw_only": kw_only}
    inherited = [(first, fields[first].hint, dataclasses.field(init=not has_late_field))]
    base = dataclasses.make_dataclass(f"{name}Base", inherited, **options)
    cls = dataclasses.make_dataclass(
        name, [(each, fields[each].hint) for each in rest], bases=(base,), **options
    )

    def make(values):
        made = cls(**{each: values[each] for each in (rest if has_late_field else fields)})
        object.__setattr__(made, first, values[first])
        return made

    return cls, make


def _attrs_class(name, fields, frozen, slots, kw_only, is_private):
    declared = {"_" * is_private + each: attrs.field(type=kind.hint) for each, kind in fields.items()}
    cls = attrs.make_class(name, declared, frozen=frozen, slots=slots, kw_only=kw_only)
    return cls, lambda values: cls(**values)


def _model(name, fields, frozen, strict, forbids, has_aliases):
    config = pydantic.ConfigDict(
        frozen=frozen,
        strict=strict,
        extra="forbid" if forbids else "ignore",
        alias_generator=str.upper if has_aliases else None,
        arbitrary_types_allowed=True,
    )
    cls = pydantic.create_model(
        name, __config__=config, **{each: (kind.hint, ...) for each, kind in fields.items()}
    )
    return cls, lambda values: cls.model_construct(**values)
