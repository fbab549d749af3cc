"""What a block of a test has consumed: `with cluster.usage() as used` (docs/dynamodb/usage.md)."""

import os
from collections.abc import Callable
from itertools import groupby
from pathlib import Path
from typing import Any, Final, NamedTuple, Self
from uuid import uuid4

from trinamo.base import Tree
from trinamo.usage.costs import estimate, money
from trinamo.usage.prices import Prices
from trinamo.usage.snapshot import LoggedRequest

PRICES_VARIABLE: Final = "TRINAMO_PRICES"
_GROUPS_MAX: Final = 20  # in the repr
_KEYS_MAX: Final = 3  # of a group


on_read: Final[list[Callable[[], None]]] = []
"""Called whenever a `Usage` is read. Chaos leaves such a test alone, since it changes the number of requests."""


class HotKey(NamedTuple):
    """A partition key of a table or global index, as DynamoDB's JSON. `share` is its part of the load on that, from 0 to 1."""

    table: str
    index: str | None  # type: ignore[assignment]  # nobody searches in this tuple
    key: dict[str, Any]
    read_units: float
    write_units: float
    throttles: int
    share: float


class Usage:
    """The requests of all clients so far in a `with` block. Without a block, all requests since the last reset.

    `str()` returns one line per request.
    """

    def __init__(self, record: Callable[[Tree], object], read: Callable[[str | None], Tree]) -> None:
        """`record` is `POST /_trinamo/usage`, and `read` returns the report of a recording, or the report of all
        requests."""
        self._record = record
        self._read = read
        self._name: str | None = None
        self._final: Tree | None = None

    def __enter__(self) -> Self:
        if self._name is not None:
            raise RuntimeError("call usage() again for another block")
        self._name = uuid4().hex
        self._record({"begin": self._name})
        return self

    def __exit__(self, *exception: object) -> None:
        try:
            self._final = self.report
        finally:
            self._record({"end": self._name})

    @property
    def report(self) -> Tree:
        """All usage by table, index and operation, as `GET /_trinamo/usage` returns it."""
        for notify in on_read:
            notify()
        if self._final is not None:
            return self._final
        report = self._read(self._name)
        prices = prices_of_environment()
        return report if prices is None else report | {"cost": estimate(report, prices)}

    @property
    def read_units(self) -> float:
        """The read units consumed by tables and indexes."""
        return _total(self.report, "read_units")

    @property
    def write_units(self) -> float:
        """The write units consumed by tables and indexes, including writes whose condition failed."""
        return _total(self.report, "write_units")

    @property
    def replicated_write_units(self) -> float:
        """The write units that global table writes consumed in other Regions. Indexes there count as `write_units`."""
        return float(self.report["totals"].get("replicated_write_units", 0))

    @property
    def requests(self) -> int:
        """The number of item and stream requests, including failures. Each batch, page and retry counts as one request."""
        return int(_total(self.report, "requests"))

    @property
    def scans(self) -> int:
        """The pages of Scans, and of SELECTs without an exact partition key."""
        return int(_total(self.report, "scans"))

    @property
    def throttles(self) -> int:
        """Reads and writes of items that were throttled, including those in batches."""
        return int(_total(self.report, "read_throttles", "write_throttles"))

    @property
    def cost(self) -> float:
        """What the requests would cost on demand, in US dollars or the currency of `TRINAMO_PRICES`."""
        return float(self.report["cost"]["once"])

    @property
    def hot_keys(self) -> list[HotKey]:
        """The partition keys with the most load, the hottest first."""
        return [HotKey(*(each[name] for name in HotKey._fields)) for each in self.report["hot_keys"]]

    @property
    def log(self) -> list[LoggedRequest]:
        """The first thousand requests of a block, in the order in which they ended."""
        return _log(self.report)

    def __repr__(self) -> str:
        """One line, since pytest shortens it: requests of one kind that follow each other are together."""
        try:
            report = self.report
        except RuntimeError, ConnectionError:
            return "<Usage of a cluster that has stopped>"
        kinds = groupby(_log(report), lambda each: (each.operation, each.table, each.error))
        groups = [_describe(list(requests)) for _, requests in kinds]
        listed = "; ".join(groups[:_GROUPS_MAX] + ["…"] * (len(groups) > _GROUPS_MAX))
        return f"<Usage of {_summary(report)}{listed and ': '}{listed}>"

    def __str__(self) -> str:
        report = self.report
        cost, log = report["cost"], _log(report)
        lines = [f"{_summary(report)}, {money(cost['once'], cost['currency'])} on demand"]
        lines += [f"{number:4}  {_describe([each])}" for number, each in enumerate(log, 1)]
        more = int(_total(report, "requests")) - len(log)
        return "\n".join(lines + [f"      and {more:,} more"] * bool(log and more))


def prices_of_environment() -> Prices | None:
    """Return the prices of the file that `TRINAMO_PRICES` names. Raises `ValueError` with one line."""
    path = os.environ.get(PRICES_VARIABLE)
    if not path:
        return None
    from trinamo.templates.price_file import read_prices

    return read_prices(Path(path))


def _total(report: Tree, *measures: str) -> float:
    total: float = sum(report["totals"][measure] for measure in measures)
    return total


def _log(report: Tree) -> list[LoggedRequest]:
    return [LoggedRequest(*(each[name] for name in LoggedRequest._fields)) for each in report.get("log", ())]


def _summary(report: Tree) -> str:
    count = int(_total(report, "requests"))
    units = _units(_total(report, "read_units"), _total(report, "write_units"))
    return f"{count:,} request{'s' * (count != 1)}, {units or 'no units'}"


def _units(read: float, write: float) -> str:
    return ", ".join(f"{units:,.10g} {kind}" for kind, units in (("RCU", read), ("WCU", write)) if units)


def _describe(requests: list[LoggedRequest]) -> str:
    """Return `3 GetItem orders id='a' id='b' (1.5 RCU)`."""
    first, keys = requests[0], list(dict.fromkeys(each.key for each in requests if each.key))
    units = _units(sum(each.read_units for each in requests), sum(each.write_units for each in requests))
    words = [
        f"{len(requests)}x" * (len(requests) > 1),
        first.operation,
        first.table,
        *keys[:_KEYS_MAX],
        "…" * (len(keys) > _KEYS_MAX),
        first.error,
        units and f"({units})",
    ]
    return " ".join(filter(None, words))
