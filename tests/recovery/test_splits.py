"""Partitions are split again and again, and nodes crash, return, join and leave, while clients use the tables with boto3.

That must be invisible to them: no item is missing or returned twice, the stream has every change of each item once and in order, the
index equals its table, and transactions keep the sum of all accounts.
"""

import random
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from dynamodb.support.clients import connect, create_table, every_item, load
from dynamodb.support.server import Server, serving, wait_until
from dynamodb.support.streaming import specification
from recovery.accounts import Accounts, Worker
from recovery.stream_consumer import Consumer, check_history, images, working

pytestmark = pytest.mark.slow

NODES = ("n1", "n2", "n3")
ITEMS = 40
COLLECTION = [{"pk": {"S": "one"}, "sk": {"N": str(number)}} for number in range(ITEMS)]
ACCOUNTS = Accounts(8)
SPLIT_SECONDS = 0.5
WAIT_SECONDS_MAX = 30.0
INDEX = {
    "IndexName": "by-sk",
    "KeySchema": [{"AttributeName": "sk", "KeyType": "HASH"}, {"AttributeName": "pk", "KeyType": "RANGE"}],
    "Projection": {"ProjectionType": "ALL"},
}
IN_INDEX = {
    "IndexName": "by-sk",
    "KeyConditionExpression": "sk = :zero",
    "ExpressionAttributeValues": {":zero": {"N": "0"}},
}


def write(client: Any, number: int) -> None:
    client.update_item(
        TableName="items",
        Key=key(number % ITEMS),
        UpdateExpression="ADD n :one",
        ExpressionAttributeValues={":one": {"N": "1"}},
    )


def scan(client: Any, _: int) -> str | None:
    return missing_or_twice("Scan", every_item(client.scan, TableName="items", Limit=7))


def parallel_scan(client: Any, _: int) -> str | None:
    found = [
        item
        for segment in range(3)
        for item in every_item(client.scan, TableName="items", Limit=9, Segment=segment, TotalSegments=3)
    ]
    return missing_or_twice("parallel Scan", found)


def query(client: Any, _: int) -> str | None:
    return missing_or_twice("Query", every_item(client.query, TableName="items", Limit=11, **IN_INDEX))


def query_collection(client: Any, number: int) -> str | None:
    """Read an item collection that is divided among more and more partitions, forwards and backwards in turn."""
    forward = number % 2 == 0
    found = every_item(
        client.query,
        TableName="collection",
        Limit=7,
        KeyConditionExpression="pk = :pk",
        ExpressionAttributeValues={":pk": COLLECTION[0]["pk"]},
        ScanIndexForward=forward,
    )
    return None if found == (COLLECTION if forward else COLLECTION[::-1]) else f"Query returned {found}"


def missing_or_twice(what: str, found: list[dict[str, Any]]) -> str | None:
    times = Counter(item["pk"]["S"] for item in found)
    wrong = {pk: times[pk] for pk in map(name, range(ITEMS)) if times[pk] != 1}
    return f"{what} returned items so many times: {wrong}" if wrong else None


def name(number: int) -> str:
    return f"item {number}"


def key(number: int) -> dict[str, Any]:
    return {"pk": {"S": name(number)}, "sk": {"N": "0"}}


def split_and_crash(server: Server, rng: random.Random, cycles: int, nodes: Sequence[str] = NODES) -> int:
    """Split a partition every half second, while nodes crash and return. Returns the number of splits."""
    splits = in_collection = 0
    for cycle in range(cycles):
        begin, node = time.monotonic(), rng.choice(nodes)
        if cycle % 3 == 1:
            server.change("faults", verb="crash", node=node)
        for chosen in ({"table": "items"}, {"table": "items", "index": "by-sk"}, {"table": "accounts"}):
            splits += server.try_change("split", **chosen)[0] == 200
        in_collection += (
            server.try_change("split", table="collection", key=rng.choice(COLLECTION[1:]))[0] == 200
        )
        if cycle % 3 == 1:
            server.change("faults", verb="restart", node=node)
        time.sleep(max(0.0, begin + SPLIT_SECONDS - time.monotonic()))
    assert in_collection
    return splits


def replace_nodes(server: Server, rng: random.Random, cycles: int) -> int:
    """Replace nodes by new ones while a partition is split. Returns the number of nodes that have left."""
    nodes = list(NODES)
    for _ in range(cycles):
        nodes.append(server.change("nodes")["node"])
        server.try_change("split", table="items")
        server.remove(f"nodes/{nodes.pop(rng.randrange(len(NODES)))}")
    assert [node["id"] for node in server.view("cluster")["nodes"]] == nodes
    return cycles


def split_crash_and_replace(server: Server, rng: random.Random, cycles: int) -> int:
    """Split partitions and crash nodes while others join and leave. Returns the number of splits."""
    nodes, splits = list(NODES), 0

    def replace(node: str) -> str:
        added: str = server.change("nodes")["node"]
        server.remove(f"nodes/{node}")
        return added

    with ThreadPoolExecutor(1) as pool:
        for _ in range(cycles):
            replaced = pool.submit(replace, nodes.pop(rng.randrange(len(nodes))))
            while True:
                splits += split_and_crash(server, rng, 3, nodes)
                if replaced.done():
                    break
            nodes.append(replaced.result())
    assert [node["id"] for node in server.view("cluster")["nodes"]] == nodes
    return splits


def use_during(change: Callable[[Server, random.Random, int], int], cycles: int, seed: int) -> int:
    """Use three tables while `change` changes the cluster. Returns the number of changes."""
    with serving("--partitions", "1") as server:
        db = connect(server.url)
        create_table(
            db, "items", sort_type="N", GlobalSecondaryIndexes=[INDEX], **specification("NEW_AND_OLD_IMAGES")
        )
        ACCOUNTS.open(db)
        create_table(db, "collection", sort_type="N")
        load(db, "collection", COLLECTION)
        arn = db.describe_table(TableName="items")["Table"]["LatestStreamArn"]
        streams = connect(server.url, service="dynamodbstreams", read_seconds=10.0)
        consumer = Consumer(streams, arn, random.Random(seed))
        load(db, "items", [{**key(number), "n": {"N": "1"}} for number in range(ITEMS)])
        works = (write, scan, parallel_scan, query, query_collection, ACCOUNTS.transfer, ACCOUNTS.add_up)
        clients = [Worker(work, server.url) for work in works]
        with working([(consumer.run, (), ())]):
            with working([(client.run, (), ()) for client in clients]):
                changes = change(server, random.Random(seed), cycles)
            held = {each["pk"]["S"]: each for each in every_item(db.scan, TableName="items")}
            wait_until(lambda: images(consumer) == held, "the consumer has seen all", WAIT_SECONDS_MAX)
        check_history(consumer, defaultdict(list))
        assert [problem for client in clients for problem in client.problems] == []
        assert all(client.done for client in clients)
        assert {each["pk"]["S"]: each for each in every_item(db.query, TableName="items", **IN_INDEX)} == held
        assert db.describe_table(TableName="items")["Table"]["ItemCount"] == ITEMS
        wait_until(lambda: ACCOUNTS.are_unlocked(db), "no account is locked", WAIT_SECONDS_MAX)
        assert ACCOUNTS.add_up(db) is None
        assert server.stop() == 0
    return changes


def test_splits_are_invisible_to_clients() -> None:
    assert use_during(split_and_crash, cycles=4, seed=1) >= 4


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(2, 5))
def test_splits_are_invisible_to_clients_for_long(seed: int) -> None:
    assert use_during(split_and_crash, cycles=60, seed=seed) >= 30


def test_new_nodes_replace_old_ones_invisibly_to_clients() -> None:
    assert use_during(replace_nodes, cycles=2, seed=1) == 2


@pytest.mark.soak
def test_new_nodes_replace_old_ones_invisibly_to_clients_for_long() -> None:
    assert use_during(replace_nodes, cycles=20, seed=2) == 20


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(1, 3))
def test_splits_crashes_joins_and_leaves_together_are_invisible_to_clients(seed: int) -> None:
    assert use_during(split_crash_and_replace, cycles=5, seed=seed) >= 15
