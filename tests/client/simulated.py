"""A client and a cluster in virtual time. Machines, network, disks and the client follow from one seed.

Writers count while the node whose gateway they use crashes. This runs as a program of its own, since another Trio in a thread of the
same process would use the same scheduler's random numbers.
"""

import json
import random
import sys
from typing import Any

import attrs
import trio
import trio.testing

from client.memory import MemoryStream
from trinamo.base import NodeId
from trinamo.client import Add, Client, Key, OutcomeUnknown, Table, connect
from trinamo.client.environment import ByteStream, Rng
from trinamo.gateway.dispatcher import Dispatcher
from trinamo.gateway.http.protocol import ApiRequest
from trinamo.gateway.tcp_port import CallServer
from trinamo.model.requests.errors import ApiError
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.clock import SimulatedClock
from trinamo.sim.world.deterministic import run_deterministically
from trinamo.sim.world.machine import Machine
from trinamo.sim.world.network import Hub
from trinamo.sim.world.trace import Trace
from trinamo.world import Durability

START = 1_800_000_000.0
WRITERS, WRITES = 8, 40
KEY = {"user": "ann", "at": 1}


class Simulated:
    """The client's environment: virtual time, and connections to the simulated cluster."""

    def __init__(self, seed: str, nursery: trio.Nursery, server: CallServer) -> None:
        self.rng: Rng = random.Random(f"{seed}/client")
        self._nursery = nursery
        self._server = server

    def monotonic(self) -> float:
        return trio.current_time()

    def wall(self) -> float:
        return START + trio.current_time()

    async def sleep(self, seconds: float) -> None:
        await trio.sleep(seconds)

    async def connect(self, host: str, port: int, tls: bool = False) -> ByteStream:
        ours, theirs = trio.testing.memory_stream_pair()
        self._nursery.start_soon(self._server.serve_connection, theirs)
        return MemoryStream(ours)


@attrs.define
class WriterResults:
    """The results of the writers, and the time they took."""

    done: int = 0
    unknown: int = 0
    lines: list[str] = attrs.field(factory=list)

    def note(self, what: str) -> None:
        self.lines.append(f"{trio.current_time():.6f} {what}")


@attrs.define
class Play:
    seed: str
    results: WriterResults = attrs.field(factory=WriterResults)
    found: Any = None
    in_gateway: int = 0
    busy: trio.Event = attrs.field(factory=trio.Event)

    async def run(self) -> None:
        hub = Hub(random.Random(f"{self.seed}/network"), Trace())
        machines = [
            Machine.built(NodeId(f"n{n}"), self.seed, hub, durability=Durability.OS, drift_max=0.05)
            for n in (1, 2, 3)
        ]
        site = SimulatedCluster(machines)

        async def handle(request: ApiRequest) -> bytes | ApiError:
            self.in_gateway += 1
            if self.in_gateway >= 2:
                self.busy.set()
            try:
                return await site.perform(site.live[0], request.operation, request.parameters)
            finally:
                self.in_gateway -= 1

        server = CallServer(
            SimulatedClock(1.0, 0.0), random.Random(f"{self.seed}/server"), Dispatcher(handle)
        )
        async with trio.open_nursery() as nursery:
            await nursery.start(site.run)
            nursery.start_soon(server.serve)
            environment = Simulated(self.seed, nursery, server)
            async with connect("tcp://simulated:1", environment=environment) as db:
                await self.use(db, site)
            nursery.cancel_scope.cancel()

    async def use(self, db: Client, site: SimulatedCluster) -> None:
        orders = db.table("orders")
        await orders.create({"user": "S", "at": "N"})
        self.results.note("made")
        async with trio.open_nursery() as writers:
            for number in range(WRITERS):
                writers.start_soon(self.write, orders, number)
            await trio.sleep(0.2)
            self.busy = trio.Event()
            with trio.fail_after(5):
                await self.busy.wait()  # the crash must meet requests, whatever the seed
            gateway = site.live[0]
            await site.crash(gateway, machine=False)
            self.results.note("crashed")
            await trio.sleep(20)
            await site.restart(gateway)
            self.results.note("restarted")
        self.found = await orders.query(Key("user") == "ann", consistent=True).all()

    async def write(self, orders: Table, number: int) -> None:
        rng = random.Random(f"{self.seed}/writer {number}")  # so that they do not write at the same moments
        for count in range(WRITES):
            try:
                value = (await orders.update(KEY, Add("count", 1)))["count"]
                self.results.done += 1
                self.results.note(f"w{number} {count} {value}")
            except OutcomeUnknown as error:
                self.results.unknown += 1
                self.results.note(f"w{number} {count} {error}")
            await trio.sleep(rng.random() * 0.01)


def main(seed: str) -> None:
    """Run a seed and print the result as JSON."""
    played = Play(seed)
    run_deterministically(seed, played.run)
    print(json.dumps({**attrs.asdict(played.results), "count": int(played.found[0]["count"])}))


if __name__ == "__main__":
    main(sys.argv[1])
