"""The prices of DynamoDB in us-east-1, without tax, discounts and free amounts. A file can replace them (`prices_from`)."""

import datetime
import math
import re
from typing import Any, Final

import attrs

from trinamo.base import frozen

HOURS_PER_MONTH: Final = 730


@frozen
class ClassPrices:
    """The prices that depend on the table class. The name of each ends with what it is for."""

    read_units_million: float
    write_units_million: float
    replicated_write_units_million: float
    read_capacity_hour: float
    write_capacity_hour: float
    storage_gb_month: float
    vector_write_gb: float
    vector_search_gb: float


@frozen
class Prices:
    """A price list, and the day on which it was valid."""

    date: str
    currency: str
    standard: ClassPrices
    infrequent_access: ClassPrices
    stream_reads_million: float

    def of_class(self, table_class: str | None) -> ClassPrices:
        """Return the prices for a TableClass."""
        return self.infrequent_access if table_class == "STANDARD_INFREQUENT_ACCESS" else self.standard

    def to_tree(self) -> dict[str, Any]:
        """Return what `prices_from` reads."""
        return attrs.asdict(self)


PRICES: Final = Prices(
    date="2026-09-11",
    currency="USD",
    standard=ClassPrices(0.125, 0.625, 0.625, 0.00013, 0.00065, 0.25, 0.52, 0.002),
    infrequent_access=ClassPrices(0.155, 0.78, 0.78, 0.00016, 0.00081, 0.10, 0.65, 0.0025),
    stream_reads_million=0.20,
)


def prices_from(tree: Any) -> Prices:
    """Return the prices of a document. What it leaves out stays as in `PRICES`. Raises `ValueError` with one line."""
    given = _members(tree, "the prices", Prices)
    if "date" not in given:
        raise ValueError('the prices need a date, such as "date": "2027-01-31"')
    currency = given.get("currency", PRICES.currency)
    if not (isinstance(currency, str) and re.fullmatch(r"[A-Za-z]{3}", currency.strip())):
        raise ValueError(f"currency must be a code such as USD, not {currency!r:.60}")
    currency = currency.strip().upper()

    def merged(members: dict[str, Any], name: str, default: float, path: str) -> float:
        if name not in members and currency != PRICES.currency:
            raise ValueError(f"{path}{name} is missing, and the built-in price is not in {currency}")
        return _price(members.get(name, default), path + name)

    def of_class(name: str, defaults: ClassPrices) -> ClassPrices:
        members = _members(given.get(name, {}), name, ClassPrices)
        return ClassPrices(*(merged(members, *each, f"{name}.") for each in attrs.asdict(defaults).items()))

    return Prices(
        _date(given["date"]),
        currency,
        of_class("standard", PRICES.standard),
        of_class("infrequent_access", PRICES.infrequent_access),
        merged(given, "stream_reads_million", PRICES.stream_reads_million, ""),
    )


def _members(tree: Any, name: str, kind: type[Prices | ClassPrices]) -> dict[str, Any]:
    known = attrs.fields_dict(kind)
    if not isinstance(tree, dict):
        raise ValueError(f"{name} must be an object with {', '.join(known)}")
    for member in tree:
        if member not in known:
            raise ValueError(f"{member!r} is not one of {name}: {', '.join(known)}")
    return tree


def _price(value: Any, name: str) -> float:
    try:
        price = math.nan if isinstance(value, bool) else float(value)
    except TypeError, ValueError, OverflowError:
        price = math.nan
    if not 0 <= price < 1e9:
        raise ValueError(f"{name} must be a number such as 0.125, not {value!r:.60}")
    return price


def _date(value: Any) -> str:
    try:
        return datetime.date.fromisoformat(str(value)).isoformat()
    except ValueError:
        raise ValueError(f"date must have the form 2027-01-31, not {value!r:.60}") from None
