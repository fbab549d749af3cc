"""Three actor systems on the simulator's network, which can hold frames. Each sends heartbeats, and has a listener."""

import inspect
import random
from functools import wraps

import attrs
import trio

from actor.systems import Listener, Ping, Word, echo
from trinamo.actor import ActorSystem
from trinamo.base import OperatingError
from trinamo.lsm import MemoryStorage
from trinamo.sim.world.clock import SimulatedClock
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import World

RATES = {"n1": 1.05, "n2": 1.0, "n3": 1.0}  # the worst case: the sender's clock is the fastest
TICK_S = 0.25


@attrs.frozen
class Change(Ping):
    WIRE = "test.actor.change"
    size: int = 0

    def expires(self):
        return True

    def data_size(self):
        return self.size


class Network:
    def __init__(self, nursery):
        self.nursery, self.hub = nursery, Hub(random.Random(1), Trace())
        self.systems, self.listeners = {}, {}

    def world(self, node):
        return World(
            node,
            SimulatedClock(RATES[node], processor=self.hub.processors[node]),
            self.hub.network(node),
            MemoryStorage(),
            random.Random(1),
        )

    async def start(self, expires=True):
        await trio.sleep(1000)  # the clocks drift apart
        for node in RATES:
            system = ActorSystem(self.world(node), tuple(RATES), "test", expires=expires)
            self.systems[node], self.listeners[node] = system, Listener(echo)
            system.register(self.listeners[node])
            self.nursery.start_soon(self.listeners[node].run)
            self.nursery.start_soon(system.run)
            self.nursery.start_soon(self._tick, system)
        await trio.sleep(1.1)

    async def _tick(self, system):
        while True:
            system.fail_overdue(system.world.clock.monotonic())
            for peer in system.peers:
                system.tell(peer, "nobody", Word("alive"))
            await system.world.clock.sleep_until(system.world.clock.monotonic() + TICK_S)

    async def call(self, request, target="n2", seconds=5):
        """Return the type of the answer or error that n1 gets."""
        system = self.systems["n1"]
        try:
            return type(
                await system.call(target, "listener", request, system.world.clock.monotonic() + seconds)
            )
        except OperatingError as error:
            return type(error)

    def arrived(self, node="n2"):
        return [each.message.number for each in self.listeners[node].heard]

    async def slow_down(self, one, other, seconds):
        """Raise a link's delay in steps, so that no node falls silent."""
        for step in range(1, 11):
            self.hub.slow_down(one, other, seconds * step / 10)
            await trio.sleep(TICK_S)
        await trio.sleep(10)  # the fast reports of the clocks are forgotten


def simulated(test):
    """Run an async test in the simulator's time. Its first parameter is a `Network`."""

    @wraps(test)
    def run(**arguments):
        async def main():
            with trio.fail_after(1200):
                async with trio.open_nursery() as nursery:
                    await test(Network(nursery), **arguments)
                    nursery.cancel_scope.cancel()

        run_deterministically("links", main)

    del run.__wrapped__
    run.__signature__ = inspect.Signature(list(inspect.signature(test).parameters.values())[1:])
    return run
