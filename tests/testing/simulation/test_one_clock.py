"""Neither a worker thread nor a caller's event loop has a time of its own."""

import time

import boto3
import pytest
import trio
from moto import mock_aws

from testing.simulation.support import passes, table

pytestmark = pytest.mark.slow
ONCE = {"faults": [], "runs": 1}


def test_trio_callers_can_compare_their_times():
    async def look():
        return trio.current_time()

    async def test(sim):
        began = trio.current_time()
        assert began > 10_000  # as always in Trio, so 0 can mean "long ago"
        for caller in await sim.together(look, look):
            assert began <= caller.result <= trio.current_time()

    passes(test, **ONCE)


def test_a_large_request_takes_the_same_time_in_each_search():
    times = []

    def test(sim):
        began = time.monotonic()
        sim.together(lambda: table.put_item(Item={"id": "a", "values": ["x"] * 20_000}))
        times.append(round(time.monotonic() - began, 6))

    passes(test, **ONCE)
    passes(test, **ONCE)
    assert times[: len(times) // 2] == times[len(times) // 2 :]
    assert max(times) < 1


def export(bucket):
    client, recovery = table.meta.client, {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(TableName="items", PointInTimeRecoverySpecification=recovery)
    arn = client.describe_table(TableName="items")["Table"]["TableArn"]
    begun = client.export_table_to_point_in_time(TableArn=arn, S3Bucket=bucket)["ExportDescription"]
    return client.describe_export(ExportArn=begun["ExportArn"])["ExportDescription"]["ExportStatus"]


def test_an_export_needs_a_bucket_of_moto():
    def test(sim):
        [caller] = sim.together(lambda: [export("exports"), export("archive")])
        assert caller.result == ["FAILED", "FAILED"]
        for bucket in "exports", "archive":
            s3.create_bucket(Bucket=bucket)
            assert export(bucket) == "COMPLETED"
            assert s3.list_objects_v2(Bucket=bucket)["KeyCount"]

    with mock_aws():
        s3 = boto3.Session("a", "b", region_name="us-east-1").client("s3")
        passes(test, **ONCE)
