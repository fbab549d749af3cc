"""Timestamps and their wall-clock times, under a clock that stands still and goes back."""

import random

import attrs
import pytest

from trinamo.world import SharedTimeline, Timeline
from trinamo.world.timeline import STEPS_MAX

HOUR = 3_600
BEGIN = 1_600_000_000


@attrs.define
class HandClock:
    time: float = BEGIN
    elapsed: float = 0.0

    def wall(self):
        return self.time

    def monotonic(self):
        return self.elapsed


def us(seconds):
    return round(seconds * 1e6)


def shared(**options):
    clock = HandClock()
    timeline = SharedTimeline(clock, **options)
    timeline.follow(1, 0.0)
    return clock, timeline


@pytest.mark.parametrize("seed", range(20))
def test_a_time_separates_the_writes_exactly_unless_the_clock_has_passed_it_twice(seed):
    rng, (clock, timeline) = random.Random(seed), shared()
    since = timeline.issue()
    writes = [(since, clock.time)]
    for _ in range(60):
        clock.time += rng.choice((0, 0, 0, 2, HOUR, -5 * HOUR if rng.random() < 0.3 else 0))
        writes.append((timeline.issue(), clock.time))
    assert [each for each, _ in writes] == sorted({each for each, _ in writes})
    assert [timeline.wall_of(each) for each, _ in writes] == [us(time) for _, time in writes]
    following = [time for _, time in writes[1:]] + [float("inf")]
    for time in {time for _, time in writes}:
        counts = [
            count
            for count, ((_, low), high) in enumerate(zip(writes, following, strict=True), 1)
            if low <= time < high or low == time > high
        ]
        found = timeline.last_at(us(time), since, 0)
        if len(counts) == 1:
            assert sum(each <= found for each, _ in writes) == counts[0]
        else:
            assert found is None


def test_a_time_that_the_clock_may_have_shown_before_it_went_back_is_ambiguous():
    clock, timeline = shared()
    since = timeline.issue()
    clock.time, clock.elapsed = BEGIN - HOUR, 10.0
    timeline.issue()
    clock.time = BEGIN + HOUR
    assert timeline.last_at(us(BEGIN + 9), since, 0) is None
    assert timeline.last_at(us(BEGIN + 11), since, 0) is not None


def test_a_time_is_unknown_when_its_span_is_forgotten():
    clock, timeline = shared(spans_max=20)
    since = timeline.issue(us(BEGIN + HOUR))
    for _ in range(100):
        clock.time += 1
        timeline.issue()
    assert timeline.last_at(us(BEGIN + 5), since, 0) is None
    assert timeline.last_at(us(BEGIN + 95), since, 0) == since + 95


def test_a_running_clock_that_repeats_a_reading_loses_no_times():
    clock, timeline = shared(spans_max=20)
    since = timeline.issue()
    for _ in range(100):
        clock.time += 1
        timeline.issue()
        timeline.issue()
    assert timeline.last_at(us(BEGIN + 5.5), since, 0) == us(BEGIN + 5.5)


def test_after_a_restart_the_times_of_timestamps_that_are_ahead_are_unknown():
    clock, timeline = shared()
    since, latest = us(BEGIN - HOUR), us(BEGIN + HOUR)
    timeline.inherit(latest)
    assert timeline.last_at(us(BEGIN - 60), since, latest) is None
    clock.time += 60
    assert timeline.last_at(us(clock.time), since, latest) > latest


def test_a_history_that_is_ahead_at_a_restart_does_not_hide_the_times_of_a_new_table():
    clock, timeline = shared()
    timeline.inherit(us(BEGIN + HOUR))
    since = timeline.issue()
    clock.time += 60
    first = timeline.issue()
    clock.time += 60
    second = timeline.issue()
    assert timeline.last_at(us(BEGIN + 90), since, second) in range(first, second)


def test_a_node_with_its_own_clock_rejects_times_while_a_partition_is_ahead():
    timeline = Timeline(HandClock())
    assert timeline.last_at(us(BEGIN - 60), 0, us(BEGIN + 1)) == us(BEGIN - 60)
    assert timeline.last_at(us(BEGIN - 60), 0, us(BEGIN + HOUR)) is None


def test_only_the_latest_catalog_sets_the_offset_and_a_reset_begins_anew():
    _, timeline = shared()
    timeline.follow(3, HOUR)
    timeline.follow(2, 0.0)
    assert timeline.issue() == us(BEGIN + HOUR)
    timeline.follow(4, 0.0)
    assert timeline.issue() == us(BEGIN) + 1


@pytest.mark.parametrize("writer", [Timeline, SharedTimeline])
@pytest.mark.parametrize("reader", [None, Timeline, SharedTimeline])
def test_any_timeline_converts_the_timestamps_on_both_sides_of_a_step(writer, reader):
    clock = HandClock(BEGIN - 1)
    timeline = writer(clock)
    timeline.follow(1, HOUR)
    clock.time += 1
    before = timeline.issue()
    clock.time += 10
    steps = timeline.steps_after(us(HOUR))
    timeline.follow(2, 0.0, steps)
    clock.time += 10
    after = timeline.issue()
    clock.time += 10
    if reader is not None:  # another process, or the same one after a restart
        timeline = reader(clock)
        timeline.inherit(after)
        timeline.follow(2, 0.0, steps)
    assert before < after < timeline.issue()
    assert timeline.wall_of(after) == us(BEGIN + 20)
    assert timeline.wall_of(before) == us(BEGIN + HOUR)
    assert timeline.earliest_since(before) == us(BEGIN + 10)
    assert timeline.last_at(us(BEGIN + 15), before, after) in range(before, after)
    assert timeline.last_at(us(BEGIN + 25), before, after) >= after
    clock.time += HOUR
    assert timeline.last_at(us(BEGIN + HOUR + 5), before, after) is None  # the clock has passed it twice


def test_a_frozen_clock_that_is_set_back_often_keeps_its_time_and_few_steps():
    (_, timeline), steps = shared(), ()
    for turn in range(1, 2 * STEPS_MAX):
        timeline.follow(2 * turn, HOUR, steps)
        steps = timeline.steps_after(us(HOUR))
        timeline.follow(2 * turn + 1, 0.0, steps)
        since = timeline.issue()
        assert timeline.wall_of(since) == us(BEGIN)
        assert timeline.last_at(us(BEGIN), since, since) >= since
    assert len(steps) == STEPS_MAX


def test_timestamps_follow_the_clock_after_each_of_several_steps():
    clock, steps = HandClock(BEGIN), ()
    timeline = Timeline(clock)
    for turn in range(1, 4):
        timeline.follow(2 * turn, HOUR, steps)
        steps = timeline.steps_after(us(HOUR))
        timeline.follow(2 * turn + 1, 0.0, steps)
        clock.time += 10
        assert timeline.wall_of(timeline.issue()) == us(BEGIN + 10 * turn)
