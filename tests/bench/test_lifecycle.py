"""Measurements of the real server: starts, an idle cluster, and every operation."""

import re

import pytest

from bench.test_report import shown
from trinamo.selfcheck.bench.harness import lifecycle, payload, rounds, systems
from trinamo.selfcheck.bench.harness.rounds import Plan, Workload
from trinamo.selfcheck.bench.report import Report


@pytest.mark.slow
def test_a_start_is_measured() -> None:
    ready, first_put = lifecycle.start()
    assert 0 < ready < first_put


@pytest.mark.soak
@pytest.mark.slow
@pytest.mark.usefixtures("without_wrk")
def test_every_operation_is_measured_without_errors(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rounds, "FIRST_WARMUP", rounds.WARMUP)
    with systems.trinamo() as system:
        workloads = tuple(Workload(operation, items=4 * payload.ORDERS) for operation in payload.OPERATIONS)
        plan = Plan(workloads, (4,), seconds=0.2, rounds=1)
        rounds.prepare(system, plan, lambda _: None)
        rows = rounds.measure([system], plan, lambda _: None)
    assert [row.operation for row in rows] == list(payload.OPERATIONS)
    assert [(row.errors, row.first_error) for row in rows] == [(0, "")] * len(rows)
    assert all(row.rate > 0 and row.server_us is not None for row in rows)


@pytest.mark.slow
def test_an_idle_cluster_is_measured(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lifecycle, "IDLE_SECONDS", 0.2)
    percent = lifecycle.idle_percent(30)
    assert percent is not None
    assert percent >= 0


@pytest.mark.slow
def test_idle_tables_are_measured_beside_an_empty_server(monkeypatch):
    monkeypatch.setattr(lifecycle, "HIBERNATE_SECONDS", 0)
    monkeypatch.setattr(lifecycle, "IDLE_TABLES_SECONDS", 0.2)
    text = shown(Report([], lifecycle.Lifecycle(0.4, 0.5, 30, None, lifecycle.idle_tables(2)), []))
    assert re.findall(r"idle, (no|2) tables.* [\d.]+ % of a core", text) == ["no", "2"]
