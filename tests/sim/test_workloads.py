"""Claims about the checks of the workloads: they notice wrong answers of a database, and nothing else.

The database is a whole cluster without faults. Some of its answers are falsified on their way to the clients.
"""

import random
from collections.abc import Callable, Sequence
from typing import Any

import attrs
import orjson
import pytest

from trinamo.base import NodeId
from trinamo.selfcheck.simulator.run import Report, RunSettings, run_seed
from trinamo.selfcheck.simulator.workloads.registry import WORKLOADS
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.knobs import Knobs
from trinamo.sim.names import REGION
from trinamo.sim.world.machine import Machine

Answer = dict[str, Any]
Lie = Callable[[str, Answer], int]
"""Falsifies the answer to an operation, and returns whether it did."""

RATE = 0.2


class Liar(SimulatedCluster):
    """A cluster whose answers are altered."""

    def __init__(self, machines: Sequence[Machine], lie: Lie, knobs: Knobs) -> None:
        kept = Knobs(partition_limit=knobs.partition_limit, transaction_conflicts=knobs.transaction_conflicts)
        if knobs.feed_bytes is not None:  # the workload needs its bounds
            kept = attrs.evolve(kept, feed_bytes=knobs.feed_bytes, history_bytes=knobs.history_bytes)
        super().__init__(machines, kept)
        self.told = 0
        self._lie = lie
        self._rng = random.Random(1)

    async def perform(
        self, node: NodeId, operation: str, parameters: dict[str, Any], region: str = REGION
    ) -> bytes:
        answer: Answer = orjson.loads(await super().perform(node, operation, parameters, region))
        if self._rng.random() < RATE or self._lie in ALWAYS:
            self.told += self._lie(self._shown(operation, parameters), answer)
        return orjson.dumps(answer)

    def _shown(self, operation: str, parameters: dict[str, Any]) -> str:
        return operation + " of an index" * ("IndexName" in parameters)


def play(workload: str, lie: Lie, seed: int = 1) -> tuple[Report, int]:
    liars: list[Liar] = []

    def build(machines: Sequence[Machine], knobs: Knobs) -> SimulatedCluster:
        liars.append(Liar(machines, lie, knobs))
        return liars[0]

    settings = RunSettings(seed, nodes=3, chaos_s=3.0, faults=("heal",), workload=workload)
    return run_seed(settings, build), liars[0].told


def nothing_there(operation: str, answer: Answer) -> int:
    """A read does not find the item."""
    return operation == "GetItem" and answer.pop("Item", None) is not None


def one_missing(operation: str, answer: Answer) -> int:
    """A read of many does not show the first."""
    return operation in ("Query", "Scan") and bool(answer["Items"]) and answer["Items"].pop(0) is not None


def item_missing(operation: str, answer: Answer) -> int:
    """Every read of many does not show the first."""
    return one_missing(operation, answer)


def one_twice(operation: str, answer: Answer) -> int:
    """A read of many shows the first again."""
    if operation not in ("Query", "Scan") or not answer["Items"]:
        return False
    answer["Items"].append(answer["Items"][0])
    return True


def backwards(operation: str, answer: Answer) -> int:
    """A query shows its items in the wrong order."""
    if operation != "Query" or len(answer["Items"]) < 2:
        return False
    answer["Items"].reverse()
    return True


def one_less(operation: str, answer: Answer) -> int:
    """An update is told the count before it."""
    if operation != "UpdateItem" or "n" not in answer.get("Attributes", {}):
        return False
    answer["Attributes"]["n"]["N"] = str(int(answer["Attributes"]["n"]["N"]) - 1)
    return True


def other_content(operation: str, answer: Answer) -> int:
    """A delete is told that there was something else."""
    if operation != "DeleteItem" or "Attributes" not in answer:
        return False
    answer["Attributes"]["content"] = {"S": "something else"}
    return True


def other_owner(operation: str, answer: Answer) -> int:
    """A read says that a name is somebody else's."""
    if operation != "GetItem" or "Item" not in answer:
        return False
    answer["Item"]["owner"] = {"S": "nobody"}
    return True


def batch_lacks_one(operation: str, answer: Answer) -> int:
    """A read of a batch does not find one of its items."""
    found = [items for items in answer.get("Responses", {}).values() if items]
    return operation == "BatchGetItem" and bool(found) and found[0].pop() is not None


def invented(operation: str, answer: Answer) -> int:
    """A read of many shows what nobody wrote."""
    if not operation.startswith(("Query", "Scan")) or not answer["Items"]:
        return False
    for value in answer["Items"][0].values():
        if "S" in value:
            value["S"] += "?"
    return True


def elements(answer: Answer) -> list[Any]:
    """The list that an answer shows."""
    item: Answer = answer.get("Item") or answer.get("Attributes") or {}
    shown: list[Any] = item.get("l", {}).get("L", [])
    return shown


def end_forgotten(operation: str, answer: Answer) -> int:
    """A list is shown without its last element."""
    found = elements(answer)
    return len(found[-1:]) and bool(found.pop())


def elements_exchanged(operation: str, answer: Answer) -> int:
    """The first elements of a list are shown the other way round."""
    found = elements(answer)
    if len(found) < 3:
        return False
    found[0], found[1] = found[1], found[0]
    return True


def record_missing(operation: str, answer: Answer) -> int:
    """A stream leaves one record out."""
    return operation == "GetRecords" and len(answer["Records"]) > 1 and answer["Records"].pop(0) is not None


def no_records(operation: str, answer: Answer) -> int:
    """A stream tells none of its records."""
    return operation == "GetRecords" and bool(answer["Records"]) and not answer["Records"].clear()


def record_twice(operation: str, answer: Answer) -> int:
    """A stream tells one record twice."""
    if operation != "GetRecords" or not answer["Records"]:
        return False
    answer["Records"].insert(0, answer["Records"][0])
    return True


def records_exchanged(operation: str, answer: Answer) -> int:
    """A stream tells two records in the wrong order."""
    records = answer.get("Records", [])
    if operation != "GetRecords" or len(records) < 2:
        return False
    records[0], records[1] = records[1], records[0]
    return True


def entry_missing(operation: str, answer: Answer) -> int:
    """An index lacks an item."""
    return operation == "Scan of an index" and bool(answer["Items"]) and bool(answer["Items"].pop(0))


def index_empty(operation: str, answer: Answer) -> int:
    """A Query of an index finds nothing."""
    if operation != "Query of an index":
        return False
    answer["Items"] = []
    return True


def deleted_by_nobody(operation: str, answer: Answer) -> int:
    """A stream says that an item was deleted because its time had come."""
    for record in answer.get("Records", []):
        if record["eventName"] == "INSERT":
            record["eventName"] = "REMOVE"
            record["userIdentity"] = {"type": "Service", "principalId": "dynamodb.amazonaws.com"}
            return True
    return False


def nothing_there_at_all(operation: str, answer: Answer) -> int:
    """A table is shown without its items."""
    return operation == "Scan" and bool(answer["Items"]) and not answer["Items"].clear()


def money_missing(operation: str, answer: Answer) -> int:
    """A transaction reads one account with less money than it has."""
    for response in answer.get("Responses", []) if operation == "TransactGetItems" else []:
        if "v" in response.get("Item", {}):
            response["Item"]["v"]["N"] = str(int(response["Item"]["v"]["N"]) - 1)
            return True
    return False


def end_not_seen(operation: str, answer: Answer) -> int:
    """A transaction reads one list without its last element."""
    for response in answer.get("Responses", []) if operation == "TransactGetItems" else []:
        if len(response.get("Item", {}).get("l", {}).get("L", [])) > 1:
            return bool(response["Item"]["l"]["L"].pop())
    return False


def capacity_understated(operation: str, answer: Answer) -> int:
    """An update reports less capacity than it has consumed."""
    if operation == "UpdateItem":
        answer["ConsumedCapacity"]["CapacityUnits"] = 0.0
    return operation == "UpdateItem"


def other_limits(_: str, answer: Answer) -> int:
    """A scalable target has a maximum that nobody gave it."""
    for target in answer.get("ScalableTargets", ()):
        target["MaxCapacity"] += 10
    return "ScalableTargets" in answer


ALWAYS: Sequence[Lie] = (
    entry_missing,
    deleted_by_nobody,
    nothing_there_at_all,
    no_records,
    item_missing,
    index_empty,
)
"""Lies that are told every time: a single one may be taken for an earlier state."""

LIES: dict[str, Sequence[Lie]] = {
    "append": (end_forgotten, elements_exchanged, nothing_there),
    "background": (index_empty,),
    "backup": (nothing_there_at_all,),
    "bank": (money_missing, entry_missing),
    "batch": (batch_lacks_one, nothing_there),
    "copy": (no_records,),
    "clock": (one_missing,),
    "conflicts": (end_not_seen,),
    "counter": (one_less, nothing_there),
    "tenants": (invented,),
    "disturbed": (batch_lacks_one, one_twice),
    "eventual": (nothing_there,),
    "funds": (money_missing,),
    "index": (invented, entry_missing),
    "kinesis": (nothing_there_at_all,),
    "blackout": (item_missing, entry_missing, no_records),
    "power": (item_missing,),
    "query": (one_missing, one_twice, invented),
    "queue": (one_missing, one_twice, backwards, other_content),
    "regions": (entry_missing, no_records, nothing_there_at_all),
    "register": (nothing_there,),
    "resets": (one_missing,),
    "rewinds": (one_missing, no_records),
    "sandboxes": (invented, one_missing),
    "scaling": (other_limits,),
    "scan": (one_missing, one_twice, backwards, invented),
    "snapshots": (one_missing,),
    "stock": (one_missing, one_twice, entry_missing),
    "stream": (record_missing, record_twice, records_exchanged),
    "strong": (nothing_there,),
    "tables": (one_missing,),
    "throttling": (capacity_understated,),
    "transact": (end_not_seen, end_forgotten),
    "trigger": (nothing_there_at_all,),
    "discard": (no_records,),
    "ttl": (nothing_there, deleted_by_nobody),
    "unique": (nothing_there, other_owner),
    "writes": (item_missing,),
}


@pytest.mark.soak
@pytest.mark.slow
@pytest.mark.parametrize(
    ("workload", "lie"),
    [pytest.param(name, lie, id=f"{name}: {lie.__doc__}") for name, lies in LIES.items() for lie in lies],
)
def test_a_lie_is_noticed(workload: str, lie: Lie) -> None:
    """A lie may be one that nobody can notice, such as a missing item that had just expired: so there are three runs."""
    runs = (play(workload, lie, seed) for seed in (1, 2, 3))
    assert any(told and report.failures for report, told in runs)


@pytest.mark.soak  # test_seeds.py runs each workload too
@pytest.mark.parametrize("workload", WORKLOADS)
def test_the_truth_is_believed(workload: str) -> None:
    report, _ = play(workload, lambda _operation, _answer: False)
    assert report.failures == ()
    assert report.metrics.operations > 50


def test_each_workload_hears_lies() -> None:
    assert LIES.keys() == WORKLOADS.keys()
