"""A meter stays exact and bounded under any load."""

import random
from types import SimpleNamespace

import pytest

from trinamo.model.tables.keys import KeyAttribute, KeySchema, partition_prefix
from trinamo.model.tables.specs import TableAddress
from trinamo.usage import tally
from trinamo.usage.charges import REQUESTS, WRITE_UNITS
from trinamo.usage.hot_keys import KEYS_MAX
from trinamo.usage.meter import EXACT_KEYS, LOGGED_MAX, UNFOLDED_MAX, Meter
from trinamo.usage.report import report_of

TABLE = TableAddress("000000000000", "us-east-1", "tab")
PK = KeyAttribute("pk", "S")


def use(meter, value, now=0.0, table=TABLE, operation="PutItem", attribute=PK):
    meter.tick(now)
    meter.unfolded += 1
    known = SimpleNamespace(
        table_id=(table, attribute), address=table, spec=SimpleNamespace(keys=KeySchema(attribute))
    )
    meter.count_write(known, operation, 1024, partition_prefix(attribute, {attribute.type: value}))
    assert meter.unfolded <= UNFOLDED_MAX + 1


def hottest(meter, **selection):
    keys = report_of(meter.snapshot(**selection), {}, 0.0)["hot_keys"]
    return [(*key["key"]["pk"].values(), key["write_units"]) for key in keys]


def test_a_hot_key_is_found_although_it_comes_after_many_warmer_ones():
    meter = Meter(lambda: 0.0)
    for number in range(6_000):
        use(meter, f"early {number % 1500}", number / 100)
    for number in range(20_000):
        use(meter, "hot" if number % 1000 == 0 else f"late {number}", 60 + number / 100)
        assert len(meter._tally.keys) <= KEYS_MAX
    key, units = hottest(meter)[0]
    assert key == "hot"
    assert 10 <= units <= 20


@pytest.mark.slow
def test_totals_are_exact_while_keys_are_sampled():
    meter, rng = Meter(lambda: 0.0), random.Random(1)
    for number in range(20 * EXACT_KEYS):
        use(meter, "hot" if number % 2 else str(rng.random()))
    snapshot = meter.snapshot()
    assert snapshot.total(WRITE_UNITS) == snapshot.total(REQUESTS) == 20 * EXACT_KEYS
    assert hottest(meter)[0] == ("hot", pytest.approx(10 * EXACT_KEYS, rel=0.05))


@pytest.mark.slow
def test_a_recording_counts_every_key_lists_the_first_requests_and_outlasts_a_reset():
    meter = Meter(lambda: 0.0)
    use(meter, "before")
    meter.begin_recording("r")
    for number in range(2 * EXACT_KEYS + 1):
        use(meter, "ab"[number % 2])
    meter.clear()
    assert hottest(meter, recording="r") == [("a", EXACT_KEYS + 1), ("b", EXACT_KEYS)]
    assert len(meter.snapshot(recording="r").log) == LOGGED_MAX
    assert meter.snapshot(recording="r", account="111111111111").log == []


def test_any_number_of_tables_and_minutes_keeps_the_totals_in_bounded_memory(monkeypatch):
    monkeypatch.setattr(tally, "SUMS_MAX", 100)
    meter = Meter(lambda: 0.0)
    for number in range(500):
        use(meter, "a", 60.0 * number, TABLE._replace(name=f"table{number}"))
    snapshot = meter.snapshot()
    assert snapshot.total(WRITE_UNITS) == 500
    assert max(map(len, (snapshot.counts, snapshot.minutes, snapshot.seconds))) <= 102
    assert max(minute for _, minute, _ in snapshot.minutes) == 499
