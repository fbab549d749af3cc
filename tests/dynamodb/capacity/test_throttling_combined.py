"""Throttling together with usage, PartiQL, changes of a table, snapshots and faults. Time is as in `test_throttling.py`."""

import pytest
import time_machine
import trio

from dynamodb.facts import fact
from dynamodb.support.throttling import (
    PROVISIONED,
    Table,
    admitted,
    index,
    item,
    key,
    refusal,
    table,
    throttled_of,
    units,
)


@pytest.fixture(autouse=True)
def no_real_time():
    with time_machine.travel(1_800_000_000, tick=False):
        yield


def select(t, keys):
    statement = f"SELECT pk FROM ttt WHERE pk IN {[str(each) for each in keys]}"
    request = {"Statement": statement, "ConsistentRead": True, "ReturnConsumedCapacity": "TOTAL"}
    return t.cluster.request("ExecuteStatement", request)


async def test_a_scan_that_ends_early_is_one_throttle_without_a_key(autojump_clock):
    async with table(partitions=4, **units(1, 1000)) as t:
        await t.put_many([item(n, kb=8) for n in range(24)])
        with t.cluster.usage() as used:
            assert "LastEvaluatedKey" in await t.ask("Scan")
        assert (used.requests, used.throttles, used.hot_keys) == (1, 1, [])
        assert not any(each.throttles for each in t.cluster.usage().hot_keys)


@fact("throttling.19", "throttling.45")
async def test_a_select_does_not_pay_for_the_key_at_which_it_is_throttled(autojump_clock):
    async with table(**units(1, 100)) as t:
        await t.put_many([item(n) for n in range(4)])
        with t.cluster.usage() as used:
            answer = await select(t, range(4))
        assert "NextToken" in answer
        assert len(answer["Items"]) == answer["ConsumedCapacity"]["CapacityUnits"] == used.read_units == 2
        assert [each.key for each in used.hot_keys if each.throttles] == [{"pk": {"S": "2"}}]


@fact("throttling.19")
async def test_a_select_that_has_paid_for_missing_keys_is_not_refused_afterwards(autojump_clock):
    """It has no row after which to continue, so each retry would spend the same units in vain."""
    async with table(**units(1, 100)) as t:
        await t.put(9)
        answer = await select(t, range(10))
        assert (len(answer["Items"]), answer["ConsumedCapacity"]["CapacityUnits"]) == (1, 10)
        await t.advance(12)
        assert await admitted(t.get) == 3 + 1


@fact("prices.13")
async def test_a_write_that_turns_out_invalid_gets_its_units_back(autojump_clock):
    async with table(**units(1, 3)) as t:
        for _ in range(10):
            error = await refusal(t.ask("UpdateItem", Key=key("a"), UpdateExpression="SET a = b + c"))
            assert error.code == "ValidationException"
        assert await admitted(t.put) == 3 + 1


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_an_index_that_is_being_deleted_holds_back_no_write(autojump_clock, mode):
    async with table(mode=mode, GlobalSecondaryIndexes=index("g", **units(1, 1)), **units(100, 100)) as t:
        await trio.sleep(10)
        await t.put("large", kb=90, g="a")
        assert (await refusal(t.put("a"))).code == PROVISIONED
        await t.ask("UpdateTable", GlobalSecondaryIndexUpdates=[{"Delete": {"IndexName": "by-g"}}])
        assert await throttled_of(10, lambda n: t.put(n, g="a")) == 0


@pytest.mark.slow
async def test_the_clock_does_not_wait_for_a_split_that_an_isolated_node_cannot_report(autojump_clock):
    async with table(nodes=3, partition_limit=10, **units(100, 100)) as t:
        assert await throttled_of(36, lambda n: t.put(n % 2)) == 16
        t.cluster.faults.isolate(node="n1")
        await trio.sleep(12)
        before = trio.current_time()
        await t.advance(1)
        assert trio.current_time() - before < 5


@pytest.mark.slow
async def test_a_table_that_is_restored_or_made_again_has_no_debt_and_no_reserve(autojump_clock):
    async with table(**units(1, 5)) as t:
        snapshot = await t.cluster.snapshot()

        async def make_again():
            await t.ask("DeleteTable")
            await t.create(**units(1, 5))

        for renew in lambda: t.cluster.reset(snapshot), lambda: t.cluster.restore(snapshot), make_again:
            await trio.sleep(20)
            await t.put("large", kb=390)
            await renew()
            assert await admitted(t.put) in (5, 6)
        await t.advance("365d")
        assert await admitted(lambda n: t.put(n, kb=100)) == 15


@pytest.mark.slow
async def test_a_node_that_starts_again_has_what_its_tables_have_saved(autojump_clock):
    async with table(**units(1, 1)) as t:
        other = await Table(t.cluster, "other").create(**units(1, 1))
        await trio.sleep(40)
        await t.cluster.faults.crash("n1")
        await t.cluster.faults.restart("n1")
        for each in t, other:
            assert 41 <= await admitted(each.put) <= 45


@pytest.mark.slow
@fact("throttling.18")
async def test_the_rest_of_a_cost_reaches_the_buckets_on_another_node(autojump_clock):
    async with table(nodes=3, **units(1, 100)) as t:
        await t.put("large", kb=80)
        await t.cluster.faults.transfer("ttt", "n2")
        assert await admitted(lambda _: t.get("large")) == 1
        await t.advance(15)
        assert (await refusal(t.get("small"))).code == PROVISIONED


async def test_a_token_that_has_expired_does_not_get_a_transaction_admitted(autojump_clock):
    async with table(mode="realistic", **units(1, 1)) as t:
        await trio.sleep(10)
        await t.transact(item("a"), ClientRequestToken="token")
        await t.advance("9m50s")
        await t.put("large", kb=390)
        await t.advance(11)
        error = await refusal(t.transact(item("a"), ClientRequestToken="token"))
        assert error.code == "TransactionCanceledException"


@fact("throttling.52")
async def test_lowering_both_numbers_is_one_decrease_and_a_refused_one_is_none(autojump_clock):
    async with table(**units(9, 9)) as t:

        async def decreases():
            return (await t.ask("DescribeTable"))["Table"]["ProvisionedThroughput"]["NumberOfDecreasesToday"]

        for each in (8, 7, 6, 5):
            await t.ask("UpdateTable", **units(each, each))
        assert (await refusal(t.ask("UpdateTable", **units(4, 4)))).code == "LimitExceededException"
        assert await decreases() == 4
        await t.advance("15h59m")  # the test begins at 08:00 UTC
        assert await decreases() == 4
        await t.advance("1m")
        assert await decreases() == 0


@fact("throttling.53")
async def test_a_table_stays_as_warm_as_it_was_on_demand(autojump_clock):
    async with table(**units(5, 5)) as t:
        await t.ask("UpdateTable", BillingMode="PAY_PER_REQUEST")
        await t.ask("UpdateTable", BillingMode="PROVISIONED", **units(2, 2))
        warm = (await t.ask("DescribeTable"))["Table"]["WarmThroughput"]
        assert (warm["ReadUnitsPerSecond"], warm["WriteUnitsPerSecond"]) == (12_000, 4_000)
        assert await admitted(t.put) in (2, 3)
