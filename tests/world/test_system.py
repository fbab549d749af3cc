"""The real clock and real randomness."""

import time

import pytest
from trio.testing import MockClock

from trinamo.world import SystemClock, system_random


async def test_sleep_ends_at_its_deadline(autojump_clock: MockClock) -> None:
    clock = SystemClock()
    deadline = clock.monotonic() + 3_600
    await clock.sleep_until(deadline)
    assert clock.monotonic() == pytest.approx(deadline)


async def test_sleeping_until_the_past_returns_at_once(autojump_clock: MockClock) -> None:
    clock = SystemClock()
    before = clock.monotonic()
    await clock.sleep_until(before - 1)
    assert clock.monotonic() == before


async def test_advancing_changes_only_wall_time(mock_clock: MockClock, frozen_wall_clock: None) -> None:
    clock = SystemClock(offset=-100.0)
    before = clock.monotonic()
    assert clock.wall() == pytest.approx(time.time() - 100, abs=1)
    clock.advance(86_400)
    assert clock.wall() == pytest.approx(time.time() + 86_300, abs=1)
    assert clock.monotonic() == before


async def test_wall_time_cannot_be_moved_back() -> None:
    with pytest.raises(AssertionError):
        SystemClock().advance(-1)


def test_two_random_generators_differ() -> None:
    assert system_random().getrandbits(128) != system_random().getrandbits(128)
