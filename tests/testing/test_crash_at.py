"""`crash_at` crashes one node at a step, and `via` keeps a client with one node."""

import asyncio

import pytest
import trio

from dynamodb.support.server import serving
from testing.fresh_project import DEFAULT_ACCOUNT, pytest_run, write
from trinamo.client import Add, DynamoError, OutcomeUnknown, Policy, connect
from trinamo.faults import InvalidFault
from trinamo.faults.steps import recently_added
from trinamo.testing import cluster, cluster_in_thread, mock_dynamodb
from trinamo.testing.clusters.running import ControlRefused, RunningCluster
from trinamo.testing.clusters.sandboxed import SandboxedCluster

ONCE = Policy(tries_max=1)
TEA = {"id": "tea"}
TABLES = "shelf", "basket"


@pytest.fixture(autouse=True)
def no_notices():
    """Some of these faults never fire on purpose."""
    yield
    recently_added.clear()


async def create(db):
    for name in TABLES:
        await db.table(name).create({"id": "S"})


async def add_one(db, names=TABLES):
    async with db.transaction() as t:
        for name in names:
            t.update(name, TEA, Add("count", 1))


async def counts(db):
    return [item and item["count"] for item in await db.transact_get(*((name, TEA) for name in TABLES))]


@pytest.mark.slow
@pytest.mark.parametrize("step", ["transaction_prepared", "transaction_committed"])
async def test_a_client_that_retries_writes_once_and_crashes_one_node(autojump_clock, step):
    async with cluster(seed=1) as running, connect(running) as db:
        await create(db)
        fault = running.faults.crash_at(step)
        await add_one(db)
        down = [each["id"] for each in (await running.describe())["nodes"] if not each["alive"]]
        assert (fault.fired, fault.needs, down) == (1, None, [fault.crashed])
        assert await counts(db) == [1, 1]


@pytest.mark.slow
async def test_the_write_after_the_crash_has_a_known_outcome(autojump_clock):
    async with cluster() as running, connect(running, retries=ONCE) as db:
        await create(db)
        running.faults.crash_at("transaction_prepared")
        with pytest.raises(OutcomeUnknown):
            await add_one(db)
        await db.table("shelf").put({"id": "milk"})
        assert await db.table("shelf").get({"id": "milk"})


@pytest.mark.slow
async def test_the_only_node_completes_the_transaction_after_its_restart(autojump_clock):
    async with cluster(nodes=1) as running, connect(running, retries=ONCE, region="eu-west-1") as db:
        await create(db)
        fault = running.faults.crash_at("transaction_committed")
        with pytest.raises(OutcomeUnknown):
            await add_one(db)
        await running.faults.restart(fault.crashed)
        await trio.sleep(6)
        assert await counts(db) == [1, 1]


@pytest.mark.slow
@pytest.mark.parametrize("step", ["transaction_committed", "split_sealed"])
async def test_a_restore_undoes_what_the_crash_has_interrupted(autojump_clock, step):
    async with cluster() as running, connect(running, retries=ONCE) as db:
        await create(db)
        await add_one(db)
        snapshot = await running.snapshot()
        fault = running.faults.crash_at(step)
        if step == "split_sealed":
            await db.table("shelf").put({"id": "milk"})
            await running.split("shelf")
            await add_one(db)
        else:
            with pytest.raises(OutcomeUnknown):
                await add_one(db)
        await running.faults.restart(fault.crashed)
        await running.restore(snapshot)
        await trio.sleep(7)
        assert await counts(db) == [1, 1]


@pytest.mark.slow
async def test_a_fault_that_waits_says_what_it_needs_and_lets_time_skip(autojump_clock):
    async with cluster() as running, connect(running) as db:
        await create(db)
        fault = running.faults.crash_at("transaction_prepared")
        await add_one(db, ["shelf"])
        await trio.sleep(86_400)
        assert "two partitions" in repr(fault)
        assert "split their table at each key" in fault.needs
        running.faults.remove(fault.id)
        await add_one(db)
        assert (fault.fired, fault.crashed) == (0, None)


@pytest.mark.slow
async def test_the_fault_never_fires_beside_a_sandbox(autojump_clock):
    async with cluster() as running, connect(running) as db:
        await create(db)
        fault = running.faults.crash_at("transaction_prepared")
        await running._control_request("POST", "sandboxes", {})
        await add_one(db)
        assert (fault.fired, fault.needs) == (0, "a server without sandboxes")
        with pytest.raises(InvalidFault, match="another test's sandbox"):
            running.faults.crash_at("split_copied")


async def test_wrong_arguments_name_their_cause(autojump_clock):
    async with cluster() as running:
        with pytest.raises(InvalidFault, match="one of transaction_prepared, "):
            running.faults.crash_at("commit")
        with pytest.raises(InvalidFault, match="unknown node 'n4'"):
            running.via("n4")
        with pytest.raises(InvalidFault, match=r"write \['n1'\] instead of 'n1'"):
            running.faults.partition("n1", ["n2", "n3"])
    with pytest.raises(ValueError, match="partitions of mock_dynamodb must be from 1 to 1000, not 0"):
        mock_dynamodb(partitions=0)


async def crash_the_node_of_a_client(running):
    async with connect(running) as db, connect(running.via("n3"), retries=ONCE) as pinned:
        await create(db)
        fault = running.faults.crash_at("transaction_prepared")
        with pytest.raises(OutcomeUnknown):
            await add_one(pinned)
        assert fault.crashed == "n3"
        with pytest.raises(DynamoError, match="ServiceUnavailable"):
            await pinned.table("shelf").get(TEA)
        assert await db.table("shelf").get(TEA) is None


@pytest.mark.slow
def test_a_client_stays_with_its_node_under_asyncio():
    async def main():
        async with cluster() as running:
            await crash_the_node_of_a_client(running)

    asyncio.run(main())


@pytest.mark.slow
def test_a_client_stays_with_its_node_of_a_cluster_in_a_thread():
    with cluster_in_thread() as running:
        trio.run(crash_the_node_of_a_client, running)


@pytest.mark.slow
def test_a_server_rejects_what_it_cannot_keep_to_one_node_or_one_test():
    with serving("--processes") as server:
        with RunningCluster(server.url, None, "us-east-1") as running:
            with pytest.raises(InvalidFault, match="without --processes"):
                running.faults.crash_at("split_copied")
            with pytest.raises(ControlRefused, match="via needs a cluster in this process"):
                running.via("n1")
        sandbox = SandboxedCluster(server.url, "us-east-1", None)
        with sandbox, pytest.raises(InvalidFault, match="limited to its own sandbox"):
            sandbox.faults.crash_at("split_copied")


SUITE = """
import boto3, freezegun, pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from tables import ids, table

pytestmark = pytest.mark.dynamodb(tables=[table("shelf"), table("basket")])

def client():
    return boto3.client("dynamodb", config=Config(retries={"total_max_attempts": 1}))

def fill(*names):
    puts = [{"Put": {"TableName": name, "Item": {"id": {"S": id_}}}} for name in names for id_ in "abcdefgh"]
    client().transact_write_items(TransactItems=puts)

def test_fires(dynamodb_faults):
    assert "two partitions" in dynamodb_faults.crash_at("transaction_committed").needs
    with freezegun.freeze_time("2030-01-01"), pytest.raises(ClientError, match="InternalServerError"):
        fill("shelf", "basket")

def test_misses(dynamodb_faults):
    assert ids(client(), "shelf") == []
    dynamodb_faults.crash_at("transaction_prepared")
    fill("shelf")

def test_next(dynamodb_cluster):
    assert ids(client(), "basket") == []
    fill("shelf", "basket")
    assert all(node["alive"] for node in dynamodb_cluster.describe()["nodes"])

@pytest.mark.dynamodb(tables=[table("shelf"), table("basket")], partitions=2)
def test_one_table_in_two_partitions(dynamodb_faults):
    fault = dynamodb_faults.crash_at("transaction_prepared")
    with pytest.raises(ClientError, match="InternalServerError"):
        fill("shelf")
    assert fault.crashed == "n1"

async def test_virtual_time(dynamodb, dynamodb_faults, autojump_clock):
    # Otherwise the cluster's thread may respond before this one waits.
    dynamodb_faults.delay(ms=20_000, operation="PutItem")
    await dynamodb.table("shelf").put({"id": "a"})
"""
NOTICE = 'crash_at("transaction_prepared") never fired in test_a.py::test_misses. It needs a transaction that'


@pytest.mark.slow
def test_pytest_names_a_fault_that_never_fired_and_a_clock_that_jumps(tmp_path):
    write(tmp_path, {"test_a.py": SUITE})
    printed = pytest_run(tmp_path, "--tb=short")
    assert "1 failed, 4 passed" in printed, printed
    assert (printed.count("never fired"), printed.count(NOTICE)) == (1, 1), printed
    assert "so autojump_clock jumps to a request's timeout" in printed, printed


@pytest.mark.slow
def test_pytest_names_a_fault_that_never_fired_on_a_running_server(tmp_path):
    write(tmp_path, {"test_a.py": SUITE})
    with serving() as server:
        printed = pytest_run(
            tmp_path, f"-odynamodb_endpoint={server.url}", DEFAULT_ACCOUNT, "-k", "not virtual"
        )
    assert "3 passed, 1 deselected, 1 error" in printed, printed
    assert (printed.count("never fired"), printed.count(NOTICE)) == (1, 1), printed
    assert "start the server with --partitions" in printed, printed
