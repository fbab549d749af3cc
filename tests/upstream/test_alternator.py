"""Trinamo in front of the stand-in for Alternator, in virtual time."""

import json
import re
from contextlib import asynccontextmanager

import pytest
import trio

from trinamo.access.schemas import TableSchema
from trinamo.client import connect
from trinamo.server.upstream.forwarder import RemoteFailed
from upstream.alternator import alternator, arn_of
from upstream.engines import as_remote, error_of, front, key, puts, table

ON = {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}
PARCELS = {"TableName": "parcels"}
ARN = "arn:aws:dynamodb:us-east-1:000000000000:table/parcels"
TAGS = [{"Key": "depot", "Value": "north"}]
INDEX = {"IndexName": "by-id", "KeySchema": table("")["KeySchema"], "Projection": {"ProjectionType": "ALL"}}


@asynccontextmanager
async def fronted(records, *, temporary=False, **settings):
    """Yield the stand-in, and a Trinamo that guards it as another machine. It has the table `parcels`, with a stream."""
    async with (
        alternator(**settings) as engine,
        front(as_remote(engine.url), records, temporary=temporary, region="us-east-1") as cluster,
    ):
        await cluster.load(table("parcels", StreamSpecification=ON, GlobalSecondaryIndexes=[INDEX]))
        yield engine, cluster


async def described(cluster, name="parcels"):
    return (await cluster.request("DescribeTable", {"TableName": name}))["Table"]


async def put(cluster, id_, name="parcels"):
    await cluster.request("PutItem", {"TableName": name, "Item": key(id_)})


async def iterator_of(call, stream):
    start = {"StreamArn": stream, "ShardId": "H0000", "ShardIteratorType": "TRIM_HORIZON"}
    return {"ShardIterator": (await call("GetShardIterator", start))["ShardIterator"]}


async def watched(cluster, name="parcels"):
    seen = []

    async def handler(event):
        seen.extend(record["dynamodb"]["Keys"]["id"]["S"] for record in event["Records"])

    return await cluster.trigger(name, handler), seen


# -- ARNs -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("temporary", [False, True])
async def test_tags_and_streams_work_by_the_arns_of_a_description(autojump_clock, tmp_path, temporary):
    async with fronted(tmp_path, temporary=temporary, shards=1, delay_s=0) as (_, cluster):
        found = await described(cluster)
        stream = found["LatestStreamArn"]
        assert (found["TableArn"], stream) == (ARN, f"{ARN}/stream/{found['LatestStreamLabel']}")
        assert found["GlobalSecondaryIndexes"][0]["IndexArn"] == f"{ARN}/index/by-id"
        await cluster.request("TagResource", {"ResourceArn": ARN, "Tags": TAGS})
        assert (await cluster.request("ListTagsOfResource", {"ResourceArn": ARN}))["Tags"] == TAGS
        assert [each["StreamArn"] for each in (await cluster.request("ListStreams", {}))["Streams"]] == [
            stream
        ]
        shown = await cluster.request("DescribeStream", {"StreamArn": stream})
        assert shown["StreamDescription"]["StreamArn"] == stream
        request = await iterator_of(cluster.request, stream)
        for id_ in "ab":
            await put(cluster, id_, ARN)
            page = await cluster.request("GetRecords", request)
            assert [each["dynamodb"]["Keys"] for each in page["Records"]] == [key(id_)]
            request = {"ShardIterator": page["NextShardIterator"]}


async def test_arns_stay_valid_after_a_restart_and_iterators_expire(autojump_clock, tmp_path):
    async with fronted(tmp_path) as (engine, cluster):
        stream = (await described(cluster))["LatestStreamArn"]
        request = await iterator_of(cluster.request, stream)
        async with front(engine.url, tmp_path, region="us-east-1") as later:
            assert await iterator_of(later.request, stream)
            assert (await error_of(later, "GetRecords", request)).code == "ExpiredIteratorException"
            missing = await error_of(later, "DescribeStream", {"StreamArn": f"{ARN}/stream/2001"})
            assert missing.code == "ResourceNotFoundException"


@pytest.mark.slow
async def test_streams_are_listed_in_pages(autojump_clock, tmp_path):
    async with fronted(tmp_path) as (_, cluster):
        await cluster.load(table("routes", StreamSpecification=ON))
        first = await cluster.request("ListStreams", {"Limit": 1})
        assert first["LastEvaluatedStreamArn"] == first["Streams"][0]["StreamArn"]
        rest = await cluster.request(
            "ListStreams", {"ExclusiveStartStreamArn": first["LastEvaluatedStreamArn"]}
        )
        assert [each["TableName"] for each in rest["Streams"]] == ["routes"]


async def test_the_tags_of_another_table_are_guarded_by_either_form_of_its_arn(autojump_clock, tmp_path):
    async with fronted(tmp_path) as (engine, cluster):
        await engine.ask("CreateTable", table("ledger"))
        denied = await error_of(
            cluster, "TagResource", {"ResourceArn": ARN.replace("parcels", "ledger"), "Tags": TAGS}
        )
        assert "has not created the table ledger" in denied.message
        await error_of(cluster, "TagResource", {"ResourceArn": arn_of("ledger"), "Tags": TAGS})
        assert engine.count("TagResource") == 0


@pytest.mark.slow
async def test_a_batch_reaches_the_table_that_the_guard_has_checked_for_its_arn(autojump_clock, tmp_path):
    async with fronted(tmp_path) as (engine, cluster):
        await engine.ask("CreateTable", table("ledger"))
        elsewhere = ARN.replace("0" * 12, "1" * 12)  # an engine with accounts would have another table there
        for name in ARN, elsewhere:
            await cluster.request("BatchWriteItem", puts(name, 1))
            assert list(engine.received[-1][1]["RequestItems"]) == ["parcels"]
        read = await cluster.request("BatchGetItem", {"RequestItems": {ARN: {"Keys": [key("i0")]}}})
        assert read["Responses"] == {ARN: [key("i0")]}
        denied = await error_of(cluster, "BatchWriteItem", puts(ARN.replace("parcels", "ledger"), 1))
        assert "has not created the table ledger" in denied.message
        twice = {"RequestItems": puts(ARN, 1)["RequestItems"] | puts("parcels", 2)["RequestItems"]}
        assert (await error_of(cluster, "BatchWriteItem", twice)).code == "ValidationException"
        assert await engine.ids("parcels") == ["i0"]


@pytest.mark.slow
async def test_a_policy_with_the_arns_of_aws_decides_about_streams(autojump_clock, tmp_path):
    allowed = {"Effect": "Allow", "Action": "dynamodb:*", "Resource": [ARN, f"{ARN}/stream/*"]}
    async with fronted(tmp_path) as (_, cluster):
        await cluster.load(table("routes", StreamSpecification=ON))
        own, other = [(await described(cluster, name))["LatestStreamArn"] for name in ("parcels", "routes")]
        foreign = await iterator_of(cluster.request, other)
        relabeled = {"ShardIterator": foreign["ShardIterator"].replace(other, own)}
        async with (
            cluster.acting_as({"Version": "2012-10-17", "Statement": [allowed]}),
            connect(cluster) as client,
        ):
            assert await client.call("ListTagsOfResource", {"ResourceArn": ARN}) == {"Tags": []}
            assert (await client.call("GetRecords", await iterator_of(client.call, own)))["Records"] == []
            for request, code in (foreign, "AccessDenied"), (relabeled, "ExpiredIterator"):
                with pytest.raises(Exception, match=code):
                    await client.call("GetRecords", request)


# -- lists and descriptions -----------------------------------------------------------------------------------


async def test_a_run_sees_its_tables_although_another_is_deleted_between_two_pages(autojump_clock, tmp_path):
    async with fronted(tmp_path, temporary=True) as (engine, cluster):
        await engine.ask("CreateTable", table("zones"))

        async def delete_after_page(request):
            page = await engine.ask("ListTables", request | {"Limit": 1})
            await engine.ask("DeleteTable", {"TableName": page["LastEvaluatedTableName"]})
            return page

        engine.on("ListTables", delete_after_page, times=1)
        assert await cluster.request("ListTables", {}) == {"TableNames": ["parcels"]}


async def test_the_client_lists_tables_in_order_while_it_deletes_them(autojump_clock):
    async with alternator() as engine, connect(engine.url) as client:
        for name in "one", "two", "six":
            await engine.ask("CreateTable", table(name))
        engine.on("ListTables", lambda request: engine.ask("ListTables", request | {"Limit": 1}))
        names = []
        async for each in client.tables():
            names.append(each.name)
            await engine.ask("DeleteTable", {"TableName": each.name})
        assert names == ["one", "six", "two"]


async def test_the_size_of_a_table_is_not_taken_for_that_of_an_item(autojump_clock, tmp_path):
    async with fronted(tmp_path) as (_, cluster):
        assert TableSchema.of(await described(cluster)).mean_item_size == 0


@pytest.mark.slow
@pytest.mark.parametrize("name", ["v", "ConsumedCapacity"])
async def test_usage_has_an_estimate_for_a_scan_without_consumed_capacity(autojump_clock, tmp_path, name):
    async with fronted(tmp_path) as (_, cluster):
        for id_ in "abcd":
            await cluster.request("PutItem", {**PARCELS, "Item": key(id_) | {name: {"S": "x" * 4000}}})
        half = {"FilterExpression": "id < :c", "ExpressionAttributeValues": {":c": {"S": "c"}}}
        with cluster.usage() as used:
            page = await cluster.request("Scan", {**PARCELS, **half, "ConsistentRead": True})
        assert (used.read_units, "ConsumedCapacity" in page) == (4, False)


# -- initial tables ---------------------------------------------------------------------------------------------


@pytest.mark.slow
async def test_each_setting_that_the_engine_lacks_is_named_and_the_others_are_made(
    autojump_clock, tmp_path, capsys
):
    statement = {"Effect": "Deny", "Principal": "*", "Action": "dynamodb:Scan", "Resource": "*"}
    declared = table(
        "routes",
        SSESpecification={"Enabled": True},
        Tags=TAGS,
        DeletionProtectionEnabled=True,
        TableClass="STANDARD_INFREQUENT_ACCESS",
        ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [statement]}),
        GlobalSecondaryIndexes=[INDEX | {"Projection": {"ProjectionType": "KEYS_ONLY"}}],
        TimeToLiveSpecification={"AttributeName": "ends", "Enabled": True},
        PointInTimeRecoverySpecification={"PointInTimeRecoveryEnabled": True},
        ContributorInsightsSpecification={"Enabled": True},
    )
    async with fronted(tmp_path) as (engine, cluster):
        assert capsys.readouterr().err == ""
        await cluster.load(declared)
        assert re.findall(r"; (.*) of table routes is left out", capsys.readouterr().err) == [
            *("SSESpecification", "DeletionProtectionEnabled", "TableClass"),
            *("the projection of the index by-id", "ResourcePolicy"),
            *("UpdateContinuousBackups", "UpdateContributorInsights"),
        ]
        assert (await engine.ask("ListTagsOfResource", {"ResourceArn": arn_of("routes")}))["Tags"] == TAGS
        assert "ends" in str(await engine.ask("DescribeTimeToLive", {"TableName": "routes"}))
        with pytest.raises(ValueError, match="SSESpecification not supported"):  # no omission helps
            await cluster.load(declared | {"TableName": "others", "AttributeDefinitions": []})


# -- triggers -------------------------------------------------------------------------------------------------


@pytest.mark.slow
@pytest.mark.parametrize("temporary", [False, True])
async def test_a_trigger_has_caught_up_only_when_the_late_records_have_come(
    autojump_clock, tmp_path, temporary
):
    async with fronted(tmp_path, temporary=temporary, shards=4) as (_, cluster):
        trigger, seen = await watched(cluster)
        await cluster.request("BatchWriteItem", puts("parcels", 9))
        await trigger.caught_up()
        assert sorted(seen) == [f"i{number}" for number in range(9)]


@pytest.mark.slow
async def test_the_delay_of_streams_can_be_set(autojump_clock, tmp_path, monkeypatch):
    monkeypatch.setenv("TRINAMO_STREAM_DELAY", "16")
    async with fronted(tmp_path, shards=1, delay_s=15) as (engine, cluster):
        trigger, seen = await watched(cluster)
        await put(cluster, "late")
        await trigger.caught_up()
        assert seen == ["late"]
        monkeypatch.setenv("TRINAMO_STREAM_DELAY", "soon")
        with pytest.RaisesGroup(
            pytest.RaisesExc(RemoteFailed, match="number of seconds"), flatten_subgroups=True
        ):
            async with front(engine.url, tmp_path):
                pass


@pytest.mark.slow
async def test_a_trigger_reads_a_later_table_from_its_first_record(autojump_clock, tmp_path, monkeypatch):
    monkeypatch.setenv("TRINAMO_STREAM_DELAY", "0")
    async with fronted(tmp_path, shards=1, delay_s=0) as (engine, cluster):
        trigger, seen = await watched(cluster, "routes")
        for id_ in "ab":  # the second table has the same ids of shards as the first
            with trio.fail_after(10):
                await trigger.caught_up()
            await engine.ask("CreateTable", table("routes", StreamSpecification=ON))
            await engine.ask("PutItem", {"TableName": "routes", "Item": key(id_)})
            await trigger.caught_up()
            await engine.ask("DeleteTable", {"TableName": "routes"})
            await trio.sleep(0.5)
        assert seen == ["a", "b"]


@pytest.mark.slow
async def test_a_trigger_reads_a_stream_that_is_enabled_again_under_its_arn(
    autojump_clock, tmp_path, monkeypatch
):
    monkeypatch.setenv("TRINAMO_STREAM_DELAY", "0")
    async with fronted(tmp_path, shards=1, delay_s=0) as (_, cluster):
        trigger, seen = await watched(cluster)
        await cluster.request("UpdateTable", {**PARCELS, "StreamSpecification": {"StreamEnabled": False}})
        await trio.sleep(3)
        await cluster.request("UpdateTable", {**PARCELS, "StreamSpecification": ON})
        await put(cluster, "again")
        await trigger.caught_up()
        assert seen == ["again"]


@pytest.mark.slow
async def test_a_trigger_that_cannot_find_the_current_stream_has_not_caught_up(autojump_clock, tmp_path):
    async with fronted(tmp_path, shards=1, delay_s=0) as (engine, cluster):
        engine.reject("DescribeStream", "ResourceNotFoundException")
        trigger, _ = await watched(cluster)
        with trio.move_on_after(15) as waiting:
            await trigger.caught_up()
        assert waiting.cancelled_caught


@pytest.mark.slow
@pytest.mark.parametrize(("shards", "reads_max"), [(1, 5), (40, 100)])
async def test_a_trigger_keeps_to_its_rates_while_records_arrive(autojump_clock, tmp_path, shards, reads_max):
    async with fronted(tmp_path, shards=shards, delay_s=0) as (engine, cluster):
        await watched(cluster)
        engine.clear()
        began = trio.current_time()
        for number in range(20):
            await engine.ask("PutItem", {**PARCELS, "Item": key(str(number))})
            await trio.sleep(0.1)
        seconds = trio.current_time() - began
        assert reads_max * (seconds - 1) < engine.count("GetRecords") <= reads_max * seconds + shards
        listings = [each for name, each in engine.received if name == "DescribeStream" and len(each) == 1]
        assert len(listings) <= seconds + 1


async def test_an_initial_table_is_not_created_again_after_a_server_error(autojump_clock, tmp_path):
    """The first request may have taken effect. The table would then count as an old one, and get no items."""
    async with alternator() as engine, front(engine.url, tmp_path) as cluster:
        engine.reject("CreateTable", "InternalServerError", status=500, times=1)
        with pytest.raises(ValueError, match="table parcels: InternalServerError"):
            await cluster.load(table("parcels"))


@pytest.mark.slow
async def test_a_trigger_that_is_replaced_inside_a_batch_skips_no_record(autojump_clock, tmp_path):
    seen, is_stuck = set(), trio.Event()

    async def handler(event):
        if len(seen) == 2 and not is_stuck.is_set():
            is_stuck.set()
            await trio.sleep_forever()
        seen.update(record["dynamodb"]["Keys"]["at"]["N"] for record in event["Records"])

    async with fronted(tmp_path, shards=1, delay_s=0) as (_, cluster), connect(cluster.url) as db:
        await db.table("lines").create({"user": "S", "at": "N"}, stream="keys")
        first = await cluster.trigger("lines", handler, batch_size=2)
        await db.table("lines").batch_put([{"user": "ann", "at": at} for at in range(6)])
        await is_stuck.wait()
        cluster.remove_trigger(first)
        await (await cluster.trigger("lines", handler, batch_size=2)).caught_up()
        assert len(seen) == 6
