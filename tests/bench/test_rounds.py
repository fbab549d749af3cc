"""Medians, marks, and the order of measurements."""

import os
import subprocess
import sys
import time

import pytest

from bench.scripted_server import GOOD, send, server
from trinamo.selfcheck.bench.harness import rounds, systems
from trinamo.selfcheck.bench.harness.generator import Sample
from trinamo.selfcheck.bench.harness.lifecycle import processor_seconds
from trinamo.selfcheck.bench.harness.rounds import Measurement, Plan, Row, Workload
from trinamo.selfcheck.bench.harness.systems import TRINAMO, System


def taken(rate: int, errors: int = 0, error: str = "", server_us: float = 100, us: float = 10) -> Measurement:
    sample = Sample(rate, 1.0, rate / 10, rate / 5, errors, error, generator_seconds=0.5)
    return Measurement(sample, server_us, us)


def one_load(**measurements: list[Measurement]) -> dict[str, Row]:
    found = rounds.rows({("put", 16, name): many for name, many in measurements.items()})
    return {row.system: row for row in found}


def test_results_are_medians_and_errors_are_summed() -> None:
    many = [taken(100, 1, "first", server_us=50), taken(900, 2, "second", server_us=70), taken(300)]
    row = one_load(trinamo=many)[TRINAMO]
    assert (row.rate, row.p50_ms, row.p99_ms, row.server_us) == (300, 30, 60, 70)
    assert (row.errors, row.first_error) == (3, "first")


def test_a_row_is_marked_if_the_generator_took_much_of_the_cpu_time() -> None:
    found = one_load(trinamo=[taken(800, us=31)], dynalite=[taken(800, us=29)])
    assert {name: row.generator_bound for name, row in found.items()} == {TRINAMO: True, "dynalite": False}


def test_systems_are_compared_with_the_first_under_the_same_load() -> None:
    found = one_load(trinamo=[taken(600)], dynalite=[taken(400)], dynoxide=[taken(0)])
    assert {name: row.ratio for name, row in found.items()} == {
        TRINAMO: 1.0,
        "dynalite": 1.5,
        "dynoxide": None,
    }


@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_systems_are_measured_in_turn() -> None:
    turns: list[str] = []
    with server(send(GOOD)) as port:
        systems_ = [System(name, "127.0.0.1", port, os.getpid()) for name in ("first", "second")]
        found = rounds.measure(systems_, Plan((Workload("put"),), (1,), 0.05, 2), turns.append)
    assert [turn.split()[-1] for turn in turns] == ["first", "second", "first", "second"]
    assert [row.system for row in found] == ["first", "second"]
    assert all(row.rate > 0 and row.server_us is not None for row in found)


@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_an_operation_that_a_server_refuses_has_no_rate_but_its_error() -> None:
    with server(send(b"HTTP/1.1 400 Bad Request\r\nContent-Length: 7\r\n\r\nunknown")) as port:
        measurement = rounds.take(System("old", "127.0.0.1", port, None), Workload("transact"), 2, 0.05)
    assert measurement.sample.rate == 0
    assert "unknown" in measurement.sample.first_error


def test_the_items_of_a_workload_are_put_first() -> None:
    assert Workload("get").preload == Workload("update").preload == Workload("put")
    assert Workload("query", 100, 100).preload == Workload("append", 100, 100)
    assert (Workload("query").name, Workload("query", 1000, 1000).name) == ("query", "query of 1,000")


def test_a_server_that_does_not_answer_is_an_error() -> None:
    gone = System("gone", "127.0.0.1", systems.free_port(), None)
    with pytest.raises(systems.BenchmarkFailed, match=r"gone: .*refuses connections"):
        rounds.fill(gone, Workload("put"))


def test_a_server_is_stopped_at_the_end_of_its_block() -> None:
    with systems.running([sys.executable, "-c", "input()"]) as process:
        os.kill(process.pid, 0)
    with pytest.raises(ProcessLookupError):
        os.kill(process.pid, 0)


def test_a_server_that_does_not_start_is_an_error() -> None:
    with (
        systems.running([sys.executable, "-c", "pass"]) as process,
        pytest.raises(systems.BenchmarkFailed, match="-c pass ended before it was ready"),
    ):
        systems.first_line(process)


@pytest.mark.slow
def test_the_cpu_time_of_children_counts() -> None:
    busy = "import time; end = time.process_time() + 0.15\nwhile time.process_time() < end: pass\nprint(flush=True); input()"
    parent = f"import subprocess, sys; subprocess.run([sys.executable, '-c', {busy!r}])"
    with subprocess.Popen(
        [sys.executable, "-c", parent], stdin=subprocess.PIPE, stdout=subprocess.PIPE
    ) as process:
        assert process.stdout is not None
        process.stdout.readline()
        seconds = processor_seconds(process.pid)
        process.communicate(b"\n")
    assert seconds is not None
    assert seconds >= 0.1


def test_cpu_time_is_measured() -> None:
    before = processor_seconds(os.getpid())
    assert before is not None
    end = time.process_time() + 0.05
    while time.process_time() < end:
        sum(range(1000))
    after = processor_seconds(os.getpid())
    assert after is not None
    assert after - before >= 0.03
    assert processor_seconds(2**22 + 1) is None


@pytest.mark.parametrize("url", ["http://127.0.0.1:8000", "127.0.0.1:8000", "http://127.0.0.1:8000/"])
def test_an_address_is_read_from_its_url(url: str) -> None:
    assert systems.address_of(url) == ("127.0.0.1", 8000)


def test_a_url_without_a_port_is_an_error() -> None:
    with pytest.raises(systems.BenchmarkFailed):
        systems.address_of("http://localhost")


@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_a_server_without_streams_is_marked_and_has_no_ratio() -> None:
    with server(send(GOOD)) as port:
        measurement = rounds.take(System("old", "127.0.0.1", port, None), Workload("trade", 1), 1, 0.01)
    row = one_load(trinamo=[taken(600)], old=[measurement])["old"]
    assert (row.label, row.ratio) == ("old (no stream)", None)
