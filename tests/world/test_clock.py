"""`move_on_at`: an event or a deadline, whichever comes first."""

from collections.abc import Callable

import pytest
import trio
from trio.testing import MockClock

from trinamo.sim.world.clock import SimulatedClock
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.world import Clock, SystemClock, move_on_at

CLOCKS = [SystemClock, lambda: SimulatedClock(0.97), lambda: SimulatedClock(1.03)]


@pytest.mark.parametrize("make_clock", CLOCKS, ids=["system", "slow", "fast"])
async def test_an_event_ends_the_wait_before_the_deadline(
    make_clock: Callable[[], Clock], autojump_clock: MockClock
) -> None:
    clock = make_clock()
    event = trio.Event()
    start = clock.monotonic()

    async def set_later() -> None:
        await clock.sleep_until(start + 3)
        event.set()

    async with trio.open_nursery() as nursery:
        nursery.start_soon(set_later)
        assert await move_on_at(clock, start + 60, event.wait)
    assert clock.monotonic() == pytest.approx(start + 3)


@pytest.mark.parametrize("make_clock", CLOCKS, ids=["system", "slow", "fast"])
async def test_the_deadline_cancels_the_wait_and_never_comes_early(
    make_clock: Callable[[], Clock], autojump_clock: MockClock
) -> None:
    clock = make_clock()
    deadline = clock.monotonic() + 60
    completed = False

    async def never() -> None:
        nonlocal completed
        await trio.sleep_forever()
        completed = True

    assert not await move_on_at(clock, deadline, never)
    assert deadline <= clock.monotonic() <= deadline + 1e-6
    assert not completed


async def test_a_deadline_that_has_passed_returns_at_once(autojump_clock: MockClock) -> None:
    clock = SystemClock()
    start = clock.monotonic()
    assert not await move_on_at(clock, start - 1, trio.Event().wait)
    assert clock.monotonic() == start


async def test_an_error_while_waiting_is_raised(autojump_clock: MockClock) -> None:
    clock = SystemClock()

    async def fail() -> None:
        raise ValueError

    with pytest.raises(ValueError):
        await move_on_at(clock, clock.monotonic() + 1, fail)


async def test_an_outer_cancellation_is_not_taken_for_the_deadline(autojump_clock: MockClock) -> None:
    clock = SystemClock()
    returned = False
    with trio.move_on_after(1) as outer:
        await move_on_at(clock, clock.monotonic() + 60, trio.sleep_forever)
        returned = True
    assert outer.cancelled_caught
    assert not returned


def test_no_deadline_passes_on_the_clock_of_a_crashed_node() -> None:
    async def main() -> None:
        clock = SimulatedClock()
        with trio.move_on_after(1_000) as outer:
            async with trio.open_nursery() as nursery:
                nursery.start_soon(move_on_at, clock, 10.0, trio.sleep_forever)
                clock.sever()
        assert outer.cancelled_caught

    run_deterministically("1", main)
