"""The results of benchmarks as plots. Only `draw` needs matplotlib, which is optional."""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Final

import attrs

from trinamo.selfcheck.bench.benchmarks.large import SMALL_ITEMS, Comparison
from trinamo.selfcheck.bench.benchmarks.latency import Curve
from trinamo.selfcheck.bench.harness.rounds import Row

COLUMNS: Final = 2
PANEL_INCHES: Final = (5.0, 3.6)


@attrs.define
class Panel:
    """One diagram, with the points of each named line."""

    x_label: str
    y_label: str
    x_scale: str = "linear"
    y_scale: str = "linear"
    limit: float | None = None
    """The height of a dashed line."""
    lines: dict[str, list[tuple[float, float]]] = attrs.Factory(dict)

    def add(self, line: str, x: float, y: float) -> None:
        self.lines.setdefault(line, []).append((x, y))


def of_curves(curves: Sequence[Curve]) -> list[Panel]:
    """Return p50 and p99 against the offered rate, for each operation."""
    panels: list[Panel] = []
    for operation in dict.fromkeys(curve.closed.operation for curve in curves):
        p50 = Panel(f"{operation}: offered requests/s", "p50 ms", y_scale="log")
        p99 = Panel(p50.x_label, "p99 ms", y_scale="log", limit=curves[0].limit_ms)
        for curve in curves:
            for rate, row in sorted(curve.points.items()):
                if row.operation == operation and row.rate:
                    p50.add(row.label, rate, row.p50_ms)
                    p99.add(row.label, rate, row.p99_ms)
        panels += p50, p99
    return panels


def of_costs(counted: str, rows: Iterable[tuple[int, Row]]) -> list[Panel]:
    """Return the rate and the CPU time of each operation against a number, such as that of partitions."""
    rates = Panel(counted, "requests/s", x_scale="log")
    times = Panel(counted, "CPU µs per request", x_scale="log")
    for count, row in rows:
        rates.add(row.operation, count, row.rate)
        if row.server_us is not None:
            times.add(row.operation, count, row.server_us)
    return [rates, times]


def of_sizes(comparisons: Sequence[Comparison]) -> list[Panel]:
    """Return the rate and the CPU time of each operation against the number of items, relative to a small table."""
    rates = Panel("items", f"requests/s ÷ requests/s with {SMALL_ITEMS:,} items", x_scale="log")
    times = Panel("items", f"CPU time ÷ CPU time with {SMALL_ITEMS:,} items", x_scale="log")
    for panel in rates, times:
        panel.lines = {each.operation: [(SMALL_ITEMS, 1.0)] for each in comparisons}
    for each in comparisons:
        rates.add(each.operation, each.items, each.ratio)
        if each.small.server_us:
            times.add(each.operation, each.items, each.large.server_us / each.small.server_us)
    return [rates, times]


def draw(panels: Sequence[Panel], path: Path) -> None:
    """Draw the panels into a file, whose suffix decides the format."""
    from matplotlib.figure import Figure

    rows, (width, height) = len(panels) // COLUMNS, PANEL_INCHES
    figure = Figure(figsize=(COLUMNS * width, rows * height), layout="constrained")
    for number, panel in enumerate(panels, 1):
        axes = figure.add_subplot(rows, COLUMNS, number)
        axes.set(xlabel=panel.x_label, ylabel=panel.y_label, xscale=panel.x_scale, yscale=panel.y_scale)
        for name, points in panel.lines.items():
            axes.plot(*zip(*points, strict=True), marker="o", markersize=4, label=name)
        if panel.limit is not None:
            axes.axhline(panel.limit, color="gray", linestyle="--", linewidth=1)
        if panel.x_scale == "log":
            axes.set_xticks(sorted({x for points in panel.lines.values() for x, _ in points}))
            axes.set_xticks([], minor=True)
        if panel.y_scale == "linear":
            axes.set_ylim(0, axes.get_ylim()[1] * 1.05)
        axes.xaxis.set_major_formatter("{x:,.0f}")
        axes.yaxis.set_major_formatter("{x:,g}")
        axes.grid(alpha=0.3)
        axes.legend(fontsize="small")
    figure.savefig(path)
