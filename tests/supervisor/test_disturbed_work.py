"""Background work has the same result if its requests fail, beside a client's unfinished work, and on a table with a past.

Each worker needs a scenario, and each scenario runs in all three tests. Tables have more items than one internal read returns.
"""

import json
from itertools import pairwise

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import until
from cluster.interleaving import send_by_call
from dynamodb.backups.test_bulk_puts import begin as begin_bulk_put
from dynamodb.support.jobs import KEYS, items, json_lines, with_bucket
from dynamodb.support.scaling import named
from supervisor.disturbances import Failures, LostRaces, LostResponses, UnevenFailures, find_sender
from supervisor.scenes import EU, TAB, Scene, all_active, eventually
from supervisor.splits import BY_G, record, splits_end
from supervisor.unfinished_work import (
    HalfFinishedTransactions,
    LaggingClocks,
    ProposedLocks,
    ProposedWrites,
    SharedEntries,
    is_of_client,
    watch_locks,
    watch_stamps,
)
from trinamo.cluster import Router
from trinamo.cluster.records import NodeState
from trinamo.cluster.transaction_ledger import TRANSACTIONS_PREFIX
from trinamo.lsm.layout import Kind
from trinamo.model.tables.specs import Throughput
from trinamo.partition.messages.transactions import FinishTransaction
from trinamo.supervisor.children import CONTROL_LOOPS, throttling_loops
from trinamo.supervisor.jobs import export, load
from trinamo.supervisor.loop.worker_set import Worker, WorkerSet
from trinamo.supervisor.splits import split_cancellation
from trinamo.supervisor.splits.split_points import size_of_items
from trinamo.supervisor.tables.warm_throughput import WarmThroughput
from trinamo.supervisor.transaction_recovery import LedgerCleanup

OLD, NEW = items(230, g="old"), items(230, g="new")
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}
SCENARIOS = []
WITHOUT_REQUESTS = {"PreferredLeaders", "ReplicaAssignment", "SplitByHeat", "SplitByThrottling"}
"""These loops send no request to a partition, so there is nothing to disturb."""


def scenario(*workers, **settings):
    """Add a scenario. Its tests fail unless they disturb each of these workers. `settings` are those of the cluster."""

    def add(function):
        function.workers, function.settings = set(workers), settings
        SCENARIOS.append(function)
        return function

    return add


def replicas(jobs):
    return [jobs.cluster.nodes[0].host.replicas[each.partition] for each in record(jobs.cluster).partitions]


def change_context(jobs, **changes):
    for child in jobs.cluster.nodes[0].supervisor.children.values():
        child.context = attrs.evolve(child.context, **changes)


@scenario("_TransitionWorker", "IndexWorker")
async def a_new_gsi(jobs):
    definitions = [{"AttributeName": "g", "AttributeType": "S"}]
    update = {"AttributeDefinitions": definitions, "GlobalSecondaryIndexUpdates": [{"Create": BY_G}]}
    await jobs.ask("UpdateTable", TAB | update)
    await all_active(jobs)
    assert await jobs.scan(IndexName="by-g") == OLD
    await jobs.put(*NEW)
    await eventually(lambda: jobs.scan(IndexName="by-g"), NEW)


@scenario("TtlWorker")
async def ttl(jobs):
    await jobs.put(*(each | {"ends": {"N": f"{now(jobs) - 10:.0f}"}} for each in OLD[10:]))
    await jobs.ask(
        "UpdateTimeToLive", TAB | {"TimeToLiveSpecification": {"Enabled": True, "AttributeName": "ends"}}
    )
    await eventually(jobs.scan, OLD[:10])
    await until(jobs.cluster, lambda: record(jobs.cluster).expiry == "ends")

    async def expired():
        await jobs.cluster.nodes[0].catalog.advance_clock(
            2
        )  # an item is deleted a second after its write at the earliest
        return await jobs.scan_all(FilterExpression="attribute_exists(ends)")

    await eventually(expired, [])
    await jobs.client.stop()  # its last write may add expired items
    await eventually(expired, [])


def now(jobs):
    return jobs.cluster.nodes[0].world.clock.wall()


@scenario("KinesisWorker")
async def kinesis(jobs):
    received = []

    class Sink:
        async def problem(self, stream_arn):
            return None

        async def put(self, stream_arn, records):
            received.extend(json.loads(each.data)["dynamodb"] for each in records)
            return ()

    def images():
        return [each["NewImage"] for each in received if not is_of_client(each["Keys"])]

    change_context(jobs, sink=Sink())
    stream = {"StreamArn": "arn:aws:kinesis:us-east-1:000000000000:stream/changes"}
    await jobs.ask("EnableKinesisStreamingDestination", TAB | stream)
    await until(jobs.cluster, lambda: not record(jobs.cluster).destinations_are_changing)
    unsent = len(jobs.client.states)
    await jobs.put(*NEW)
    await until(jobs.cluster, lambda: len({each["pk"]["S"] for each in images()}) == len(NEW))
    assert all(each in NEW for each in images())
    await jobs.client.stop()
    written = [each for old, new in pairwise(jobs.client.states[unsent:]) for each in new if each not in old]
    await until(
        jobs.cluster, lambda: all(any(new == each.get("NewImage") for each in received) for new in written)
    )


@scenario("SplitWorker", "_PurgeWorker")
async def a_split(jobs):
    cluster, before = jobs.cluster, len(replicas(jobs))
    await cluster.nodes[0].catalog.begin_split(record(cluster).table_id, b"\x10" + bytes(15))
    await splits_end(cluster)
    assert len(record(cluster).partitions) == before + 1
    assert await jobs.scan() == OLD
    states, client = [each.state for each in replicas(jobs)], jobs.client
    await until(
        cluster,
        lambda: sum(len(list(each.scan_items(b"", b""))) for each in states) == len(OLD + client.states[-1]),
    )


@scenario("SplitBySize", "SplitPlanner")
async def a_split_by_size_and_a_restore_to_before_it(jobs):
    unrecorded_us = max(each.state.applied.clock for each in replicas(jobs))
    await jobs.set_recovery(enabled=True)
    assert record(jobs.cluster).history_since_us >= unrecorded_us  # an earlier history has a gap
    before, first = len(replicas(jobs)), len(jobs.client.states)
    moment = await jobs.moment()
    last = len(jobs.client.states)
    await jobs.put(*NEW[:25], *items(240, g="new")[230:])
    await jobs.delete(*OLD[20:30])
    change_context(jobs, split_bytes=max(map(size_of_items, replicas(jobs))) - 200)
    await until(jobs.cluster, lambda: record(jobs.cluster).splits or len(replicas(jobs)) > before)
    change_context(jobs, split_bytes=1 << 30)
    await splits_end(jobs.cluster)
    await jobs.put(*items(40, g="newest")[15:])
    restore = {"SourceTableName": "tab", "TargetTableName": "copy", "RestoreDateTime": moment}
    await jobs.ask("RestoreTableToPointInTime", restore)
    await all_active(jobs)
    assert await jobs.scan("copy") == OLD
    await jobs.client.stop()
    jobs.client.check_copy(await jobs.scan_all("copy"), first, last)


@scenario("_TransitionWorker")
async def a_restore_of_a_quiet_table(jobs):
    """No write has raised the partitions' clocks above the moment, so the worker must."""
    await jobs.set_recovery(enabled=True)
    await until(jobs.cluster, lambda: not jobs.client.is_busy)
    first = len(jobs.client.states)
    restore = {"SourceTableName": "tab", "TargetTableName": "copy", "RestoreDateTime": await jobs.moment()}
    await jobs.ask("RestoreTableToPointInTime", restore)
    await all_active(jobs)
    assert await jobs.scan("copy") == OLD
    await jobs.client.stop()
    jobs.client.check_copy(await jobs.scan_all("copy"), first, len(jobs.client.states))


@scenario("BacklogGuard")
async def a_canceled_split(jobs):
    cluster, before = jobs.cluster, len(replicas(jobs))
    jobs.monkeypatch.setattr(split_cancellation, "BACKLOG_SHARE", 1e-9)
    call = Router.call

    async def call_slowly(router, route, request, *more):
        if getattr(request, "splitting", False):
            await trio.sleep(1)
        return await call(router, route, request, *more)

    jobs.monkeypatch.setattr(Router, "call", call_slowly)
    await cluster.nodes[0].catalog.begin_split(record(cluster).table_id, b"\x10" + bytes(15))
    await splits_end(cluster)
    assert (len(replicas(jobs)), await jobs.scan()) == (before, OLD)


@scenario("_TransitionWorker")
async def a_backup_and_its_restore(jobs):
    first = len(jobs.client.states)
    backup = (await jobs.ask("CreateBackup", TAB | {"BackupName": "nightly"}))["BackupDetails"]
    last = len(jobs.client.states)
    await jobs.put(*NEW[-25:])
    await all_active(jobs)
    described = (await jobs.ask("DescribeBackup", {"BackupArn": backup["BackupArn"]}))["BackupDescription"]
    await jobs.ask("RestoreTableFromBackup", {"BackupArn": backup["BackupArn"], "TargetTableName": "copy"})
    await all_active(jobs)
    assert await jobs.scan("copy") == OLD
    assert record(jobs.cluster).holds == ()
    await jobs.client.stop()
    copied = await jobs.scan_all("copy")
    assert described["SourceTableDetails"]["ItemCount"] == len(copied)
    jobs.client.check_copy(copied, first, last)


@scenario("_JobWorker")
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
    assert (done["ItemCount"], record(jobs.cluster).holds) == (len(lines), ())
    lines = [each for each in lines if not is_of_client(each["Keys"])]
    assert [(each.get("OldImage"), each["NewImage"]) for each in lines] == list(zip(OLD, NEW, strict=True))


@scenario("Retention", "HistoryRetention", "CatalogCleanup")
async def old_records_and_versions(jobs):
    await jobs.set_recovery(enabled=True)
    await jobs.update(**STREAM)
    await jobs.put(*NEW[:25])
    await jobs.update(StreamSpecification={"StreamEnabled": False})
    await jobs.cluster.nodes[0].catalog.advance_clock(36 * 86_400)
    moment_us, states = (now(jobs) - 86_400) * 1e6, [each.state for each in replicas(jobs)]
    await jobs.put(*OLD[:25])
    await until(
        jobs.cluster, lambda: not record(jobs.cluster).streams and not any(each.feed.size for each in states)
    )
    await until(jobs.cluster, lambda: all(next(each.history.oldest())[1] > moment_us for each in states))
    exported = jobs.exported(await jobs.export(ExportTime=round(moment_us / 1e6)))
    assert [each for each in exported if not is_of_client(each)] == NEW[:25] + OLD[25:]


@scenario("TransactionRecovery", "LedgerCleanup")
async def an_abandoned_transaction(jobs):
    await jobs.ask("CreateTable", {"TableName": "other", **KEYS})
    await all_active(jobs)
    node, call = jobs.cluster.nodes[0], Router.call

    async def call_or_abandon(router, route, request, *more):
        is_other = (
            getattr(node.view.tables_of.get(route.partition), "table_id", None)
            != record(jobs.cluster).table_id
        )
        if isinstance(request, FinishTransaction) and is_other and find_sender()[0] is None:
            await trio.sleep_forever()
        return await call(router, route, request, *more)

    jobs.monkeypatch.setattr(Router, "call", call_or_abandon)
    send_by_call(jobs.monkeypatch)
    puts = [{"Put": {"TableName": name, "Item": NEW[0]}} for name in ("tab", "other")]
    with trio.move_on_after(0.5):
        await jobs.ask("TransactWriteItems", {"TransactItems": puts})
    await eventually(lambda: jobs.scan("other"), NEW[:1])
    assert await jobs.scan() == NEW[:1] + OLD[1:]
    cleanup = node.supervisor.child(LedgerCleanup)

    async def records_after_cleanup():
        await node.catalog.advance_clock(601)
        await cleanup.attempt()
        return len(await cleanup.context.transactions.ledger.read_from(TRANSACTIONS_PREFIX))

    await eventually(records_after_cleanup, 0)


@scenario("WarmThroughput", throttling=True)
async def a_new_peak(jobs):
    loop, peak = jobs.cluster.nodes[0].supervisor.child(WarmThroughput), Throughput(24_000, 8000)
    # Real requests would need seconds of CPU time to reach a peak.
    reads, writes = loop.context.limiter.tables[record(jobs.cluster).table_id].resources[None]._rates
    reads.warm, writes.warm = peak.read, peak.write

    async def recorded():
        await loop.attempt()
        return record(jobs.cluster).spec.warm

    await eventually(recorded, peak)


@scenario("_JobWorker")
async def an_import(jobs):
    jobs.objects |= {"a": json_lines(NEW[:130]), "b": json_lines(NEW[130:])}
    done = await jobs.import_()
    assert (done["ImportStatus"], done["ImportedItemCount"]) == ("COMPLETED", len(NEW))
    assert await jobs.scan("new") == NEW


@scenario("_JobWorker")
async def a_bulk_put(jobs):
    jobs.objects["in"] = json_lines(NEW)
    done = await jobs.ended(await begin_bulk_put(jobs))
    assert (done["ProcessedItemCount"], done["FailedItemCount"]) == (len(NEW), 0)
    assert await jobs.scan() == NEW


@scenario("_TransitionWorker")
async def a_stream_that_outlives_its_table(jobs):
    await jobs.ask("UpdateTable", TAB | STREAM)
    await all_active(jobs)
    await jobs.ask("DeleteTable", TAB)
    tables = jobs.cluster.nodes[0].view
    await until(jobs.cluster, lambda: {each.is_retired for each in tables.tables.values()} == {True})
    await jobs.cluster.nodes[0].catalog.advance_clock(86_401)
    await until(jobs.cluster, lambda: not tables.tables)


@scenario("AutoScaler")
async def auto_scaling(jobs):
    throughput = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}
    await jobs.ask("UpdateTable", TAB | {"BillingMode": "PROVISIONED", "ProvisionedThroughput": throughput})
    await all_active(jobs)
    limits = {"MinCapacity": 9, "MaxCapacity": 12}
    await jobs.ask("application-autoscaling:RegisterScalableTarget", named("tab") | limits)
    await until(jobs.cluster, lambda: record(jobs.cluster).spec.throughput.write == 9)
    found = await jobs.ask("application-autoscaling:DescribeScalingActivities", named("tab"))
    assert len(found["ScalingActivities"]) == 1


@scenario("Rebalancer", "ReplicaMoves")
async def a_new_node(jobs):
    cluster = jobs.cluster
    name = await cluster.add_node()
    view = cluster.nodes[0].view
    await until(cluster, lambda: all(each.state is NodeState.ACTIVE for each in view.topology.nodes))
    assert {(name in each.replicas, each.move) for each in record(cluster).partitions} == {(True, None)}
    assert await jobs.scan() == OLD


@scenario("PeerWorker", "StampWorker")
async def a_new_replica_and_its_stamps(jobs):
    node = jobs.cluster.nodes[0]
    node.host.bounds = attrs.evolve(node.host.bounds, stable_after_s=0.5)
    await jobs.ask("UpdateTable", TAB | {"ReplicaUpdates": [{"Create": {"RegionName": EU}}]})
    await all_active(jobs)

    async def scan_replica():
        return await jobs.scan(region=EU)

    assert await scan_replica() == OLD
    await jobs.put(*NEW)
    await eventually(scan_replica, NEW)
    # An earlier replica keeps its rows as long as its stream.
    tables = [each for each in node.view.tables.values() if not each.is_retired]
    states = [node.host.replicas[route.partition].state for each in tables for route in each.partitions]
    await until(jobs.cluster, lambda: not any(list(each.keyspace.scan(Kind.STAMP)) for each in states))


def _leaves(kind):
    kinds = [each for each in kind.__subclasses__() if each.__module__.startswith("trinamo.")]
    return [leaf for each in kinds for leaf in _leaves(each)] or [kind]


def test_every_worker_has_a_scenario():
    loops = [each for each in (*CONTROL_LOOPS, *throttling_loops()) if not issubclass(each, WorkerSet)]
    workers = {each.__name__ for each in (*loops, *_leaves(Worker))}
    assert workers == WITHOUT_REQUESTS.union(*(each.workers for each in SCENARIOS))


async def run(monkeypatch, work, disturbance, prepare, partitions=1):
    monkeypatch.setattr(export, "FILE_SIZE", 2000)
    monkeypatch.setattr(load, "CHECKPOINT_COUNT", 50)
    ignored_locks, lost_stamps = watch_locks(monkeypatch), watch_stamps(monkeypatch)
    async with with_bucket(partitions=partitions, **work.settings) as jobs, trio.open_nursery() as nursery:
        scene = Scene(jobs, nursery, monkeypatch)
        with capture_logs() as logs:
            await prepare(scene)
            disturbed = disturbance(monkeypatch, scene)
            await work(scene)
            await scene.check()
        disturbed.check()
        assert (ignored_locks, lost_stamps) == ([], [])
        assert [each for each in logs if each["log_level"] == "error"] == []
    return disturbed


def check_workers(work, disturbed):
    names = {each.__name__ for each in disturbed.workers if each is not None}
    assert work.workers <= names
    assert not names & WITHOUT_REQUESTS


@pytest.mark.slow
@pytest.mark.parametrize("disturbance", [Failures, LostResponses, LostRaces])
@pytest.mark.parametrize("work", SCENARIOS)
async def test_background_work_has_its_result_although_it_is_disturbed(
    autojump_clock, monkeypatch, work, disturbance
):
    await run(monkeypatch, work, disturbance, lambda scene: scene.create(OLD, recovery=False))


@pytest.mark.slow
@pytest.mark.parametrize(
    "disturbance", [ProposedWrites, SharedEntries, ProposedLocks, HalfFinishedTransactions, LaggingClocks]
)
@pytest.mark.parametrize("work", SCENARIOS)
async def test_background_work_respects_the_unfinished_work_of_a_client(
    autojump_clock, monkeypatch, work, disturbance
):
    async def prepare(scene):
        await scene.create(OLD, recovery=False)
        await scene.client.write()

    check_workers(work, await run(monkeypatch, work, disturbance, prepare, partitions=2))


@pytest.mark.slow
@pytest.mark.parametrize("work", SCENARIOS)
async def test_background_work_has_its_result_on_a_table_with_a_past(autojump_clock, monkeypatch, work):
    async def prepare(scene):
        await scene.create_with_past(OLD)
        await scene.client.write()

    check_workers(work, await run(monkeypatch, work, UnevenFailures, prepare))
