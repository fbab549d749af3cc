"""Bulk puts from buckets in memory."""

import gzip
import json
from functools import partial

import pytest
import trio

from cluster.interleaving import Interleaving, is_a
from dynamodb.facts import fact
from dynamodb.support.calls import RNF, VE
from dynamodb.support.jobs import ARN, INDEXED, item, items, json_lines, with_bucket
from trinamo.partition.messages.replication import Replicate

BOTH = ["ERROR", "CONDITION_CHECK_FAILURE"]


def request(source=None, output=None, **more):
    return {
        "TableName": "tab",
        "InputS3Configuration": {
            "S3Bucket": "bucket",
            "S3KeyPrefix": "in",
            "InputFormat": "DYNAMODB_JSON",
            **(source or {}),
        },
        "OutputS3Configuration": {
            "S3Bucket": "bucket",
            "S3KeyPrefix": "out",
            "OutputType": BOTH,
            **(output or {}),
        },
        **more,
    }


async def begin(jobs, *parts, **more):
    return (await jobs.ask("StartBulkPutItems", request(*parts, **more)))["BulkOperationDescription"][
        "BulkOperationArn"
    ]


def reports(jobs, folder):
    contents = [content for key, content in jobs.objects.items() if f"/output/{folder}/" in key]
    return [json.loads(line) for content in contents for line in gzip.decompress(content).splitlines()]


def counts(done):
    return done["BulkOperationStatus"], done["ProcessedItemCount"], done["FailedItemCount"]


@fact("imports.26")
async def test_a_bulk_put_writes_into_a_table_and_its_indexes(autojump_clock):
    indexed = {**item(1), "g": {"B": "AQ=="}}
    async with with_bucket(partitions=2) as jobs:
        await jobs.create([item(0, v="old"), item(500)], **INDEXED)
        jobs.objects["in"] = content = gzip.compress(json_lines([*items(250), indexed]))
        done = await jobs.describe(await begin(jobs, {"InputCompressionType": "GZIP"}))
        assert counts(done) == ("COMPLETED", 251, 0)
        assert (done["ProcessedInputBytes"], done["TotalInputBytes"]) == (len(content), len(content))
        assert (done["PerformanceTier"], done["TableDetails"][0]["TableName"]) == ("STANDARD", "tab")
        [usage] = done["BulkOperationUsage"]
        assert usage["GlobalSecondaryIndexes"] == {"by-g": {"BulkPutBytes": 10}}
        assert usage["BulkPutBytes"] == usage["Table"]["BulkPutBytes"] + 10
        assert await jobs.scan() == [item(0), indexed, *items(250)[2:], item(500)]
        assert await jobs.scan(IndexName="by-g") == [indexed]
        assert [*jobs.objects] == ["in"]


@fact("imports.26", "imports.27")
@pytest.mark.ion
async def test_items_that_are_not_written_are_reported(autojump_clock):
    condition = 'ConditionExpression:"#v = :v",ExpressionAttributeNames:{"#v":"v"},ExpressionAttributeValues:{":v":"%s"}'
    lines = [f'{{Item:{{pk:"k{at}",sk:{at}.}},{condition % v}}}' for at, v in enumerate(["old", "other"])]
    async with with_bucket() as jobs:
        await jobs.create(items(2, v="old"))
        jobs.objects["in"] = "\n".join(lines).encode()
        assert counts(await jobs.describe(await begin(jobs, {"InputFormat": "ION"}))) == ("COMPLETED", 2, 0)
        assert await jobs.scan() == [item(0), item(1, v="old")]
        [failure] = reports(jobs, "condition-check-failures")
        assert failure["itemLocation"] == {"inputSourceArn": "arn:aws:s3:::bucket/in", "itemIndex": 1}
        assert (failure["newImage"], failure["oldImage"]) == (item(1), item(1, v="old"))

        records = [
            {"Item": {"pk": {"S": "k"}}},
            {"Item": item(2), "ConditionExpression": "a ="},
            {"Item": item(2), "ConditionExpression": 1},
            {"Item": item(3)},
            {"Item": item(4), "Condition": "misspelled"},
            {"Item": item(5)},
        ]
        jobs.objects["in"] = "\n".join(map(json.dumps, records)).encode()
        assert counts(await jobs.describe(await begin(jobs))) == ("COMPLETED_WITH_ERRORS", 5, 4)
        assert [each["itemLocation"]["itemIndex"] for each in reports(jobs, "errors")] == [0, 1, 2, 4]
        assert (await jobs.scan())[2:] == [item(3)]


@fact("imports.28", "imports.30", "imports.31", "imports.37")
async def test_bulk_puts_are_repeated_listed_and_refused(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines(items(1))
        first = await begin(jobs, None, {"S3Bucket": "missing"}, ClientToken="t")
        assert await begin(jobs, None, {"S3Bucket": "missing"}, ClientToken="t") == first
        assert ((await jobs.describe(first))["FailureCode"], await jobs.scan()) == ("S3NoSuchBucket", [])
        for operation, given, code in [
            ("StartBulkPutItems", request(ClientToken="t"), "IdempotentParameterMismatchException"),
            ("StartBulkPutItems", request(TableName="missing"), RNF),
            ("StartBulkPutItems", request(MaxWriteRequestUnits=1023), VE),
            ("StartBulkPutItems", request(PerformanceTier="FAST"), VE),
            ("StartBulkPutItems", request({"InputFormat": "CSV"}), VE),
            ("DescribeBulkOperation", {"BulkOperationArn": f"{first}0"}, RNF),
            ("CancelBulkOperation", {"BulkOperationArn": first}, VE),
            ("ListBulkOperations", {"MaxResults": 26}, VE),
        ]:
            assert (await jobs.refusal(operation, given))[0] == code, given
        assert (await jobs.refusal("StartBulkPutItems", request(ClientToken="t")))[1] == (
            "Specified idempotent token was already used with different request parameters"
            " within the idempotency window"
        )
        await jobs.moment(8 * 3600)
        second = await begin(jobs, ClientToken="t", PerformanceTier="ACCELERATED")
        page = await jobs.ask("ListBulkOperations", {"MaxResults": 1})
        rest = await jobs.ask("ListBulkOperations", {"NextToken": page["NextToken"]})
        listed = [
            [*each.values()][:2] for found in (page, rest) for each in found["BulkOperationsSummaryList"]
        ]
        assert listed == [[second, "COMPLETED"], [first, "FAILED"]]


@pytest.mark.slow
@fact("imports.28", "imports.29", "imports.31")
async def test_a_slow_bulk_put_is_cancelled_or_loses_its_table(autojump_clock):
    async with with_bucket(mode="realistic") as jobs:
        await jobs.create(recovery=False)
        jobs.objects["in"] = json_lines(items(1000))
        arn = await begin(jobs, MaxWriteRequestUnits=1024)
        assert (await jobs.refusal("StartBulkPutItems", request()))[0] == "ResourceInUseException"
        await trio.sleep(1.15)
        cancelling = await jobs.ask("CancelBulkOperation", {"BulkOperationArn": arn})
        assert cancelling == {"BulkOperationArn": arn, "BulkOperationStatus": "CANCELLING"}
        done = await jobs.ended(arn)
        assert (counts(done), done["FailureCode"]) == (("CANCELLED", 300, 0), "RequestCancelled")
        assert await jobs.scan(ConsistentRead=True) == items(300)

        arn = await begin(jobs)
        await jobs.ask("DeleteTable", {"TableName": "tab"})
        assert (await jobs.ended(arn))["FailureCode"] == "DynamoDBResourceNotFoundException"


@pytest.mark.slow
async def test_a_bulk_put_into_a_strong_table_goes_through_its_journal(autojump_clock):
    async with with_bucket(partitions=2) as jobs:
        await jobs.create([])
        replicas = [{"Create": {"RegionName": region}} for region in ("us-east-2", "us-west-2")]
        await jobs.ask(
            "UpdateTable",
            {"TableName": "tab", "MultiRegionConsistency": "STRONG", "ReplicaUpdates": replicas},
        )
        jobs.objects["in"] = json_lines(items(30))
        assert counts(await jobs.describe(await begin(jobs))) == ("COMPLETED", 30, 0)
        assert await jobs.scan(ConsistentRead=True) == await jobs.scan() == items(30)


@pytest.mark.slow
async def test_a_cancelled_bulk_put_does_not_count_records_that_were_waiting(autojump_clock):
    others = ["us-east-2", "us-west-2"]
    async with with_bucket() as jobs:
        await jobs.create([])
        replicas = [{"Create": {"RegionName": region}} for region in others]
        await jobs.ask(
            "UpdateTable",
            {"TableName": "tab", "MultiRegionConsistency": "STRONG", "ReplicaUpdates": replicas},
        )
        jobs.cluster.faults.partition_regions(["us-east-1"], others)
        jobs.objects["in"] = json_lines([{}, *items(30)])
        arn = await begin(jobs)
        await jobs.ask("CancelBulkOperation", {"BulkOperationArn": arn})
        assert counts(await jobs.ended(arn)) == ("CANCELLED", 1, 1)


async def test_the_conditions_of_a_bulk_put_see_the_writes_of_other_regions(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create([])
        await jobs.ask(
            "UpdateTable", {"TableName": "tab", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}
        )
        record = {"Item": item(1, v="job"), "ConditionExpression": "attribute_not_exists(pk)"}
        jobs.objects["in"] = json.dumps(record).encode()
        for each in items(2, v="user"):  # the second write waits for others to share its message
            await jobs.ask("PutItem", {"TableName": "tab", "Item": each}, region="eu-west-1")
            await trio.sleep(0.001)
        await jobs.ended(await begin(jobs))
        assert await jobs.scan() == items(2, v="user")


@pytest.mark.slow
async def test_the_conditions_of_a_bulk_put_see_the_writes_of_a_replica_that_drains(
    autojump_clock, monkeypatch
):
    async with with_bucket() as jobs:
        await jobs.create([])
        await jobs.ask(
            "UpdateTable", {"TableName": "tab", "ReplicaUpdates": [{"Create": {"RegionName": "eu-west-1"}}]}
        )
        record = {"Item": item(1, v="job"), "ConditionExpression": "attribute_not_exists(pk)"}
        jobs.objects["in"] = json.dumps(record).encode()
        with Interleaving(monkeypatch) as steps:
            steps.before(is_a(Replicate), partial(trio.sleep, 7))  # longer than DeleteTable waits
            await jobs.ask("PutItem", {"TableName": "tab", "Item": item(1, v="user")}, region="eu-west-1")
            await jobs.ask("DeleteTable", {"TableName": "tab"}, region="eu-west-1")
            await jobs.ended(await begin(jobs))
        assert await jobs.scan() == [item(1, v="user")]


@fact("imports.36")
async def test_a_description_names_the_table_as_the_request_did(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create()
        for name in "tab", f"{ARN}tab":
            begun = (await jobs.ask("StartBulkPutItems", request(TableName=name)))["BulkOperationDescription"]
            for found in begun, await jobs.describe(begun["BulkOperationArn"]):
                assert (found["TableDetails"][0]["TableName"], "TableName" in found) == (name, False)


async def test_the_report_explains_an_array_in_place_of_a_map(autojump_clock):
    async with with_bucket() as jobs:
        await jobs.create()
        jobs.objects["in"] = json_lines([item(0) | {"v": {"M": [{"S": "a"}]}}])
        await jobs.describe(await begin(jobs))
        assert "Unrecognized collection type" in str(reports(jobs, "errors"))
