"""The times of scheduled actions."""

from datetime import UTC, datetime

import attrs
import pytest

from trinamo.model.requests.errors import ApiError
from trinamo.model.scaling.schedules import last_time, parse_schedule
from trinamo.model.scaling.targets import ScheduledAction


def at(text):
    return datetime.fromisoformat(text).replace(tzinfo=UTC).timestamp()


CREATED, NOW = at("2028-01-01T00:00:30"), at("2028-07-05T12:34:56")  # a Wednesday


def action(schedule, timezone=None):
    return ScheduledAction("name", CREATED, schedule, timezone, None, None, 1, None, CREATED)


@pytest.mark.parametrize(
    ("schedule", "timezone", "last"),
    [
        ("at(2028-03-01T08:00:00)", None, "2028-03-01T08:00"),
        ("at(2028-07-05T14:00:00)", "Europe/Berlin", "2028-07-05T12:00"),
        ("rate(1 hour)", None, "2028-07-05T12:00:30"),
        ("cron(5/15 * * * ? *)", None, "2028-07-05T12:20"),
        ("cron(0 8,13 ? * FRI-MON *)", None, "2028-07-03T13:00"),
        ("cron(0 8 ? * 1)", None, "2028-07-02T08:00"),
        ("cron(0 8 ? jan wed *)", "America/New_York", "2028-01-26T13:00"),
        ("cron(59 23 29 2 ? 2028)", None, "2028-02-29T23:59"),
    ],
)
def test_the_last_time_of_a_schedule_is_found_once(schedule, timezone, last):
    scheduled = action(schedule, timezone)
    assert last_time(scheduled, CREATED, NOW) == last_time(scheduled, at(last) - 1, at(last)) == at(last)
    assert last_time(scheduled, at(last), NOW) is None


def test_an_action_has_no_time_outside_its_start_and_end():
    daily = action("cron(0 8 * * ? *)")
    assert last_time(attrs.evolve(daily, end_at=at("2028-02-01")), CREATED, NOW) == at("2028-01-31T08:00")
    assert last_time(attrs.evolve(daily, start_at=at("2028-07-05T09:00")), CREATED, NOW) is None


@pytest.mark.parametrize(
    "schedule",
    [
        "",
        "rate(0 days)",
        "at(2028-02-30T00:00:00)",
        "cron(60 * * * ? *)",
        "cron(*/0 * * * ? *)",
        "cron(* *)",
        "cron(0 0 L * ? *)",
    ],
)
def test_other_schedules_are_refused(schedule):
    with pytest.raises(ApiError):
        parse_schedule(schedule, None)
