"""The interface of a workload: setup, start, responds, check and metrics.

    setup → start, clients act until a given moment → responds → check → check_last

Between `start` and `responds` the database has faults. After that it is repaired, and its state is final. A workload
never fails a database for being slow or unavailable, only for wrong answers and a wrong state.
"""

from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Mapping
from typing import Any, ClassVar

import trio

from trinamo.base import NodeId
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Outcome,
    RequestSender,
    WorkloadContext,
)
from trinamo.sim.names import REGION


class Workload(ABC):
    """Clients that use a database, and checks of what they saw."""

    tables: ClassVar[tuple[Mapping[str, Any], ...]]
    """The parameters of CreateTable."""
    expected_errors: ClassVar[tuple[str, ...]] = ()
    """The error codes that its reads and writes of items provoke (`trinamo.selfcheck.simulator.checks.errors`)."""
    judges_realistic: ClassVar[bool] = False
    """True if it also judges clusters in realistic mode."""
    region: ClassVar[str] = REGION
    needs_whole_cluster: ClassVar[bool] = False
    """True if no other workload can run beside it."""
    may_lose_writes: ClassVar[bool] = False
    """True if it judges a cluster without fsync in which one node loses power."""
    has_one_machine: ClassVar[bool] = False
    """True if its three nodes are linked as in one process, and lose power together."""
    judges_late_writes: ClassVar[bool] = False
    """True if it allows no write to arrive after its 500. Then writes expire, frames are held, and no node crashes."""
    needs_steady_clock: ClassVar[bool] = False
    """True if the wall clock must not jump while it runs."""
    steers_clock: ClassVar[bool] = False
    """True if all nodes share one wall clock, which the workload freezes and rewinds."""
    wall_offsets_s: ClassVar[tuple[float, ...]] = (0.1,)
    """The wall clocks of nodes are wrong by up to one of these, which the seed chooses."""
    partition_limit: ClassVar[int | None] = None
    """If given, the cluster throttles, with this limit."""
    feed_bytes: ClassVar[int | None] = None
    """If given, each node has this share of `--stream-bytes`."""
    history_bytes: ClassVar[int | None] = None
    """If given, the cluster has this `--history-bytes`."""
    transaction_conflicts: ClassVar[bool] = False
    """True if the cluster has `--transaction-conflicts`."""
    takes_turns: ClassVar[bool] = True
    """False if it runs only when it is named. One more workload in the turns would change what each recorded seed does."""

    def __init__(self, context: WorkloadContext) -> None:
        self.context = context
        self.sender = RequestSender(context)
        self.violations: list[str] = []
        """Wrong answers that clients noticed."""

    async def setup(self) -> None:
        """Create the tables, and return when every node answers."""
        for table in self.tables:
            await self.until(lambda: self._create(table))  # noqa: B023  # awaited at once
        await self.prepare()
        await self.responds()

    async def prepare(self) -> None:  # noqa: B027  # most need nothing
        """Prepare the new tables before the clients start."""

    async def _create(self, table: Mapping[str, Any]) -> bool:
        try:
            await self.context.perform(self.context.live()[0], "CreateTable", dict(table))
        except ApiError as error:
            return error.code == "ResourceInUseException"  # an earlier attempt, of unknown outcome
        return True

    def start(self, nursery: trio.Nursery, until: float) -> None:
        """Start the clients. They end soon after the moment `until`."""
        for number in range(self.context.clients):
            if number not in self.context.muted:
                nursery.start_soon(self._client, f"c{number}", until)

    async def _client(self, name: str, until: float) -> None:
        with self.context.rng.for_task(name):
            await self._live(name, until)

    async def _live(self, name: str, until: float) -> None:
        context = self.context
        while context.now() < until and self.sender.sent < context.operations_max:
            nodes = context.live()
            if nodes:
                node = nodes[self._wave() % len(nodes)] if context.waves else context.rng.choice(nodes)
                await self.act(name, node)
            await self.think()

    async def think(self) -> None:
        """Wait as long as a client does between two requests."""
        context = self.context
        if context.waves:
            await context.sleep((self._wave() + 1) * context.think_mean_s - context.now())
        else:
            await context.sleep(context.rng.expovariate(1 / context.think_mean_s))

    def _wave(self) -> int:
        """Return the number of the last wave of requests."""
        return int(self.context.now() / self.context.think_mean_s + 1e-6)  # despite rounding

    @abstractmethod
    async def act(self, client: str, node: NodeId) -> None:
        """Do one thing that clients do."""

    @abstractmethod
    async def responds(self) -> None:
        """Return when every node has answered each kind of request."""

    @abstractmethod
    async def check(self) -> list[str]:
        """Check the final state and all answers, and return the violations."""

    async def check_last(self) -> list[str]:
        """Check steps that destroy the evidence of other checks, such as a reset or the passing of a day."""
        return []

    def metrics(self) -> Metrics:
        """Return the metrics of the requests so far."""
        return self.sender.metrics()

    async def ask(
        self, client: str, node: NodeId, operation: str, parameters: dict[str, Any], patience_s: float = 0.0
    ) -> Outcome:
        """Send a request and wait for `patience_s`, or for a random time."""
        patience = patience_s or self.context.rng.choice(PATIENCES_S)
        return await self.sender.ask(client, node, operation, parameters, patience)

    async def until(self, attempt: Callable[[], Awaitable[bool]]) -> None:
        """Repeat an attempt until it returns True."""
        while not await attempt():
            await self.context.sleep(POLL_S)


def declare(table: str, hash_key: str, sort_key: str | None = None, sort_type: str = "S") -> dict[str, Any]:
    """Return the parameters of CreateTable for a table with these keys."""
    keys = [(hash_key, "HASH", "S")] + ([] if sort_key is None else [(sort_key, "RANGE", sort_type)])
    return {
        "TableName": table,
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind} for name, _, kind in keys],
        "KeySchema": [{"AttributeName": name, "KeyType": role} for name, role, _ in keys],
        "BillingMode": "PAY_PER_REQUEST",
    }
