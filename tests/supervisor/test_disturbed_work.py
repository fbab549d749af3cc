"""Background work ends with the same result if its requests time out, lose their responses, or lose a compare-and-swap.

Each scenario runs under each disturbance. Tables have more items than one internal read returns.
"""

import json

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import LIMIT_S, until
from dynamodb.support.jobs import in_order, items, json_lines, with_bucket
from dynamodb.support.scaling import named
from supervisor.disturbances import Failures, LostRaces, LostResponses
from supervisor.splits import BY_G, record, splits_end
from trinamo.cluster.records import NodeState
from trinamo.lsm.layout import Kind
from trinamo.model.tables.specs import TableStatus
from trinamo.supervisor.jobs import export, load

TAB = {"TableName": "tab"}
OLD, NEW = items(230, g="old"), items(230, g="new")
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
SCENARIOS = []


def scenario(function):
    SCENARIOS.append(function)
    return function


async def eventually(read, expected):
    with trio.move_on_after(LIMIT_S):
        while await read() != expected:  # noqa: ASYNC110
            await trio.sleep(0.25)
    assert await read() == expected


async def all_active(jobs):
    def holds():
        tables = jobs.cluster.nodes[0].view.tables.values()
        return all(each.status is TableStatus.ACTIVE for table in tables for each in (table, *table.indexes))

    await until(jobs.cluster, holds)


@scenario
async def a_new_gsi(jobs):
    definitions = [{"AttributeName": "g", "AttributeType": "S"}]
    update = {"AttributeDefinitions": definitions, "GlobalSecondaryIndexUpdates": [{"Create": BY_G}]}
    await jobs.ask("UpdateTable", TAB | update)
    await all_active(jobs)
    assert await jobs.scan(IndexName="by-g") == OLD
    await jobs.put(*NEW)
    await eventually(lambda: jobs.scan(IndexName="by-g"), NEW)


@scenario
async def ttl(jobs):
    await jobs.put(*(each | {"ends": {"N": f"{now(jobs) - 10:.0f}"}} for each in OLD[10:]))
    await jobs.ask(
        "UpdateTimeToLive", TAB | {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "ends"}}
    )
    await eventually(jobs.scan, OLD[:10])
    await until(jobs.cluster, lambda: record(jobs.cluster).expiry == "ends")


def now(jobs):
    return jobs.cluster.nodes[0].world.clock.wall()


@scenario
async def kinesis(jobs):
    received = []

    class Sink:
        async def problem(self, stream_arn):
            return None

        async def put(self, stream_arn, records):
            received.extend(json.loads(each.data)["dynamodb"]["NewImage"] for each in records)
            return ()

    for child in jobs.cluster.nodes[0].supervisor.children.values():
        child.context = attrs.evolve(child.context, sink=Sink())
    stream = {"StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/changes"}
    await jobs.ask("EnableKinesisStreamingDestination", TAB | stream)
    await until(jobs.cluster, lambda: not record(jobs.cluster).destinations_are_changing)
    await jobs.put(*NEW)
    await until(jobs.cluster, lambda: len({each["pk"]["S"] for each in received}) == len(NEW))
    assert all(each in NEW for each in received)


@scenario
async def a_split(jobs):
    cluster = jobs.cluster
    await cluster.nodes[0].catalog.begin_split(record(cluster).table_id, b"\x10" + bytes(15))
    await splits_end(cluster)
    assert len(record(cluster).partitions) == 2
    assert await jobs.scan() == OLD
    assert (await jobs.ask("DescribeTable", TAB))["Table"]["ItemCount"] == len(OLD)
    states = [cluster.nodes[0].host.replicas[each.partition].state for each in record(cluster).partitions]
    await until(cluster, lambda: sum(len(list(each.scan_items(b"", b""))) for each in states) == len(OLD))


@scenario
async def a_backup_and_its_restore(jobs):
    backup = (await jobs.ask("CreateBackup", TAB | {"BackupName": "nightly"}))["BackupDetails"]
    await jobs.put(*NEW[-25:])
    await all_active(jobs)
    described = (await jobs.ask("DescribeBackup", {"BackupArn": backup["BackupArn"]}))["BackupDescription"]
    assert described["SourceTableDetails"]["ItemCount"] == len(OLD)
    await jobs.ask("RestoreTableFromBackup", {"BackupArn": backup["BackupArn"], "TargetTableName": "copy"})
    await all_active(jobs)
    assert await jobs.scan("copy") == OLD
    assert record(jobs.cluster).holds == ()


@scenario
async def an_incremental_export(jobs):
    await jobs.ask(
        "UpdateContinuousBackups",
        TAB | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
    )
    await until(jobs.cluster, lambda: not record(jobs.cluster).history_is_pending)
    begin = await jobs.moment()
    await jobs.put(*NEW)
    await jobs.moment(1000)
    period = {"ExportFromTime": begin, "ExportToTime": begin + 900}
    done = await jobs.export(ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period)
    lines = sorted(map(json.loads, jobs.lines(done)), key=lambda each: int(each["Keys"]["sk"]["N"]))
    assert [(each.get("OldImage"), each["NewImage"]) for each in lines] == list(zip(OLD, NEW, strict=True))
    assert (done["ItemCount"], record(jobs.cluster).holds) == (len(NEW), ())


@scenario
async def an_import(jobs):
    jobs.objects |= {"a": json_lines(NEW[:130]), "b": json_lines(NEW[130:])}
    done = await jobs.import_()
    assert (done["ImportStatus"], done["ImportedItemCount"]) == ("COMPLETED", len(NEW))
    assert await jobs.scan("new") == NEW


@scenario
async def a_stream_that_outlives_its_table(jobs):
    await jobs.ask("UpdateTable", TAB | STREAM)
    await all_active(jobs)
    await jobs.ask("DeleteTable", TAB)
    tables = jobs.cluster.nodes[0].view
    await until(jobs.cluster, lambda: [each.is_retired for each in tables.tables.values()] == [True])
    await jobs.cluster.nodes[0].catalog.advance_clock(86_401)
    await until(jobs.cluster, lambda: not tables.tables)


@scenario
async def auto_scaling(jobs):
    throughput = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    await jobs.ask("UpdateTable", TAB | {"BillingMode": "PROVISIONED", "ProvisionedThroughput": throughput})
    await all_active(jobs)
    limits = {"MinCapacity": 9, "MaxCapacity": 12}
    await jobs.ask("application-autoscaling:RegisterScalableTarget", named("tab") | limits)
    await until(jobs.cluster, lambda: record(jobs.cluster).spec.throughput.write == 9)
    found = await jobs.ask("application-autoscaling:DescribeScalingActivities", named("tab"))
    assert len(found["ScalingActivities"]) == 1


@scenario
async def a_new_node(jobs):
    cluster = jobs.cluster
    name = await cluster.add_node()
    view = cluster.nodes[0].view
    await until(cluster, lambda: all(each.state is NodeState.ACTIVE for each in view.topology.nodes))
    assert [(name in each.replicas, each.move) for each in record(cluster).partitions] == [(True, None)]
    assert await jobs.scan() == OLD


@scenario
async def a_new_replica_and_its_stamps(jobs):
    node = jobs.cluster.nodes[0]
    node.host.bounds = attrs.evolve(node.host.bounds, stable_after_s=0.5)
    await jobs.ask("UpdateTable", TAB | {"ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]})
    await all_active(jobs)

    async def scan_replica():
        return in_order((await jobs.ask("Scan", TAB, "eu-west-1"))["Items"])

    assert await scan_replica() == OLD
    await jobs.put(*NEW)
    await eventually(scan_replica, NEW)
    states = [each.state for each in node.host.replicas.values()]
    await until(jobs.cluster, lambda: not any(list(each.keyspace.scan(Kind.STAMP)) for each in states))


@pytest.mark.slow
@pytest.mark.parametrize("disturbance", [Failures, LostResponses, LostRaces])
@pytest.mark.parametrize("work", SCENARIOS)
async def test_background_work_has_its_result_although_it_is_disturbed(
    autojump_clock, monkeypatch, work, disturbance
):
    monkeypatch.setattr(export, "FILE_SIZE", 2000)
    monkeypatch.setattr(load, "CHECKPOINT_COUNT", 50)
    async with with_bucket() as jobs:
        await jobs.create(OLD, recovery=False)
        disturbed = disturbance(monkeypatch, jobs.cluster)
        with capture_logs() as logs:
            await work(jobs)
        disturbed.check()
        assert [each for each in logs if each["log_level"] == "error"] == []
