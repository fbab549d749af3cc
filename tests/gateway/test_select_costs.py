"""The calls for a page of a SELECT grow no faster than its keys."""

import cProfile

import pytest

from cluster.clusters import running
from server.test_processes import TABLE

[KEY] = [each["AttributeName"] for each in TABLE["KeySchema"]]


async def calls_to_select(cluster, count):
    statement = f"SELECT * FROM tab WHERE {KEY} IN [{', '.join('?' * count)}]"
    request = {"Statement": statement, "Parameters": [{"S": str(each)} for each in range(count)]}
    found, page = 0, {"NextToken": None}
    with cProfile.Profile() as profile:
        while "NextToken" in page:
            page = await cluster.ask("ExecuteStatement", request | {"NextToken": page["NextToken"]})
            found += len(page["Items"])
    assert found == count
    return sum(each.callcount for each in profile.getstats())


@pytest.mark.slow
async def test_the_ranges_of_in_are_not_compared_in_pairs(autojump_clock):
    async with running() as cluster:
        await cluster.ask("CreateTable", TABLE)
        for each in range(50):
            await cluster.ask("PutItem", {"TableName": "tab", "Item": {KEY: {"S": str(each)}}})
        for count in 5, 50:  # the first request compiles its statement
            await calls_to_select(cluster, count)
        # Fifty keys need five pages, and each page checks all keys. Pairs would make it 60 times as many.
        assert await calls_to_select(cluster, 50) < 30 * await calls_to_select(cluster, 5)
