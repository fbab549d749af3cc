"""The rules that need to know the call of each request. They run on the server, for a sender that only says who it is."""

import itertools
from contextlib import suppress

import boto3
import pytest
from boto3.dynamodb.conditions import Attr, Key
from botocore.config import Config
from botocore.exceptions import ClientError

from bugs.advice.test_rules import KEY, ORDERS, fill, update
from trinamo.bugs.findings.model import Location
from trinamo.bugs.findings.senders import Sender
from trinamo.server.layers.advice.watcher import Watcher
from trinamo.server.layers.chain import Place
from trinamo.testing import cluster_in_thread
from trinamo.usage.prices import PRICES

ANN = {"KeyConditionExpression": Key("pk").eq("ann")}
CART = "cart#4be0643f-1d98-573b"
TURN = KEY | {"pk": "turn"}
UNLESS_HELD = {"ConditionExpression": Attr("pk").not_exists() | Attr("until").lt(1_900_000_000)}
NEW = {"ConditionExpression": Attr("pk").not_exists()}


class Program:
    """What it sends outside of `call` is test code."""

    def __init__(self, cluster, table):
        self.cluster, self.table = cluster, table
        self._sender, self._numbers = Sender(is_test_code=True), itertools.count()
        service = cluster._thread.cluster._cluster
        self._watcher = Watcher(service.layers.engine, service.clock, PRICES, lambda _: self._sender)
        service.layers.set(Place.ADVISER, self._watcher.layer)

    def call(self, *steps):
        self._sender = Sender((Location("app.js", 1),), call=str(next(self._numbers)))
        for step in steps:
            step(self.table)
        self._sender = Sender(is_test_code=True)

    def rules(self, *ignored):
        return [each["rule"] for each in self._watcher.advice()["findings"] if each["rule"] not in ignored]


@pytest.fixture(scope="module")
def running():
    with cluster_in_thread(nodes=1) as cluster:
        keys = {"aws_access_key_id": "a", "aws_secret_access_key": "b"}
        once = Config(retries={"total_max_attempts": 1})
        yield cluster, boto3.resource("dynamodb", "us-east-1", endpoint_url=cluster.url, config=once, **keys)


@pytest.fixture
def program(running):
    cluster, resource = running
    cluster.reset()
    return Program(cluster, resource.create_table(**ORDERS))


def get(table):
    return table.get_item(Key=KEY)["Item"]


def put(more=(), **item):
    return lambda table: table.put_item(Item=KEY | item, **dict(more))


def last(table):
    table.query(**ANN, Limit=1, ScanIndexForward=False)


def last_of_a_cart(table):
    table.query(KeyConditionExpression=Key("pk").eq(CART), Limit=1, ScanIndexForward=False)


def count(table):
    table.query(**ANN, Select="COUNT")


def find_open(table):
    table.query(IndexName="by-state", KeyConditionExpression=Key("state").eq("open"))


def release(table):
    table.delete_item(Key=TURN)


def take_turn(table):
    condition = {"ConditionExpression": "attribute_not_exists(who)"}
    table.update_item(
        Key=TURN, UpdateExpression="SET who = :me", ExpressionAttributeValues={":me": "a"}, **condition
    )


def clear_turn(table):
    table.update_item(Key=TURN, UpdateExpression="REMOVE who")


RACE, GUARD = ["read-then-write"], ["index-as-guard"]
CALLS = {
    "a condition on something else": ([get, update("SET n = :n", "attribute_exists(pk)", n=2)], RACE),
    "a condition on what was read": ([get, update("SET n = :n", "n = :old", n=2, old=1)], []),
    "a version that stays": ([get, put({"ConditionExpression": Attr("n").eq(1)}, n=1, note="new")], RACE),
    "a version that changes": ([get, put({"ConditionExpression": Attr("n").eq(1)}, n=2)], []),
    "a text that is replaced, whatever its name": ([get, update("SET payStatus = :s", s="paid")], []),
    "a flag": ([get, update("SET paid = :s", s=True)], RACE),
    "a text that is replaced": ([get, update("SET note = :s", s="new")], []),
    "a text that is extended": ([get, update("SET note = :s", s="old, new")], RACE),
    "a stock that was checked": ([get, update("ADD n :less", less=-1)], RACE),
    "a stock with a bound": ([get, update("SET n = n - :one", "n >= :one", one=1)], []),
    "a counter": ([get, update("ADD n :one", one=1)], []),
    "under a lock": ([put(NEW, pk="LOCK#ann"), get, put(n=2)], []),
    "under a lock with the item's key": ([put(NEW, pk="turn#ann"), get, put(n=2)], []),
    "under a lock that is deleted": ([put(NEW, pk="turn"), get, put(n=2), release], []),
    "under a lock that is cleared": ([take_turn, get, put(n=2), clear_turn], []),
    "under a lease": ([put(UNLESS_HELD, pk="turn", until=1_900_000_060), get, put(n=2)], []),
    "after a new item that is only named like a lock": (
        [put(NEW, pk="lock#12", lease=1), get, put(n=2)],
        RACE,
    ),
    "after a new item of the same owner": ([put(NEW, pk=f"ann#{CART}"), get, put(n=2)], RACE),
    "after another new item": ([put(NEW, pk="bob"), get, put(n=2)], RACE),
    "the next number": ([last, put(sk=2)], RACE),
    "the next number, claimed": ([last, put(NEW, sk=2)], []),
    "the next number under a generated id, claimed": ([last_of_a_cart, put(NEW, pk=CART, sk=2)], []),
    "an item outside the range": ([last, put(pk="bob")], []),
    "a quota": ([count, put(sk=2)], RACE),
    "a list, and then a new item": ([lambda table: table.query(**ANN), put(sk=2)], []),
    "a GSI": ([find_open, put(sk=2, state="open")], GUARD),
    "a GSI and a generated key": ([find_open, put(NEW, pk="9f1c2b7e-55aa-4c1d", state="open")], GUARD),
    "a GSI and a real guard": ([find_open, put(NEW, pk="state#open"), put(sk=2, state="open")], []),
    "a GSI of other items": ([find_open, put(sk=2, state="closed")], []),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", CALLS)
def test_a_race_is_a_call_that_invalidates_its_reads_and_would_succeed_again(program, name):
    steps, found = CALLS[name]
    put(n=1, note="old", payStatus="due", paid=False)(program.table)
    program.call(*steps)
    assert program.rules("applied-twice") == found


def test_a_lock_may_be_released_by_a_later_call(program):
    put(n=1)(program.table)
    program.call(put(NEW, pk="turn"), get, put(n=2))
    assert program.rules() == RACE
    program.call(release)
    assert program.rules() == []


def test_the_reads_of_another_call_do_not_count(program):
    put(n=1)(program.table)
    program.call(get, find_open)
    program.call(put(n=2, state="open"))
    assert program.rules() == []


@pytest.mark.slow
@pytest.mark.parametrize("goes_on", [True, False])
def test_a_loop_that_misses_its_own_lost_write_applies_it_twice(program, goes_on):
    def add(table):
        n = get(table)["n"]
        with suppress(ClientError):
            put({"ConditionExpression": Attr("n").eq(n)}, n=n + 1)(table)

    put(n=1)(program.table)
    (program.cluster.faults.fail_after if goes_on else program.cluster.faults.fail_before)(
        operation="PutItem", count=1
    )
    program.call(add, add)
    assert program.rules() == ["applied-twice"] * goes_on


@pytest.mark.slow
@pytest.mark.parametrize(
    ("change", "is_wrong"),
    [
        ({"Limit": 5}, False),
        ({"FilterExpression": Attr("n").lt(7)}, False),
        ({"FilterExpression": Attr("note").exists()}, True),
        ({"ScanIndexForward": False}, True),
        ({"KeyConditionExpression": Key("pk").eq("bob")}, True),
    ],
)
def test_the_next_page_continues_the_same_read(program, change, is_wrong):
    def read(table):
        first = {**ANN, "FilterExpression": Attr("n").lt(5), "Limit": 1}
        with suppress(ClientError):
            table.query(**first | change, ExclusiveStartKey=table.query(**first)["LastEvaluatedKey"])

    fill(program.table, 2, n=1)
    program.call(read)
    assert program.rules() == ["wrong-next-page"] * is_wrong


@pytest.mark.slow
@pytest.mark.parametrize(
    ("write", "is_trusted"),
    [(update("SET note = :s", s="used"), True), (update("SET ends = :e", e=1), False)],
)
def test_an_expired_item_is_trusted_if_the_call_goes_on_to_change_it(program, write, is_trusted):
    setting = {"Enabled": True, "AttributeName": "ends"}
    program.table.meta.client.update_time_to_live(TableName="orders", TimeToLiveSpecification=setting)
    put(ends=4_000_000_000)(program.table)
    program.call(get, write, put(ends=4_000_000_000))
    assert program.rules() == []
    program._watcher.wall = lambda: 4_000_000_060  # the cluster has not deleted it yet
    program.call(get, write)
    assert program.rules() == ["expired-item"] * is_trusted
