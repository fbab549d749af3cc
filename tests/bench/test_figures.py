"""`tools/figures/measure`, which writes the tables of the performance page."""

import shlex
import subprocess
from statistics import median

import click
import pytest

from bench.changes import soak_unless_figures_changed
from figures import run
from figures.tables import BENCHMARKS, HEADLINES, Benchmark
from trinamo.selfcheck.bench.cli import bench


def test_each_benchmark_has_one_block_that_shows_its_command():
    blocks = [block for page in run.PAGES for block in run.BLOCK.finditer(page.read_text())]
    assert sorted(block[1] for block in blocks) == sorted([*BENCHMARKS, "headline", "start", "rates"])
    for block in blocks[:-3]:
        assert f"`{BENCHMARKS[block[1]].command}`" in block[0]


def test_the_page_has_no_table_that_the_command_does_not_measure():
    assert "\n|" not in run.BLOCK.sub("", run.PAGES[0].read_text())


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


def test_one_benchmark_rewrites_only_its_table_and_the_readme(tmp_path, monkeypatch):
    before = "".join(page.read_text(encoding="utf-8") for page in run.PAGES)
    page = tmp_path / "pages.md"
    page.write_text(before, encoding="utf-8")
    monkeypatch.setattr(run, "PAGES", [page])
    times = {"--trinamo": [9_000, 12_300, 10_200], "one node": [8_000] * 3, "moto": [30_000, 24_600, 25_000]}
    run.write("unedited", {"suite_ms": times}, "On another machine")
    old, new = (
        {block[1]: block[0] for block in run.BLOCK.finditer(text)}
        for text in (before, page.read_text(encoding="utf-8"))
    )
    assert {name for name in old if old[name] != new[name]} == {"unedited", "headline"}
    assert "| `pytest --trinamo` | 10.2 (9.0–12.3) | 0.41 (0.30–0.50) |" in new["unedited"]
    assert "On another machine" in new["unedited"]
    assert "took 10 seconds with Trinamo, and 25 with moto" in new["headline"]


@pytest.mark.parametrize(
    ("own", "verdict"),
    [
        ((50, 150, 550), "faster, unless it creates more than about 10 tables (interpolated)."),
        ((50, 150, 400), "faster, also if it creates 20 tables."),
        ((101, 150, 400), "slower."),
    ],
)
def test_the_readme_says_from_how_many_tables_moto_is_faster(own, verdict):
    further = {
        system: {count: [time] for count, time in zip(("1", "5", "20"), times, strict=True)}
        for system, times in (("--trinamo", own), ("moto", (100, 200, 450)))
    }
    text = HEADLINES["testing"][1](
        {"one_test_ms": {"--trinamo": 1900, "moto": 1500}, "further_test_ms": further}
    )
    assert text == f"A run of one test takes 0.4 seconds more than with moto. Each further test is {verdict}"


def test_the_readme_claims_no_lead_that_the_table_does_not_show():
    """moto is faster in two of three rounds with 20 tables, although its median is higher."""
    further = {
        "--trinamo": {"5": [100, 100, 100], "20": [325, 307, 286]},
        "moto": {"5": [200, 200, 200], "20": [309, 283, 337]},
    }
    text = HEADLINES["testing"][1](
        {"one_test_ms": {"--trinamo": 1164, "moto": 1186}, "further_test_ms": further}
    )
    assert text.startswith("A run of one test takes about as long as with moto.")
    assert "unless it creates more than about 18 tables" in text


def test_the_readme_quotes_the_rates_of_the_measured_table(tmp_path, monkeypatch):
    reference, readme = (page.read_text(encoding="utf-8") for page in run.PAGES)
    [table] = [block[0] for block in run.BLOCK.finditer(reference) if block[1] == "servers"]
    lines = [line for line in table.splitlines() if ", 16 connections |" in line]
    rows = []
    for operation, line in zip(("get-flat", "put-new"), lines, strict=True):
        load = {"operation": operation, "connections": 16, "lacks_stream": False}
        rates = [int(cell.replace(",", "")) for cell in line.split("|")[2:6]]
        for system, rate in zip(("trinamo", "trinamo --nodes 1", "dynalite", "dynoxide"), rates, strict=True):
            rows.append(load | {"system": system, "rate": rate, "rates": [rate]})
    page = tmp_path / "README.md"
    page.write_text(run.filled(readme, {"rates": "Not measured."}), encoding="utf-8")
    monkeypatch.setattr(run, "PAGES", [page])
    run.write("servers", {"rows": rows}, "On any machine")
    assert page.read_text(encoding="utf-8") == readme


def test_uncommitted_source_is_not_measured(tmp_path):
    subprocess.run(["git", "init", "--quiet", tmp_path], check=True)
    (tmp_path / "requirements.lock").write_text("trio")
    with pytest.raises(click.ClickException, match="uncommitted"):
        run.measured_commit(tmp_path)


@soak_unless_figures_changed
def test_a_result_is_reused_only_under_the_same_conditions(tmp_path):
    benchmark = Benchmark("forwarding --requests 5", str)
    first = run.measure(benchmark, tmp_path, "one commit")
    assert [row["direct_ms"] > 0 for row in first] == [True, True]
    assert run.measure(benchmark, tmp_path, "one commit") == first
    assert run.measure(benchmark, tmp_path, "another commit") != first
