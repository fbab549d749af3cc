"""The search for the highest rate, and how its results are shown."""

from pathlib import Path

import attrs
import pytest
from rich.console import Console

from trinamo.selfcheck.bench import plots, report
from trinamo.selfcheck.bench.benchmarks.latency import Curve
from trinamo.selfcheck.bench.harness.disk import Syncs
from trinamo.selfcheck.bench.harness.rounds import Row
from trinamo.selfcheck.bench.harness.steady_state import Growth

CLOSED = Row("trinamo", "trade", 64, 1000.0, 1.0, 2.0, 0, "", 100.0, 10.0, None)


def search(rate_max: int, beyond: Row = attrs.evolve(CLOSED, p99_ms=9.0)) -> Curve:
    curve = Curve(CLOSED, limit_ms=5)
    for rate in curve.rates():
        curve.points[rate] = attrs.evolve(CLOSED if rate <= rate_max else beyond, rate=rate)
    return curve


@pytest.mark.parametrize("rate_max", [0, 70, 299, 590, 777, 1000])
def test_the_highest_rate_is_found_within_four_percent(rate_max: int) -> None:
    assert rate_max - 40 < search(rate_max).highest_rate <= rate_max


def test_a_rate_with_errors_does_not_count() -> None:
    assert search(300, attrs.evolve(CLOSED, errors=1)).highest_rate == 300


def test_the_report_names_the_highest_rate(capsys: pytest.CaptureFixture[str]) -> None:
    report.show_curves([search(600), search(0)], [], Console(color_system=None))
    shown = capsys.readouterr().out
    assert "p99 is under 5 ms up to 600 requests/s" in shown
    assert "p99 is under 5 ms at no measured rate" in shown


def test_given_rates_replace_the_search_and_each_is_stated_with_its_p99(capsys):
    curve = Curve(CLOSED, limit_ms=5, given_rates=(700, 2300))
    curve.points = {rate: attrs.evolve(CLOSED, p99_ms=rate / 100) for rate in curve.rates()}
    report.show_curves([curve], [], Console(color_system=None))
    stated = [line for line in capsys.readouterr().out.splitlines() if line.startswith("p99 is")]
    assert stated == ["p99 is 7.00 ms at 700 requests/s", "p99 is 23.00 ms at 2,300 requests/s"]


def test_the_report_states_the_growth_and_the_latency_of_the_disk(capsys):
    curve = Curve(
        CLOSED, limit_ms=5, given_rates=(250,), new=CLOSED, growth=Growth(9000, is_stream_full=False)
    )
    curve.points, curve.disk = {250: CLOSED}, {250: Syncs(0.4, 1.5)}
    report.show_curves([curve], [], Console(color_system=None))
    shown = capsys.readouterr().out
    assert "The table first got 9,000 writes, and its stream was not full" in shown
    assert "p99 is 2.00 ms at 250 requests/s, and the disk's own is 1.50 ms" in shown


def test_the_points_of_a_plot_are_in_the_order_of_their_rates() -> None:
    _, p99 = plots.of_curves([search(300)])
    assert p99.lines["trinamo"][:3] == [(100, 2.0), (300, 2.0), (325, 9.0)]


@pytest.mark.soak
def test_plots_are_drawn(tmp_path: Path) -> None:
    pytest.importorskip("matplotlib")
    panels = plots.of_curves([search(300)]) + plots.of_costs("replicas", [(1, CLOSED), (3, CLOSED)])
    plots.draw(panels, tmp_path / "plot.svg")
    assert "p99 ms" in (tmp_path / "plot.svg").read_text()
