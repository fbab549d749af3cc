"""Runs each test of the client on Trio and on asyncio, in process, over TCP and over HTTP.

    @everywhere
    async def test_an_item_is_read_as_it_was_put(stage: Stage) -> None: ...

An in-process cluster runs in the same event loop, which must be Trio's. So there is no such test for asyncio.
"""

import contextlib
import functools
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

import anyio
import anyio.to_thread
import attrs

import trinamo.testing
from trinamo.client import Client, Table, connect
from trinamo.faults import Fault
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.testing import ThreadCluster
from trinamo.testing.threaded import ThreadFaults

SECONDS_MAX = 30.0  # for a whole scenario; beyond it something hangs

PLACES = (
    ("trio", "in process"),
    ("trio", "tcp"),
    ("trio", "http"),
    ("asyncio", "tcp"),
    ("asyncio", "http"),
)


@attrs.frozen
class Stage:
    """A client of an empty cluster, and the faults of that cluster."""

    db: Client
    faults: ClusterFaults | ThreadFaults
    target: Any
    backend: str

    async def orders(self, **more: Any) -> Table:
        """Return a new table with key `user`, `at`."""
        table = self.db.table("orders")
        await table.create({"user": "S", "at": "N"}, **more)
        return table

    async def fault(self, verb: str, **select: Any) -> Fault:
        """Inject a fault."""
        begin = functools.partial(getattr(self.faults, verb), **select)
        # These methods block until the cluster's thread has answered, so they run in a worker thread.
        fault = begin() if isinstance(self.faults, ClusterFaults) else await anyio.to_thread.run_sync(begin)
        assert isinstance(fault, Fault)
        return fault


Scenario = Callable[[Stage], Awaitable[None]]


@attrs.frozen
class Place:
    """One of `PLACES`. `cluster` runs in a thread."""

    backend: str
    way: str
    cluster: ThreadCluster

    def run(self, scenario: Scenario, **options: Any) -> None:
        async def main() -> None:
            with anyio.fail_after(SECONDS_MAX):
                async with self.stage(**options) as stage:
                    await scenario(stage)

        if self.way != "in process":
            self.cluster.reset()
        anyio.run(main, backend=self.backend)

    @contextlib.asynccontextmanager
    async def stage(self, **options: Any) -> AsyncIterator[Stage]:
        if self.way == "in process":
            async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster, **options) as db:
                yield Stage(db, cluster.faults, cluster, self.backend)
        else:
            target = self.cluster.tcp_url if self.way == "tcp" else self.cluster.url
            async with connect(target, **options) as db:
                yield Stage(db, self.cluster.faults, target, self.backend)


def everywhere(scenario: Scenario) -> Callable[[Place], None]:
    """Turn a scenario into a test that runs in every place."""

    def test(place: Place) -> None:
        place.run(scenario)

    test.__name__ = scenario.__name__
    test.__doc__ = scenario.__doc__
    test.__module__ = scenario.__module__
    test.scenario = scenario  # for other engines
    return test
