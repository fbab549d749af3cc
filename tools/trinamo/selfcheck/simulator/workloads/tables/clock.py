"""The clock workload: one client freezes, advances and rewinds the wall clock that all nodes share (docs/design/time.md).

1. A restore has exactly the writes up to its time. It is rejected only if the clock has passed that time twice, or
   versions were lost to the bound of the histories.
2. Each acknowledged write has a stream record, with the wall-clock time of the write.
3. An item expires by the wall clock: never before the clock has reached its expiry, and soon after that.
4. Of two writes in Regions that are cut off from each other, the later one wins. A renewal wins over any expiry.
5. Under a frozen clock, a trigger follows a table or a stream that is created again.
"""

import math
from typing import Any, ClassVar, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import NOT_FOUND
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Refused,
    RegionSenders,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.streams.server_trigger import ServerTrigger
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import REGION

TABLE: Final = "timed"
OTHER_REGION: Final = "eu-west-1"
HOUR_S: Final = 3_600
YEARS_S: Final = 6 * 365 * 86_400  # DynamoDB ignores an expiry that is more than five years old
FORWARD_MAX: Final = 12  # hours in a run, so that no stream record becomes too old
RESTORES_MAX: Final = 5
MARGIN_S: Final = 300  # longer than a run, in which the clock may have moved while no node has read it
SETTLED_WITHIN_S: Final = 30.0
_ROUNDING_S: Final = 1e-5


@attrs.define
class _Write:
    """A put of a new key, between two readings of the wall clock. `era` counts the rewinds before it."""

    key: str
    era: int
    began: float
    ended: float = math.inf
    """Infinite if the outcome is unknown."""
    expires: int | None = None


@attrs.define
class _Restore:
    name: str
    era: int
    time: float
    acknowledged: int
    """The number of writes before its request."""


class Clock(Workload):
    """Tables with point-in-time recovery, a stream, a time to live and a replica, under a clock that misbehaves."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"},
        },
    )
    needs_whole_cluster = True
    steers_clock = True
    expected_errors: ClassVar = (NOT_FOUND,)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        assert context.shared_wall is not None
        self._wall = context.shared_wall
        self._senders = RegionSenders(self.sender, [OTHER_REGION], TABLE)
        self._writes: list[_Write] = []
        self._eras: list[list[float]] = []  # the first and the last time of each
        self._restores: list[_Restore] = []
        self._winners: dict[str, str] = {}
        self._forward = self._names = 0

    def metrics(self) -> Metrics:
        return self._senders.metrics()

    async def prepare(self) -> None:
        async def is_set(operation: str, **setting: Any) -> bool:
            return isinstance(await self._senders.send(REGION, operation, **setting), Done)

        async def has_replica() -> bool:
            await is_set("UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": OTHER_REGION}}])
            outcome = await self._senders.send(OTHER_REGION, "DescribeTable")
            return isinstance(outcome, Done) and outcome.answer["Table"]["TableStatus"] == "ACTIVE"

        await self.responds()
        await is_set("UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "at"})
        recovery = {"PointInTimeRecoveryEnabled": True}
        await self.until(lambda: is_set("UpdateContinuousBackups", PointInTimeRecoverySpecification=recovery))
        await self.until(has_replica)
        self._eras.append([self.context.wall()] * 2)

    def start(self, nursery: trio.Nursery, until: float) -> None:
        nursery.start_soon(self._client, "c0", until)  # one client, so that the order of its writes is known

    async def think(self) -> None:
        await self.context.sleep(self.context.rng.expovariate(2 / self.context.think_mean_s))

    async def act(self, client: str, node: NodeId) -> None:
        choice = self.context.rng.random()
        if choice < 0.15:
            self._steer()
        await self._put(client, node)
        if choice > 0.93:
            await self._restore(client, node)
        elif choice > 0.88:
            await self._conflict(client)
        elif choice > 0.85:
            await self._renew(client)

    def _steer(self) -> None:
        rng, wall = self.context.rng, self._wall
        self._eras[-1][1] = wall.now()
        match rng.choice(("freeze", "freeze", "thaw", "forward", "forward", "back")):
            case "freeze":
                wall.freeze()
            case "thaw":
                wall.thaw()
            case "forward" if self._forward < FORWARD_MAX:
                self._forward += 1
                wall.move(HOUR_S)
            case "back" if len(self._eras) < 4:
                wall.move(-rng.choice((0.5 * HOUR_S, 30 * HOUR_S, YEARS_S)))
                self._eras.append([wall.now(), wall.now()])

    def _name(self, kind: str) -> str:
        self._names += 1
        return f"{kind}{self._names}"

    async def _put(self, client: str, node: NodeId) -> None:
        write = _Write(self._name("key"), len(self._eras) - 1, self.context.wall())
        item = {"k": {"S": write.key}}
        if self.context.rng.random() < 0.2:
            write.expires = int(write.began) + HOUR_S // 4
            item["at"] = {"N": str(write.expires)}
        outcome = await self.ask(client, node, "PutItem", {"TableName": TABLE, "Item": item}, PATIENCES_S[0])
        if isinstance(outcome, Done):
            write.ended = self.context.wall()
        if not isinstance(outcome, Refused):
            self._writes.append(write)

    async def _restore(self, client: str, node: NodeId) -> None:
        now = self._eras[-1][1] = self.context.wall()
        seen = [each for each in self._writes if now - FORWARD_MAX * HOUR_S <= each.ended <= now]
        if not seen or len(self._restores) >= RESTORES_MAX:
            return
        write = self.context.rng.choice(seen[-40:])
        restore = _Restore(self._name("restored"), write.era, write.ended, len(self._writes))
        # Nodes round their clock down to the microsecond, but a requested time to the nearest one.
        time = math.floor(restore.time * 1e6) / 1e6
        request = {"SourceTableName": TABLE, "TargetTableName": restore.name, "RestoreDateTime": time}
        outcome = await self.ask(client, node, "RestoreTableToPointInTime", request)
        passes = sum(low - MARGIN_S <= time <= high + MARGIN_S for low, high in self._eras)
        if isinstance(outcome, Done):
            self._restores.append(restore)
        elif (
            outcome == Refused("InvalidRestoreTimeException")
            and passes == 1
            and not self.context.histories_overflow
        ):
            self.violations.append(
                f"{restore} was rejected, although the clock passed its time once: {self._eras}"
            )

    async def _conflict(self, client: str) -> None:
        cut = {"verb": "partition_regions", "groups": [[REGION], [OTHER_REGION]], "seconds": 0.5}
        await self.sender.control(client, "faults", cut, PATIENCES_S[0])
        key, regions = self._name("conflict"), self.context.rng.sample((REGION, OTHER_REGION), 2)
        for region in regions:
            item = {"k": {"S": key}, "region": {"S": region}}
            if not isinstance(await self._senders.send(region, "PutItem", Item=item), Done):
                return
            self._steer()
        self._winners[key] = regions[-1]

    async def _renew(self, client: str) -> None:
        """Renew an item in one Region, and let its old version expire in the other."""
        key, region = self._name("renewed"), self.context.rng.choice((REGION, OTHER_REGION))
        expiring = {"k": {"S": key}, "at": {"N": str(int(self.context.wall()) - MARGIN_S)}}
        if not isinstance(await self._senders.send(region, "PutItem", Item=expiring), Done):
            return
        cut = {"verb": "partition_regions", "groups": [[REGION], [OTHER_REGION]], "seconds": 2.5}
        await self.sender.control(client, "faults", cut, PATIENCES_S[0])
        renewed = {"k": {"S": key}, "region": {"S": region}}
        if isinstance(await self._senders.send(region, "PutItem", Item=renewed), Done):
            self._winners[key] = region

    async def check_last(self) -> list[str]:
        self._wall.freeze()
        test = ServerTrigger(self)
        changes = self.context.rng.sample([test.recreate_table, test.recreate_stream], 2)
        for change in test.create_table, *changes:
            await change()
            await test.put()
        wrong = await test.violations()
        test.stop()
        self._wall.thaw()
        return wrong

    async def responds(self) -> None:
        self._wall.thaw()
        await self.sender.send_until_done("PutItem", {"TableName": TABLE, "Item": {"k": {"S": "probe"}}})

    async def check(self) -> list[str]:
        self._eras[-1][1] = self.context.wall()
        await self.sender.control("recovery", "clock", {"advance": 0}, PATIENCES_S[-1])
        deadline = self.context.now() + SETTLED_WITHIN_S
        while (wrong := await self._check_items()) and self.context.now() < deadline:
            await self.context.sleep(5 * POLL_S)
        for restore in self._restores:
            wrong += await self._check_restore(restore)
        return [*self.violations, *wrong, *await self._check_records()]

    async def _scan(self, table: str) -> dict[str, dict[str, Any]]:
        items: dict[str, dict[str, Any]] = {}
        request: dict[str, Any] = {"TableName": table, "ConsistentRead": True}
        while True:
            page = await self.sender.send_until_done("Scan", request)
            items |= {item["k"]["S"]: item for item in page["Items"]}
            if "LastEvaluatedKey" not in page:
                return items
            request["ExclusiveStartKey"] = page["LastEvaluatedKey"]

    async def _check_items(self) -> list[str]:
        items, now = await self._scan(TABLE), self._eras[-1][1]
        wrong = [
            f"{key} is {items.get(key)}, but the later write was made in {region}"
            for key, region in self._winners.items()
            if items.get(key, {}).get("region") != {"S": region}
        ]
        for write in self._writes:
            expires = math.inf if write.expires is None else write.expires
            may_be_gone = any(high + MARGIN_S >= expires for _, high in self._eras[write.era :])
            if write.key in items and expires < now - MARGIN_S and write.ended < math.inf:
                wrong.append(f"{write} has not expired at {now}")
            elif write.key not in items and write.ended < math.inf and not may_be_gone:
                wrong.append(f"{write} is missing at {now}")
        return wrong

    async def _check_restore(self, restore: _Restore) -> list[str]:
        while True:
            found = await self._senders.send(REGION, "DescribeTable", TableName=restore.name)
            if found == Refused("ResourceNotFoundException"):
                return [] if self.context.histories_overflow else [f"{restore} was given up"]
            if isinstance(found, Done) and found.answer["Table"]["TableStatus"] == "ACTIVE":
                break
            await self.context.sleep(POLL_S)
        items, wrong = await self._scan(restore.name), []
        for position, write in enumerate(self._writes):
            moment = restore.era, restore.time
            is_before = write.ended < math.inf and (write.era, write.ended) <= moment
            if write.key not in items and is_before and position < restore.acknowledged and not write.expires:
                wrong.append(f"{restore} lacks {write}")
            elif write.key in items and (write.era, write.began - _ROUNDING_S) > moment:
                wrong.append(f"{restore} has the later {write}")
        return wrong

    async def _check_records(self) -> list[str]:
        reader = StreamReader(self.sender, TABLE)
        await self.until(lambda: reader.read_all(self.context.live()[0]))
        times = {
            each["dynamodb"]["Keys"]["k"]["S"]: each["dynamodb"]["ApproximateCreationDateTime"]
            for each in reader.in_order()
            if each["eventName"] == "INSERT"
        }
        return [
            f"the record of {write} has the time {times[write.key]}"
            if write.key in times
            else f"the stream lacks {write}"
            for write in self._writes
            if write.ended < math.inf and not write.began - 1 <= times.get(write.key, math.inf) <= write.ended
        ]
