"""A suite that uses aiomoto passes with --trinamo. Trinamo serves its DynamoDB requests, and moto the others."""

import pytest

from testing.chaos.chaos_runs import installed
from testing.fresh_project import pytest_run, write

pytestmark = pytest.mark.slow

PINS = [
    *("aiomoto==0.5.8", "aioboto3==15.5.0", "aiobotocore==2.25.1", "aiofiles==24.1.0"),
    *("boto3==1.40.61", "botocore==1.40.61", "s3transfer==0.14.0"),
]
APP = """
async def visit(table):
    found = await table.get_item(Key={"id": "door"}, ConsistentRead=True)
    await table.put_item(Item={"id": "door", "visits": found["Item"]["visits"] + 1})
"""
SUITE = """
import asyncio, functools
from unittest.mock import patch

import aioboto3, aiomoto, boto3, pytest
from aiobotocore.endpoint import AioEndpoint
from aiomoto.exceptions import RealHTTPRequestBlockedError
from botocore.exceptions import ClientError

import app

TABLE = dict(
    TableName="gates",
    BillingMode="PAY_PER_REQUEST",
    KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
    AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
    StreamSpecification={"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"},
)
KEY = {"id": {"S": "door"}}
session = aioboto3.Session("a", "b", region_name="us-east-1")


def in_loop(test):
    return functools.wraps(test)(lambda **named: asyncio.run(test(**named)))


@in_loop
@aiomoto.mock_aws
async def test_a_resource():
    async with session.resource("dynamodb") as db:
        table = await db.create_table(**TABLE)
        await table.wait_until_exists()
        async with table.batch_writer() as batch:
            await batch.put_item(Item={"id": "door", "visits": 0})
        await app.visit(table)
        assert (await table.scan())["Items"] == [{"id": "door", "visits": 1}]
        with pytest.raises(ClientError, match="ConditionalCheckFailed"):
            await table.put_item(Item={"id": "door"}, ConditionExpression="attribute_not_exists(id)")
        assert boto3.client("dynamodb", "us-east-1").scan(TableName="gates")["Count"] == 1


@in_loop
async def test_a_stream_in_a_mock_that_begins_empty():
    async with aiomoto.mock_aws(), session.client("dynamodb") as db, session.client("dynamodbstreams") as streams:
        arn = (await db.create_table(**TABLE))["TableDescription"]["LatestStreamArn"]
        await db.put_item(TableName="gates", Item=KEY)
        keys = []
        for shard in (await streams.describe_stream(StreamArn=arn))["StreamDescription"]["Shards"]:
            start = await streams.get_shard_iterator(StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON")
            keys += [each["dynamodb"]["Keys"] for each in (await streams.get_records(ShardIterator=start["ShardIterator"]))["Records"]]
        assert keys == [KEY]


@in_loop
async def test_a_client_that_is_older_than_the_mock():
    async with session.client("dynamodb") as db:
        with aiomoto.mock_aws():
            await db.create_table(**TABLE)
            assert (await db.list_tables())["TableNames"] == ["gates"]


@in_loop
async def test_s3_stays_with_moto():
    from moto.dynamodb.models import dynamodb_backends
    from moto.s3.models import s3_backends

    async with aiomoto.mock_aws(), session.client("s3") as s3, session.client("dynamodb") as db:
        await db.create_table(**TABLE)
        await s3.create_bucket(Bucket="keys")
        await s3.put_object(Bucket="keys", Key="door", Body=b"brass")
        assert await (await s3.get_object(Bucket="keys", Key="door"))["Body"].read() == b"brass"
        assert [list(each.buckets) for each in s3_backends["123456789012"].values()] == [["keys"]]
        assert not dynamodb_backends["123456789012"]["us-east-1"].tables


@in_loop
async def test_aiomoto_still_blocks_other_requests():
    async with aiomoto.mock_aws(), session.client("sqs", endpoint_url="http://127.0.0.1:1") as sqs:
        with pytest.raises(RealHTTPRequestBlockedError):
            await sqs.list_queues()


@in_loop
async def test_a_patch_of_the_test_still_applies():
    async with aiomoto.mock_aws(), session.client("dynamodb") as db:
        with patch.object(AioEndpoint, "_send", side_effect=LookupError), pytest.raises(LookupError):
            await db.list_tables()


@in_loop
async def test_server_mode():
    async with aiomoto.mock_aws(server_mode=True), session.client("dynamodb") as db:
        await db.create_table(**TABLE)
        assert (await db.list_tables())["TableNames"] == ["gates"]
"""


def test_a_suite_with_aiomoto_passes_and_chaos_finds_its_race(tmp_path, monkeypatch, cache):
    monkeypatch.setenv("PYTHONPATH", str(installed(cache, "aiomoto", PINS)))
    write(tmp_path, {"app.py": APP, "test_gates.py": SUITE})
    options = "--trinamo", "-W", "ignore", "-pno:trio", "-pno:anyio", "--tb=short"
    assert "7 passed in" in (printed := pytest_run(tmp_path, *options)), printed
    printed = pytest_run(tmp_path, *options, "--dynamodb-chaos-only=race", "-k", "resource")
    assert "1 failed" in printed, printed
    assert "app.py:4" in printed, printed
