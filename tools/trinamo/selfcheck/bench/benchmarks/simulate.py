"""How many runs `simulate` makes in a CPU second. Three callers take turns with a lock, and each adds to a counter."""

import importlib.util
import os
import statistics
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final, NamedTuple

import anyio

from trinamo.client import Add, Attr, ConditionalCheckFailed, connect
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.testing import Simulation, mock_dynamodb, simulate
from trinamo.testing.routing.environment import SIMULATED_URL
from trinamo.testing.simulation.runner import TestRunner, running

CALLERS: Final = 3
TRIES: Final = 10
PAUSE_S: Final = 2
FIXTURE_TABLES: Final = 20
_TABLE: Final = {
    "TableName": "jobs",
    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


class Speed(NamedTuple):
    client: str
    nodes: int
    runs_per_cpu_s: float


class _QuietRunner(TestRunner):
    def replay_token(self) -> None:
        return None

    def report_pass(self, function: str, summary: str) -> None:
        pass


def measure(runs: int, rounds: int, progress: Progress) -> list[Speed]:
    """Return the medians. The CPU time is that of all threads, and includes the start of each run's cluster."""
    workers: dict[str, Callable[[], Any]] = {"trinamo.client": _with_our_client}
    if importlib.util.find_spec("boto3") is not None:
        workers["boto3"] = _boto3_worker()
    speeds = []
    for name, worker in workers.items():
        for nodes in (1, 3):
            progress(f"{name}, nodes={nodes}")
            _speed(worker, nodes, 2)  # imports
            median = statistics.median(_speed(worker, nodes, runs) for _ in range(rounds))
            speeds.append(Speed(name, nodes, median))
    name = list(workers)[-1]
    label = f"{name}, {FIXTURE_TABLES} tables from fixtures"
    progress(label)
    median = statistics.median(_speed_with_fixtures(workers[name], runs) for _ in range(rounds))
    return [*speeds, Speed(label, 1, median)]


def _speed_with_fixtures(worker: Callable[[], Any], runs: int) -> float:
    """The time includes the copy of the tables, and the forked runs. The callers use one of the tables."""

    @simulate(runs=runs)
    def test(sim: Simulation) -> None:
        sim.together(*[worker] * CALLERS)

    unused = [{**_TABLE, "TableName": f"unused{number}"} for number in range(1, FIXTURE_TABLES)]
    with mock_dynamodb(tables=[_TABLE, *unused]), running(_QuietRunner()):
        began = _cpu_s_with_children()
        test()
        return runs / (_cpu_s_with_children() - began)


def _cpu_s_with_children() -> float:
    times = os.times()
    return time.process_time() + times.children_user + times.children_system


def _speed(worker: Callable[[], Any], nodes: int, runs: int) -> float:
    done = []

    @simulate(tables=[_TABLE], runs=runs, nodes=nodes)
    def test(sim: Simulation) -> None:
        done.append(sim.together(*[worker] * CALLERS))

    began = time.process_time()
    with running(_QuietRunner()):
        test()
    return len(done) / (time.process_time() - began)


async def _with_our_client() -> None:
    async with connect(SIMULATED_URL) as db:
        jobs = db.table("jobs")
        for _ in range(TRIES):
            with suppress(ConditionalCheckFailed):
                await jobs.put({"id": "lock"}, condition=Attr("id").missing())
                await jobs.update({"id": "counter"}, Add("n", 1))
                await jobs.delete({"id": "lock"})
                return
            await anyio.sleep(PAUSE_S)


def _boto3_worker() -> Callable[[], None]:
    import boto3

    session = boto3.Session("test", "test", region_name="us-east-1")
    jobs = session.resource("dynamodb", endpoint_url=SIMULATED_URL).Table("jobs")

    def work() -> None:
        for _ in range(TRIES):
            with suppress(jobs.meta.client.exceptions.ConditionalCheckFailedException):
                jobs.put_item(Item={"id": "lock"}, ConditionExpression="attribute_not_exists(id)")
                jobs.update_item(
                    Key={"id": "counter"}, UpdateExpression="ADD n :n", ExpressionAttributeValues={":n": 1}
                )
                jobs.delete_item(Key={"id": "lock"})
                return
            time.sleep(PAUSE_S)

    return work
