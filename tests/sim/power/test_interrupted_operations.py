"""With the default durability, a power failure during an operation that copies or moves data loses nothing.

A first run counts the operation's *steps*: the moments at which a node writes or syncs its log. The other runs have the same
seed, and lose power at steps that are spread over that count. So the test depends on no particular schedule.
"""

import pytest
import trio

from sim.power.checks import check_all_copies
from sim.power.operations import OPERATIONS
from sim.power.shop import NODES, PATIENCE_S, Shop
from trinamo.sim.logs import logs_to
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.trace import Trace

ALL = "all nodes"


class Steps(trio.abc.Instrument):
    """Counts the steps of a cluster, and sets `ended` at the step `last`."""

    def __init__(self, cluster, last):
        self.count, self.ended = 0, trio.Event()
        self._cluster, self._last = cluster, last
        self._seen = self._statistics()

    def _statistics(self):
        return [node.commit.statistics() for node in self._cluster.service.nodes]

    def after_task_step(self, task):
        before, self._seen = self._seen, self._statistics()
        self.count += self._seen != before
        if self.count == self._last:
            self.ended.set()


class Trial:
    """One run of an operation. `victim` loses power at the step `last`, or else after the operation."""

    def __init__(self, name, victim, last):
        self._operation, self._victim, self._last = OPERATIONS[name], victim, last
        self._shop = Shop(name, self._operation.bounds)
        self._client = trio.CancelScope()
        self._is_acknowledged = False

    async def run(self):
        """Return the number of steps before the power failure."""
        shop = self._shop
        async with trio.open_nursery() as nursery:
            await nursery.start(shop.cluster.run)
            for prepare in Shop.create_tables, *self._operation.after:
                await prepare(shop)
                await shop.settle()
            for node in shop.cluster.nodes:  # even without syncs, old writes reach the disk
                shop.cluster.disk(node).open().sync()

            steps = Steps(shop.cluster, self._last)
            shop.pages.disabled = False
            trio.lowlevel.add_instrument(steps)
            shop.cluster.spawn(self._operate, steps.ended)
            await steps.ended.wait()
            trio.lowlevel.remove_instrument(steps)
            shop.pages.disabled = True
            assert steps.count >= self._last if self._last else self._is_acknowledged, (
                "the operation ended early"
            )

            await self._cut_power()
            found = await check_all_copies(shop)
            if self._is_acknowledged:
                assert self._operation.leaves in found
            nursery.cancel_scope.cancel()
        return steps.count

    async def _operate(self, ended):
        with self._client:
            async with trio.open_nursery() as nursery:
                if self._operation.has_writers:
                    nursery.start_soon(self._shop.write)
                await self._operation.run(self._shop)
                self._is_acknowledged = True
            await self._shop.settle()
        ended.set()

    async def _cut_power(self):
        cluster = self._shop.cluster
        self._client.cancel()
        if self._victim == ALL:
            await cluster.stop(loses_power=lambda: True)
            await cluster.start_again()
        else:
            await cluster.crash(self._victim, machine=True)
            await trio.sleep(1)  # the others elect new leaders, and continue the operation
            for node in NODES:
                await cluster.restart(node)
        await trio.sleep(1)
        await self._shop.settle()


def run_trial(name, victim, last=None):
    async def main():
        with logs_to(Trace(), errors.append), trio.fail_after(5 * PATIENCE_S):
            return await Trial(name, victim, last).run()

    errors = []
    print(f"the power fails on {victim} at step {last}")  # pytest shows it after a failure
    steps = run_deterministically(name, main)
    assert errors == []
    return steps


@pytest.mark.slow
@pytest.mark.parametrize("rounds", [1, pytest.param(8, marks=pytest.mark.soak)])
@pytest.mark.parametrize("name", OPERATIONS)
def test_a_power_failure_loses_nothing(name, rounds):
    steps = run_trial(name, ALL)
    victims = [ALL, "n1", ALL, "n3", ALL] * rounds  # n1 leads, and n3 is the node that catches up
    for number, victim in enumerate(victims, 1):
        run_trial(name, victim, 1 + steps * number // (len(victims) + 1))
