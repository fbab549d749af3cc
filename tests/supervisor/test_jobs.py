"""Exports, imports and bulk puts survive crashes, late workers, splits and resets."""

import base64
import hashlib
import json

import attrs
import pytest
import trio

from cluster.clusters import crash, restart, until
from dynamodb.backups.test_bulk_puts import begin, counts, reports
from dynamodb.support.jobs import (
    ARN,
    INDEXED,
    data_folder,
    export_request,
    item,
    items,
    json_lines,
    with_bucket,
)
from supervisor.splits import HeldRequests, record, splits_end
from trinamo.cluster import JobLedger, Router, filling
from trinamo.cluster.records import SYSTEM_PARTITION
from trinamo.lsm import MemoryStorage
from trinamo.model.backups.jobs import JOBS_MAX, Job, with_job
from trinamo.partition.messages.history import Fill, ReadHistoryState
from trinamo.partition.messages.requests import Write
from trinamo.partition.state.size_limits import SizeLimits
from trinamo.s3.memory import MemoryStore
from trinamo.s3.store import StoreFailed
from trinamo.supervisor.jobs import export, load
from trinamo.supervisor.jobs.kinds import do_job
from trinamo.supervisor.jobs.running_job import JobFailed, RunningJob, Superseded


class StallingStore(MemoryStore):
    """Holds back its put with this number, and remembers all."""

    def __init__(self, number):
        super().__init__("bucket")
        self.number, self.puts, self.released = number, [], trio.Event()

    async def put(self, bucket, key, content):
        self.puts.append(key)
        if len(self.puts) == self.number:
            await self.released.wait()
        await super().put(bucket, key, content)


@pytest.fixture(autouse=True)
def _small_steps(monkeypatch):
    monkeypatch.setattr(export, "FILE_SIZE", 500)
    monkeypatch.setattr(load, "CHECKPOINT_COUNT", 150)


def leader(cluster):
    return cluster.nodes[0].router.leader(SYSTEM_PARTITION)


def assert_exact(jobs, done, expected):
    assert (jobs.exported(done), done["ItemCount"]) == (expected, len(expected))
    stored = {key: each for key, each in jobs.objects.items() if key.startswith(data_folder(done))}
    sums = {key: base64.b64encode(hashlib.md5(each).digest()).decode() for key, each in stored.items()}
    assert sums == {file["dataFileS3Key"]: file["md5Checksum"] for file in jobs.files(done)}


@pytest.mark.slow
@pytest.mark.parametrize("stalled", [1, 4, 9], ids=["at the start", "in the data", "in the manifests"])
async def test_an_export_continues_after_a_crash_and_a_split(autojump_clock, stalled):
    store = StallingStore(stalled)
    async with with_bucket(store, nodes=3) as jobs:
        await jobs.create(items(200, v="old"))
        arn = (await jobs.begin_export())["ExportArn"]
        assert len(store.puts) == stalled
        if stalled == 4:
            assert 0 < (await jobs.describe(arn))["ItemCount"] < 200
        await jobs.put(*items(220, v="new"))
        await jobs.cluster.nodes[0].catalog.begin_split(record(jobs.cluster).table_id, b"\x80" + bytes(15))
        await splits_end(jobs.cluster)
        await crash(jobs.cluster, leader(jobs.cluster))
        assert_exact(jobs, await jobs.ended(arn), items(200, v="old"))
        assert len(store.puts) <= len(jobs.objects) + 2
        assert record(jobs.cluster).holds == ()


async def test_a_late_worker_changes_nothing_of_an_export(autojump_clock):
    store = StallingStore(3)
    async with with_bucket(store) as jobs:
        await jobs.create(items(200))
        arn = (await jobs.begin_export())["ExportArn"]
        context = next(iter(jobs.cluster.nodes[0].supervisor.children.values())).context
        store.number, first = 4, store.released
        store.released = second = trio.Event()

        async def late():
            with pytest.raises(Superseded):
                await do_job(await RunningJob.find(context, record(jobs.cluster).table_id, arn))

        async with trio.open_nursery() as nursery:
            nursery.start_soon(late)
            await until(jobs.cluster, lambda: len(store.puts) == 4)
            first.set()
            done, before = await jobs.ended(arn), dict(jobs.objects)
            second.set()
        assert (jobs.objects, await jobs.describe(arn)) == (before, done)
        assert_exact(jobs, done, items(200))


@pytest.mark.slow
@pytest.mark.parametrize("is_last", [False, True], ids=["in an object", "when it is complete"])
async def test_an_import_continues_after_a_crash(autojump_clock, monkeypatch, is_last):
    async with with_bucket(nodes=3) as jobs:
        jobs.objects |= {"a": json_lines(items(100)) + b"broken", "b": json_lines([{}, *items(400)[100:]])}
        sent = []

        def is_held(_, request):
            sent.extend(request.rows)
            return request.last if is_last else len(sent) > 250

        held = HeldRequests(monkeypatch, Fill, is_held)
        arn = (await jobs.begin_import(table=INDEXED))["ImportArn"]
        assert (await jobs.describe(arn))["ProcessedItemCount"] == (402 if is_last else 150)
        await crash(jobs.cluster, leader(jobs.cluster))
        held.release()
        done = await jobs.ended(arn)
        assert [done[f"{name}Count"] for name in ("ProcessedItem", "ImportedItem", "Error")] == [402, 400, 2]
        assert done["ProcessedSizeBytes"] == sum(map(len, jobs.objects.values()))
        assert await jobs.scan("new") == items(400)
        assert len(sent) <= 400 + 150


@pytest.mark.slow
async def test_a_bulk_put_continues_after_all_nodes_have_crashed(autojump_clock, monkeypatch):
    async with with_bucket(nodes=3) as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines(items(400))
        held = HeldRequests(monkeypatch, Write, lambda _, request: b'"k300"' in request.writes[0].item)
        arn = await begin(jobs)
        assert held.seen
        for step in (crash, restart):
            for name in ("n1", "n2", "n3"):
                await step(jobs.cluster, name)
            held.release()
        await trio.sleep(10)
        assert (await jobs.ended(arn))["ProcessedItemCount"] == 400
        assert await jobs.scan() == items(400)


def lose_response(monkeypatch, marker):
    """Let the first Write with this text take effect, and never return its response."""
    call, lost = Router.call, []

    async def call_and_hang(router, route, request):
        response = await call(router, route, request)
        if isinstance(request, Write) and not lost and any(marker in each.item for each in request.writes):
            lost.append(request)
            await trio.sleep_forever()
        return response

    monkeypatch.setattr(Router, "call", call_and_hang)
    return lost


async def bounce(cluster):
    await crash(cluster, "n1")
    await restart(cluster, "n1")
    await trio.sleep(3)


@pytest.mark.slow
async def test_a_bulk_put_reports_the_same_failed_conditions_after_a_crash(autojump_clock, monkeypatch):
    new = [{"Item": each, "ConditionExpression": "attribute_not_exists(pk)"} for each in items(250)]
    records = [*new[:135], new[130], {"Item": item(131, v="replaced")}, *new[135:]]
    async with with_bucket() as jobs:
        await jobs.create([item(5), item(110), item(111, v="other"), item(240)])
        jobs.objects["in"] = "\n".join(map(json.dumps, records)).encode()
        lost = lose_response(monkeypatch, b'"k130"')
        arn = await begin(jobs)
        assert lost
        await bounce(jobs.cluster)
        assert counts(await jobs.ended(arn)) == ("COMPLETED", 252, 0)
        failed = [each["itemLocation"]["itemIndex"] for each in reports(jobs, "condition-check-failures")]
        assert sorted(failed) == [5, 110, 111, 135, 242]
        assert len(await jobs.scan()) == 250


@pytest.mark.slow
async def test_a_bulk_put_finds_what_it_wrote_before_a_crash_in_several_pages(autojump_clock, monkeypatch):
    records = [{"Item": each, "ConditionExpression": "attribute_not_exists(pk)"} for each in items(10)]
    async with with_bucket() as jobs:
        await jobs.create([item(7)])
        jobs.objects["in"] = "\n".join(map(json.dumps, records)).encode()
        lost = lose_response(monkeypatch, b'"k9"')
        arn = await begin(jobs)
        assert lost
        with monkeypatch.context() as small:
            small.setattr(SizeLimits, "answer_bytes_max", 100)
            await bounce(jobs.cluster)
            assert counts(await jobs.ended(arn)) == ("COMPLETED", 10, 0)
        assert [each["itemLocation"]["itemIndex"] for each in reports(jobs, "condition-check-failures")] == [
            7
        ]


@pytest.mark.slow
async def test_a_bulk_put_that_is_cancelled_and_crashes_counts_what_it_wrote(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines(items(400))
        lose_response(monkeypatch, b'"k130"')
        arn = await begin(jobs)
        await jobs.ask("CancelBulkOperation", {"BulkOperationArn": arn})
        await bounce(jobs.cluster)
        assert counts(await jobs.ended(arn)) == ("CANCELLED", 150, 0)
        assert await jobs.scan() == items(150)


async def test_a_bulk_put_whose_report_is_rejected_counts_what_it_wrote(autojump_clock, monkeypatch):
    async def reject(*_):
        raise StoreFailed("S3AccessDenied", "Access Denied")

    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines([*items(120), {}, *items(400)[120:]])
        monkeypatch.setattr(MemoryStore, "put", reject)
        assert counts(await jobs.ended(await begin(jobs))) == ("FAILED", 201, 1)
        assert await jobs.scan() == items(200)


class FatalStore(MemoryStore):
    """Never returns an object while it is `closed`, and never the object "fatal". A test crashes the node meanwhile."""

    def __init__(self):
        super().__init__("bucket")
        self.closed, self.opened = True, []

    async def open(self, bucket, key):
        self.opened.append(key)
        if self.closed or key == "fatal":
            await trio.sleep_forever()
        await trio.sleep(5)
        return await super().open(bucket, key)


@pytest.mark.slow
async def test_a_job_fails_after_three_crashes_and_other_jobs_survive(autojump_clock):
    store = FatalStore()
    async with with_bucket(store) as jobs:
        jobs.objects |= {"fatal": b"", "good": json_lines(items(3))}
        fatal = (await jobs.begin_import(prefix="fatal", name="first"))["ImportArn"]
        good = (await jobs.begin_import(prefix="good", name="second"))["ImportArn"]
        await bounce(jobs.cluster)
        store.closed = False
        await bounce(jobs.cluster)
        await until(jobs.cluster, lambda: store.opened.count("fatal") == 3)
        await bounce(jobs.cluster)
        done = await jobs.ended(fatal)
        assert (done["ImportStatus"], store.opened.count("fatal")) == ("FAILED", 3)
        assert "stopped 3 times" in done["FailureMessage"]
        assert (await jobs.ended(good))["ImportStatus"] == "COMPLETED"
        assert (await jobs.ask("ListTables", {}))["TableNames"] == ["second"]


@pytest.mark.slow
async def test_a_job_that_makes_progress_survives_any_number_of_crashes(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines(items(600))
        lost = [lose_response(monkeypatch, b'"k%d50"' % number) for number in range(1, 6)]
        arn = await begin(jobs)
        for each in lost:
            assert each
            await bounce(jobs.cluster)
        assert counts(await jobs.ended(arn)) == ("COMPLETED", 600, 0)


@pytest.mark.slow
async def test_a_table_and_its_job_do_not_wait_for_each_other(autojump_clock):
    store = StallingStore(2)
    async with with_bucket(store) as jobs:
        await jobs.create([item(1)])
        node = jobs.cluster.nodes[0]
        await jobs.begin_export()
        await JobLedger(node.router).clear(None, None)
        store.released.set()
        await until(jobs.cluster, lambda: not record(jobs.cluster).holds)

        store.number, store.released = len(store.puts) + 1, trio.Event()
        arn = (await jobs.begin_export())["ExportArn"]
        await node.catalog.remove(lambda _: True)
        assert (await jobs.describe(arn))["FailureMessage"] == "The table was removed"


async def test_a_job_of_format_4_has_failed_for_want_of_a_bucket(autojump_clock):
    arn = "arn:aws:dynamodb:us-east-1:000000000000:table/tab/export/01234567890123-a1b2c3d4"
    async with with_bucket() as jobs:
        now = await jobs.moment()
        old = Job(arn, now, None, "digest", '{"S3Bucket":"b"}')
        await JobLedger(jobs.cluster.nodes[0].router).change("000000000000", "us-east-1", lambda _: (old,))
        done = await jobs.describe(arn)
        assert (done["ExportStatus"], done["FailureCode"], done["EndTime"]) == (
            "FAILED",
            "S3NoSuchBucket",
            now,
        )


@pytest.mark.slow
async def test_a_failed_export_releases_its_table(autojump_clock):
    store = StallingStore(1)
    async with with_bucket(store) as jobs:
        for child in jobs.cluster.nodes[0].supervisor.children.values():
            child.context = attrs.evolve(child.context, history_bytes_max=1000)
        await jobs.create([item(1)])
        arn = (await jobs.begin_export())["ExportArn"]
        for text in "abc":
            await jobs.put(item(1, v=text * 5000))
        await trio.sleep(3)
        store.released.set()
        assert "can no longer be read as it was" in (await jobs.ended(arn))["FailureMessage"]
        assert (await jobs.export(S3Bucket="missing"))["FailureCode"] == "S3NoSuchBucket"
        assert (record(jobs.cluster).holds, record(jobs.cluster).jobs) == ((), ())


@pytest.mark.slow
async def test_an_incremental_export_fails_if_all_its_changes_have_left_the_history(autojump_clock):
    store = StallingStore(1)
    async with with_bucket(store) as jobs:
        for child in jobs.cluster.nodes[0].supervisor.children.values():
            child.context = attrs.evolve(child.context, history_bytes_max=1000)
        await jobs.create()
        await jobs.create(name="other")
        period = {"ExportFromTime": await jobs.moment()}
        await jobs.put(item(1))
        await jobs.moment(1000)
        begun = await jobs.begin_export(
            ExportType="INCREMENTAL_EXPORT", IncrementalExportSpecification=period
        )
        for text in "abc":
            await jobs.put(item(1, v=text * 5000), table="other")
        await trio.sleep(3)
        store.released.set()
        assert (await jobs.ended(begun["ExportArn"]))["ExportStatus"] == "FAILED"


@pytest.mark.slow
async def test_an_import_and_a_restore_end_when_the_disk_stays_full(autojump_clock, monkeypatch):
    monkeypatch.setattr(filling, "FULL_MAX_S", 5)
    async with with_bucket() as jobs:
        await jobs.create(items(3))
        jobs.objects["in"] = json_lines(items(3))
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        restore = {"SourceTableName": "tab", "TargetTableName": "copy", "UseLatestRestorableTime": True}
        await jobs.ask("RestoreTableToPointInTime", restore)
        done = await jobs.import_()
        assert done["ImportStatus"] == "FAILED"
        assert "almost full" in done["FailureMessage"]
        await trio.sleep(2)
        assert (await jobs.ask("ListTables", {}))["TableNames"] == ["tab"]


@pytest.mark.slow
async def test_a_bulk_put_that_cannot_write_can_be_cancelled(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines(items(400))
        held = HeldRequests(monkeypatch, Write, lambda _, request: b'"k300"' in request.writes[0].item)
        arn = await begin(jobs)
        monkeypatch.setattr(MemoryStorage, "almost_full", lambda _: True)
        held.release()
        await jobs.ask("CancelBulkOperation", {"BulkOperationArn": arn})
        assert counts(await jobs.ended(arn)) == ("CANCELLED", 300, 0)


@pytest.mark.slow
async def test_an_export_is_not_answered_before_its_moment_is_known(autojump_clock, monkeypatch):
    async with with_bucket() as jobs:
        await jobs.create()
        HeldRequests(monkeypatch, ReadHistoryState, lambda *_: record(jobs.cluster).holds)
        assert (await jobs.refusal("ExportTableToPointInTime", export_request()))[0] == "InternalServerError"


def test_running_jobs_do_not_displace_those_that_have_ended():
    def job(number, **state):
        return Job(f"{ARN}tab/export/{number}", 0.0, None, "", "{}", **state)

    ended = [job(number, status="COMPLETED", ended_at=200.0 - number) for number in range(JOBS_MAX)]
    running = [job(number, status="IN_PROGRESS") for number in range(JOBS_MAX, 250)]
    assert with_job([*ended, *running[:-1]], running[-1]) == (*ended[:-1], *running)


@pytest.mark.slow
async def test_a_late_worker_finds_no_job_that_has_ended_or_lost_its_table(autojump_clock):
    store = StallingStore(1)
    async with with_bucket(store) as jobs:
        await jobs.create([item(1)])
        node, table_id = jobs.cluster.nodes[0], record(jobs.cluster).table_id
        context = next(iter(node.supervisor.children.values())).context
        arn = (await jobs.begin_export())["ExportArn"]
        job = await RunningJob.find(context, table_id, arn)
        store.released.set()
        await jobs.ended(arn)
        version = node.view.version
        assert await RunningJob.find(context, table_id, arn) is None
        assert node.view.version == version
        await node.catalog.remove(lambda _: True)
        assert await RunningJob.find(context, table_id, arn) is None
        with pytest.raises(JobFailed, match="The table was removed"):
            _ = job.table
