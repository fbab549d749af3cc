"""What tests wait for: single calls of boto3, whole runs of pytest, and the start of a cluster.

Each test of a suite creates a client and three tables, one of them with an index, and makes eight calls. Between two tests

    trinamo             the fixture `dynamodb_url` resets the cluster
    moto                `mock_aws` starts again, in the process of the tests
    --trinamo           the same files as for moto, run with `pytest --trinamo`
    one node            likewise, with the setting `dynamodb_nodes = 1`
    dynalite, dynoxide  the fixture deletes all tables

Another suite has declared tables (`dynamodb_tables`) and uses only one of them. It runs with and without the unused tables.

Every measurement has a process of its own, and the systems take turns. Times are medians, in milliseconds.
"""

import importlib.util
import json
import math
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Final, TypeVar

import attrs
import trio

from trinamo.bench.benchmarks import project
from trinamo.bench.harness import lifecycle, systems
from trinamo.bench.harness.rounds import Progress
from trinamo.bench.harness.systems import TRINAMO, BenchmarkFailed, System

TESTS: Final = 150
TABLES: Final = 1_000
UNUSED_TABLES: Final = 19
ITEMS: Final = 20  # of each declared table
STARTS: Final = 20
REPETITIONS: Final = 15  # of the calls, in each process
RUNS_PER_ROUND: Final = 3  # of what takes about a second
ROUNDS_PER_SUITE: Final = 3  # the whole suite takes long, and varies little
MOTO: Final = "moto"
SWITCH: Final = "--trinamo"
ONE_NODE: Final = "one node"
RUN_SECONDS_MAX: Final = 600

S = TypeVar("S")
R = TypeVar("R")


@attrs.frozen
class Row:
    """How long pytest runs with one system: for all tests, for each further test, and for a single one."""

    system: str
    suite_ms: float
    test_ms: float
    one_test_ms: float
    suite_cpu_ms: float | None = None
    """None for a server in another process."""


@attrs.frozen
class Fixtures:
    """How long Trinamo's clusters take to start and reset in a process that has imported them."""

    first_start_ms: float
    start_ms: float
    thread_start_ms: float
    reset_ms: float


@attrs.frozen
class DeclaredTables:
    """The CPU time of a test that uses one declared table, if that table is alone and beside unused tables."""

    alone_ms: float
    beside_unused_ms: float


@attrs.frozen
class Results:
    rows: Sequence[Row]
    calls: Mapping[str, Mapping[str, float]]
    """The milliseconds of each call, by system."""
    dev: Mapping[str, Mapping[str, float]]
    """The milliseconds until `trinamo dev` is ready and until it has stored an item, by checkout."""
    fixtures: Fixtures | None
    skipped: Sequence[str]
    declared: DeclaredTables | None = None


_SUITE: Final = """
import pytest

def table(name, *keys, **more):
    return dict(
        TableName=name,
        AttributeDefinitions=[dict(AttributeName=key, AttributeType="S") for key in keys],
        KeySchema=[dict(AttributeName=keys[0], KeyType="HASH")],
        BillingMode="PAY_PER_REQUEST",
        **more,
    )

BY_CITY = dict(
    IndexName="by_city", KeySchema=[dict(AttributeName="city", KeyType="HASH")], Projection=dict(ProjectionType="ALL")
)
KEY = dict(id=dict(S="1"))

@pytest.mark.parametrize("number", range(TESTS))
def test_orders(db, number):
    db.create_table(**table("orders", "id", "city", GlobalSecondaryIndexes=[BY_CITY]))
    db.create_table(**table("users", "id"))
    db.create_table(**table("stock", "id"))
    db.put_item(TableName="users", Item=KEY)
    db.put_item(TableName="stock", Item=dict(KEY, qty=dict(N="1")))
    db.put_item(TableName="orders", Item=dict(KEY, city=dict(S="Oslo")))
    found = db.query(
        TableName="orders",
        IndexName="by_city",
        KeyConditionExpression="city = :city",
        ExpressionAttributeValues={":city": dict(S="Oslo")},
    )
    assert found["Count"] == 1
    db.update_item(
        TableName="stock",
        Key=KEY,
        UpdateExpression="SET qty = qty + :one",
        ConditionExpression="qty = :one",
        ExpressionAttributeValues={":one": dict(N="1")},
    )
    assert db.get_item(TableName="stock", Key=KEY, ConsistentRead=True)["Item"]["qty"] == dict(N="2")
    db.delete_item(TableName="users", Key=KEY)
    assert db.scan(TableName="users")["Count"] == 0
"""
_SUITE_OF_DECLARED_TABLES: Final = """
import time, pytest

KEY = dict(id=dict(S="new"))
began = []

@pytest.fixture(scope="session")
def db(dynamodb_session):
    return boto3.client("dynamodb")

@pytest.mark.parametrize("number", range(TESTS + 1))
def test_orders(dynamodb_url, db, number):
    began.append(time.process_time())
    db.put_item(TableName="table0", Item=dict(KEY, city=dict(S="Rome")), ConditionExpression="attribute_not_exists(id)")
    assert "Item" in db.get_item(TableName="table0", Key=KEY)
    if number == TESTS:
        print("milliseconds", (began[-1] - began[0]) * 1000 / TESTS)
"""
_FIXTURES: Final = {
    TRINAMO: """
@pytest.fixture
def db(dynamodb_url):
    return boto3.client("dynamodb")
""",
    MOTO: """
from moto import mock_aws

@pytest.fixture
def db():
    with mock_aws():
        yield boto3.client("dynamodb")
""",
}
_SERVER_FIXTURE: Final = """
import os, time

@pytest.fixture
def db():
    db = boto3.client("dynamodb", endpoint_url=os.environ["BENCH_URL"])

    def wait_until_active(parsed, **_):
        name = parsed["TableDescription"]["TableName"]
        while db.describe_table(TableName=name)["Table"]["TableStatus"] != "ACTIVE":
            time.sleep(0.001)

    db.meta.events.register("after-call.dynamodb.CreateTable", wait_until_active)
    yield db
    for name in db.list_tables()["TableNames"]:
        db.delete_table(TableName=name)
    while db.list_tables()["TableNames"]:
        time.sleep(0.001)
"""
_VARIABLES: Final = {
    "AWS_ACCESS_KEY_ID": "bench",
    "AWS_SECRET_ACCESS_KEY": "bench",
    "AWS_DEFAULT_REGION": "us-east-1",
    "AWS_EC2_METADATA_DISABLED": "true",
}


def measure(
    peers: Sequence[str],
    checkouts: Sequence[Path],
    directory: Path,
    rounds: int,
    progress: Progress,
    *,
    only_suites: bool = False,
) -> Results:
    """Measure Trinamo, moto if it is installed, and these peers. Raises `BenchmarkFailed`."""
    mocks, skipped = _installed_mocks()
    with ExitStack() as stack:
        servers: dict[str, System] = {}
        for name in (peer for peer in peers if peer != MOTO):
            if (program := systems.find_peer(name, directory)) is None:
                skipped.append(f"{name} is not installed: skipped")
            else:
                servers[name] = stack.enter_context(systems.peer(name, program))
        names = [*mocks, *servers, SWITCH, ONE_NODE] if MOTO in mocks else [*mocks, *servers]
        rows = _rows(names, servers, rounds, progress)
    progress("declared tables")
    times = _in_turn([0, UNUSED_TABLES], rounds, _time_declared_tables)
    declared = DeclaredTables(*map(statistics.median, times.values()))
    if only_suites:
        return Results(rows, {}, {}, None, skipped, declared)
    progress("single calls")
    timed = _in_turn(mocks, rounds, lambda name: _time_calls(name, str(REPETITIONS)))
    progress(f"{TABLES:,} tables")
    calls = {
        name: _medians(runs) | _time_calls(name, "--tables", str(TABLES)) for name, runs in timed.items()
    }
    progress("starts and resets")
    starts = _in_turn([None, *checkouts], rounds * RUNS_PER_ROUND, _time_dev)
    dev = {systems.source_of(checkout)[0]: _medians(runs) for checkout, runs in starts.items()}
    return Results(rows, calls, dev, _fixtures(), skipped, declared)


def measure_unedited(rounds: int, progress: Progress) -> dict[str, list[float]]:
    """Return the milliseconds of the suite for moto in each round, by system. Raises `BenchmarkFailed`."""
    if importlib.util.find_spec(MOTO) is None:
        raise BenchmarkFailed("this needs moto, which is not installed")
    names = [SWITCH, ONE_NODE, MOTO]
    progress("compiling the modules")
    _in_turn(names, 1, lambda name: _time_suite(name, None, 1))
    progress(f"suites of {TESTS}")
    return _in_turn(names, rounds, lambda name: _time_suite(name, None, TESTS)["wall"])


def measure_project(rounds: int, progress: Progress) -> tuple[dict[str, dict[str, float]], list[str]]:
    """Return each system's CPU milliseconds in a project of real size, and what was skipped. Raises `BenchmarkFailed`."""
    mocks, skipped = _installed_mocks()
    with tempfile.TemporaryDirectory() as folder:
        project.write(Path(folder))
        progress("compiling the tests")
        _time_in_project(TRINAMO, folder, ["--collect-only"])
        progress("running the tests")
        runs = _in_turn(mocks, rounds, lambda name: _time_project(name, folder))
    return {name: _medians(each) for name, each in runs.items()}, skipped


def _time_project(name: str, folder: str) -> dict[str, float]:
    times = {step: _time_in_project(name, folder, each) for step, each in project.selections().items()}
    _time_in_project(name, folder, [project.QUEUE_FILE])
    return {**times, **json.loads(Path(folder, project.QUEUE_TIMES_FILE).read_text(encoding="utf-8"))}


def _time_in_project(name: str, folder: str, arguments: Sequence[str]) -> float:
    project.write_fixture(Path(folder), name)
    plugins = ["-p", "trinamo.testing.plugin"] if name == TRINAMO else []
    variables = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTHONDONTWRITEBYTECODE": ""}
    cpu = _cpu_of_children()
    _run_module(["pytest", "-q", "-p", "no:cacheprovider", *plugins, *arguments], name, variables, folder)
    return (_cpu_of_children() - cpu) * 1000


def _installed_mocks() -> tuple[list[str], list[str]]:
    if importlib.util.find_spec(MOTO) is None:
        return [TRINAMO], ["moto is not installed: skipped"]
    return [TRINAMO, MOTO], []


def _in_turn(subjects: Sequence[S], count: int, run: Callable[[S], R]) -> dict[S, list[R]]:
    results: dict[S, list[R]] = {subject: [] for subject in subjects}
    for subject in [*subjects] * count:
        results[subject].append(run(subject))
    return results


def _medians(runs: Sequence[Mapping[str, float]]) -> dict[str, float]:
    return {name: statistics.median(run[name] for run in runs) for name in runs[0]}


def _rows(names: Sequence[str], servers: Mapping[str, System], rounds: int, progress: Progress) -> list[Row]:
    def time_suites(tests: int, count: int) -> dict[str, dict[str, float]]:
        progress(f"suites of {tests}")
        times = _in_turn(names, count, lambda name: _time_suite(name, servers.get(name), tests))
        return {name: _medians(each) for name, each in times.items()}

    one = time_suites(1, rounds * RUNS_PER_ROUND)
    whole = time_suites(TESTS, math.ceil(rounds / ROUNDS_PER_SUITE))
    rows = []
    for name in names:
        suite_ms, one_ms = whole[name]["wall"], one[name]["wall"]
        cpu_ms = None if name in servers else whole[name]["cpu"]
        rows.append(Row(name, suite_ms, (suite_ms - one_ms) / (TESTS - 1), one_ms, cpu_ms))
    return rows


def _time_suite(name: str, server: System | None, tests: int) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "conftest.py").write_text(
            "import boto3, pytest\n"
            + _FIXTURES.get(MOTO if name in (SWITCH, ONE_NODE) else name, _SERVER_FIXTURE),
            encoding="utf-8",
        )
        Path(folder, "test_orders.py").write_text(f"TESTS = {tests}\n{_SUITE}", encoding="utf-8")
        variables = {} if server is None else {"BENCH_URL": f"http://{server.host}:{server.port}"}
        # Other installed plugins would add their time to each system's, and some import trio for Trinamo.
        variables["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
        plugin = ["-p", "trinamo.testing.plugin"]
        plugins = {
            TRINAMO: plugin,
            SWITCH: [*plugin, SWITCH],
            ONE_NODE: [*plugin, SWITCH, "-o", "dynamodb_nodes=1"],
        }.get(name, [])
        begin, cpu = time.perf_counter(), _cpu_of_children()
        _run_module(["pytest", "-q", "-p", "no:cacheprovider", *plugins], name, variables, folder)
        return {"wall": (time.perf_counter() - begin) * 1000, "cpu": (_cpu_of_children() - cpu) * 1000}


def _time_declared_tables(unused: int) -> float:
    """Return the CPU time from the start of one test to the next, which includes the cluster's thread."""
    with tempfile.TemporaryDirectory() as folder:
        project.write_tables(Path(folder), 1 + unused, ITEMS)
        Path(folder, "test_orders.py").write_text(
            f"import boto3\nTESTS = {TESTS}\n{_SUITE_OF_DECLARED_TABLES}", encoding="utf-8"
        )
        arguments = ["pytest", "-qs", "-p", "no:cacheprovider", "-p", "trinamo.testing.plugin"]
        printed = _run_module(arguments, TRINAMO, {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}, folder)
    return float(printed.partition("milliseconds")[2].split()[0])


def _cpu_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def _time_calls(name: str, *arguments: str) -> dict[str, float]:
    printed = _run_module(["trinamo.bench.harness.timed_calls", name, *arguments], name, {})
    times: dict[str, float] = json.loads(printed.splitlines()[-1])
    return times


def _run_module(
    arguments: Sequence[str], name: str, variables: Mapping[str, str], folder: str | None = None
) -> str:
    """Run `python -m` without the user's settings for AWS, and return what it prints."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith("AWS_")}
    ended = subprocess.run(
        [sys.executable, "-m", *arguments],
        cwd=folder,
        env={**environment, **_VARIABLES, **variables},
        capture_output=True,
        encoding="utf-8",
        timeout=RUN_SECONDS_MAX,
        check=False,
    )
    if ended.returncode:
        raise BenchmarkFailed(f"{arguments[0]} failed with {name}: {(ended.stdout + ended.stderr)[-500:]}")
    return ended.stdout


def _time_dev(checkout: Path | None) -> dict[str, float]:
    ready, first_put = lifecycle.start(checkout)
    return {"ready_ms": ready * 1000, "first_put_ms": first_put * 1000}


def _fixtures() -> Fixtures:
    from trinamo.testing import cluster, cluster_in_thread

    async def start() -> float:
        begin = time.perf_counter()
        async with cluster() as running:
            await running.request("ListTables", {})
            return (time.perf_counter() - begin) * 1000

    first = trio.run(start)
    starts = [trio.run(start) for _ in range(STARTS)]
    in_threads: list[float] = []
    for _ in range(STARTS // 4):
        begin = time.perf_counter()
        with cluster_in_thread():
            in_threads.append((time.perf_counter() - begin) * 1000)
    resets: list[float] = []
    with cluster_in_thread() as running:
        for _ in range(STARTS):
            running.request(
                "CreateTable",
                {
                    "TableName": "orders",
                    "AttributeDefinitions": [{"AttributeName": "id", "AttributeType": "S"}],
                    "KeySchema": [{"AttributeName": "id", "KeyType": "HASH"}],
                    "BillingMode": "PAY_PER_REQUEST",
                },
            )
            for number in range(10):
                running.request("PutItem", {"TableName": "orders", "Item": {"id": {"S": str(number)}}})
            begin = time.perf_counter()
            running.reset()
            resets.append((time.perf_counter() - begin) * 1000)
    return Fixtures(first, *map(statistics.median, (starts, in_threads, resets)))
