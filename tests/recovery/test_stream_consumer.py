"""A stream consumer written with boto3 alone, which works as the Kinesis Client Library does: shards, parents first, and checkpoints.

Nodes crash, leaders move, shards roll over every second or two, and the consumer itself crashes. Between its checkpoints it must read every change of every
item once, in order.
"""

import random
import threading
import time
from collections import defaultdict

import pytest
from botocore.exceptions import BotoCoreError, ClientError

from dynamodb.support.clients import connect, create_table, every_item
from dynamodb.support.server import Server, serving, wait_until
from dynamodb.support.streaming import specification
from recovery.stream_consumer import PAUSE_SECONDS, Consumer, check_history, images, working

NODES = ("n1", "n2", "n3")
TABLE = "watched"
WRITERS = 3
KEYS = 4
SHARD_HOURS = 1.5 / 3600
QUIET_SECONDS = 0.3
WRITES_MIN = 100
WAIT_SECONDS_MAX = 30.0


def write(url: str, name: str, stop: threading.Event, acknowledged: dict[str, list[int]]) -> None:
    """Put, update and delete items of one writer, each time with the next number."""
    client = connect(url, read_seconds=10.0)
    rng = random.Random(name)
    number = 0
    while not stop.is_set():
        number += 1
        key = {"pk": {"S": f"{name}.{rng.randrange(KEYS)}"}, "sk": {"N": "0"}}
        try:
            if rng.random() < 0.15:
                client.delete_item(TableName=TABLE, Key=key)
                continue
            client.update_item(
                TableName=TABLE,
                Key=key,
                UpdateExpression="SET n = :n",
                ExpressionAttributeValues={":n": {"N": str(number)}},
            )
            acknowledged[key["pk"]["S"]].append(number)
        except BotoCoreError, ClientError:
            time.sleep(PAUSE_SECONDS)


def inject_faults(server: Server, rng: random.Random, cycles: int) -> None:
    """Crash and restart nodes, and move leaders."""
    for _ in range(cycles):
        node = rng.choice(NODES)
        server.change("faults", verb="crash", node=node)
        time.sleep(QUIET_SECONDS)  # how long the node is down, while the writers continue
        server.change("faults", verb="restart", node=node)
        time.sleep(QUIET_SECONDS)
        server.try_change("faults", verb="transfer", table=TABLE, to=rng.choice(NODES))


def watch(cycles: int, seed: int) -> Consumer:
    with serving("--partitions", "2", "--shard-hours", str(SHARD_HOURS)) as server:
        db = connect(server.url)
        create_table(db, TABLE, sort_type="N", **specification("NEW_AND_OLD_IMAGES"))
        arn = db.describe_table(TableName=TABLE)["Table"]["LatestStreamArn"]
        consumer = Consumer(
            connect(server.url, service="dynamodbstreams", read_seconds=10.0), arn, random.Random(seed)
        )
        acknowledged: dict[str, list[int]] = defaultdict(list)

        def written() -> int:
            return sum(map(len, list(acknowledged.values())))

        writers = [(write, (server.url, f"writer {number}"), (acknowledged,)) for number in range(WRITERS)]
        with working([(consumer.run, (), ())]):
            with working(writers):
                inject_faults(server, random.Random(seed), cycles)
                wait_until(
                    lambda: written() > WRITES_MIN, "the writers have written enough", WAIT_SECONDS_MAX
                )
            held = {
                each["pk"]["S"]: each for each in every_item(db.scan, TableName=TABLE, ConsistentRead=True)
            }
            wait_until(lambda: images(consumer) == held, "the consumer has seen all", WAIT_SECONDS_MAX)
        check_history(consumer, acknowledged)
        assert server.stop() == 0
    return consumer


@pytest.mark.slow
def test_a_consumer_sees_every_change_once_and_in_order() -> None:
    consumer = watch(cycles=4, seed=1)
    assert sum(map(len, consumer.taken.values())) > WRITES_MIN
    assert any(parent is not None for parent in consumer.lineage.values()), "no shard rolled over"


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(2, 5))
def test_a_consumer_sees_every_change_for_long(seed: int) -> None:
    consumer = watch(cycles=25, seed=seed)
    records = sum(map(len, consumer.taken.values()))
    print(f"seed {seed}: {records} records, {len(consumer.lineage)} shards, {consumer.deaths} lives")
    assert len(consumer.lineage) > 10
