"""Claims about spares: a table that takes one equals a new table, and spares are hidden and bounded (docs/design/spares.md)."""

import json
import re
from contextlib import asynccontextmanager

import pytest
import trio

from cluster.clusters import crash, node, restart, running, until
from cluster.interleaving import Interleaving, is_a
from trinamo.base import WrongEpoch
from trinamo.cluster import spares as limits
from trinamo.model.requests.errors import ApiError
from trinamo.partition.evaluation import renewal
from trinamo.partition.messages.renewal import Renew
from trinamo.partition.messages.requests import Get, ItemWrite, Read, Write, WriteKind
from trinamo.server.calls import call
from trinamo.server.config import Config
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.status import cluster_status
from trinamo.world import Durability

HOME, AWAY = ("000000000000", "us-east-1"), ("111111111111", "eu-west-1")
FROZEN = 1_900_000_000.0
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}}


def key_schema(*names):
    return [
        {"AttributeName": name, "KeyType": kind} for name, kind in zip(names, ("HASH", "RANGE"), strict=False)
    ]


def definition(name, index="by_city", **more):
    projection = {"ProjectionType": "ALL"}
    return {
        "TableName": name,
        "AttributeDefinitions": [
            {"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk", "city")
        ],
        "KeySchema": key_schema("pk", "sk"),
        "GlobalSecondaryIndexes": [
            {"IndexName": index, "KeySchema": key_schema("city"), "Projection": projection}
        ],
        "LocalSecondaryIndexes": [
            {"IndexName": "local", "KeySchema": key_schema("pk", "city"), "Projection": projection}
        ],
        "BillingMode": "PAY_PER_REQUEST",
        **more,
    }


def plain(name):
    attributes = [{"AttributeName": each, "AttributeType": "S"} for each in ("pk", "sk")]
    keys = key_schema("pk", "sk")
    return {
        "TableName": name,
        "AttributeDefinitions": attributes,
        "KeySchema": keys,
        "BillingMode": "PAY_PER_REQUEST",
    }


def item(sk, city="Oslo"):
    return {"pk": {"S": "p"}, "sk": {"S": sk}, "city": {"S": city}, "ends": {"N": str(int(FROZEN) + 60)}}


async def ask(cluster, operation, sender=HOME, **parameters):
    return await call(
        cluster.layers.engine, operation, json.loads(json.dumps(parameters)), sender, background=False
    )


async def create(cluster, parameters, sender=HOME, items=()):
    """Create and fill a table, and return the ids of its partitions."""
    name = parameters["TableName"]
    await ask(cluster, "CreateTable", sender, **parameters)
    await ask(cluster, "DescribeTable", sender, TableName=name)
    for sk in items:
        await ask(cluster, "PutItem", sender, TableName=name, Item=item(sk))
    return {route.partition for route in record_of(cluster, name).all_partitions}


def record_of(cluster, name):
    (record,) = (each for each in cluster.nodes[0].view.tables.values() if each.spec.name == name)
    return record


def spares_of(cluster):
    return [each for each in cluster.nodes[0].view.tables.values() if each.is_spare]


async def keys_in(cluster, name):
    return [each["sk"]["S"] for each in (await ask(cluster, "Scan", TableName=name))["Items"]]


@asynccontextmanager
async def configured(**settings):
    cluster = Cluster(Config(**settings))
    async with trio.open_nursery() as nursery:
        await nursery.start(cluster.run)
        yield cluster
        nursery.cancel_scope.cancel()


def freeze(monkeypatch, cluster, now):
    monkeypatch.setattr(type(cluster.clock), "wall", lambda _: now)


# -- a reused table equals a new one --------------------------------------------------------------------------------


async def transact(cluster, sender, name, *sks):
    actions = [{"Put": {"TableName": name, "Item": item(sk)}} for sk in sks]
    return await ask(
        cluster,
        "TransactWriteItems",
        sender,
        TransactItems=actions,
        ClientRequestToken="same",
        ReturnConsumedCapacity="INDEXES",
    )


async def use_everything(cluster, name):
    """Leave as many traces in a table as a test can. Returns its description."""
    await create(cluster, definition(name, "old_index", **STREAM, Tags=[{"Key": "old", "Value": "1"}]))
    described = (await ask(cluster, "DescribeTable", TableName=name))["Table"]
    statement = {
        "Effect": "Allow",
        "Principal": {"AWS": "222222222222"},
        "Action": "dynamodb:*",
        "Resource": described["TableArn"],
    }
    for operation, parameters in {
        "UpdateTimeToLive": {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "ends"}},
        "UpdateContinuousBackups": {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
        "UpdateContributorInsights": {"ContributorInsightsAction": "ENABLE"},
        "PutResourcePolicy": {
            "ResourceArn": described["TableArn"],
            "Policy": json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
        },
        "UpdateTable": {"DeletionProtectionEnabled": True},
        "PutItem": {"Item": item("a", "Rome")},
    }.items():
        await ask(cluster, operation, TableName=name, **parameters)
    await transact(cluster, HOME, name, "a", "old")
    return described


async def observe(cluster, sender, parameters):
    """Create a table, and return all responses about it while it is empty, after writes, and after an hour."""
    name, seen = parameters["TableName"], []

    async def note(operation, **parameters):
        try:
            response = await ask(cluster, operation, sender, **{"TableName": name, **parameters})
        except ApiError as error:
            response = {"error": [error.code, error.message]}
        seen.append((operation, response))
        return response

    async def look():
        table = (await note("DescribeTable"))["Table"]
        for operation in (
            "TimeToLive",
            "ContinuousBackups",
            "ContributorInsights",
            "KinesisStreamingDestination",
            "Limits",
        ):
            await note(f"Describe{operation}")
        for operation in ("ListTagsOfResource", "GetResourcePolicy", "ListTables", "ListBackups"):
            await note(operation, ResourceArn=table["TableArn"])
        for index in ({}, {"IndexName": "by_city"}, {"IndexName": "local"}, {"IndexName": "old_index"}):
            await note("Scan", ReturnConsumedCapacity="INDEXES", **index)
        for stream in (await note("ListStreams"))["Streams"]:
            arn = {"StreamArn": stream["StreamArn"]}
            for shard in (await note("DescribeStream", **arn))["StreamDescription"]["Shards"]:
                found = await note(
                    "GetShardIterator", **arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
                )
                await note("GetRecords", **found)

    await note("CreateTable", **parameters)
    await look()
    await note("PutItem", Item=item("a"), ReturnValues="ALL_OLD", ReturnItemCollectionMetrics="SIZE")
    seen.append(("transaction", await transact(cluster, sender, name, "b", "c")))
    await note(
        "UpdateContinuousBackups", PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True}
    )
    await look()
    seen.append(("usage", cluster.usage.report_here()))
    await cluster.wall_clock.advance(3600)  # the items would expire under the old table's TTL
    await note(
        "RestoreTableToPointInTime", SourceTableName=name, TargetTableName="past", RestoreDateTime=FROZEN + 1
    )
    await note("Scan", TableName="past")
    await look()
    opaque = r'"(TableId|ShardId|\w*ShardIterator|\w*SequenceNumber|eventID)": "[^"]*"'
    return [json.loads(re.sub(opaque, r'"\1": "opaque"', json.dumps(each))) for each in seen]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("sender", "parameters", "account", "settings"),
    [
        pytest.param(HOME, definition("orders"), None, {"one_account": True}, id="same name"),
        pytest.param(AWAY, definition("other", **STREAM), HOME[0], {}, id="other account, with a stream"),
        pytest.param(
            HOME,
            definition("orders", **STREAM),
            HOME[0],
            {"partitions": 2},
            id="two partitions",
            marks=pytest.mark.slow,
        ),
    ],
)
async def test_a_table_that_takes_a_spare_cannot_be_told_from_a_new_one(
    autojump_clock, monkeypatch, sender, parameters, account, settings
):
    async with configured(**settings) as cluster:
        freeze(monkeypatch, cluster, FROZEN)
        await cluster.reset()  # usage begins at the frozen time
        expected = await observe(cluster, sender, parameters)
    async with configured(**settings) as cluster:
        await cluster.reset()
        old = await use_everything(cluster, "orders")
        partitions = record_of(cluster, "orders").partitions[0].partition
        await cluster.reset(account)
        assert await observe(cluster, sender, parameters) == expected
        new = record_of(cluster, parameters["TableName"])
        assert new.partitions[0].partition == partitions, "it has taken the spare"
        assert new.table_id != old["TableId"]


async def test_a_frozen_future_does_not_reach_the_next_table(autojump_clock, monkeypatch):
    """A table without a feed has timestamps that the timeline of the process has never issued."""
    async with running() as cluster:
        old = await create(cluster, plain("old"))
        with monkeypatch.context() as patch:
            freeze(patch, cluster, FROZEN * 2)
            await ask(cluster, "PutItem", TableName="old", Item=item("a"))
        await cluster.reset()
        assert await create(cluster, plain("new") | STREAM, items="b") == old
        timeline = cluster.nodes[0].world.timeline
        assert timeline.issue() < FROZEN * 2e6


@pytest.mark.slow
async def test_a_restored_snapshot_takes_spares(autojump_clock):
    async with running() as cluster:
        old = await create(cluster, definition("orders"), items="a")
        snapshot = await cluster.snapshots.take()
        await ask(cluster, "PutItem", TableName="orders", Item=item("b"))
        await cluster.reset(snapshot=snapshot)
        assert {route.partition for route in record_of(cluster, "orders").all_partitions} == old
        assert await keys_in(cluster, "orders") == ["a"]
        assert (await ask(cluster, "Scan", TableName="orders", IndexName="by_city"))["Items"] == [item("a")]


@pytest.mark.slow
async def test_a_table_with_other_local_indexes_or_more_global_ones_takes_no_spare(autojump_clock):
    async with running() as cluster:
        old = await create(cluster, definition("old")) | await create(cluster, plain("plain"))
        await cluster.reset()
        without_local, keys_only = definition("one"), definition("two")
        del without_local["LocalSecondaryIndexes"]
        keys_only["LocalSecondaryIndexes"][0]["Projection"] = {"ProjectionType": "KEYS_ONLY"}
        assert old.isdisjoint(await create(cluster, without_local) | await create(cluster, keys_only))


@pytest.mark.slow
async def test_the_same_local_index_under_another_sort_key_takes_no_spare(autojump_clock):
    async with running() as cluster:
        old = await create(cluster, definition("old"))
        await cluster.reset()
        numbered = definition("new")
        numbered["AttributeDefinitions"][1]["AttributeType"] = "N"
        assert old.isdisjoint(await create(cluster, numbered))


# -- fences ---------------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "operation", "parameters"),
    [(Write, "PutItem", {"Item": item("late")}), (Read, "Scan", {"ConsistentRead": True})],
)
async def test_a_late_request_does_not_reach_the_next_table(
    autojump_clock, monkeypatch, kind, operation, parameters
):
    async with running() as cluster:
        old = await create(cluster, plain("old"))

        async def next_test():
            await cluster.reset()
            assert await create(cluster, plain("new"), items="a") == old

        await trio.sleep(5)
        for follower in cluster.nodes[
            1:
        ]:  # the hibernating leader loses its lease, so a read is a message too
            follower.host.support.withdraw("n1")
        await trio.sleep(1)
        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(kind), next_test)
            request = json.loads(json.dumps({"TableName": "old", **parameters}))
            with pytest.raises(ApiError, match="not found"):
                # Like a request on the fast path, it is not among the open writes that a reset cancels.
                await call(cluster.engine.answer, operation, request, HOME, background=False)
        assert await keys_in(cluster, "new") == ["a"]


@pytest.mark.slow
async def test_a_read_under_the_lease_needs_the_present_epoch(autojump_clock):
    async with running() as cluster:
        await create(cluster, plain("old"))
        (old,) = record_of(cluster, "old").partitions
        await cluster.reset()
        await create(cluster, plain("new"), items="a")
        (new,) = record_of(cluster, "new").partitions
        router = cluster.nodes[0].router
        assert router.answer_now(new, Get(new.epoch, ())) is not None
        assert router.answer_now(old, Get(old.epoch, ())) is None


@pytest.mark.slow
async def test_a_write_right_behind_the_erasure_is_rejected(autojump_clock):
    """The partition still has the old epoch when the write arrives, because the erasure is only proposed."""
    async with running() as cluster:
        await create(cluster, plain("old"))
        (route,), system = record_of(cluster, "old").partitions, cluster.nodes[0].system
        write = Write(route.epoch, (ItemWrite(WriteKind.PUT, b"key", b"{}", 2),))
        deadline = cluster.clock.monotonic() + 1
        erased, written = [
            system.ask(system.node, route.partition, each, deadline) for each in (Renew(2, b""), write)
        ]
        assert (await erased.wait()).done
        with pytest.raises(WrongEpoch):
            await written.wait()


@pytest.mark.slow
async def test_a_spare_is_not_taken_before_it_is_empty(autojump_clock, monkeypatch):
    async with running() as cluster:
        old = await create(cluster, plain("old"), items="a")

        async def create_early():
            await ask(cluster, "CreateTable", **plain("early"))
            assert old.isdisjoint(route.partition for route in record_of(cluster, "early").partitions)

        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(Renew), create_early)
            await cluster.reset()
        assert await create(cluster, plain("later")) == old


@pytest.mark.slow
async def test_the_spares_of_an_abandoned_reset_are_emptied(autojump_clock):
    async with running() as cluster:
        old = await create(cluster, plain("old"), items="a")
        catalog = node(cluster, "n1").catalog
        (spare,) = await node(cluster, "n2").catalog.reset()
        await until(cluster, lambda: catalog.spares.is_ready(spare))
        assert await create(cluster, plain("new")) == old
        assert await keys_in(cluster, "new") == []


@pytest.mark.slow
async def test_a_spare_that_has_lost_its_leader_is_removed(autojump_clock):
    async with running() as cluster:
        await create(cluster, plain("old"))
        await cluster.reset()
        assert spares_of(cluster)
        await crash(cluster, "n1")
        await until(cluster, lambda: not spares_of(cluster))


@pytest.mark.slow
async def test_a_reused_table_survives_failovers_and_is_removed_from_all_nodes(autojump_clock):
    """Replicas are recorded with the id of their first table, and n3 misses the reset."""
    async with running() as cluster:
        old = await create(cluster, definition("old"), items="a")
        await crash(cluster, "n3")
        await cluster.reset()
        assert await create(cluster, definition("new"), items="b") == old
        await restart(cluster, "n3")
        await crash(cluster, "n1")
        await until(
            cluster, lambda: all(node(cluster, "n2").router.leader(each) in ("n2", "n3") for each in old)
        )
        await ask(cluster, "PutItem", TableName="new", Item=item("c"))
        assert (await ask(cluster, "Scan", TableName="new", IndexName="by_city"))["Count"] == 2
        await restart(cluster, "n1")
        await ask(cluster, "DeleteTable", TableName="new")
        await until(cluster, lambda: all(len(each.store.records()) == 1 for each in cluster.nodes))


# -- what is not kept -----------------------------------------------------------------------------------------------


async def transfer(cluster, monkeypatch):
    await cluster.faults.transfer("old", "n2")


async def advance(cluster, monkeypatch):
    await cluster.wall_clock.advance(60)


async def add_node(cluster, monkeypatch):
    await cluster.require_nodes().add_node()


async def split(cluster, monkeypatch):
    await cluster.nodes[0].catalog.begin_split(record_of(cluster, "old").table_id, b"\x80")
    await until(cluster, lambda: len(record_of(cluster, "old").partitions) == 2)


def lower(module, name):
    async def lower_limit(cluster, monkeypatch):
        monkeypatch.setattr(module, name, 1)

    return pytest.param(lower_limit, id=name)


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturb",
    [
        transfer,
        advance,
        add_node,
        split,
        lower(renewal, "ROWS_MAX"),
        *(lower(limits, name) for name in ("ITEMS_MAX", "BYTES_MAX", "USES_MAX")),
    ],
)
async def test_a_disturbed_or_large_table_is_removed(autojump_clock, monkeypatch, disturb):
    async with running() as cluster:
        await create(cluster, plain("old"), items="ab")
        await disturb(cluster, monkeypatch)
        await cluster.reset()
        assert cluster.nodes[0].view.tables == {}
        await until(cluster, lambda: all(len(each.store.records()) <= 1 for each in cluster.nodes))


@pytest.mark.parametrize(
    "settings",
    [
        {"data": "data", "durability": Durability.OS},
        {"processes": True},
        {"mode": "realistic"},
        {"throttling": True},
    ],
    ids=lambda settings: next(iter(settings)),
)
def test_only_settled_clusters_in_the_memory_of_one_process_keep_spares(settings):
    """The format of data directories has neither spares nor the command that erases them."""
    assert Config().node_config(alone=False).keeps_spares
    assert not Config().node_config(alone=True).keeps_spares
    assert not Config(**settings).node_config(alone=False).keeps_spares


@pytest.mark.slow
async def test_the_oldest_spares_make_room_and_none_is_shown(autojump_clock, monkeypatch):
    monkeypatch.setattr(limits, "PARTITIONS_MAX", 3)
    async with running() as cluster:
        await create(cluster, definition("indexed"))
        await cluster.reset()
        newest = await create(cluster, plain("one")) | await create(cluster, plain("two"))
        await cluster.reset()
        assert {route.partition for each in spares_of(cluster) for route in each.all_partitions} == newest
        for number in range(4):
            await create(cluster, plain(f"table{number}"))
        await cluster.reset()
        assert len(spares_of(cluster)) == 3
        status = cluster_status(cluster)
        assert (status["tables"], status["hidden_partitions"], len(status["partitions"])) == ([], [], 1)
        await cluster.snapshots.restore(await cluster.snapshots.take())
        assert len(spares_of(cluster)) == len(cluster.nodes[0].view.tables) == 3
