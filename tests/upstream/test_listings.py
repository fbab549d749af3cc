"""A temporary run lists its own resources, wherever the pages of the engine end."""

import pytest

from trinamo.access.operations import ROWS
from upstream import engines
from upstream.engines import table
from upstream.relay import in_front_of, relayed

NAMES = ["apples", "melons", "zebras"]


def shorten_pages(relay, operation, limit):
    relay.on(operation, lambda request: relay.ask(operation, request | {limit: 1}))


async def create_tables(relay, front):
    for name in "aaa", "zzz":  # so the first and the last page have nothing of the run
        await relay.ask("CreateTable", table(name))
    for name in NAMES:
        await front.call("CreateTable", table(name))


async def test_tables_on_later_pages_of_the_engine_are_listed(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        await create_tables(relay, front)
        shorten_pages(relay, "ListTables", "Limit")
        assert await front.call("ListTables", {}) == {"TableNames": NAMES}
        assert await front.call("ListTables", {"Limit": 3}) == {"TableNames": NAMES}
        assert await front.call("ListTables", {"Limit": 1, "ExclusiveStartTableName": "apples"}) == {
            "TableNames": ["melons"],
            "LastEvaluatedTableName": "melons",
        }


@pytest.mark.slow
async def test_a_listing_with_tokens_has_each_element_once(autojump_clock, tmp_path):
    operation, elements = "ListContributorInsights", "ContributorInsightsSummaries"
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        await create_tables(relay, front)
        for name in NAMES:
            await front.call(
                "UpdateContributorInsights", {"TableName": name, "ContributorInsightsAction": "ENABLE"}
            )
        shorten_pages(relay, operation, "MaxResults")
        first = await front.call(operation, {"MaxResults": 2})
        second = await front.call(operation, {"MaxResults": 2, "NextToken": first["NextToken"]})
        assert [[each["TableName"] for each in page[elements]] for page in (first, second)] == [
            NAMES[:2],
            NAMES[2:],
        ]
        assert "NextToken" not in second


async def test_a_listing_fails_if_a_later_page_is_rejected(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        await create_tables(relay, front)
        relay.reject("ListTables", "ThrottlingException", chosen=lambda request: request)
        shorten_pages(relay, "ListTables", "Limit")
        assert await front.code("ListTables", {}) == "ThrottlingException"


async def test_a_listing_ends_at_an_engine_that_repeats_its_last_key(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        await create_tables(relay, front)

        async def respond(request):
            return await relay.ask("ListTables", request) | {"LastEvaluatedTableName": "zzz"}

        relay.on("ListTables", respond, times=5)
        relay.reject("ListTables", "ThrottlingException")
        assert await front.call("ListTables", {}) == {"TableNames": NAMES}


async def test_an_invalid_limit_or_start_gets_the_error_of_the_engine(autojump_clock, tmp_path):
    async with relayed() as relay, in_front_of(relay, tmp_path, temporary=True) as front:
        for request in {"Limit": 0}, {"Limit": 101}, {"ExclusiveStartTableName": "a b"}:
            assert await front.code("ListTables", request) == "ValidationException"


async def test_each_listing_has_the_fields_that_the_engine_returns(autojump_clock, tmp_path):
    """A listing under a prefix is built anew, so a misspelled field would hide all its elements."""
    operations = [name for name in ROWS if name.startswith("List") and "Tags" not in name]
    assert "ListBulkOperations" in operations
    async with relayed() as relay, engines.front(relay.url, tmp_path, temporary=True) as front:
        for operation in operations:
            assert await front.request(operation, {}) == await relay.ask(operation, {}), operation


async def test_a_run_lists_only_the_bulk_puts_that_it_has_started(engine, tmp_path):
    request = {
        "TableName": "melons",
        "InputS3Configuration": {
            "S3Bucket": "bucket",
            "S3KeyPrefix": "harvest",
            "InputFormat": "DYNAMODB_JSON",
        },
        "OutputS3Configuration": {"OutputType": []},
    }
    engine.request("CreateTable", table("melons"))
    engine.request("StartBulkPutItems", request)
    async with engines.front(engine.url, tmp_path, temporary=True) as front:
        await front.load(table("melons"))
        started = (await front.request("StartBulkPutItems", request))["BulkOperationDescription"]
        listed = (await front.request("ListBulkOperations", {}))["BulkOperationsSummaryList"]
    assert [each["BulkOperationArn"] for each in listed] == [started["BulkOperationArn"]]
