"""While one node stays away, the other nodes serve each kind of request without errors or delays (docs/design/simulation.md, rule 3).

Each kind of request has its own new table, because a read would find the leader for a later write.
A link that is only slow fails no write either.

Except in the workload `blackout`, every seed with several nodes ends with this check. After three seconds, each other node
must serve each kind of request in under a second.
"""

import enum
import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext
from typing import Any, Final

import orjson
import trio

from trinamo.base import NodeId
from trinamo.cluster import TableRecord
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableStatus
from trinamo.selfcheck.simulator.workloads.workload import declare
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.network import Hub

GRACE_S: Final = 3.0  # to notice the fault, and to elect new leaders
ANSWER_MAX_S: Final = 0.9  # a request to a silent node takes at least a second
REQUESTS: Final = 4  # of each kind, through each node
SLOW_DELAYS_S: Final = (1.0, 2.0)  # each way: beyond a write's first expiry, and within its time limit
SLOW_STEPS: Final = 10
SLOW_STEP_S: Final = 0.3
SLOW_ANSWER_MAX_S: Final = 20.0
_INDEX: Final = {
    "IndexName": "index",
    "KeySchema": [{"AttributeName": "k", "KeyType": "HASH"}],
    "Projection": {"ProjectionType": "ALL"},
}
_KINDS: Final[Mapping[str, Callable[[str, dict[str, Any]], dict[str, Any]]]] = {
    "PutItem": lambda table, key: {"TableName": table, "Item": key},
    "BatchWriteItem": lambda table, key: {"RequestItems": {table: [{"PutRequest": {"Item": key}}]}},
    "TransactWriteItems": lambda table, key: {"TransactItems": [{"Put": {"TableName": table, "Item": key}}]},
    "GetItem": lambda table, key: {"TableName": table, "Key": key},
    "Scan": lambda table, _: {"TableName": table, "IndexName": _INDEX["IndexName"]},
}
"""The parameters of each operation, for a table and a key. The table has the operation's name."""


class Absence(enum.Enum):
    """How a node stays away."""

    CUT_OFF = "is cut off"
    PAUSED = "is paused"
    ONLY_SENDS = "only sends"
    ONLY_RECEIVES = "only receives"


async def unserved(cluster: SimulatedCluster, hub: Hub, absence: Absence, rng: random.Random) -> list[str]:
    """Keep the first replica of a new table away. Describe the first request that then fails or is slow."""
    tables = [await _create(cluster, operation) for operation in _KINDS]
    absent = rng.choice(tables).partitions[0].replicas[0]
    others = [node for node in cluster.gateways if node != absent]
    await trio.sleep(rng.uniform(0, GRACE_S))  # the groups may hibernate
    with _staying_away(hub, absent, others, absence):
        await trio.sleep(GRACE_S)
        for operation in _KINDS:
            for number, node in enumerate(others * REQUESTS):
                problem = await _problem(cluster, node, operation, operation, str(number), ANSWER_MAX_S)
                if problem is not None:
                    return [f"while {absent} {absence.value}, {operation} through {node} {problem}"]
    return []


async def failed_on_slow_link(cluster: SimulatedCluster, hub: Hub, rng: random.Random) -> list[str]:
    """Slow down the link to a new table's first replica, in steps so that no node falls silent. Describe the writes that fail."""
    table = await _create(cluster, "slow")
    leader = table.partitions[0].replicas[0]
    node = rng.choice([each for each in cluster.gateways if each != leader])
    await trio.sleep(GRACE_S)
    await cluster.perform(
        node, "Scan", {"TableName": table.spec.name, "ConsistentRead": True}
    )  # finds the leaders
    delay_s = rng.uniform(*SLOW_DELAYS_S)
    for step in range(1, SLOW_STEPS + 1):
        hub.slow_down(node, leader, delay_s * step / SLOW_STEPS)
        await trio.sleep(SLOW_STEP_S)
    failures: list[str] = []
    for number, operation in enumerate(("PutItem", "BatchWriteItem", "TransactWriteItems")):
        problem = await _problem(cluster, node, operation, table.spec.name, str(number), SLOW_ANSWER_MAX_S)
        if problem is not None:
            failures.append(f"while its link to {leader} is slow, {operation} through {node} {problem}")
    hub.slow_down(node, leader, 0.0)
    await trio.sleep(delay_s + GRACE_S)
    return failures


async def _create(cluster: SimulatedCluster, name: str) -> TableRecord:
    indexes = {"GlobalSecondaryIndexes": [_INDEX]} if name == "Scan" else {}
    await cluster.perform(cluster.gateways[0], "CreateTable", declare(name, "k") | indexes)
    while True:
        for table in cluster.catalog.tables.values():
            if table.spec.name == name and table.status is TableStatus.ACTIVE:
                return table
        await cluster.catalog.wait_change()


@contextmanager
def _staying_away(hub: Hub, absent: NodeId, others: Sequence[NodeId], absence: Absence) -> Iterator[None]:
    for other in others:
        if absence in (Absence.CUT_OFF, Absence.ONLY_SENDS):
            hub.cut(other, absent)
        if absence in (Absence.CUT_OFF, Absence.ONLY_RECEIVES):
            hub.cut(absent, other)
    with hub.processors[absent].stalled() if absence is Absence.PAUSED else nullcontext():
        yield
    hub.heal()


async def _problem(
    cluster: SimulatedCluster, node: NodeId, operation: str, table: str, key: str, limit_s: float
) -> str | None:
    parameters = _KINDS[operation](table, {"k": {"S": key}})
    with trio.move_on_after(limit_s):
        try:
            response = orjson.loads(await cluster.perform(node, operation, parameters))
        except ApiError as error:
            return f"fails with {error.code}"
        return "leaves its item unprocessed" if response.get("UnprocessedItems") else None
    return f"takes over {limit_s:g} s"
