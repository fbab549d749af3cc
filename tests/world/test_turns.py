"""Background work takes turns, and gives way only until it is far behind."""

import trio

from trinamo.world import SystemClock
from trinamo.world.turns import FAR_BEHIND_S, PAUSE_S, Burst, wait_for_turn


class Passes(trio.abc.Instrument):
    count = 0

    def before_io_wait(self, timeout):
        self.count += 1


async def test_each_pass_has_one_turn_and_nobody_gets_two_in_a_row():
    passes, turns = Passes(), []
    trio.lowlevel.add_instrument(passes)

    async def work(name):
        for _ in range(4):
            await wait_for_turn()
            turns.append((passes.count, name))

    async with trio.open_nursery() as nursery:
        for name in "abc":
            nursery.start_soon(work, name)
    moments, names = zip(*turns, strict=True)
    assert len(set(moments)) == 12
    assert names == 4 * names[:3]


async def test_work_that_is_cancelled_while_it_waits_makes_no_step_and_holds_up_no_other():
    steps, scopes = [], [trio.CancelScope() for _ in range(3)]

    async def work(scope):
        with scope:
            await wait_for_turn()
            steps.append(scope)
            if len(steps) == 1:
                next(each for each in scopes if each is not scope).cancel()

    async with trio.open_nursery() as nursery:
        for scope in scopes:
            nursery.start_soon(work, scope)
    assert [scope.cancel_called for scope in steps] == [False, False]


async def test_the_steps_of_a_burst_grow_until_it_no_longer_pauses(autojump_clock):
    burst, sizes = Burst(SystemClock(), 10, 1000), []
    while burst.lag < 1:
        sizes.append(burst.step_size)
        await burst.give_way()
    assert sizes == sorted(sizes)
    assert (sizes[len(sizes) // 5], burst.step_size) == (10, 1000)
    far_behind_at = trio.current_time()
    await burst.give_way()
    assert FAR_BEHIND_S <= far_behind_at == trio.current_time() < FAR_BEHIND_S + 2 * PAUSE_S
