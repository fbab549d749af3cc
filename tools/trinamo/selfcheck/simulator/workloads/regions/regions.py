"""The regions workload: clients write to a global table in all its Regions, while these lag, are cut off, join and leave.

Keys are in use for a second or two, so that most writes are among the last of their item.

1. In the end all Regions have the same items, and each is that of the last writer (`region_history.py`).
2. In each Region the index and the stream agree with the table.
3. All Regions have had the values of an item in one order, and none has had a value twice: nothing echoes or returns.
4. In settled mode without faults, a read in any Region sees the last write.
5. A replica that is deleted loses no acknowledged write, unless the list of lost writes has its key.
6. An expiry removes only the version that expired.
7. A new replica gets all items, even if its source is deleted during the copy.
"""

import math
from collections import Counter
from collections.abc import Iterator
from typing import Any, ClassVar, Final

import trio

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.checks.errors import CONFLICT, NOT_FOUND
from trinamo.selfcheck.simulator.workloads.metrics import Metrics
from trinamo.selfcheck.simulator.workloads.regions.region_history import (
    RegionalWrite,
    contradictions,
    wrong_winner,
)
from trinamo.selfcheck.simulator.workloads.requests import (
    PATIENCES_S,
    POLL_S,
    Done,
    Refused,
    RegionSenders,
    Unknown,
    WorkloadContext,
)
from trinamo.selfcheck.simulator.workloads.streams.stream_reader import StreamReader
from trinamo.selfcheck.simulator.workloads.workload import Workload, declare
from trinamo.sim.names import REGION
from trinamo.supervisor.feed.peer_workers import LAG_MAX_S

TABLE: Final = "global"
INDEX: Final = "by-value"
SECOND, LEAVING, JOINING = "eu-west-1", "ap-south-1", "sa-east-1"
REGIONS: Final = (REGION, SECOND, LEAVING, JOINING)
LAST: Final = "ca-central-1"  # joins after all other checks
RENEWAL_LAG_S: Final = 2.5  # an expired item is deleted within two seconds
KEY_LIFE_S: Final = 0.6  # then the next key comes into use
OLD_KEY_RATE: Final = 0.1
FIRST_KEYS: Final = 4  # are written before the table is global, and have no stamps
SLOW_CLIENTS: Final = 3
FAULT_MEAN_S: Final = 1.5
WITHIN_S: Final = 30.0
LISTED_MAX: Final = 100
DELETIONS: Final = ("Delete", "DeleteTable")
KINDS: Final = (
    *("put", "put", "put", "update", "delete", "delete", "delete"),
    *("same", "expiring", "transact", "transact"),
)

Items = dict[str, str]


class Regions(Workload):
    """Items with unique values in two to four Regions."""

    tables: ClassVar = (
        {
            **declare(TABLE, "k"),
            "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in "kv"],
            "GlobalSecondaryIndexes": [
                {
                    "IndexName": INDEX,
                    "KeySchema": [{"AttributeName": "v", "KeyType": "HASH"}],
                    "Projection": {"ProjectionType": "ALL"},
                }
            ],
        },
    )
    judges_realistic = True
    needs_whole_cluster = True  # its faults stop whole Regions
    needs_steady_clock = True
    wall_offsets_s = (0.1, 2.0)
    expected_errors: ClassVar = (NOT_FOUND, CONFLICT)

    def __init__(self, context: WorkloadContext) -> None:
        super().__init__(context)
        self.senders = RegionSenders(self.sender, [*REGIONS[1:], LAST], TABLE)
        self.members = [REGION]
        self.writes: dict[str, list[RegionalWrite]] = {}
        self._used = [REGION]  # the Regions that clients write to
        self._first: Items = {}  # the items before the first Region had a stream
        self._values = 0
        self._began = math.inf
        self._changes: list[str] = []  # the Regions that have yet to join or leave
        self._way = ""  # in which a Region leaves
        self._deleted: list[str] = []  # the Regions whose replicas were deleted

    def metrics(self) -> Metrics:
        return self.senders.metrics()

    # -- Regions ----------------------------------------------------------------------------------------------

    async def prepare(self) -> None:
        rng = self.context.rng
        await self.until(lambda: self._is_active(REGION))
        await self.senders.send(
            REGION, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        for number in range(FIRST_KEYS):
            await self._write("setup", self.context.live()[0], REGION, "put", f"k{number}")
        self._first = await self._scan(REGION, ConsistentRead=True) or {}
        for region in (SECOND, LEAVING)[: rng.choice((1, 2, 2, 2))]:
            await self.until(lambda: self._join(region))  # noqa: B023  # awaited at once
        self._changes = [each for each in (LEAVING, JOINING) if rng.random() < 0.6]
        rng.shuffle(self._changes)
        self._way = rng.choice((*DELETIONS, *DELETIONS, "Disassociate", "reset"))

    async def _is_active(self, region: str) -> bool:
        outcome = await self.senders.send(region, "DescribeTable")
        return isinstance(outcome, Done) and outcome.answer["Table"]["TableStatus"] == "ACTIVE"

    async def _replicas(self) -> list[str] | None:
        outcome = await self.senders.send(REGION, "DescribeTable")
        if not isinstance(outcome, Done):
            return None
        return [each["RegionName"] for each in outcome.answer["Table"].get("Replicas", ())]

    async def _join(self, region: str) -> bool:
        if region not in self._used:
            self._used.append(region)
        if await self._is_active(region):
            self.members.append(region)
            return True
        source = self.context.rng.choice(self.members[:2])
        await self.senders.send(source, "UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": region}}])
        return False

    async def _leave(self, region: str) -> bool:
        """Try to make a Region leave. A request of unknown outcome can only do the same later."""
        replicas = await self._replicas()
        if replicas is not None and region not in replicas:
            self.members.remove(region)
            self._used.remove(region)
            self._deleted += [region] if self._way in DELETIONS else []
            return True
        match self._way:
            case "Delete":
                await self.senders.send(
                    SECOND, "UpdateTable", ReplicaUpdates=[{"Delete": {"RegionName": region}}]
                )
            case "DeleteTable":
                await self.senders.send(region, "DeleteTable")
            case "Disassociate":
                await self.senders.send(region, "UpdateTable", DisassociationProtectionEnabled=False)
                action = {"RegionName": region, "DisassociationMode": "WAIT_FOR_REPLICATION"}
                await self.senders.send(region, "UpdateTable", ReplicaUpdates=[{"Disassociate": action}])
            case _:
                await self.sender.control("operator", "reset", {"region": region}, PATIENCES_S[-1])
        return False

    async def _change_next(self) -> bool:
        region = self._changes[0]
        if await (self._leave(region) if region in self.members else self._join(region)):
            del self._changes[0]
            return True
        return False

    async def _change_members(self, until: float) -> None:
        context = self.context
        with context.rng.for_task("operator"), trio.move_on_at(until):
            while self._changes:
                await context.sleep(context.rng.random() * (until - context.now()) / len(self._changes))
                if self._changes[0] in self.members and context.rng.random() < 0.5:
                    await self._strand_writes(self._changes[0], until)
                await self.until(self._change_next)

    async def _strand_writes(self, region: str, until: float) -> None:
        """Let the last writes of a Region that will leave reach only some of the others."""
        context = self.context
        lag = {
            "verb": "replica_lag",
            "from": region,
            "to": context.rng.choice(REGIONS[:2]),
            "lag_ms": 60_000,
        }
        await self.sender.control(
            "operator", "faults", lag | {"seconds": until - context.now()}, PATIENCES_S[-1]
        )
        for node in context.live()[:1]:
            await self._write("operator", node, region, "put", "last")
        await context.sleep(1.0)

    async def _inject_faults(self, until: float) -> None:
        context, rng = self.context, self.context.rng
        with rng.for_task("region faults"), trio.move_on_at(until):
            while True:
                one, other = rng.sample(self._used if len(self._used) > 1 else REGIONS, 2)
                lag = {
                    "verb": "replica_lag",
                    "from": one,
                    "to": other,
                    "lag_ms": rng.choice((50, 700, 5000)),
                }
                fault = rng.choice(
                    (
                        *(lag, lag, {"verb": "region_outage", "region": one}),
                        {"verb": "partition_regions", "groups": [[one], [other]]},
                        {
                            "verb": "partition_regions",
                            "groups": [[one], [each for each in REGIONS if each != one]],
                        },
                    )
                )
                seconds = min(rng.expovariate(1 / FAULT_MEAN_S), until - context.now()) + 0.001
                await self.sender.control("operator", "faults", fault | {"seconds": seconds}, PATIENCES_S[-1])
                await context.sleep(rng.expovariate(1 / FAULT_MEAN_S))

    # -- clients ----------------------------------------------------------------------------------------------

    def start(self, nursery: trio.Nursery, until: float) -> None:
        self._began = self.context.now()
        super().start(nursery, until)
        nursery.start_soon(self._change_members, until)
        nursery.start_soon(self._inject_faults, until)
        nursery.start_soon(self._renew, until)
        for number in range(SLOW_CLIENTS):
            nursery.start_soon(self._write_slowly, f"slow{number}", until)

    async def _renew(self, until: float) -> None:
        """Renew an item in one Region, while a lag lets another Region expire the old version."""
        context, rng = self.context, self.context.rng
        with rng.for_task("renewer"):
            await context.sleep(rng.random() * max(0.0, until - context.now() - RENEWAL_LAG_S))
            one, other = rng.sample(REGIONS[:2], 2)
            for node in context.live()[:1]:
                await self._write("renewer", node, one, "expiring", "renewed")
                await self._delay(one, other, RENEWAL_LAG_S)
                await self._write("renewer", node, one, rng.choice(("put", "update")), "renewed")
            await context.sleep(RENEWAL_LAG_S)  # the checks expect that all faults have ended

    async def _delay(self, sender: str, receiver: str, seconds: float) -> None:
        lag = {"verb": "replica_lag", "from": sender, "to": receiver, "lag_ms": int(seconds * 1000)}
        await self.sender.control("operator", "faults", lag | {"seconds": seconds}, PATIENCES_S[-1])

    async def _write_slowly(self, client: str, until: float) -> None:
        """End an item with a write that may change nothing in its Region, so late that it must win by any clock."""
        context, rng = self.context, self.context.rng
        with rng.for_task(client):
            while context.now() < until:
                key, (one, other) = f"{client}/{self._new_value()}", rng.sample(self._used, 2)
                steps = [(other, "put"), (one, "put"), (other, "same")]
                for region, kind in rng.choice((steps, [(one, "put"), (other, "delete")])):
                    await context.sleep(POLL_S if kind == "put" else 2 * context.skew_s() + POLL_S)
                    if context.now() < until and (nodes := context.live()):
                        await self._write(client, rng.choice(nodes), region, kind, key)

    async def think(self) -> None:
        for _ in range(3):  # each write is made in every Region
            await super().think()

    def _key(self) -> str:
        context = self.context
        first = int((context.now() - self._began) / KEY_LIFE_S)
        is_old = context.rng.random() < OLD_KEY_RATE
        return f"k{context.rng.randrange(0 if is_old else first, first + context.keys)}"

    async def act(self, client: str, node: NodeId) -> None:
        rng = self.context.rng
        await self._write(client, node, rng.choice(self._used), rng.choice(KINDS), self._key())

    def _begin(self, region: str, key: str, value: str | None) -> RegionalWrite:
        context = self.context
        write = RegionalWrite(region, key, value, self.sender.next_moment(), context.now() - context.skew_s())
        self.writes.setdefault(key, []).append(write)
        return write

    def _new_value(self) -> str:
        self._values += 1
        return f"v{self._values}"

    async def _write(self, client: str, node: NodeId, region: str, kind: str, key: str) -> str | None:
        """Make a write. Returns its value if it was acknowledged."""
        earlier = [each.value for each in self.writes.get(key, ()) if each.region == region and each.value]
        value = None if kind == "delete" else earlier[-1] if kind == "same" and earlier else self._new_value()
        writes = [self._begin(region, key, value)]
        if kind == "transact":
            other = self._key()
            writes += (
                [] if other == key else [self._begin(region, other, self.context.rng.choice((None, value)))]
            )
        operation, request = _request(kind, writes, self.context.wall())
        writes[0].expires = kind == "expiring"
        if operation != "TransactWriteItems" and self.context.rng.random() < 0.5:  # others take the fast path
            request["ReturnValues"] = "ALL_OLD"
        patience_s = self.context.rng.choice(PATIENCES_S)
        outcome = await self.senders[region].ask(f"{client} {region}", node, operation, request, patience_s)
        for write in writes:
            if isinstance(outcome, Done):
                write.end, write.latest = (
                    self.sender.next_moment(),
                    self.context.now() + self.context.skew_s(),
                )
                write.replaced = outcome.answer.get("Attributes", {}).get("v", {}).get("S")
            elif not isinstance(outcome, Unknown):
                self.writes[write.key].remove(write)
        return value if isinstance(outcome, Done) else None

    async def responds(self) -> None:
        for node in self.context.live():

            async def is_written(node: NodeId = node) -> bool:
                return (
                    await self._write("recovery", node, self.context.rng.choice(self.members[:2]), "put", "r")
                    is not None
                )

            await self.until(is_written)

    # -- checks -----------------------------------------------------------------------------------------------

    async def check(self) -> list[str]:
        while self._changes:
            await self.until(self._change_next)
        begin = self.context.now()
        while wrong := await self._wrong():
            if self.context.now() - begin > WITHIN_S:
                return wrong
            await self.context.sleep(10 * POLL_S)
        return await self._stale_reads() if self.context.settled else []

    async def check_last(self) -> list[str]:
        return await self._expire_renewed() or await self._delete_source()

    async def _expire_renewed(self) -> list[str]:
        """Advance the clock while a renewal is on its way. In realistic mode, no item is deleted without that."""
        key, node = "renewed last", self.context.live()[0]
        await self._write("operator", node, REGION, "expiring", key)
        await self.context.sleep(LAG_MAX_S + POLL_S)
        await self._delay(REGION, SECOND, RENEWAL_LAG_S)
        await self._write("operator", node, REGION, "put", key)
        await self.sender.control("operator", "clock", {"advance": "1h"}, PATIENCES_S[-1])
        await self.context.sleep(RENEWAL_LAG_S)
        while (items := await self._scan(REGION, ConsistentRead=True)) is None:
            await self.context.sleep(POLL_S)
        reason = wrong_winner(self.writes[key], items.get(key), self.members)
        return [] if reason is None else [f"{key} {reason}"]

    async def _delete_source(self) -> list[str]:
        """Delete the source of a replica that it has not filled yet. DynamoDB allows that after a day."""
        cut = {"verb": "partition_regions", "groups": [[SECOND], [LAST]]}
        await self.sender.control("operator", "faults", cut, PATIENCES_S[-1])

        async def is_added() -> bool:
            await self.senders.send(SECOND, "UpdateTable", ReplicaUpdates=[{"Create": {"RegionName": LAST}}])
            return LAST in (await self._replicas() or ())

        async def is_deleted() -> bool:
            await self.sender.control("operator", "clock", {"advance": "25h"}, PATIENCES_S[-1])
            await self._delay(SECOND, REGION, 4.0)  # so that it drains slowly
            await self._write("operator", self.context.live()[0], SECOND, "put", "drained")
            outcome = await self.senders.send(SECOND, "DeleteTable")
            return isinstance(outcome, Done) or outcome == Refused("ResourceNotFoundException")

        await self.until(is_added)
        await self.until(is_deleted)
        await self.until(lambda: self._is_active(LAST))
        await self.sender.control("operator", "DELETE faults", {}, PATIENCES_S[-1])
        deadline = self.context.now() + WITHIN_S / 2
        while True:
            old, new = [await self._scan(region, ConsistentRead=True) for region in (REGION, LAST)]
            if old is not None and old == new:
                return []
            if self.context.now() > deadline:
                return [f"a new replica holds {new}, and not {old}"]
            await self.context.sleep(10 * POLL_S)

    async def _stale_reads(self) -> list[str]:
        wrong: list[str] = []
        for number, region in enumerate(self.members):
            node = self.context.rng.choice(self.context.live())
            value = await self._write("recovery", node, region, "put", "r")
            reader = self.members[number - 1]
            outcome = await self.senders.send(reader, "GetItem", Key={"k": {"S": "r"}})
            if (
                value
                and isinstance(outcome, Done)
                and outcome.answer.get("Item", {}).get("v") != {"S": value}
            ):
                wrong.append(f"{region} has acknowledged {value}, and then {reader} returns {outcome.answer}")
        return wrong

    async def _scan(self, region: str, **parameters: Any) -> Items | None:
        outcome = await self.senders.send(region, "Scan", **parameters)  # few items: one page
        if not isinstance(outcome, Done):
            return None
        return {item["k"]["S"]: item["v"]["S"] for item in outcome.answer["Items"]}

    async def _wrong(self) -> list[str]:
        tables = {region: await self._scan(region, ConsistentRead=True) for region in self.members}
        final = tables[REGION]
        if final is None or any(items != final for items in tables.values()):
            return [f"the Regions hold {tables}"]
        if (excused := await self._lost_with_replica()) is None:
            return ["the lost writes cannot be listed"]
        wrong: list[str] = []
        histories: list[dict[str, list[str]]] = []
        for region in self.members:
            reader = StreamReader(self.senders[region], TABLE)
            if (indexed := await self._scan(region, IndexName=INDEX)) != final:
                return [f"the table holds {final}, and its index in {region} {indexed}"]
            if not await reader.read_all(self.context.rng.choice(self.context.live())):
                return [f"{region} does not return its stream"]
            wrong += [
                f"in {region}, {each}"
                for each in _unlike(reader, final, self._first if region == REGION else {})
            ]
            histories.append(_values_by_key(reader))
        for key in dict.fromkeys((*self.writes, *final)):
            wrong += [f"{key} {each}" for each in self._misordered(key, final.get(key), histories)]
            writes, owing = self.writes.get(key, []), [*self.members, *self._deleted]
            if not wrong and key not in excused and (reason := wrong_winner(writes, final.get(key), owing)):
                wrong.append(f"a write was lost with its replica, and is not listed: {key} {reason}")
        return wrong

    async def _lost_with_replica(self) -> set[str] | None:
        """Return the keys whose writes may have been lost with a replica. If the list is cut short, that is any key."""
        query = {"table": TABLE, "lost": LISTED_MAX}
        outcome = await self.sender.control("operator", "GET regions", query, PATIENCES_S[-1])
        if not isinstance(outcome, Done) or not all(each["complete"] for each in outcome.answer["tables"]):
            return None
        tables = outcome.answer["tables"]
        if any(each["lost_writes"] > LISTED_MAX for each in tables):
            return set(self.writes)
        return {
            lost["key"]["k"]["S"] for each in tables for lost in each["last_lost_writes"] if not lost["won"]
        }

    def _misordered(
        self, key: str, final: str | None, histories: list[dict[str, list[str]]]
    ) -> Iterator[str]:
        writes = self.writes.get(key, [])
        if (reason := wrong_winner(writes, final, self.members)) is not None:
            yield reason
        counts = Counter(write.value for write in writes)
        sequences = [history.get(key, []) for history in histories]
        yield from (
            f"has had {value}, which nobody wrote"
            for each in sequences
            for value in each
            if not counts[value]
        )
        yield from contradictions([value for value in each if counts[value] == 1] for each in sequences)


def _request(kind: str, writes: list[RegionalWrite], wall: float) -> tuple[str, dict[str, Any]]:
    def action(write: RegionalWrite) -> tuple[str, dict[str, Any]]:
        key = {"k": {"S": write.key}}
        if write.value is None:
            return "Delete", {"TableName": TABLE, "Key": key}
        if kind == "update":
            update = {
                "UpdateExpression": "SET v = :v REMOVE t",
                "ExpressionAttributeValues": {":v": {"S": write.value}},
            }
            return "Update", {"TableName": TABLE, "Key": key, **update}
        expiry = {"t": {"N": str(int(wall))}} if kind == "expiring" else {}
        return "Put", {"TableName": TABLE, "Item": {**key, "v": {"S": write.value}, **expiry}}

    actions = [action(write) for write in writes]
    if kind == "transact":
        return "TransactWriteItems", {"TransactItems": [{name: request} for name, request in actions]}
    return f"{actions[0][0]}Item", actions[0][1]


def _unlike(reader: StreamReader, final: Items, first: Items) -> Iterator[str]:
    """Yield what is wrong with a stream, whose table had the items `first` before it."""
    held = {key: {"k": {"S": key}, "v": {"S": value}} for key, value in first.items()}
    for record in reader.in_order():
        change = record["dynamodb"]
        key, old, new = change["Keys"]["k"]["S"], change.get("OldImage"), change.get("NewImage")
        if old != held.pop(key, None) or old == new:
            yield f"the stream has a gap or a repetition at {record}"
        held |= {} if new is None else {key: new}
    if (streamed := {key: item["v"]["S"] for key, item in held.items()}) != final:
        yield f"the table holds {final}, and its stream ends with {streamed}"


def _values_by_key(reader: StreamReader) -> dict[str, list[str]]:
    values: dict[str, list[str]] = {}
    for record in reader.in_order():
        if (image := record["dynamodb"].get("NewImage")) is not None:
            values.setdefault(image["k"]["S"], []).append(image["v"]["S"])
    return values
