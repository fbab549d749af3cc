"""Transaction conflicts as users switch them on: with a flag, a mock, the marker and `simulate`."""

import subprocess
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import nullcontext
from functools import partial

import boto3
import pytest
from botocore.exceptions import ClientError
from freezegun import freeze_time

from dynamodb.support.server import command, serving
from testing.simulation.support import ITEMS, NOWHERE, fails, passes, read, table
from trinamo.testing import cluster_in_thread, mock_dynamodb, simulate
from trinamo.testing.clusters.running import RunningCluster

pytestmark = pytest.mark.slow

ADD = {"Key": {"id": "a"}, "UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": 1}}
KINDS = {"transaction": "TransactionConflict", "update": "TransactionConflictException"}
ROUNDS_MAX = 100


def connect(url=None):
    return (
        boto3.Session()
        .resource("dynamodb", **NOWHERE | {"endpoint_url": url or NOWHERE["endpoint_url"]})
        .meta.client
    )


def vote(client, kind="transaction"):
    try:
        if kind == "transaction":
            client.transact_write_items(TransactItems=[{"Update": {"TableName": "items", **ADD}}])
        else:
            client.update_item(TableName="items", **ADD)
    except ClientError as error:
        return error.response.get("CancellationReasons", [error.response["Error"]])[0]["Code"]
    return "counted"


def check_threads_conflict(client):
    """Vote until both a transaction and a single write, which would take the fast path, have met a conflict."""
    client.create_table(**ITEMS)
    outcomes, expected = Counter(), {"counted", *KINDS.values()}
    with ThreadPoolExecutor(8) as pool:
        for _ in range(ROUNDS_MAX):
            outcomes.update(pool.map(partial(vote, client), [*KINDS] * 8))
            if outcomes.keys() >= expected:
                break
    assert outcomes.keys() == expected
    assert client.get_item(TableName="items", Key={"id": "a"})["Item"]["n"] == outcomes["counted"]


def test_threads_conflict_in_a_cluster_of_one_node():
    with cluster_in_thread(nodes=1, transaction_conflicts=True) as cluster:
        check_threads_conflict(connect(cluster.url))


@pytest.mark.parametrize("is_frozen", [False, True])
def test_threads_conflict_in_a_mock(is_frozen):
    with mock_dynamodb(transaction_conflicts=True), freeze_time("2030-01-01") if is_frozen else nullcontext():
        check_threads_conflict(
            boto3.Session("a", "b", region_name="us-east-1").resource("dynamodb").meta.client
        )


def test_threads_conflict_in_a_server():
    with serving("--transaction-conflicts") as server:
        check_threads_conflict(connect(server.url))
        assert RunningCluster(server.url, "key", "us-east-1").describe()["transaction_conflicts"] is True


def test_a_node_says_which_requests_conflict():
    node = "node", "--id", "n1", "--listen", "127.0.0.1:0", "--http", "127.0.0.1:0"
    with serving("--transaction-conflicts", subcommand=node) as server:
        check_threads_conflict(connect(server.url))
        assert "only among the requests that this node receives" in server.complaints()


@pytest.mark.parametrize(
    "flags", [["--processes"], ["--upstream", "http://127.0.0.1:1"], ["--compare", "http://127.0.0.1:1"]]
)
def test_the_flag_is_rejected_where_it_cannot_work(flags):
    words = command("dev", "--port", "0", "--transaction-conflicts", *flags)
    ended = subprocess.run(words, capture_output=True, text=True, encoding="utf-8", timeout=60, check=False)
    assert ended.returncode == 2
    assert all(each in ended.stderr.splitlines()[-1] for each in ("--transaction-conflicts", flags[0]))


@pytest.mark.parametrize("function", [mock_dynamodb, simulate])
def test_the_keyword_must_be_a_boolean(function):
    with pytest.raises(ValueError, match=r"transaction_conflicts of \w+ must be True or False, not 'yes'"):
        function(transaction_conflicts="yes")


def test_simultaneous_callers_of_simulate_conflict_without_a_fault():
    def test(sim):
        sim.together(*[partial(vote, table.meta.client)] * 3)
        assert read("a")["n"] == 3

    passes(test, faults=[], runs=2)
    assert "replay: undisturbed" in fails(test, faults=[], runs=2, transaction_conflicts=True)


def test_in_simulate_only_a_fault_lets_a_transaction_lose_against_a_single_write():
    def test(sim):
        _, transaction = sim.together(*(partial(vote, table.meta.client, kind) for kind in reversed(KINDS)))
        assert transaction.result == "counted"

    passes(test, faults=[], runs=10, transaction_conflicts=True)
    assert "CONFLICTS with A's UpdateItem" in fails(
        test, faults=["transaction_conflict"], transaction_conflicts=True
    )


def test_callers_that_retry_conflicts_pass_simulate_with_crashes():
    def vote_until_counted():
        while vote(table.meta.client) != "counted":
            time.sleep(0.01)

    def test(sim):
        sim.together(vote_until_counted, vote_until_counted)
        assert read("a")["n"] == 2

    passes(test, faults=["lost_answer", "crash", "partition"], nodes=3, runs=12, transaction_conflicts=True)
