"""In a sandbox, the ARN of the server's own table means the sandbox's table."""

import pytest

from dynamodb.support.backing_up import ARN
from permissions.requests import allow, policy
from server.test_sandboxes import NAMESPACES, Client, code_of, item, outside

NOTES = f"{ARN}notes"
UNITS = {"ReturnConsumedCapacity": "TOTAL"}


@pytest.mark.parametrize("settings", NAMESPACES, ids=str)
async def test_requests_with_the_servers_arn_stay_in_the_sandbox(autojump_clock, settings):
    async with outside(**settings) as out:
        box, other = await out.sandbox(), await out.sandbox()
        await out.put("server")
        await box.PutItem(TableName=NOTES, Item=item("put"))
        await box.TransactWriteItems(TransactItems=[{"Put": {"TableName": NOTES, "Item": item("both")}}])
        await box.BatchWriteItem(RequestItems={NOTES: [{"PutRequest": {"Item": item("batch")}}]})
        await box.TagResource(ResourceArn=NOTES, Tags=[{"Key": "k", "Value": "v"}])
        found = await box.Scan(TableName=NOTES, IndexName="by-g")
        assert found["Count"] == 4
        assert await box.notes() == ["batch", "both", "initial", "put"]
        await box.do("reset")
        assert await box.notes() == ["initial"]
        await box.DeleteTable(TableName=NOTES)
        assert (await out.notes(), await other.notes()) == (["initial", "server"], ["initial"])
        assert (await out.ListTagsOfResource(ResourceArn=NOTES))["Tags"] == []


@pytest.mark.slow
async def test_responses_name_the_table_as_they_do_outside_a_sandbox(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        key = {"pk": {"S": "initial"}}
        quoting = item("x") | {"TableName": {"S": NOTES}}
        select = f"""SELECT * FROM "{NOTES}" WHERE pk = 'initial'"""
        insert = f"""INSERT INTO "{NOTES}" VALUE {{'pk': 'FROM "{NOTES}"'}}"""
        update = f"""UPDATE "{NOTES}" SET seen = true WHERE pk = 'initial'"""
        requests = [
            ("PutItem", {"TableName": NOTES, "Item": quoting, **UNITS}),
            ("GetItem", {"TableName": NOTES, "Key": {"pk": {"S": "x"}}, **UNITS}),
            ("BatchGetItem", {"RequestItems": {NOTES: {"Keys": [key]}}, **UNITS}),
            ("TransactGetItems", {"TransactItems": [{"Get": {"TableName": NOTES, "Key": key}}], **UNITS}),
            ("BatchExecuteStatement", {"Statements": [{"Statement": select}], **UNITS}),
            ("BatchExecuteStatement", {"Statements": [{"Statement": insert}]}),
            ("ExecuteTransaction", {"TransactStatements": [{"Statement": update}]}),
        ]
        for operation, request in requests:
            assert await getattr(box, operation)(**request) == await getattr(out, operation)(**request)
        assert await box.notes() == await out.notes()


async def test_a_fault_can_name_the_arn_and_unprocessed_items_keep_it(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        await out.control("POST", "faults", verb="unprocessed", items=1, sandbox=box.id, table=NOTES)
        puts = {NOTES: [{"PutRequest": {"Item": item(each)}} for each in "ab"]}
        assert list((await box.BatchWriteItem(RequestItems=puts))["UnprocessedItems"]) == [NOTES]
        assert (await out.BatchWriteItem(RequestItems=puts))["UnprocessedItems"] == {}


async def test_the_arn_of_the_servers_stream_means_the_stream_of_the_sandbox(autojump_clock):
    async with outside() as out:
        stream = {"StreamArn": (await out.DescribeTable(TableName="notes"))["Table"]["LatestStreamArn"]}
        box = await out.sandbox()
        await out.put("server")
        await box.put("own")
        seen = set()
        for shard in (await box.DescribeStream(**stream))["StreamDescription"]["Shards"]:
            start = await box.GetShardIterator(
                **stream, ShardId=shard["ShardId"], ShardIteratorType="TRIM_HORIZON"
            )
            seen |= {
                each["dynamodb"]["Keys"]["pk"]["S"] for each in (await box.GetRecords(**start))["Records"]
            }
        assert seen - {"initial"} == {"own"}
        missing = box.DescribeStream(StreamArn=stream["StreamArn"].replace("notes", "other"))
        assert await code_of(missing) == "ResourceNotFoundException"


async def test_the_arn_follows_the_region_of_the_sandbox(autojump_clock):
    async with outside() as out:
        box = Client(out.cluster, (await out.sandbox(region="eu-west-1")).key, "eu-west-1")
        await box.PutItem(TableName=NOTES, Item=item("a"))
        assert await box.notes() == ["a", "initial"]


async def test_policies_judge_a_request_with_the_arn(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        await out.control("POST", "acting", policy=policy(allow("Scan", NOTES)), account=box.id)
        assert (await box.Scan(TableName=NOTES))["Count"] == 1
        assert await code_of(box.PutItem(TableName=NOTES, Item=item("a"))) == "AccessDeniedException"


async def test_a_batch_that_names_one_table_by_two_arns_is_denied_and_drops_nothing(autojump_clock):
    async with outside() as out:
        box = await out.sandbox()
        names = NOTES, NOTES.replace("0" * 12, box.id)
        puts = {name: [{"PutRequest": {"Item": item(name)}}] for name in names}
        assert await code_of(box.BatchWriteItem(RequestItems=puts)) in (
            "AccessDeniedException",
            "ValidationException",
        )
        assert await out.notes() == await box.notes() == ["initial"]
