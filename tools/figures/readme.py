"""The rows of the README's table of speed. Each repeats a figure of the performance page."""

import re
from collections.abc import Callable, Mapping, Sequence
from statistics import median
from typing import Any, Final

from figures.tables import SERVERS, loads_by_operation, trading_curves

Rows = Mapping[str, Sequence[str]]
"""The cells for Trinamo and for the fastest peer, by the text of the row's first cell."""

_PEERS: Final = {"dynalite": "dynalite", "dynoxide": "Dynoxide"}


def _rounded(figure: float) -> str:
    """Round to two digits. More would claim a precision that the measurement lacks."""
    return f"{float(f'{figure:.2g}'):,g}"


def _suite(result: Any) -> Rows:
    own, moto = (_rounded(median(result["suite_ms"][system]) / 1000) for system in ("--trinamo", "moto"))
    return {"A suite of 150 unedited tests": (f"{own} s", f"{moto} s, moto")}


def _servers(result: Any) -> Rows:
    """The lead with more connections depends on the processor, so only the performance page shows it."""
    rows, loads = {}, loads_by_operation(result, 1)
    for operation, noun in ("get-flat", "Reads"), ("put-new", "Writes"):
        own, *peers = (loads[operation][server] for server in SERVERS)
        peer = max(peers, key=lambda row: row["rate"])
        cells = _rounded(own["rate"]), f"{_rounded(peer['rate'])}, {_PEERS[peer['system']]}"
        rows[f"{noun} per second, one connection"] = cells
    return rows


def _trading(result: Any) -> Rows:
    curves = trading_curves(result)
    own, peer = (_rounded(curves[system]["highest_rate"]) for system in ("trinamo", "dynoxide"))
    return {"Trades per second with p99 under 5 ms": (own, f"{peer}, Dynoxide")}


README_ROWS: Final[Mapping[str, Callable[[Any], Rows]]] = {
    "unedited": _suite,
    "servers": _servers,
    "trading": _trading,
}
"""By the name of the benchmark."""


def with_rows(page: str, rows: Rows) -> str:
    """Replace the table rows that have these first cells."""
    for label, cells in rows.items():
        page, count = re.subn(rf"(?m)^(\| {re.escape(label)} \|).*", rf"\1 {' | '.join(cells)} |", page)
        if count != 1:
            raise LookupError(f"the README needs one row {label!r}")
    return page
