"""Records that only earlier releases wrote keep their meaning. `make_old_forms.py` writes the small fixtures."""

import gzip
import json

import pytest

from cluster.clusters import until
from migration.answers import CHINA, HOME, read_stream, scan
from migration.directories import opened, unpack
from trinamo.s3.memory import MemoryStore

pytestmark = [pytest.mark.slow, pytest.mark.rocksdb]

VECTORS = "arn:aws:dynamodb:us-east-1:000000000000:table/vectors"


async def test_a_policy_that_was_stored_as_sent_keeps_its_revision_if_it_is_put_again(
    tmp_path, autojump_clock
):
    async with opened(unpack("format4-stopped", tmp_path)) as db:
        stored = await db.call(HOME, "GetResourcePolicy", {"ResourceArn": VECTORS})
        same = json.loads(stored["Policy"])
        del same["Version"]  # only the answer has it
        put = await db.call(HOME, "PutResourcePolicy", {"ResourceArn": VECTORS, "Policy": json.dumps(same)})
    assert put["RevisionId"] == stored["RevisionId"]


async def test_a_job_of_format_4_has_failed_for_want_of_a_bucket(tmp_path, autojump_clock):
    async with opened(unpack("format4-stopped", tmp_path)) as db:
        [listed] = (await db.call(HOME, "ListExports", {}))["ExportSummaries"]
        job = (await db.call(HOME, "DescribeExport", {"ExportArn": listed["ExportArn"]}))["ExportDescription"]
    assert (job["ExportStatus"], job["FailureCode"], job["TableArn"]) == ("FAILED", "S3NoSuchBucket", VECTORS)
    assert job["EndTime"] == job["StartTime"]


async def test_a_bulk_put_of_0_11_is_described_as_it_was(tmp_path, autojump_clock):
    directory = unpack("old_forms/bulk-put-0.11.0", tmp_path)
    request = {"BulkOperationArn": directory.answers["BulkOperationDescription"]["BulkOperationArn"]}
    async with opened(directory) as db:
        assert await db.call(HOME, "DescribeBulkOperation", request) == directory.answers


async def test_an_incremental_export_that_0_14_began_has_the_changes_of_its_period(tmp_path, autojump_clock):
    directory, store = unpack("old_forms/export-0.14.0", tmp_path), MemoryStore("bucket")
    objects = store.buckets["bucket"]
    async with opened(directory, s3=store) as db:
        await until(db.cluster, lambda: any(key.endswith("manifest-summary.json") for key in objects))
    files = [gzip.decompress(content) for key, content in objects.items() if key.endswith(".json.gz")]
    assert [json.loads(line)["Keys"] for file in files for line in file.splitlines()] == [
        {"id": {"S": "within"}}
    ]


async def test_a_stream_in_china_is_read_by_its_arn_with_the_partition_aws(tmp_path, autojump_clock):
    directory = unpack("old_forms/arns-format5", tmp_path)
    assert directory.answers["stream"].startswith("arn:aws:dynamodb:cn-north-1:")
    async with opened(directory) as db:
        [shard] = (await read_stream(db.call, CHINA, directory.answers["stream"]))["Shards"]
    assert [record["dynamodb"]["Keys"] for record in shard["Records"]] == [{"id": {"S": "first"}}]


async def test_a_backup_in_china_is_restored_by_its_arn_with_the_partition_aws(tmp_path, autojump_clock):
    directory = unpack("old_forms/arns-format5", tmp_path)
    assert directory.answers["backup"].startswith("arn:aws:dynamodb:cn-north-1:")
    request = {"BackupArn": directory.answers["backup"], "TargetTableName": "restored"}
    async with opened(directory) as db:
        await db.call(CHINA, "RestoreTableFromBackup", request)
        assert await scan(db.call, CHINA, "restored") == [{"id": {"S": "first"}}]


@pytest.mark.parametrize("release", ["0.2.0", "0.18.0"])
async def test_a_split_that_a_kill_interrupted_ends_with_all_items(release, tmp_path, autojump_clock):
    directory = unpack(f"old_forms/split-{release}", tmp_path)
    async with opened(directory) as db:
        view = db.cluster.nodes[0].view
        await until(db.cluster, lambda: [len(each.partitions) for each in view.tables.values()] == [2])
        assert await scan(db.call, HOME, "orders") == directory.answers["items"]
