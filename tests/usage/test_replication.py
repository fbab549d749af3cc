"""The writes of other Regions are counted in a replica, and use its capacity."""

import pytest
import trio

from dynamodb.support.regions import AP, EU, INDEXED, US, global_table, item, key
from trinamo.gateway.usage_metrics import usage_metrics


async def units(table):
    """Return the write units by Region, index and measure."""
    await table.shown()
    return {
        (each["region"], each["index"], measure): amount
        for each in table.cluster.usage().report["tables"]
        for measure, amount in each["totals"].items()
        if measure.endswith("write_units") and amount
    }


async def test_a_write_is_paid_in_each_region_and_the_copy_for_a_new_replica_is_not(autojump_clock):
    async with global_table(EU) as table:
        await table.call(US, "PutItem", Item=item("a", "x" * 2_500))
        await table.add(AP)
        await table.delete(EU, "a")
        assert await units(table) == {
            (US, None, "write_units"): 3,
            (US, None, "replicated_write_units"): 3,
            (EU, None, "write_units"): 3,
            (EU, None, "replicated_write_units"): 3,
            (AP, None, "replicated_write_units"): 3,
        }
        assert table.cluster.usage().replicated_write_units == 9


@pytest.mark.slow
async def test_indexes_consume_in_a_replica_what_they_consume_at_the_source(autojump_clock):
    async with global_table(EU, settings=INDEXED) as table:
        for value in ("one", "two", "two"):  # an entry is put, moved, and left alone
            await table.put(US, "a", value)
        await table.delete(US, "a")
        found = await units(table)
        assert found[US, "by-v", "write_units"] == found[EU, "by-v", "write_units"] == 4
        assert found[EU, None, "replicated_write_units"] == 4


@pytest.mark.slow
async def test_large_old_items_are_returned_in_several_answers(autojump_clock):
    async with global_table(EU, settings=INDEXED) as table:
        for name in "abcdef":
            await table.call(US, "PutItem", Item={**item(name, "v"), "text": {"S": "x" * 300 * 1024}})
        await table.shown()
        cut = table.cut(US, EU)
        for name in "abcdef":
            await table.delete(US, name)
        table.faults.remove(cut.id)
        found = await units(table)
        assert found[EU, None, "replicated_write_units"] == found[EU, "by-v", "write_units"] == 12 * 301
        assert await table.scan(EU) == {}


@pytest.mark.slow
@pytest.mark.usefixtures("frozen_wall_clock")
async def test_the_latency_is_a_metric_of_the_source_by_receiving_region(autojump_clock):
    async with global_table(EU, AP) as table:
        table.faults.replication_lag(to=EU, lag_ms=3_000)
        await table.put(US, "a", "1")
        await table.put(US, "b", "1")
        await trio.sleep(5)
        samples = {
            (sample.name, sample.labels["region"], sample.labels["receiving_region"]): sample.value
            for metric in usage_metrics(table.cluster.usage().report)
            for sample in metric.samples
            if "receiving_region" in sample.labels
        }
    seconds, items = "trinamo_replication_latency_seconds_total", "trinamo_replicated_items_total"
    assert samples == {
        (items, US, EU): 2,
        (items, US, AP): 2,
        (seconds, US, EU): pytest.approx(6, abs=0.3),
        (seconds, US, AP): pytest.approx(0, abs=0.3),
    }


@pytest.mark.slow
@pytest.mark.usefixtures("frozen_wall_clock")
async def test_no_change_of_the_clock_counts_as_latency(autojump_clock):
    async with global_table(EU) as table:
        clock = table.cluster._cluster.wall_clock
        table.faults.replication_lag(to=EU, lag_ms=3_000)
        await table.put(US, "a", "1")
        await clock.advance(3600)
        await table.put(US, "b", "1")
        await clock.advance(86_400)
        await clock.set_back()
        await trio.sleep(5)
        await table.put(US, "c", "1")
        await trio.sleep(5)
        [link] = [each for each in (await table.shown())["links"] if each["from"] == US]
        assert link["latency_ms_sum"] == pytest.approx(9_000, abs=1_000)
        assert table.cluster.usage().report["totals"]["replication_seconds"] == pytest.approx(9, abs=1)


@pytest.mark.slow
@pytest.mark.parametrize("limited", ["Table", "Index"])
async def test_replication_takes_the_capacity_of_a_replica_and_is_not_throttled_itself(
    limited, autojump_clock
):
    limit = {"OnDemandThroughput": {"MaxWriteRequestUnits": 1}}
    indexes = [INDEXED["GlobalSecondaryIndexes"][0] | limit]
    settings = limit if limited == "Table" else INDEXED | {"GlobalSecondaryIndexes": indexes}
    async with global_table(EU, settings=settings, throttling=True) as table:
        await trio.sleep(10)
        await table.put(EU, "a", "accepted")
        await trio.sleep(10)
        large = {**item("b", "v"), "text": {"S": "x" * 390 * 1024}}  # more than any burst
        await table.call(US, "PutItem", Item=large)
        assert (await table.call(EU, "GetItem", Key=key("b")))["Item"] == large
        assert (await table.refusal(EU, "PutItem", Item=item("c", "v")))[0] == "ThrottlingException"
        throttled = [
            (each["region"], each["index"])
            for each in table.cluster.usage().report["tables"]
            if each["totals"]["write_throttles"]
        ]
        assert throttled == [(EU, None if limited == "Table" else "by-v")]
