"""Chaos reaches the same verdicts whether the clock stands still or jumps a second between calls."""

import pytest

from testing.chaos.chaos_runs import run
from testing.fresh_project import write

pytestmark = pytest.mark.slow

APP = """
import boto3, clock, time
from contextlib import suppress
from datetime import UTC, datetime

rows = boto3.resource("dynamodb", "us-east-1").Table("rows")
Refused = rows.meta.client.exceptions.ConditionalCheckFailedException

def load(key, consistent=False):
    return rows.get_item(Key={"id": key}, ConsistentRead=consistent).get("Item")

def fill(key):
    if item := load(key):
        return item
    item = {"id": key, "rate": "1.08", "ends": clock.now() + 600}
    rows.put_item(Item=item)
    return item

def fill_with_a_nested_text(key):
    if not load(key):
        rows.put_item(Item={"id": key, "meta": {"at": datetime.fromtimestamp(clock.now(), UTC).isoformat()}})

def fill_at(key, now):
    if not load(key):
        rows.put_item(Item={"id": key, "ends": (now + 600) * 1000})
    return "1.08"

def fill_much_later(key, now):
    if not load(key):
        rows.put_item(Item={"id": key, "ends": now + 600})
    return "1.08"

def upsert(key, now):
    old = load(key, True) or {}
    rows.put_item(Item={"id": key, "created": old.get("created", now), "updated": now})

def slide(key, now):
    if load(key, True).get("seen", 0) < now:
        rows.update_item(Key={"id": key}, UpdateExpression="SET seen = :now", ExpressionAttributeValues={":now": now})

def keep_the_newest(key, at, degrees):
    old, new = load(key, True), {"id": key, "at": at, "degrees": degrees}
    rows.put_item(Item=old if old and old["at"] >= at else new)

def record(key, at):
    if (load(key) or {"at": 0})["at"] < at:
        rows.put_item(Item={"id": key, "at": at})

def revoke(key):
    rows.put_item(Item={"id": key, "revoked": True, "ends": clock.now()})

def renew(key):
    if not load(key)["revoked"]:
        values = {":ends": clock.now() + 60}
        rows.update_item(Key={"id": key}, UpdateExpression="SET ends = :ends", ExpressionAttributeValues=values)

def extend(key):
    rows.update_item(Key={"id": key}, UpdateExpression="ADD ends :more", ExpressionAttributeValues={":more": 5})

def reap(key, now):
    if load(key, True)["ends"] < now:
        rows.update_item(Key={"id": key}, UpdateExpression="SET alive = :no", ExpressionAttributeValues={":no": False})

def prolong(key, ends):
    with suppress(Refused):
        rows.update_item(
            Key={"id": key}, UpdateExpression="SET ends = :ends", ConditionExpression="alive = :yes",
            ExpressionAttributeValues={":ends": ends, ":yes": True},
        )

def beat(key, now):
    while True:
        old = load(key, True)["seq"]
        with suppress(Refused):
            rows.put_item(
                Item={"id": key, "seen": now, "seq": old + 1}, ConditionExpression="seq = :old",
                ExpressionAttributeValues={":old": old},
            )
            return

def beat_at(key, moment):
    beat(key, moment.isoformat())

def beat_in_ms(key, now):
    beat(key, int(now * 1000))

def beat_of(device):
    beat(device.key, device.seen)

def seconds():
    return int(time.time())

def beat_now(key):
    beat(key, seconds())

def beat_and_log(key, now):
    beat(key, now)
    rows.put_item(Item={"id": "gateway", "seen": seconds()})

def beat_by_the_clock(key):
    beat(key, clock.now())

def count_visit(key):
    beat(key, seconds())

def count_bytes(key):
    rows.put_item(Item={"id": key, "used": load(key, True)["used"] + 1})
"""
CLOCK = """
import itertools, os

readings = itertools.count(1_800_000_000, int(os.environ["STEP"]))

def now():
    return next(readings)
"""
TESTS = """
import app, clock, pytest, time
from datetime import datetime
from types import SimpleNamespace
from tables import table

pytestmark = pytest.mark.dynamodb(tables=[table("rows")])

def test_fill():
    app.fill("a")
    app.fill("a")

def test_fill_with_a_nested_text():
    app.fill_with_a_nested_text("b")
    app.fill_with_a_nested_text("b")

def test_fill_at():
    app.fill_at("c", clock.now())
    app.fill_at("c", clock.now())

def test_fill_much_later():
    app.fill_much_later("d", 1_800_000_000)
    app.fill_much_later("d", 1_800_000_300)

def test_upsert():
    app.upsert("e", "2030-01-03T10:00:00Z")

def test_upsert_twice():
    app.upsert("l", clock.now())
    app.upsert("l", clock.now())

def test_slide():
    app.rows.put_item(Item={"id": "f"})
    app.slide("f", clock.now())

def test_keep_the_newest():
    app.keep_the_newest("g", clock.now(), 21)

def test_record():
    app.record("h", 1_800_000_001)
    app.record("h", 1_800_000_000)

def test_renew():
    app.rows.put_item(Item={"id": "i", "revoked": False})
    app.revoke("i")
    app.renew("i")

def test_extend():
    app.rows.put_item(Item={"id": "j", "ends": clock.now()})
    app.extend("j")

def test_reap():
    app.rows.put_item(Item={"id": "m", "alive": True, "ends": 1_800_000_000})
    app.prolong("m", 1_800_009_000)
    app.reap("m", 1_800_000_100)

def test_beat():
    app.rows.put_item(Item={"id": "n", "seen": 1_800_000_000, "seq": 4})
    app.beat("n", 1_800_000_005)

def test_beat_at():
    app.rows.put_item(Item={"id": "p", "seen": "2030-01-03T10:00:00+00:00", "seq": 4})
    app.beat_at("p", datetime.fromisoformat("2030-01-03T10:00:05Z"))

def test_beat_in_ms():
    app.rows.put_item(Item={"id": "q", "seen": 1_800_000_000_000, "seq": 4})
    app.beat_in_ms("q", 1_800_000_005.5)

def test_beat_of():
    app.rows.put_item(Item={"id": "r", "seen": 1_800_000_000, "seq": 4})
    app.beat_of(SimpleNamespace(key="r", seen=1_800_000_005))

def test_beat_and_log():
    app.rows.put_item(Item={"id": "t", "seen": 1_800_000_000, "seq": 4})
    app.beat_and_log("t", 1_800_000_005)

def test_beat_with_a_patched_clock(monkeypatch):
    app.rows.put_item(Item={"id": "s", "seen": 1_800_000_000, "seq": 4})
    monkeypatch.setattr(clock, "now", lambda: 1_800_000_005)
    app.beat_by_the_clock("s")

def test_count_visit():
    app.rows.put_item(Item={"id": "o", "seen": int(time.time()) - 1, "seq": 4})
    app.count_visit("o")

def test_count_bytes():
    app.rows.put_item(Item={"id": "k", "used": 1_800_000_000})
    app.count_bytes("k")
"""
STEPPED_TESTS = """
import app, freezegun, pytest, time, time_machine
from tables import table
from unittest import mock

pytestmark = pytest.mark.dynamodb(tables=[table("rows")])

def test_beat():
    app.rows.put_item(Item={{"id": "a", "seen": 1_800_000_000, "seq": 4}})
    with {clock}:
        app.beat_now("a")
"""


@pytest.mark.soak_cases("0")
@pytest.mark.parametrize("step", ["0", "1"])
def test_a_shifted_time_is_no_bug_but_an_older_event_and_a_longer_lease_are(tmp_path, step):
    write(tmp_path, {"app.py": APP, "clock.py": CLOCK, "test_app.py": TESTS})
    stale = run(tmp_path, "--dynamodb-chaos-only=stale_reads,lost_answer", STEP=step)
    bugs = dict.fromkeys(["test_record", "test_renew", "test_extend"], True)
    # A heartbeat and a count of visits send the same requests.
    beats = [name for name in stale.tests if name.startswith("test_beat")]
    assert levels(stale) == bugs | dict.fromkeys([*beats, "test_count_visit"], False), stale.output
    [renewal] = stale.of("test_renew")
    assert "a write that its check should have prevented" in renewal.text
    races = run(tmp_path, "--dynamodb-chaos-only=race", "-k", "upsert or slide or newest or bytes", STEP=step)
    # The second upsert writes `created` back, which is advice for another reason.
    assert levels(races) == {
        "test_upsert": False,
        "test_upsert_twice": False,
        "test_slide": False,
        "test_keep_the_newest": True,
        "test_count_bytes": True,
    }


@pytest.mark.parametrize(
    "clock",
    [
        'freezegun.freeze_time("2027-01-15T08:00:01Z")',
        "time_machine.travel(1_800_000_005, tick=False)",
        'mock.patch("time.time", return_value=1_800_000_005)',
        "time_machine.travel(1_800_000_002)",
        'mock.patch("time.time", lambda real=time.time, began=time.time(): 1_800_000_002 + real() - began)',
    ],
)
def test_a_heartbeat_may_retry_after_the_test_has_stepped_the_clock(tmp_path, clock):
    write(tmp_path, {"app.py": APP, "clock.py": CLOCK, "test_app.py": STEPPED_TESTS.format(clock=clock)})
    result = run(tmp_path, "--dynamodb-chaos-only=lost_answer", STEP="0")
    assert levels(result) == {"test_beat": False}, result.output
    assert not result.failed


def test_ending_a_lease_that_was_just_prolonged_is_a_race(tmp_path):
    write(tmp_path, {"app.py": APP, "clock.py": CLOCK, "test_app.py": TESTS})
    result = run(tmp_path, "--dynamodb-chaos-only=race", "-k", "test_reap", STEP="0")
    assert levels(result) == {"test_reap": True}, result.output


def levels(result):
    return {test: each.confirmed for each in result.findings for test in each.tests}
