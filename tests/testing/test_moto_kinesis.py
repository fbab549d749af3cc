"""A test's cluster delivers to moto's Kinesis, and to nothing else."""

import json
import socket

import boto3
import pytest
import trio
from structlog.testing import capture_logs

import trinamo.testing
from trinamo.client import connect

pytestmark = pytest.mark.slow

REGION = "eu-west-1"
ARN = f"arn:aws:kinesis:{REGION}:123456789012:stream/changes"


@pytest.fixture
def mock_aws(monkeypatch):
    from moto import mock_aws

    resolve = socket.getaddrinfo

    def resolve_only_loopback(host, *arguments, **keywords):
        if host != "127.0.0.1":
            pytest.fail(f"the network was used: {host}")
        return resolve(host, *arguments, **keywords)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_only_loopback)
    return mock_aws


def create_stream():
    kinesis = boto3.client("kinesis", region_name=REGION)
    kinesis.create_stream(StreamName="changes", ShardCount=1)
    return kinesis


async def received(kinesis):
    await trio.sleep(8)  # longer than any pause between two attempts
    start = kinesis.get_shard_iterator(
        StreamName="changes", ShardId="shardId-000000000000", ShardIteratorType="TRIM_HORIZON"
    )
    records = kinesis.get_records(ShardIterator=start["ShardIterator"])["Records"]
    return [json.loads(each["Data"])["dynamodb"]["Keys"]["id"]["S"] for each in records]


async def enable(db, table, arn=ARN):
    """Create a table with a destination, and return why that has failed, if it has."""
    await db.table(table).create({"id": "S"})
    await db.enable_kinesis_streaming_destination(TableName=table, StreamArn=arn)
    described = await db.describe_kinesis_streaming_destination(TableName=table)
    return described["KinesisDataStreamDestinations"][0].get("DestinationStatusDescription")


async def test_a_later_mock_gets_no_change_for_an_earlier_stream(autojump_clock, mock_aws):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster, region=REGION) as db:
        with mock_aws():
            kinesis = create_stream()
            assert await enable(db, "first") is None
            await db.table("first").put({"id": "in time"})
            assert await received(kinesis) == ["in time"]
        await db.table("first").put({"id": "between the mocks"})
        with mock_aws(), capture_logs() as logs:
            kinesis = create_stream()
            await db.table("first").put({"id": "late"})
            assert await received(kinesis) == []
            assert any(each["log_level"] == "warning" and "discarded" in each["event"] for each in logs)
            assert await enable(db, "second") is None
            await db.table("second").put({"id": "own"})
            assert await received(kinesis) == ["own"]


async def test_a_destination_fails_unless_moto_has_its_stream(autojump_clock, mock_aws):
    async with trinamo.testing.cluster(nodes=1) as cluster, connect(cluster, region=REGION) as db:
        assert "use moto's mock_aws" in await enable(db, "unmocked")
        with mock_aws(config={"core": {"passthrough": {"services": ["kinesis"]}}}):
            assert "use moto's mock_aws" in await enable(db, "passed")
        with mock_aws():
            assert "ResourceNotFoundException" in await enable(db, "missing")
            create_stream()
            assert "not found" in await enable(db, "foreign", ARN.replace("1234", "4321"))
