"""What tests wait for: single calls of boto3, whole runs of pytest, and the start of a cluster.

Each test of a suite creates a client and three tables, one of them with an index, and makes eight calls. Between two tests

    trinamo             the fixture `dynamodb_url` resets the cluster
    moto                `mock_aws` starts again, in the process of the tests
    --trinamo           the same files as for moto, run with `pytest --trinamo`
    one node            likewise, with the setting `dynamodb_nodes = 1`
    dynalite, dynoxide  the fixture deletes all tables

Another suite has declared tables (`dynamodb_tables`) and uses only one of them. It runs with and without the unused tables.
A third suite, also for moto, times tests that create 1, 5 or 20 tables. `harness.pytest_plugins` says which plugins are loaded.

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
from typing import Final

import attrs
import trio

from trinamo.selfcheck.bench.benchmarks import project, seeded
from trinamo.selfcheck.bench.harness import lifecycle, systems
from trinamo.selfcheck.bench.harness.pytest_plugins import plugin_flags
from trinamo.selfcheck.bench.harness.rounds import Progress
from trinamo.selfcheck.bench.harness.systems import TRINAMO, BenchmarkFailed, System

TESTS: Final = 150
TABLES: Final = 1_000
UNUSED_TABLES: Final = 19
ITEMS: Final = 20  # of each declared table
TABLES_PER_TEST: Final = (1, 5, 20)
WARMUP_TESTS: Final = 2  # for each number of tables: the first tests start partitions, which later ones reuse
FURTHER_TESTS: Final = 5  # the timed tests that follow them
STARTS: Final = 20
REPETITIONS: Final = 15  # of the calls, in each process
RUNS_PER_ROUND: Final = 3  # of what takes about a second
ROUNDS_PER_SUITE: Final = 3  # the whole suite takes long, and varies little
MOTO: Final = "moto"
SWITCH: Final = "--trinamo"
ONE_NODE: Final = "one node"
RUN_SECONDS_MAX: Final = 600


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


@attrs.frozen
class Steps:
    """The parts of a run, without any whole suite. Each mapping is by system."""

    one_test_ms: Mapping[str, float]
    """The time of pytest with one unedited test."""
    further_test_ms: Mapping[str, Mapping[int, Sequence[float]]]
    """The time of each further unedited test in each round, by the number of tables that it creates."""
    calls: Mapping[str, Mapping[str, float]]
    dev: Mapping[str, Mapping[str, float]]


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
_SUITE_OF_NEW_TABLES: Final = """
import json, time, boto3, pytest
from boto3.dynamodb.conditions import Key
from moto import mock_aws

began = []

def keys(name):
    return [dict(AttributeName=name, KeyType="HASH"), dict(AttributeName="sk", KeyType="RANGE")]

@pytest.fixture
def db():
    began.append(time.perf_counter())
    with mock_aws():
        yield boto3.resource("dynamodb")

@pytest.mark.parametrize("count", TABLE_COUNTS)
def test_orders(db, count):
    tables = [
        db.create_table(
            TableName=f"table{number}",
            AttributeDefinitions=[dict(AttributeName=name, AttributeType="S") for name in ("pk", "sk", "day")],
            KeySchema=keys("pk"),
            GlobalSecondaryIndexes=[dict(IndexName="by_day", KeySchema=keys("day"), Projection=dict(ProjectionType="ALL"))],
            BillingMode="PAY_PER_REQUEST",
        )
        for number in range(count)
    ]
    for table in tables:
        table.wait_until_exists()
    orders, key = tables[0], dict(pk="a", sk="1")
    for number in range(5):
        orders.put_item(Item=dict(pk="a", sk=str(number), day="Monday", qty=number))
    orders.update_item(Key=key, UpdateExpression="ADD qty :one", ExpressionAttributeValues={":one": 1})
    assert orders.get_item(Key=key)["Item"]["qty"] == 2
    assert orders.query(IndexName="by_day", KeyConditionExpression=Key("day").eq("Monday"))["Count"] == 5

def test_save_the_times(db):
    with open("began.json", "w") as file:
        json.dump(began, file)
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
    calls = _measure_calls(mocks, rounds, progress)
    dev = _measure_dev(checkouts, rounds, progress)
    return Results(rows, calls, dev, _fixtures(), skipped, declared)


def measure_steps(rounds: int, progress: Progress) -> Steps:
    """Measure one unedited test, each further one, single calls and the server's start. Raises `BenchmarkFailed`."""
    _require_moto()
    names = [SWITCH, MOTO]
    progress("suites of 1")
    ones = _in_turn(names, rounds * RUNS_PER_ROUND, lambda name: _time_suite(name, None, 1)["wall"])
    progress("further tests")
    further = _in_turn(names, rounds, _time_further_tests)
    return Steps(
        one_test_ms={name: statistics.median(times) for name, times in ones.items()},
        further_test_ms={
            name: {count: [run[count] for run in runs] for count in TABLES_PER_TEST}
            for name, runs in further.items()
        },
        calls=_measure_calls([TRINAMO, MOTO], rounds, progress),
        dev=_measure_dev((), rounds, progress),
    )


def _measure_calls(mocks: Sequence[str], rounds: int, progress: Progress) -> dict[str, dict[str, float]]:
    progress("single calls")
    timed = _in_turn(mocks, rounds, lambda name: _time_calls(name, str(REPETITIONS)))
    progress(f"{TABLES:,} tables")
    return {name: _medians(runs) | _time_calls(name, "--tables", str(TABLES)) for name, runs in timed.items()}


def _measure_dev(checkouts: Sequence[Path], rounds: int, progress: Progress) -> dict[str, dict[str, float]]:
    progress("starts")
    starts = _in_turn([None, *checkouts], rounds * RUNS_PER_ROUND, _time_dev)
    return {systems.source_of(checkout)[0]: _medians(runs) for checkout, runs in starts.items()}


def _require_moto() -> None:
    if importlib.util.find_spec(MOTO) is None:
        raise BenchmarkFailed("this needs moto, which is not installed")


def measure_unedited(rounds: int, progress: Progress) -> dict[str, list[float]]:
    """Return the milliseconds of the suite for moto in each round, by system. Raises `BenchmarkFailed`."""
    _require_moto()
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


def measure_seeded(rounds: int, progress: Progress) -> tuple[dict[str, dict[str, float]], list[str]]:
    """Return each system's CPU milliseconds for a test of a seeded table, and what was skipped. Raises `BenchmarkFailed`."""
    mocks, skipped = _installed_mocks()
    progress("seeded tables")
    return {name: _medians(each) for name, each in _in_turn(mocks, rounds, _time_seeded).items()}, skipped


def _time_seeded(name: str) -> dict[str, float]:
    with tempfile.TemporaryDirectory() as folder:
        seeded.write(Path(folder), name)
        _run_module(_pytest_for(name), name, {}, folder)
        return seeded.read_times(Path(folder))


def _time_project(name: str, folder: str) -> dict[str, float]:
    times = {step: _time_in_project(name, folder, each) for step, each in project.selections().items()}
    _time_in_project(name, folder, [project.QUEUE_FILE])
    return {**times, **json.loads(Path(folder, project.QUEUE_TIMES_FILE).read_text(encoding="utf-8"))}


def _time_in_project(name: str, folder: str, arguments: Sequence[str]) -> float:
    project.write_fixture(Path(folder), name)
    cpu = _cpu_of_children()
    _run_module([*_pytest_for(name), *arguments], name, {"PYTHONDONTWRITEBYTECODE": ""}, folder)
    return (_cpu_of_children() - cpu) * 1000


def _installed_mocks() -> tuple[list[str], list[str]]:
    if importlib.util.find_spec(MOTO) is None:
        return [TRINAMO], ["moto is not installed: skipped"]
    return [TRINAMO, MOTO], []


def _in_turn[S, R](subjects: Sequence[S], count: int, run: Callable[[S], R]) -> dict[S, list[R]]:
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
        arguments = _pytest_for(name)
        begin, cpu = time.perf_counter(), _cpu_of_children()
        _run_module(arguments, name, variables, folder)
        return {"wall": (time.perf_counter() - begin) * 1000, "cpu": (_cpu_of_children() - cpu) * 1000}


def _pytest_for(name: str) -> list[str]:
    """Return the arguments of `python -m` that run pytest with a system."""
    own_flags = {TRINAMO: [], SWITCH: [SWITCH], ONE_NODE: [SWITCH, "-o", "dynamodb_nodes=1"]}
    plugins = plugin_flags(with_trinamo=name in own_flags)
    return ["pytest", "-q", "-p", "no:cacheprovider", *plugins, *own_flags.get(name, [])]


def _time_further_tests(name: str) -> dict[int, float]:
    """Return the mean time from the start of one test to the next, by the number of tables that each test creates."""
    tests = WARMUP_TESTS + FURTHER_TESTS
    counts = [count for count in TABLES_PER_TEST for _ in range(tests)]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "test_orders.py").write_text(
            f"TABLE_COUNTS = {counts}\n{_SUITE_OF_NEW_TABLES}", encoding="utf-8"
        )
        _run_module(_pytest_for(name), name, {}, folder)
        began = json.loads(Path(folder, "began.json").read_text(encoding="utf-8"))
    firsts, ends = began[WARMUP_TESTS::tests], began[tests::tests]
    return {
        count: (end - first) * 1000 / FURTHER_TESTS
        for count, first, end in zip(TABLES_PER_TEST, firsts, ends, strict=True)
    }


def _time_declared_tables(unused: int) -> float:
    """Return the CPU time from the start of one test to the next, which includes the cluster's thread."""
    with tempfile.TemporaryDirectory() as folder:
        project.write_tables(Path(folder), 1 + unused, ITEMS)
        Path(folder, "test_orders.py").write_text(
            f"import boto3\nTESTS = {TESTS}\n{_SUITE_OF_DECLARED_TABLES}", encoding="utf-8"
        )
        printed = _run_module([*_pytest_for(TRINAMO), "-s"], TRINAMO, {}, folder)
    return float(printed.partition("milliseconds")[2].split()[0])


def _cpu_of_children() -> float:
    times = os.times()
    return times.children_user + times.children_system


def _time_calls(name: str, *arguments: str) -> dict[str, float]:
    printed = _run_module(["trinamo.selfcheck.bench.harness.timed_calls", name, *arguments], name, {})
    times: dict[str, float] = json.loads(printed.splitlines()[-1])
    return times


def _run_module(
    arguments: Sequence[str], name: str, variables: Mapping[str, str], folder: str | None = None
) -> str:
    """Run `python -m` without the user's settings for AWS and pytest, and return what it prints."""
    environment = {key: value for key, value in os.environ.items() if not key.startswith(("AWS_", "PYTEST_"))}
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
