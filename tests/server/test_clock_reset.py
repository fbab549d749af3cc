"""Tables that were written under an advanced clock keep working after the clock is set back."""

import pytest

from dynamodb.support.backing_up import DAY_S, Db, database, refused, units
from trinamo.server.service.control_api import routes_of
from trinamo.server.service.status import cluster_status

KEY = {"TableName": "tab", "Key": {"pk": {"S": "a"}}}
STREAM = {"StreamEnabled": True, "StreamViewType": "NEW_AND_OLD_IMAGES"}


async def test_a_restore_is_exact_or_rejected(autojump_clock):
    async with database() as db:
        await db.create()
        await db.recover()
        await db.put("a")
        before = db.now
        await db.advance(DAY_S)
        await db.put("b")
        await db.cluster.wall_clock.set_back()
        await db.put("c")
        await db.advance(3600)
        assert (await refused(db.rewind(before + 1800)))[
            0
        ] == "InvalidRestoreTimeException"  # it passed twice
        await db.rewind()
        assert set(await db.items()) == {"a", "b", "c"}


@pytest.mark.slow
@pytest.mark.parametrize("restarts", [False, True])
async def test_later_writes_win_and_reach_streams_and_ttl(tmp_path, restarts):
    async def check(db):
        abroad = Db(db.cluster, region="eu-west-1")
        assert db.cluster.wall_clock.offset_s == 0
        item = KEY["Key"] | {"g": {"S": "new"}, "ends": {"N": str(int(db.now) + 3600)}}
        await abroad.TransactWriteItems(TransactItems=[{"Put": {"TableName": "tab", "Item": item}}])
        assert await db.items("tab") == {"a": "new"}
        await db.advance(7200)
        assert await db.items("tab") == {}
        arn, events = (await db.table("tab"))["LatestStreamArn"], []
        for shard in (await ask(db, "DescribeStream", StreamArn=arn))["StreamDescription"]["Shards"]:
            start = await ask(
                db,
                "GetShardIterator",
                StreamArn=arn,
                ShardId=shard["ShardId"],
                ShardIteratorType="TRIM_HORIZON",
            )
            events += [each["eventName"] for each in (await ask(db, "GetRecords", **start))["Records"]]
        assert events == ["INSERT", "MODIFY", "REMOVE"]

    async def ask(db, operation, **request):
        return await db.cluster.ask(operation, request)

    async with database(data=tmp_path) as db:
        await db.advance(30 * DAY_S)
        await db.create(StreamSpecification=STREAM)
        await db.UpdateTimeToLive(
            TableName="tab", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ends"}
        )
        await db.UpdateTable(TableName="tab", ReplicaUpdates=[{"Create": {"RegionName": "eu-west-1"}}])
        await db.put("a")
        await db.cluster.wall_clock.set_back()
        if not restarts:
            await check(db)
    if restarts:
        async with database(data=tmp_path) as db:
            await check(db)


async def test_spent_capacity_is_refilled(autojump_clock):
    async def spend():
        while True:
            await db.PutItem(TableName="tab", Item=KEY["Key"] | {"text": {"S": "x" * 50_000}})

    async with database(throttling=True) as db:
        await db.create(ProvisionedThroughput=units(1, 1))
        await db.advance(DAY_S)
        await refused(spend())
        await db.cluster.wall_clock.set_back()
        await db.GetItem(**KEY)
        await refused(spend())
        await db.advance(600)
        await db.put("b")


async def record_times(db):
    """Return the creation times of the records in the stream of the table."""
    ask, arn, times = db.cluster.ask, (await db.table("tab"))["LatestStreamArn"], []
    for shard in (await ask("DescribeStream", {"StreamArn": arn}))["StreamDescription"]["Shards"]:
        position = {"StreamArn": arn, "ShardId": shard["ShardId"], "ShardIteratorType": "TRIM_HORIZON"}
        records = (await ask("GetRecords", await ask("GetShardIterator", position)))["Records"]
        times += [each["dynamodb"]["ApproximateCreationDateTime"] for each in records]
    return times


async def write_ahead_and_set_back(db, seconds):
    """Leave a table whose history has timestamps of an advanced clock."""
    await db.advance(seconds)
    name = f"ahead{seconds}"
    await db.create(name)
    recovery = {"PointInTimeRecoveryEnabled": True}
    await db.UpdateContinuousBackups(TableName=name, PointInTimeRecoverySpecification=recovery)
    await db.PutItem(TableName=name, Item=KEY["Key"])
    await db.cluster.wall_clock.set_back()


@pytest.mark.slow
async def test_a_new_table_has_real_times_also_after_a_restart(tmp_path):
    async def check(db, copy):
        assert await record_times(db) == pytest.approx([began, began + 600], abs=61)
        assert (await db.window())[0] == pytest.approx(began, abs=61)
        await db.rewind(began + 300, copy)
        assert set(await db.items(copy)) == {"first"}

    async with database(data=tmp_path) as db:
        await write_ahead_and_set_back(db, 9 * DAY_S)
        await write_ahead_and_set_back(db, 400 * DAY_S)
        await db.create(StreamSpecification=STREAM)
        await db.recover()
        began = db.now
        await db.put("first")
        await db.advance(600)
        await db.put("second")
        await check(db, "before")
    async with database(data=tmp_path) as db:
        await check(db, "after")


@pytest.mark.slow
async def test_the_records_and_versions_of_a_new_table_expire_on_time(autojump_clock):
    async with database() as db:
        await write_ahead_and_set_back(db, 400 * DAY_S)
        await db.create(StreamSpecification=STREAM)
        await db.recover(RecoveryPeriodInDays=2)
        await db.put("a")
        await db.advance(DAY_S - 600)
        assert len(await record_times(db)) == 1
        assert history_bytes(db)
        await db.advance(3 * DAY_S)
        assert await record_times(db) == []
        assert not history_bytes(db)


def history_bytes(db):
    return next(each for each in cluster_status(db.cluster)["tables"] if each["name"] == "tab")[
        "history_bytes"
    ]


@pytest.mark.slow
@pytest.mark.parametrize("advances_again", [False, True])
async def test_a_reset_of_the_cluster_returns_timestamps_to_real_time(autojump_clock, advances_again):
    async with database() as db:
        await write_ahead_and_set_back(db, 9 * DAY_S)
        if advances_again:
            await db.advance(DAY_S)
        await routes_of(db.cluster).perform("POST", "reset", {})
        assert db.cluster.nodes[0].world.timeline.issue() / 1e6 == pytest.approx(db.now, abs=60)
