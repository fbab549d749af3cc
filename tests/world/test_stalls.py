"""Claims about the clock that leaves out stalls. A jump of Trio's time is a stall: no task runs in it."""

from types import SimpleNamespace

import pytest
import trio

from trinamo.base import NodeId
from trinamo.world import SystemClock, timekeeper
from trinamo.world.stalls import LEAD_S, ActiveClock
from trinamo.world.timekeeper import STALL_MAX_S, ProcessTime, Timekeeper


async def start_clock(nursery):
    clock = ActiveClock.of_one_process(SystemClock())
    await nursery.start(clock.run)
    return clock


@pytest.mark.parametrize("seconds", [0, 0.001, 0.19, 0.21, 3])
async def test_without_a_stall_a_sleep_takes_its_time(seconds, nursery, autojump_clock):
    clock = await start_clock(nursery)
    await clock.sleep_until(seconds)
    assert seconds <= clock.monotonic() == trio.current_time() < seconds + 1e-4


async def test_a_stall_delays_a_deadline_that_was_set_before(nursery, autojump_clock):
    clock = await start_clock(nursery)
    with clock.cancel_scope(2):
        autojump_clock.jump(600)
        assert clock.monotonic() == LEAD_S
        await trio.sleep_forever()
    assert clock.monotonic() == pytest.approx(2, abs=1e-4)
    assert trio.current_time() == pytest.approx(602 - LEAD_S)


@pytest.mark.slow
async def test_a_deadline_can_be_extended_among_many_that_have_ended(nursery, autojump_clock):
    clock = await start_clock(nursery)
    with clock.cancel_scope(2) as lease:
        for _ in range(5000):
            with clock.cancel_scope(86_400):
                await trio.lowlevel.checkpoint()
        assert len(clock._parked) < 2500  # Trio itself keeps a thousand
        lease.deadline += 3
        await trio.sleep_forever()
    assert clock.monotonic() == pytest.approx(5, abs=1e-4)


@pytest.fixture
async def watched(nursery, autojump_clock, monkeypatch):
    """The time of a process that a timekeeper watches. The machine's time is that of the test."""
    monkeypatch.setattr(timekeeper, "time", SimpleNamespace(monotonic=trio.current_time))
    keeper = Timekeeper()
    process = keeper.watched[NodeId("n1")] = ProcessTime(keeper.time)
    process.report(0.0)
    nursery.start_soon(keeper.run)
    return process


async def stall(process, seconds):
    """Let a process work for a moment, and then stall. Returns how much of the stall has counted."""
    for _ in range(5):
        process.report(process.time.now())
        await trio.sleep(0.05)
    before = process.time.now()
    await trio.sleep(seconds)
    return process.time.now() - before


async def test_short_stalls_of_a_process_do_not_add_up_to_the_limit(watched, autojump_clock):
    for _ in range(4):
        assert await stall(watched, STALL_MAX_S / 2) <= LEAD_S


async def test_the_time_continues_without_a_process_whose_stall_exceeds_the_limit(watched, autojump_clock):
    assert await stall(watched, STALL_MAX_S + 3) == pytest.approx(3, abs=LEAD_S)
