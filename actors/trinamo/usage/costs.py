"""What the traffic of a report would cost on AWS. It has requests and capacity, and neither storage nor free amounts."""

import math
from collections.abc import Mapping
from typing import Any, Final

from trinamo.base import Tree
from trinamo.usage import charges
from trinamo.usage.prices import HOURS_PER_MONTH, ClassPrices, Prices

RUNS: Final = 1_000_000
RUNS_MAX: Final = 10**15
SECONDS_PER_MONTH: Final = HOURS_PER_MONTH * 3600
_MILLION: Final = 1e6
_GB: Final = 1024**3


def estimate(report: Mapping[str, Any], prices: Prices, runs: int = RUNS) -> Tree:
    """Return the cost of the traffic once, of a number of runs spread evenly over a month, and of a month at its rate.

    Each table has its own rate, so traffic on one table does not change the month of another.
    `provisioned` is the least capacity that carries it. `as_declared` is a month of the capacity that the tables have.
    """
    classes = {_name(each): each.get("table_class") for each in report["tables"] if each["index"] is None}
    once = others = month = others_month = for_runs = for_month = declared = 0.0
    for table in report["tables"]:
        of_class, totals = prices.of_class(classes.get(_name(table))), table["totals"]
        # Vector indexes and stream reads are paid by use in both billing modes.
        units, vectors = _units(totals, of_class), _vectors(totals, of_class)
        stream = totals.get(charges.STREAM_READS, 0) * prices.stream_reads_million / _MILLION
        per_month, stream_per_month = (
            SECONDS_PER_MONTH / (table.get(period) or report["seconds"] or 1)
            for period in ("seconds", "stream_seconds")
        )
        once += units
        others += vectors + stream
        month += units * per_month
        others_month += vectors * per_month + stream * stream_per_month
        if any(table.get("load", {}).values()):
            even = {kind: load * runs / SECONDS_PER_MONTH for kind, load in table["load"].items()}
            for_runs += _capacity(even, of_class)
            for_month += _capacity(table["peak"], of_class)
        if "provisioned" in table:
            declared += _capacity(table["provisioned"], of_class)
    return {
        "prices_date": prices.date,
        "currency": prices.currency,
        "hours_per_month": HOURS_PER_MONTH,
        "once": once + others,
        "runs": {"count": runs, "on_demand": (once + others) * runs, "provisioned": for_runs + others * runs},
        "month": {
            "on_demand": month + others_month,
            "provisioned": for_month + others_month,
            "as_declared": declared,
        },
    }


def money(amount: float, currency: str) -> str:
    """Return an amount as text, with cents, or with two digits if it is less: `$1,204.50`, `0.0000063 EUR`."""
    decimals = 2 if amount >= 0.1 or not amount else 1 - math.floor(math.log10(amount))
    return f"${amount:,.{decimals}f}" if currency == "USD" else f"{amount:,.{decimals}f} {currency}"


def _name(table: Mapping[str, Any]) -> tuple[str, str, str]:
    return table["account"], table["region"], table["table"]


def _units(totals: Mapping[str, float], prices: ClassPrices) -> float:
    return (
        totals[charges.READ_UNITS] * prices.read_units_million
        + totals[charges.WRITE_UNITS] * prices.write_units_million
        + totals.get(charges.REPLICATED_WRITE_UNITS, 0) * prices.replicated_write_units_million
    ) / _MILLION


def _vectors(totals: Mapping[str, float], of_class: ClassPrices) -> float:
    return (
        totals.get(charges.VECTOR_WRITE_BYTES, 0) * of_class.vector_write_gb / _GB
        + totals.get(charges.VECTOR_SEARCH_BYTES, 0) * of_class.vector_search_gb / _GB
    )


def _capacity(rates: Mapping[str, float], prices: ClassPrices) -> float:
    """Return the cost of a month of capacity for these units a second. DynamoDB provisions at least one of each kind."""
    read, write = (max(1, math.ceil(rates[kind])) for kind in ("read", "write"))
    return (read * prices.read_capacity_hour + write * prices.write_capacity_hour) * HOURS_PER_MONTH
