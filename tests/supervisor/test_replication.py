"""Stamps, tombstones and resyncs: Regions converge whatever happens between them."""

from functools import partial

import pytest
import time_machine
import trio

from dynamodb.support.regions import AP, EU, INDEXED, NAME, US, global_table, item, key
from trinamo.faults import InvalidFault
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm.layout import Kind
from trinamo.partition.messages.replication import Replicate
from trinamo.partition.messages.requests import PUT, ItemWrite
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction
from trinamo.partition.reads.replication import read_stamped
from trinamo.partition.state.feed import Change, decode_change, encode_change
from trinamo.server.service.control_api import routes_of


def states(table, region):
    node = table.node
    return [node.host.replicas[route.partition].state for route in table.record(region).partitions]


def stamps(table, region):
    return sum(1 for state in states(table, region) for _ in state.keyspace.scan(Kind.STAMP))


async def test_tombstones_stay_while_a_region_is_cut_off_and_then_all_stamps_go(autojump_clock):
    async with global_table(EU) as table:
        table.shorten(stable_after_s=0.5)
        await table.put(US, "a", "1")
        await table.put(US, "b", "1")
        late = read_stamped(states(table, US)[0], b"", 10).rows
        assert await table.get(EU, "a") == "1"
        table.cut()
        await table.delete(US, "a")
        await trio.sleep(3)
        assert stamps(table, US) == stamps(table, EU) == 2
        table.faults.clear()
        await trio.sleep(3)
        assert stamps(table, US) == stamps(table, EU) == 0
        version = table.node.view.version
        route = table.record(EU).partitions[0]
        for copied_at_us in (None, 0):  # a late request of the feed, and one of the first copy
            await table.node.router.call(
                route, Replicate(route.epoch, table.record(US).member.name, late, copied_at_us)
            )
        await trio.sleep(3)
        assert (await table.scan(EU), table.node.view.version) == ({"b": "1"}, version)
        await table.add(AP)
        assert await table.scan(AP) == {"b": "1"}


async def test_a_table_that_is_no_longer_global_loses_its_stamps(autojump_clock):
    async with global_table(EU) as table:
        table.shorten(stable_after_s=0.5)
        table.cut()
        await table.delete(US, "a")
        await table.change("Delete", EU)
        await table.put(US, "b", "1")
        await trio.sleep(2)
        assert stamps(table, US) == 0


@pytest.mark.slow
@pytest.mark.parametrize("stable", [False, True])
async def test_a_write_wins_over_what_it_replaces_although_its_clock_is_behind(autojump_clock, stable):
    async with global_table(EU) as table:
        table.shorten(stable_after_s=0.5 if stable else 30)
        route = table.record(US).partitions[0]
        table.node.host.replicas[route.partition].proposer._next_timestamp(2**60)
        await table.put(US, "a", "from the future")
        await trio.sleep(3 * stable)
        await table.add(AP)
        await table.put(AP, "a", "later")
        assert [await table.get(region, "a") for region in (US, EU, AP)] == ["later"] * 3


@pytest.mark.slow
async def test_the_last_writer_wins_while_the_clock_is_frozen(autojump_clock):
    with time_machine.travel(1_800_000_000, tick=False):
        async with global_table(EU) as table:
            table.cut()
            for _ in range(20):
                await table.put(US, "a", "earlier")
            await table.put(EU, "a", "later")
            table.faults.clear()
            assert await table.get(US, "a") == "later"


@pytest.mark.slow
@pytest.mark.parametrize("fault", ["partition", "outage", "lag"])
async def test_in_settled_mode_a_fault_holds_back_exactly_the_writes_after_it(autojump_clock, fault):
    async with global_table(EU) as table:
        for number in range(3):  # the worker collects the last ones
            await table.put(US, "a", str(number))
        if fault == "outage":
            table.faults.region_outage(US)
        else:
            table.cut() if fault == "partition" else table.faults.replication_lag(lag_ms=5000)
            await table.put(US, "a", "after")
        began = trio.current_time()
        assert (await table.get(EU, "a"), trio.current_time() - began < 0.1) == ("2", True)


@pytest.mark.slow
async def test_an_item_that_was_given_more_time_does_not_expire_in_another_region(autojump_clock):
    async with global_table(EU) as table:
        await table.call(
            US, "UpdateTimeToLive", TimeToLiveSpecification={"Enabled": True, "AttributeName": "t"}
        )
        now = int((await table.describe())["CreationDateTime"])
        for seconds in (100, 100, 1000):
            await table.call(US, "PutItem", Item={**item("a", "v"), "t": {"N": str(now + seconds)}})
        await table.cluster.clock.advance(200)
        assert await table.scan(US) == await table.scan(EU) == {"a": "v"}


async def test_a_region_that_is_cut_off_does_not_throttle_the_others(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.partition.reads.feed_progress.BACKLOG_ENTRIES_MAX", 3)
    async with global_table(EU) as table:
        table.shorten(peer_backlog_share=100)  # as if its worker were stuck
        table.cut()
        for number in range(10):
            await table.put(US, "a", str(number))
        table.faults.clear()
        assert await table.get(EU, "a") == "9"


@pytest.mark.slow
async def test_stamps_and_tombstones_move_with_a_split(autojump_clock):
    keys = [f"k{number}" for number in range(12)]
    async with global_table(EU) as table:
        table.cut()
        for pk in keys:
            await table.put(EU, pk, "earlier")
        await trio.sleep(0.01)
        for number, pk in enumerate(keys):
            await (table.put(US, pk, "later") if number % 2 else table.delete(US, pk))
        for region in (US, US, EU):
            await table.cluster.split(NAME, region=region)
        assert [len(states(table, region)) for region in (US, EU)] == [3, 2]
        table.faults.clear()
        assert await table.scan(US) == await table.scan(EU) == dict.fromkeys(keys[1::2], "later")
        assert (await table.shown())["lost_writes"] == 12


@pytest.mark.slow
async def test_a_write_of_another_region_waits_for_the_lock_of_a_transaction(autojump_clock):
    async with global_table(EU) as table:
        await table.put(EU, "a", "in the transaction")
        ((at, size, encoded, _),) = read_stamped(states(table, EU)[0], b"", 10).rows
        await table.put(EU, "a", "before")
        router, route = table.node.router, table.record(EU).partitions[0]
        writes = (ItemWrite(PUT, at, encoded, size),)
        await router.call(route, PrepareTransaction(route.epoch, b"t" * 16, writes, b"x/t"))
        await table.put(US, "a", "meanwhile")
        await trio.sleep(0.5)
        assert b"before" in read_stamped(states(table, EU)[0], b"", 10).rows[0][2]
        await router.call(route, FinishTransaction(route.epoch, b"t" * 16, True))
        assert await table.scan(US) == await table.scan(EU) == {"a": "in the transaction"}


@pytest.mark.slow
@pytest.mark.parametrize("way", ["delete", "reset"])
async def test_the_writes_of_a_region_that_leaves_reach_all_others_or_none(autojump_clock, way):
    async with global_table(EU, AP) as table:
        await table.put(US, "deleted", "1")
        assert await table.get(AP, "deleted") == "1"
        table.cut(AP, EU)
        await table.put(AP, "a", "1")
        await table.delete(AP, "deleted")
        await (table.change("Delete", AP) if way == "delete" else table.reset(AP))
        assert await table.scan(US) == await table.scan(EU) == {"a": "1"}


@pytest.mark.slow
async def test_regions_converge_after_a_snapshot_of_their_conflicts_is_restored(autojump_clock):
    async with global_table(settings=INDEXED, partitions=2) as table:
        for pk in ("old", "deleted"):
            await table.put(US, pk, "1")
        await table.add(EU)
        table.cut()
        await table.put(US, "a", "earlier")
        await table.put(US, "deleted", "earlier")
        await trio.sleep(0.01)
        await table.put(EU, "a", "later")
        await table.delete(EU, "deleted")
        snapshot = await table.cluster.snapshot()
        await table.cluster.reset(snapshot)
        for region in (US, EU):
            assert (
                await table.scan(region)
                == await table.scan(region, IndexName="by-v")
                == {"old": "1", "a": "later"}
            )
        await table.put(US, "b", "1")
        assert (await table.get(EU, "b"), await table.events(EU)) == ("1", [("INSERT", "b")])


@pytest.mark.slow
async def test_a_region_that_is_restored_alone_has_a_table_of_its_own(autojump_clock):
    async with global_table(EU, AP) as table:
        await table.put(AP, "a", "1")
        snapshots = table.cluster._cluster.snapshots
        snapshot = await snapshots.take(region=EU)
        await table.delete(US, "a")
        await snapshots.restore(snapshot)
        await table.put(US, "b", "1")
        await trio.sleep(1)
        assert [list(await table.replicas(region)) for region in (US, EU)] == [[AP], []]
        assert [await table.scan(region) for region in (US, EU, AP)] == [{"b": "1"}, {"a": "1"}, {"b": "1"}]


@pytest.mark.slow
async def test_a_region_that_has_left_cannot_write_with_an_old_catalog(autojump_clock):
    async with global_table(EU, AP) as table:
        table.cut()
        await table.put(AP, "a", "1")
        name, late = table.record(AP).member.name, read_stamped(states(table, AP)[0], b"", 10).rows
        await table.change("Delete", AP)
        table.faults.clear()
        await table.add(AP)
        route = table.record(US).partitions[0]
        assert not (await table.node.router.call(route, Replicate(route.epoch, name, late))).complete
        assert await table.scan(US) == {}


async def test_local_indexes_follow_the_writes_of_other_regions(autojump_clock):
    schema = [{"AttributeName": "pk", "KeyType": "HASH"}, {"AttributeName": "sk", "KeyType": "RANGE"}]
    index = {"IndexName": "local", "KeySchema": [schema[0], {"AttributeName": "v", "KeyType": "RANGE"}]}
    settings = {
        "KeySchema": schema,
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": "S"} for name in ("pk", "sk", "v")],
        "LocalSecondaryIndexes": [index | {"Projection": {"ProjectionType": "ALL"}}],
    }
    sort = {"sk": {"S": "s"}}
    async with global_table(EU, settings=settings) as table:
        for region, pk, v in ((US, "a", "1"), (EU, "a", "2"), (EU, "b", "3")):
            await table.call(region, "PutItem", Item=item(pk, v) | sort)
        for pk in "bc":
            await table.call(US, "DeleteItem", Key=key(pk) | sort)
        for region in (US, EU):
            assert await table.scan(region, IndexName="local") == {"a": "2"}
            assert (await table.describe(region))["LocalSecondaryIndexes"][0]["ItemCount"] == 1


@pytest.mark.slow
async def test_only_the_last_lost_writes_are_kept_and_large_items_are_left_out(autojump_clock):
    async with global_table(EU) as table:
        table.cut()
        for region in (US, EU):
            for number in range(102):
                await table.put(region, f"k{number}", region * (2000 if number == 101 else 1))
            await trio.sleep(0.01)
        table.faults.clear()
        show = partial(routes_of(table.cluster._cluster).perform, "GET", "regions")
        (shown,) = (await show({"lost": "100"}))["tables"]
        assert (shown["lost_writes"], len(shown["last_lost_writes"])) == (102, 100)
        assert shown["last_lost_writes"][0]["lost"].keys() == {"region", "time"}
        assert (await show({"table": "other"}))["tables"] == (await show({"account": "1"}))["tables"] == []
        with pytest.raises(BadControlRequest, match="lost must be an integer from 0 to 100"):
            await show({"lost": "101"})


async def test_faults_of_regions_name_regions(autojump_clock):
    async with global_table() as table:
        for verb, fields, text in (
            ("region_outage", {"region": "n1"}, "takes AWS Regions, such as eu-west-1, not 'n1'"),
            ("region_outage", {}, "needs region"),
            ("replication_lag", {"lag_ms": 5, "from_": US, "to": US}, "names us-east-1 twice"),
            ("partition_regions", {"groups": [[US]]}, "two or more lists of Regions"),
            ("partition_regions", {"groups": [[US], []]}, "is empty"),
        ):
            with pytest.raises(InvalidFault, match=text):
                table.faults.add(verb, **fields)


def test_the_records_of_a_plain_table_have_no_stamp():
    change = Change(1, b"k", None, b"{}", 0, 0, 2)
    assert encode_change(change).hex() == "8701416bf6427b7d000002"
    assert decode_change(encode_change(change)) == change
