"""The rows of the README's table of speed. Each repeats a figure of the performance page."""

import re
from collections.abc import Callable, Mapping, Sequence
from statistics import median
from typing import Any, Final

from figures.tables import DURABLE, SERVERS, loads_by_operation, trading_curves

Rows = Mapping[str, Sequence[str]]
"""The cells for Trinamo and for the fastest peer, by the text of the row's first cell."""

_PEERS: Final = {"dynalite": "dynalite", "dynoxide": "Dynoxide"}


def _rate(rate: float) -> str:
    """More than two digits would claim a precision that the measurement lacks."""
    return f"{float(f'{rate:.2g}'):,.0f}"


def _suite(result: Any) -> Rows:
    own, moto = (median(result["suite_ms"][system]) / 1000 for system in ("--trinamo", "moto"))
    return {"A suite of 150 unedited tests": (f"{own:.0f} s", f"{moto:.0f} s, moto")}


def _one_test(result: Any) -> Rows:
    own, moto = (result["one_test_ms"][system] / 1000 for system in ("--trinamo", "moto"))
    return {"A run of one test": (f"{own:.1f} s", f"{moto:.1f} s, moto")}


def _servers(result: Any) -> Rows:
    rows = {}
    for connections, label in (16, "16 connections"), (1, "one connection"):
        loads = loads_by_operation(result, connections)
        for operation, noun in ("get-flat", "Reads"), ("put-new", "Writes"):
            own, *peers = (loads[operation][server] for server in SERVERS)
            peer = max(peers, key=lambda row: row["rate"])
            cells = _rate(own["rate"]), f"{_rate(peer['rate'])}, {_PEERS[peer['system']]}"
            rows[f"{noun} per second, {label}"] = cells
    return rows


def _trading(result: Any) -> Rows:
    curves = trading_curves(result)
    own, peer = (_rate(curves[system]["highest_rate"]) for system in ("trinamo", "dynoxide"))
    on_disk_ms = curves[DURABLE]["points"]["1000"]["p99_ms"]
    return {
        "Trades per second with p99 under 5 ms": (own, f"{peer}, Dynoxide"),
        "p99 of 1,000 trades per second, with `--data`": (f"{_rate(on_disk_ms)} ms", "not measured"),
    }


def _chaos(result: Any) -> Rows:
    ratio = result["with_chaos"]["tests_s"] / result["plain"]["tests_s"]
    return {"A small suite under chaos": (f"{ratio:.0f} times as long", "n/a")}


README_ROWS: Final[Mapping[str, Callable[[Any], Rows]]] = {
    "unedited": _suite,
    "testing": _one_test,
    "servers": _servers,
    "trading": _trading,
    "chaos": _chaos,
}
"""By the name of the benchmark."""


def with_rows(page: str, rows: Rows) -> str:
    """Replace the table rows that have these first cells."""
    for label, cells in rows.items():
        page, count = re.subn(rf"(?m)^(\| {re.escape(label)} \|).*", rf"\1 {' | '.join(cells)} |", page)
        if count != 1:
            raise LookupError(f"the README needs one row {label!r}")
    return page
