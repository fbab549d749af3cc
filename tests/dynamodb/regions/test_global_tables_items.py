"""The items of global tables with eventual consistency."""

import pytest
import trio

from dynamodb.facts import fact
from dynamodb.support.regions import AP, EU, INDEXED, NAME, US, global_table, item, key


@fact("regions.13", "regions.14", "regions.31")
async def test_a_new_replica_has_the_items_and_every_region_takes_writes(autojump_clock):
    async with global_table(settings=INDEXED, nodes=3, partitions=2) as table:
        expected = {f"k{number}": "old" for number in range(120)}
        for pk in expected:
            await table.put(US, pk, "old")
        await table.add(EU)
        await table.add(AP, asked=EU)
        for region in (US, EU, AP):
            await table.put(region, region, "new")
            assert [await table.get(each, region) for each in (US, EU, AP)] == ["new"] * 3
        await table.delete(AP, "k0")
        expected |= dict.fromkeys((US, EU, AP), "new")
        del expected["k0"]
        for region in (US, EU, AP):
            assert await table.scan(region) == await table.scan(region, IndexName="by-v") == expected
            assert (await table.describe(region))["ItemCount"] == len(expected)


async def test_in_settled_mode_an_update_builds_on_that_of_another_region(autojump_clock):
    async with global_table(EU) as table:
        add = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        for region in (US, EU) * 5:
            answer = await table.call(region, "UpdateItem", Key=key("a"), ReturnValues="ALL_NEW", **add)
        assert answer["Attributes"]["n"] == {"N": "10"}
        assert (await table.shown())["lost_writes"] == 0


@pytest.mark.slow
@fact("regions.14", "regions.19")
async def test_in_realistic_mode_writes_arrive_within_a_second_and_partitions_overtake_each_other(
    autojump_clock,
):
    async with global_table(EU, mode="realistic", partitions=4) as table:
        keys, arrived = [f"k{number}" for number in range(12)], []
        for pk in keys:
            await table.put(US, pk, "v")
        assert await table.scan(EU, ConsistentRead=True) == {}
        for _ in range(20):
            await trio.sleep(0.05)
            arrived += sorted(set(await table.scan(EU, ConsistentRead=True)) - set(arrived), key=keys.index)
        assert arrived != keys == sorted(arrived, key=keys.index)


@fact("regions.15", "regions.16", "regions.17")
async def test_the_last_writer_wins_the_whole_item_and_the_lost_write_is_listed(autojump_clock):
    async with global_table(EU) as table:
        cut = table.cut()
        await table.call(US, "PutItem", Item={**item("a", "first"), "more": {"N": "1"}})
        assert await table.get(EU, "a") is None
        await trio.sleep(0.01)
        await table.call(
            EU, "PutItem", Item=item("a", "second"), ConditionExpression="attribute_not_exists(pk)"
        )
        await trio.sleep(2)
        links = (await table.shown())["links"]
        assert [(each["cut"], each["fault"], each["lag_ms"] >= 2000) for each in links] == [
            (True, cut.id, True)
        ] * 2
        table.faults.clear()
        for region in (US, EU):
            assert (await table.call(region, "GetItem", Key=key("a")))["Item"] == item("a", "second")
        shown = await table.shown()
        assert [(each["from"], each["writes"], each["lag_ms"]) for each in shown["links"]] == [
            (US, 0, 0),
            (EU, 1, 0),
        ]
        (loss,) = shown["last_lost_writes"]
        assert (shown["lost_writes"], loss["key"], cut.fired) == (1, key("a"), 2)
        assert (loss["lost"]["region"], loss["lost"]["item"]["v"]) == (US, {"S": "first"})
        assert (loss["won"]["region"], loss["won"]["item"]) == (EU, item("a", "second"))


async def transact(table, region, action):
    await table.cluster.request("TransactWriteItems", {"TransactItems": action}, region=region)


@pytest.mark.slow
@pytest.mark.parametrize("in_transaction", [False, True])
async def test_a_write_that_changes_nothing_and_the_delete_of_a_missing_item_win(
    autojump_clock, in_transaction
):
    async with global_table(EU, partitions=2) as table:
        await table.put(US, "same", "1")
        assert await table.get(EU, "same") == "1"
        table.cut()
        await table.put(EU, "same", "2")
        await table.put(EU, "missing", "2")
        await trio.sleep(0.01)
        if in_transaction:
            put, delete = (
                {"TableName": NAME, "Item": item("same", "1")},
                {"TableName": NAME, "Key": key("missing")},
            )
            await transact(table, US, [{"Put": put}, {"Delete": delete}])
        else:
            await table.put(US, "same", "1")
            await table.delete(US, "missing")
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == {"same": "1"}
        assert await table.events(US) == [("INSERT", "same")]
        assert (await table.shown())["lost_writes"] == 2


async def test_equal_results_are_a_lost_update_and_two_deletes_are_none(autojump_clock):
    async with global_table(EU) as table:
        add = {"UpdateExpression": "ADD n :one", "ExpressionAttributeValues": {":one": {"N": "1"}}}
        table.cut()
        for region in (US, EU):
            await table.call(region, "UpdateItem", Key=key("counter"), **add)
            await table.delete(region, "gone")
        table.faults.clear()
        (loss,) = (await table.shown())["last_lost_writes"]
        assert loss["lost"]["item"] == loss["won"]["item"] == {**key("counter"), "n": {"N": "1"}}


async def test_a_write_whose_condition_fails_does_not_win(autojump_clock):
    async with global_table(EU) as table:
        table.cut()
        await table.put(EU, "a", "kept")
        await trio.sleep(0.01)
        await table.refusal(US, "DeleteItem", Key=key("a"), ConditionExpression="attribute_exists(pk)")
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == {"a": "kept"}


@pytest.mark.slow
async def test_a_write_that_was_seen_is_not_lost_although_it_comes_by_another_way(autojump_clock):
    async with global_table(EU, AP) as table:
        table.faults.replication_lag(from_=EU, to=US, lag_ms=5000)
        for region in (US, EU, AP):
            await table.put(region, "a", region)
        assert await table.get(US, "a") == AP
        await trio.sleep(6)
        assert (await table.get(US, "a"), (await table.shown())["lost_writes"]) == (AP, 0)


@pytest.mark.slow
@fact("regions.18")
async def test_another_region_may_see_a_part_of_a_transaction(autojump_clock):
    async with global_table(EU, mode="realistic", partitions=4) as table:
        await transact(
            table, US, [{"Put": {"TableName": NAME, "Item": item(f"k{n}", "v")}} for n in range(12)]
        )
        seen = set()
        for _ in range(20):
            seen.add(len(await table.scan(EU, ConsistentRead=True)))
            await trio.sleep(0.05)
        assert {0, 12} < seen


@pytest.mark.slow
@fact("regions.21")
async def test_streams_have_the_writes_of_all_regions_once_and_do_not_say_from_where(autojump_clock):
    async with global_table(EU, AP) as table:
        await table.put(US, "a", "1")
        await table.put(EU, "a", "2")
        await table.delete(AP, "a")
        await trio.sleep(5)
        for region in (US, EU, AP):
            assert await table.events(region) == [("INSERT", "a"), ("MODIFY", "a"), ("REMOVE", "a")]
            records = await table.records(region)
            assert {each["awsRegion"] for each in records} == {region}
            assert records[1]["dynamodb"]["NewImage"] == item("a", "2")
        assert [link["writes"] for link in (await table.shown())["links"]] == [1] * 6


@pytest.mark.slow
@fact("regions.23")
async def test_an_expiry_is_a_replicated_delete(autojump_clock):
    async with global_table(EU) as table:
        await table.call(
            US, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        now = (await table.describe())["CreationDateTime"]
        await table.put(US, "a", "lives")
        assert await table.get(EU, "a") == "lives"
        table.cut()
        await table.call(US, "PutItem", Item={**item("a", "expires"), "t": {"N": str(int(now) + 100)}})
        await table.cluster.clock.advance(200)
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == {}
        removals = [(await table.records(region))[-1] for region in (US, EU)]
        assert [(each["eventName"], "userIdentity" in each) for each in removals] == [
            ("REMOVE", True),
            ("REMOVE", False),
        ]
        assert (await table.shown())["links"][0]["write_units"] == 3  # two puts and the delete


@fact("regions.25")
async def test_a_lag_delays_one_direction_of_one_table(autojump_clock):
    async with global_table(EU) as table:
        table.faults.replication_lag(table="other", lag_ms=9000)
        lag = table.faults.replication_lag(table=NAME, from_=US, to=EU, lag_ms=2000)
        await table.put(US, "a", "1")
        await table.put(EU, "b", "1")
        assert await table.scan(US) == {"a": "1", "b": "1"}
        await trio.sleep(1)
        await table.put(US, "a", "2")
        seen = []
        for wait_s in (0.9, 0.2, 0.8, 0.2):
            await trio.sleep(wait_s)
            seen.append(await table.get(EU, "a"))
        assert (seen, lag.fired) == ([None, "1", "1", "2"], 2)
        assert (await table.shown())["links"][0]["last_latency_ms"] >= 2000


@pytest.mark.slow
@fact("regions.16")
async def test_a_region_with_an_outage_answers_nothing_and_catches_up_afterwards(autojump_clock):
    async with global_table(EU, AP) as table:
        table.faults.replication_lag(from_=US, to=AP, lag_ms=60_000)
        await table.put(US, "a", "reached only eu")
        assert await table.get(AP, "a") is None
        outage = table.faults.region_outage(US)
        for operation, parameters in (("GetItem", {"Key": key("a")}), ("DescribeTable", {})):
            assert (await table.refusal(US, operation, **parameters))[0] == "ServiceUnavailable"
        await table.put(AP, "b", "meanwhile")
        assert await table.scan(EU) == await table.scan(AP) == {"a": "reached only eu", "b": "meanwhile"}
        assert (await table.cluster.regions())["down"] == [US]
        table.faults.remove(outage.id)
        assert await table.get(US, "b") == "meanwhile"


@fact("regions.24")
async def test_replicated_writes_use_capacity_and_are_not_throttled_themselves(autojump_clock):
    limit = {"OnDemandThroughput": {"MaxWriteRequestUnits": 10}}
    async with global_table(EU, settings=limit, throttling=True) as table:
        await table.put(US, "large", "x" * 100_000)
        assert await table.get(EU, "large")
        assert (await table.refusal(EU, "PutItem", Item=item("a", "v")))[0] == "ThrottlingException"


@fact("regions.20")
async def test_a_region_that_lags_too_much_is_detached_and_gets_only_the_results(autojump_clock):
    async with global_table(EU) as table:
        table.shorten(peer_backlog_share=0.0005)  # ten entries
        await table.put(US, "deleted", "1")
        assert await table.get(EU, "deleted") == "1"
        table.cut()
        await table.delete(US, "deleted")
        for number in range(33):
            await table.put(US, "a", str(number))
        state = table.node.host.replicas[table.record(US).partitions[0].partition].state
        assert state.applied.index - min(map(state.feed.position, state.settings.required)) <= 12
        table.faults.clear()
        assert await table.scan(EU) == {"a": "32"}
        values = [
            each["dynamodb"]["NewImage"]["v"]["S"]
            for each in await table.records(EU)
            if "NewImage" in each["dynamodb"]
        ]
        assert values == ["1", "32"]
