"""`tools/figures/measure`, which writes the tables of the performance page."""

import shlex
import shutil
import subprocess
from pathlib import Path
from statistics import median

import click
import pytest

from figures import run
from figures.readme import README_ROWS, with_rows
from figures.tables import BENCHMARKS, DURABLE, PORTABLE, Benchmark
from trinamo.selfcheck.bench.cli import bench


def test_each_benchmark_has_one_block_that_shows_its_command():
    blocks = list(run.BLOCK.finditer(run.PAGE.read_text()))
    assert sorted(block[1] for block in blocks) == sorted(BENCHMARKS)
    for block in blocks:
        assert f"`{BENCHMARKS[block[1]].command}`" in block[0]


def test_the_page_has_no_table_that_the_command_does_not_measure():
    assert "\n|" not in run.BLOCK.sub("", run.PAGE.read_text())


@pytest.mark.parametrize("name", BENCHMARKS)
def test_the_command_line_accepts_each_benchmark(name, monkeypatch):
    monkeypatch.chdir(run.ROOT)
    command, *arguments = shlex.split(BENCHMARKS[name].arguments)
    assert bench.commands[command].make_context(command, [*arguments, "--json"]).params["as_json"]


def test_only_the_text_between_markers_is_replaced():
    page = "a\n<!-- figures: x -->\n\n{}\n\n<!-- end of figures -->\nb\n" * 2
    assert run.filled(page.format("old", "older"), {"x": r"\1"}) == page.format(r"\1", r"\1")


def test_failed_requests_and_missing_peers_are_problems():
    result = {
        "rows": [{"points": {"1": {"errors": 0}, "2": {"errors": 3, "first_error": "HTTP 500"}}}],
        "skipped": ["moto is not installed: skipped", "dynalite has no streams"],
    }
    assert list(run.problems(result)) == ["moto is not installed: skipped", "3 requests failed: HTTP 500"]


def test_only_a_peer_may_lack_an_operation():
    row = {"errors": 3, "first_error": "UnknownOperationException"}
    assert not list(run.problems(row | {"system": "dynalite"}))
    assert list(run.problems(row | {"system": "trinamo"}))


def test_the_ratio_is_to_the_faster_peer_that_does_the_same_work():
    rows = [
        {"operation": operation, "system": system, "rate": rate, "connections": 16}
        | {"lacks_stream": (operation, system) == ("put-indexed", "dynalite")}
        for operation in ("put", "put-indexed")
        for system, rate in (("trinamo", 1200.0), ("dynalite", 2400.0), ("dynoxide", 300.0))
    ]
    assert BENCHMARKS["operations"].render({"rows": rows}).splitlines()[2:4] == [
        "| PutItem | 1,200 | 2,400 | 300 | 0.50 |",
        "| PutItem with a GSI and a stream | 1,200 | n/a | 300 | 4.00 |",
    ]


def test_three_nodes_and_one_are_compared_with_the_faster_peer_in_each_round():
    rounds = {
        "trinamo": [100.0, 300.0, 200.0],
        "trinamo --nodes 1": [200.0, 500.0, 400.0],
        "dynalite": [900.0, 100.0, 100.0],
        "dynoxide": [400.0, 500.0, 400.0],
    }
    load = {"operation": "put-new", "connections": 1, "lacks_stream": False}
    rows = [load | {"system": name, "rate": median(rates), "rates": rates} for name, rates in rounds.items()]
    assert BENCHMARKS["servers"].render({"rows": rows}).splitlines()[2:] == [
        "| PutItem of a new item, one connection | 200 | 400 | 100 | 400 | 0.50 (0.25–0.60) | 1.00 (0.50–1.00) |"
    ]


def test_further_tests_are_compared_with_moto_in_each_round():
    result = {
        "one_test_ms": {"--trinamo": 3000.0, "moto": 2000.0},
        "further_test_ms": {
            "--trinamo": {"1": [50.0, 60.0, 90.0], "20": [600.0, 600.0, 600.0]},
            "moto": {"1": [200.0, 200.0, 100.0], "20": [500.0, 400.0, 600.0]},
        },
        "calls": {"trinamo": {"GetItem": 3.0}, "moto": {"GetItem": 4.0}},
        "dev": {"trinamo": {"ready_ms": 900.0}},
    }
    assert BENCHMARKS["testing"].render(result).splitlines()[2:6] == [
        "| pytest with one unedited test | 3,000 | 2,000 | 1.50 |",
        "| Each further test with one table | 60.0 | 200 | 0.30 (0.25–0.90) |",
        "| Each further test with 20 tables | 600 | 500 | 1.20 (1.00–1.50) |",
        "| GetItem | 3.00 | 4.00 | 0.75 |",
    ]


def test_the_share_of_the_limit_has_its_range():
    row = {"connections": 16, "trinamo": {"rate": 2e3}, "bare": {"rate": 8e3}, "shares": [0.3, 0.2, 0.25]}
    assert BENCHMARKS["limit"].render({"rows": [row]}).splitlines()[2:] == [
        "| 16 connections | 2,000 | 8,000 | 25 % (20–30) |"
    ]


def test_the_trading_case_shows_the_latencies_at_the_highest_rate_and_those_of_the_disk():
    points = {"2000": {"p50_ms": 0.5, "p99_ms": 4.0}, "3000": {"p50_ms": 0.9, "p99_ms": 12.0}}
    rows = [
        {
            "highest_rate": rate,
            "points": points,
            "closed": {"system": system, "rate": 7000.0},
            "new": {"rate": 8000.0},
            "growth": {"writes": writes},
            "disk": {each: {"p50_ms": 0.25, "p99_ms": 1.0} for each in points},
        }
        for system, rate, writes in (
            ("trinamo", 2000, 9),
            (PORTABLE, 3000, 9),
            (DURABLE, 0, 9),
            ("dynoxide", 0, 0),
        )
    ]
    lines = BENCHMARKS["trading"].render({"rows": rows}).splitlines()
    assert lines[2:5] + lines[8:] == [
        "| Trinamo, RocksDB | 2,000 | 0.50 | 4.00 | 7,000 | 8,000 |",
        "| Trinamo, portable engine | 3,000 | 0.90 | 12.0 | 7,000 | 8,000 |",
        "| Dynoxide | 0 | n/a | n/a | n/a | 8,000 |",
        "| 2,000 | 0.50 | 4.00 | 0.25 | 1.00 |",
        "| 3,000 | 0.90 | 12.0 | 0.25 | 1.00 |",
        "",
        "Its closed loop has 7,000, and 8,000 on a new table.",
    ]


def test_one_benchmark_rewrites_only_its_table_and_its_row_of_the_readme(tmp_path, monkeypatch):
    page, readme = run.PAGE.read_text(encoding="utf-8"), run.README.read_text(encoding="utf-8")
    for name in "PAGE", "README":
        monkeypatch.setattr(run, name, Path(shutil.copy(getattr(run, name), tmp_path)))
    times = {"--trinamo": [9_000, 12_300, 10_200], "one node": [8_000] * 3, "moto": [30_000, 24_600, 25_000]}
    run.write("unedited", {"suite_ms": times}, "On another machine")
    old, new = (
        {block[1]: run.TABLE_CONDITIONS.sub("", block[0]) for block in run.BLOCK.finditer(text)}
        for text in (page, run.PAGE.read_text(encoding="utf-8"))
    )
    assert {name for name in old if old[name] != new[name]} == {"unedited"}
    assert "| `pytest --trinamo` | 10.2 (9.0–12.3) | 0.41 (0.30–0.50) |" in new["unedited"]
    assert "On another machine" in run.PAGE.read_text(encoding="utf-8")
    changed = set(run.README.read_text(encoding="utf-8").splitlines()) - set(readme.splitlines())
    assert changed == {"| A suite of 150 unedited tests | 10 s | 25 s, moto |"}


def test_a_row_that_the_readme_lacks_is_reported():
    with pytest.raises(LookupError, match="Reads"):
        with_rows("| Writes | 1 | 2 |", {"Reads": ("3", "4")})


def measured_rows(name):
    """Return the cells of a table of the performance page, by the first cell of their row."""
    [table] = [
        block[0] for block in run.BLOCK.finditer(run.PAGE.read_text(encoding="utf-8")) if block[1] == name
    ]
    rows = [line.strip("| ").split(" | ") for line in table.splitlines() if line.startswith("| ")]
    return {label: [cell.replace(",", "") for cell in cells] for label, *cells in rows[1:]}


def check_readme_has(name, result):
    readme = run.README.read_text(encoding="utf-8")
    assert with_rows(readme, README_ROWS[name](result)) == readme


def test_the_readme_quotes_the_rates_of_the_measured_table():
    systems = "trinamo", "trinamo --nodes 1", "dynalite", "dynoxide"
    rows = [
        {
            "operation": "get-flat" if label.startswith("GetItem") else "put-new",
            "connections": 16 if "16" in label else 1,
            "lacks_stream": False,
            "system": system,
            "rate": int(rate),
        }
        for label, cells in measured_rows("servers").items()
        for system, rate in zip(systems, cells, strict=False)
    ]
    check_readme_has("servers", {"rows": rows})


def test_the_readme_quotes_the_measured_trades_and_says_whether_they_reach_the_target():
    rows = measured_rows("trading")
    rate = int(rows["Trinamo, RocksDB"][0])
    curves = [
        {"closed": {"system": "trinamo"}, "highest_rate": rate},
        {"closed": {"system": "dynoxide"}, "highest_rate": int(rows["Dynoxide"][0])},
    ]
    check_readme_has("trading", {"rows": curves})
    assert ("misses that target" in run.README.read_text(encoding="utf-8")) == (rate < 15_000)


def test_uncommitted_source_is_not_measured(tmp_path):
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    (tmp_path / "requirements.lock").write_text("trio")
    with pytest.raises(click.ClickException, match="uncommitted"):
        run.measured_commit(tmp_path)


@pytest.mark.soak
def test_a_result_is_reused_only_under_the_same_conditions(tmp_path):
    benchmark = Benchmark("forwarding --requests 5", str)
    first = run.measure(benchmark, tmp_path, "one commit")
    assert [row["direct_ms"] > 0 for row in first] == [True, True]
    assert run.measure(benchmark, tmp_path, "one commit") == first
    assert run.measure(benchmark, tmp_path, "another commit") != first
