"""The printed report."""

import io
import json

import attrs
from rich.console import Console

from trinamo.selfcheck.bench import report
from trinamo.selfcheck.bench.harness.lifecycle import Lifecycle
from trinamo.selfcheck.bench.harness.rounds import Row
from trinamo.selfcheck.bench.report import Report

ROW = Row("trinamo", "put-indexed", 64, 15432.1, 1.234, 5.678, 0, "", 61.2, 24.1, 1.204)
LIFECYCLE = Lifecycle(0.412, 0.498, 30, 1.25)


def shown(report_: Report, width: int = 80) -> str:
    text = io.StringIO()
    report.show(report_, Console(file=text, width=width))
    return text.getvalue()


def test_the_table_fits_into_80_columns() -> None:
    slow = Row("trinamo@before", "transact-get", 64, 85.0, 188.12, 1367.98, 0, "", 25833.0, 24.1, 11.69)
    text = shown(Report([ROW, slow], LIFECYCLE, []))
    assert "…" not in text
    for cell in ("put-indexed × 64", "15,432*", "1.23", "5.68", "CPU µs", "61", "trinamo ÷", "1.20"):
        assert cell in text


def test_the_flags_of_a_server_are_wrapped() -> None:
    variant = attrs.evolve(ROW, system="trinamo --data {tmp} --durability fsync")
    assert "…" not in shown(Report([variant], None, []))


def test_marks_are_explained_if_there_are_any() -> None:
    assert "the load generator took much" in shown(Report([ROW], None, []))
    free = attrs.evolve(ROW, generator_us=9.0)
    assert "the load generator took much" not in shown(Report([free], None, []))


def test_errors_and_missing_peers_are_listed() -> None:
    faulty = Row("dynalite", "get", 1, 10.0, 1.0, 2.0, 7, "HTTP/1.1 500: {oops [x]}", None, 0.0, None)
    text = shown(Report([faulty], None, ["dynoxide is not installed"]), width=200)
    assert "dynalite, get × 1: first of 7 errors: HTTP/1.1 500: {oops [x]}" in text
    assert "dynoxide is not installed" in text


def test_starts_and_an_idle_cluster_are_shown() -> None:
    text = shown(Report([], LIFECYCLE, []))
    assert "0.412 s" in text
    assert "0.498 s" in text
    assert "1.2 % of a core" in text
    assert "unknown" in shown(Report([], Lifecycle(0.4, 0.5, 30, None), []))


def test_json_has_all_results() -> None:
    found = json.loads(report.as_json(Report([ROW], LIFECYCLE, [])))
    assert found["rows"][0]["server_us"] == 61.2
    assert found["lifecycle"]["idle_percent"] == 1.25


def test_sizes_are_compared_within_each_system() -> None:
    def row(system: str, operation: str, p50_ms: float) -> Row:
        return Row(system, operation, 1, 5000.0, p50_ms, 2.0, 0, "", 100.0, 10.0, 1.0)

    rows = [
        row("trinamo", "query of 1,000", 0.2),
        row("dynalite", "query of 1,000", 0.4),
        row("trinamo", "query of 100,000", 0.3),
        row("dynalite", "query of 100,000", 4.0),
    ]
    size_rows = report.size_rows(Report(rows, None, []), (1000, 100_000))
    assert [(each.items, round(each.growth, 3)) for each in size_rows] == [
        (1000, 1.0),
        (1000, 1.0),
        (100_000, 1.5),
        (100_000, 10.0),
    ]
    text = io.StringIO()
    report.show_size_rows(size_rows, ["dynoxide is not installed"], Console(file=text, width=80))
    for cell in ("100,000", "p50 ÷ 1,000", "1.50", "10.00", "dynoxide is not installed"):
        assert cell in text.getvalue()
    found = json.loads(report.size_rows_as_json(size_rows, ["dynoxide is not installed"]))
    assert [each["growth"] for each in found["rows"]] == [each.growth for each in size_rows]
    assert found["rows"][3]["p50_ms"] == 4.0
