"""The batches of a large seed share their syncs."""

import pytest

from server.test_project_load import SEEDED, directory, seed  # noqa: F401

pytestmark = pytest.mark.slow

ITEMS = [{"pk": {"S": str(number)}, "note": {"S": "x" * 60}} for number in range(2010)]


async def test_a_large_seed_needs_fewer_syncs_than_batches(autojump_clock, directory):  # noqa: F811
    seed(ITEMS)
    async with directory(nodes=1) as db:
        await db.start(*SEEDED)
        assert db.cluster.nodes[0].commit.statistics().syncs < len(ITEMS) / 25
        assert (await db.Scan(TableName="tab"))["Count"] == len(ITEMS)


async def test_an_interrupted_load_is_completed(autojump_clock, directory):  # noqa: F811
    seed(ITEMS)
    async with directory(nodes=1) as db:
        await db.start_and_kill()
        assert 0 < (await db.Scan(TableName="tab"))["Count"] < len(ITEMS)
        await db.start(*SEEDED)
        assert (await db.Scan(TableName="tab"))["Count"] == len(ITEMS)


async def test_the_first_invalid_item_is_named(autojump_clock, directory):  # noqa: F811
    seed([*ITEMS[:60], *(item | {"price": {"N": "free"}} for item in ITEMS[60:])])
    async with directory(nodes=1) as db:
        with pytest.raises(ValueError, match="item 61, attribute price"):
            await db.start(*SEEDED)


async def test_a_stream_has_the_order_of_the_file(autojump_clock, directory):  # noqa: F811
    seed(ITEMS, StreamSpecification={"StreamViewType": "NEW_IMAGE"})
    async with directory(nodes=1, partitions=1) as db:
        await db.start(*SEEDED)
        arn = (await db.table("tab"))["LatestStreamArn"]
        [shard] = (await db.DescribeStream(StreamArn=arn))["StreamDescription"]["Shards"]
        start = await db.GetShardIterator(
            StreamArn=arn, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
        )
        records = (await db.GetRecords(**start, Limit=400))["Records"]
        assert [each["dynamodb"]["NewImage"] for each in records] == ITEMS[:400]
