"""The strong workload: the register workload in all Regions of a strong table, while these lag and are cut off.

In some seeds the third Region is a witness, and in some the table is ended while clients use it.

1. The history of each key, over all Regions, is linearizable. So a write that was refused has no effect.
2. A Region that is cut off answers no write and no strong read.
3. Its eventually consistent reads have no value that was written since the cut.
4. In the end all replicas have the items that strong reads see.
5. Each replica's stream has every acknowledged put, unless the seed detaches peers early. A restore has all items.
"""

import math
from typing import Any, ClassVar, Final, NamedTuple

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.checks.history import Operation
from trinamo.selfcheck.simulator.workloads.items.register import TABLE, Register, request_of
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.regions.regions import Regions
from trinamo.selfcheck.simulator.workloads.regions.strong_copies import StrongCopies, values_of
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    ConditionFailed,
    Done,
    Outcome,
    RegionSenders,
    WorkloadContext,
)
from trinamo.sim.names import REGION

VOTERS: Final = (REGION, "us-east-2", "us-west-2")
FAULT_MEAN_S: Final = 1.0
SURE_SHARE: Final = 0.9  # of the duration of a fault, which the drifting clock of a node measures
ENDING_RATE: Final = 0.4
EVENTUAL_RATE: Final = 0.25
WITHIN_S: Final = 30.0


class _Cut(NamedTuple):
    """Regions that are certainly cut off until a time, and the values that were written or on their way before."""

    regions: tuple[str, ...] = ()
    until: float = -math.inf
    written: frozenset[tuple[str, str]] = frozenset()


class Strong(Register):
    """Registers in two or three Regions."""

    judges_realistic = True
    needs_whole_cluster = True  # its faults stop whole Regions
    wall_offsets_s: ClassVar = Regions.wall_offsets_s
    expected_errors: ClassVar = (NOT_FOUND, "ReplicatedWriteConflictException")

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.senders = RegionSenders(self.sender, VOTERS[1:], TABLE)
        self.replicas = list(VOTERS)
        self._survivor: str | None = None  # once the ending has begun
        self._cut = _Cut()
        self._copies = StrongCopies(context, self.senders)
        self._acknowledged: set[str] = set()

    def metrics(self) -> Metrics:
        return self.senders.metrics()

    # -- Regions ----------------------------------------------------------------------------------------------

    async def prepare(self) -> None:
        self.replicas = list(VOTERS[: self.context.rng.choice((2, 3))])

        async def make() -> bool:
            if all([await self._consistency(region) == "STRONG" for region in self.replicas]):
                return True
            updates = self._updates("Create", REGION)
            await self.senders.send(REGION, "UpdateTable", MultiRegionConsistency="STRONG", **updates)
            return False

        await self.until(make)
        for region in self.replicas:
            await self._copies.enable(region)
            while await self._consistency(region) is None:
                await self.context.sleep(POLL_S)

    def _updates(self, kind: str, asked: str) -> dict[str, Any]:
        replicas = [{kind: {"RegionName": region}} for region in self.replicas if region != asked]
        witnesses = [{kind: {"RegionName": region}} for region in VOTERS if region not in self.replicas]
        return {"ReplicaUpdates": replicas} | ({"GlobalTableWitnessUpdates": witnesses} if witnesses else {})

    async def _consistency(self, region: str) -> str | None:
        """Return that of an ACTIVE table, "" if it is plain."""
        outcome = await self.senders.send(region, "DescribeTable")
        table = outcome.answer["Table"] if isinstance(outcome, Done) else {}
        return table.get("MultiRegionConsistency", "") if table.get("TableStatus") == "ACTIVE" else None

    async def _end(self) -> bool:
        assert self._survivor is not None
        if await self._consistency(self._survivor) == "":
            self.replicas = [self._survivor]
            return True
        await self.senders.send(self._survivor, "UpdateTable", **self._updates("Delete", self._survivor))
        return False

    async def _end_later(self, until: float) -> None:
        context, rng = self.context, self.context.rng
        with rng.for_task("operator"), trio.move_on_at(until):
            if rng.random() < ENDING_RATE:
                await context.sleep(rng.uniform(0.3, 0.7) * (until - context.now()))
                survivor = rng.choice(self.replicas)
                lag = {"verb": "replica_lag", "to": survivor, "lag_ms": 1000, "seconds": 1.5}
                await self.sender.control("operator", "faults", lag, PATIENCES_S[-1])
                await context.sleep(rng.uniform(0.0, 0.8))  # so that it lacks writes
                self._survivor = survivor
                await self.until(self._end)

    async def _inject_faults(self, until: float) -> None:
        context, rng = self.context, self.context.rng
        with rng.for_task("region faults"), trio.move_on_at(until):
            while True:
                one, two, three = rng.sample(VOTERS, 3)
                choices: list[tuple[dict[str, Any], tuple[str, ...]]] = [
                    *[({"verb": "partition_regions", "groups": [[one], [two, three]]}, (one,))] * 3,
                    ({"verb": "partition_regions", "groups": [[one], [two], [three]]}, VOTERS),
                    ({"verb": "partition_regions", "groups": [[one], [two]]}, ()),
                    ({"verb": "region_outage", "region": one}, (one,)),
                    *[({"verb": "replica_lag", "to": one, "lag_ms": rng.choice((50, 3000))}, ())] * 2,
                ]
                fault, cut_off = rng.choice(choices)
                begin = context.now()
                seconds = min(rng.expovariate(1 / FAULT_MEAN_S), until - begin) + 0.001
                body = fault | {"seconds": seconds}
                outcome = await self.sender.control("operator", "faults", body, PATIENCES_S[-1])
                if cut_off and isinstance(outcome, Done):
                    self._cut = _Cut(cut_off, begin + SURE_SHARE * seconds, frozenset(self.written))
                await context.sleep(rng.expovariate(1 / FAULT_MEAN_S))

    # -- clients ----------------------------------------------------------------------------------------------

    def start(self, nursery: trio.Nursery, until: float) -> None:
        super().start(nursery, until)
        nursery.start_soon(self._end_later, until)
        nursery.start_soon(self._inject_faults, until)

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        if rng.random() >= EVENTUAL_RATE:
            await super().act(client, node)
            return
        region, key, cut = rng.choice(self.replicas), rng.choice(self.keys.used), self._cut
        outcome = await self.senders.send(region, "GetItem", Key={"k": {"S": key}})
        if isinstance(outcome, Done) and "Item" in outcome.answer:
            value = outcome.answer["Item"]["v"]["S"]
            if (key, value) not in (cut.written if self._was_cut_off(region, cut) else self.written):
                self.violations.append(f"{region} has read {value} of {key}, which cannot have reached it")

    async def send(self, operation: Operation, node: NodeId, patience_s: float) -> Outcome:
        region, cut = self.context.rng.choice(self.replicas), self._cut
        client = f"{operation.client} {region}"
        outcome = await self.senders[region].ask(client, node, *request_of(operation), patience_s)
        if isinstance(outcome, Done | ConditionFailed) and self._was_cut_off(region, cut):
            self.violations.append(
                f"{region} was cut off, and responded to #{operation.number} with {outcome}"
            )
        if isinstance(outcome, Done) and operation.value is not None:
            self._acknowledged.add(operation.value)
        return outcome

    def _was_cut_off(self, region: str, cut: _Cut) -> bool:
        """Whether a Region was cut off for all of a request, which has ended now and began during `cut`."""
        return region in cut.regions and self.context.now() < cut.until and self._survivor is None

    async def responds(self) -> None:
        if self._survivor is not None:
            await self.until(self._end)
        await super().responds()

    # -- checks -----------------------------------------------------------------------------------------------

    async def check(self) -> list[str]:
        begin = self.context.now()
        while True:
            newest = await self._scan(self.replicas[0], ConsistentRead=True)
            held = {region: await self._scan(region) for region in self.replicas}
            if newest is not None and all(items == newest for items in held.values()):
                return await super().check() or await self._check_copies(newest)
            if self.context.now() - begin > WITHIN_S:
                return [f"strong reads see {newest}, and the replicas hold {held}"]
            await self.context.sleep(10 * POLL_S)

    async def _check_copies(self, items: dict[str, str]) -> list[str]:
        found = await self._copies.check_restore(self.replicas[-1], items) if self.context.settled else []
        return found + await self._copies.check_streams(self.replicas, items, self._acknowledged)

    async def _scan(self, region: str, **parameters: Any) -> dict[str, str] | None:
        outcome = await self.senders.send(region, "Scan", **parameters)  # few items: one page
        if not isinstance(outcome, Done):
            return None
        return values_of(outcome.answer["Items"])
