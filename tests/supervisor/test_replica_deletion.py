"""A replica that is deleted delivers its writes first. Those that a fault holds back are counted and listed."""

import time

import pytest
import trio
from structlog.testing import capture_logs

from dynamodb.support.regions import AP, EU, NAME, US, global_table, item, key
from trinamo.base import OperatingError, WorkIsOver
from trinamo.cluster.catalog import Catalog
from trinamo.model.tables.keys import encode_key_parameter
from trinamo.model.values.items import encode_item
from trinamo.partition.messages.replication import Replicate
from trinamo.partition.messages.requests import PUT, ItemWrite, Write
from trinamo.partition.messages.transactions import FinishTransaction, PrepareTransaction

TRANSACTION = b"t" * 16


def puts(table, pk, v):
    at = encode_key_parameter(table.record(US).spec.keys, key(pk))
    return (ItemWrite(PUT, at, encode_item(item(pk, v)), 5),)


async def remove(table, way, region=EU):
    match way:
        case "UpdateTable":
            await table.change("Delete", region)
        case "DeleteTable":
            await table.call(region, "DeleteTable")
        case "reset":
            await table.reset(region)


async def until_gone(table, region=EU):
    with trio.fail_after(600):
        while ("000000000000", region, NAME) in table.node.view.tables:
            await table.node.view.wait_change()


def slow_down_replication(table, monkeypatch, seconds):
    """Make each delivery take a long time, as a backlog does. No fault is active."""
    call = table.node.router.call

    async def slowly(route, request, *rest):
        if isinstance(request, Replicate):
            await trio.sleep(seconds)
        return await call(route, request, *rest)

    monkeypatch.setattr(table.node.router, "call", slowly)


def warnings_in(logs):
    return [each["event"] for each in logs if each["log_level"] == "warning"]


@pytest.mark.slow
@pytest.mark.parametrize("way", ["UpdateTable", "DeleteTable", "reset"])
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_a_removed_replica_delivers_its_backlog(autojump_clock, monkeypatch, mode, way):
    async with global_table(EU, mode=mode) as table:
        await table.put(EU, "deleted", "1")
        await trio.sleep(1)
        slow_down_replication(table, monkeypatch, 7)
        await table.put(EU, "a", "1")
        await table.delete(EU, "deleted")
        await remove(table, way)
        await until_gone(table)
        assert await table.scan(US) == {"a": "1"}
        assert (await table.cluster.regions(NAME))["tables"] == []


@pytest.mark.slow
async def test_in_settled_mode_the_next_read_has_the_writes_of_a_deleted_replica(autojump_clock):
    async with global_table(EU, AP, nodes=3) as table:
        table.cut(EU, AP)
        await table.put(EU, "a", "1")
        began = trio.current_time()
        await table.call(EU, "DeleteTable")
        assert await table.scan(AP) == await table.scan(US) == {"a": "1"}
        assert (await table.cluster.lost_writes(NAME), trio.current_time() - began < 1) == ([], True)


async def test_a_deletion_waits_for_a_short_lag(autojump_clock):
    async with global_table(EU) as table:
        table.faults.replication_lag(lag_ms=4000)
        await table.put(EU, "a", "1")
        await table.change("Delete", EU)
        assert await table.scan(US) == {"a": "1"}


@pytest.mark.slow
async def test_a_deleted_replica_rejects_the_writes_of_a_node_with_an_old_catalog(autojump_clock):
    async with global_table(EU) as table:
        route, router = table.record(EU).partitions[0], table.node.router
        table.faults.replication_lag(lag_ms=5000)
        await table.put(EU, "a", "1")
        await table.call(EU, "DeleteTable")
        assert table.record(EU).is_draining
        for _ in range(2):  # while it drains, and while only its stream is left
            with pytest.raises(WorkIsOver):
                await router.call(route, Write(route.epoch, puts(table, "late", "1")))
            await until_gone(table)


@pytest.mark.slow
async def test_a_deletion_delivers_a_transaction_that_was_prepared_before_it(autojump_clock):
    async with global_table(EU) as table:
        route, router = table.record(EU).partitions[0], table.node.router
        await router.call(route, PrepareTransaction(route.epoch, TRANSACTION, puts(table, "a", "1"), b"x/t"))
        await table.call(EU, "DeleteTable")
        await router.call(route, FinishTransaction(route.epoch, TRANSACTION, True))
        await until_gone(table)
        assert await table.scan(US) == {"a": "1"}


@pytest.mark.slow
async def test_the_other_replicas_can_be_changed_and_deleted_while_one_drains(autojump_clock):
    async with global_table(EU, AP, mode="realistic") as table:
        table.faults.replication_lag(lag_ms=8000)
        for region in (EU, AP):
            await table.put(region, region, "1")
            await table.change("Delete", region)
        await table.call(US, "UpdateTable", DeletionProtectionEnabled=True)
        assert [each["ReplicaStatus"] for each in (await table.replicas()).values()] == ["DELETING"] * 2
        await until_gone(table, EU)
        await until_gone(table, AP)
        assert await table.scan(US) == {EU: "1", AP: "1"}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("way", "fault"), [("UpdateTable", "outage"), ("DeleteTable", "lag"), ("reset", "cut")]
)
async def test_writes_that_a_fault_holds_back_are_listed_as_lost(autojump_clock, way, fault):
    async with global_table(EU, partitions=2) as table:
        for pk in ("delivered", "deleted"):
            await table.put(EU, pk, "1")
        if fault == "cut":
            table.cut()
        else:
            table.faults.replication_lag(lag_ms=60_000)
        await table.put(EU, "new", "1")
        await table.delete(EU, "deleted")
        await table.delete(EU, "missing")
        await table.put(US, "own", "1")
        if fault == "outage":
            table.faults.region_outage(EU)
        with capture_logs() as logs:
            await remove(table, way)
        table.faults.clear()
        lost = {each["key"]["pk"]["S"]: each for each in await table.cluster.lost_writes(NAME)}
        assert {
            pk: (each["lost"]["region"], each["lost"]["item"], each["won"]) for pk, each in lost.items()
        } == {
            "new": (EU, item("new", "1"), None),
            "deleted": (EU, None, None),
        }
        assert [each["lost_writes"] for each in logs if each["log_level"] == "warning"] == [2]
        assert await table.scan(US) == {"delivered": "1", "deleted": "1", "own": "1"}


@pytest.mark.slow
async def test_a_deletion_that_starts_over_counts_each_lost_write_once(autojump_clock, monkeypatch):
    async with global_table(EU, AP) as table:
        table.cut()
        for number in range(120):
            await table.put(EU, f"k{number}", "1")
        replace, failures = Catalog.replace, [OperatingError("no answer")]

        async def fail_once(self, old, new):
            if failures:
                raise failures.pop()
            await replace(self, old, new)

        monkeypatch.setattr(Catalog, "replace", fail_once)
        await table.change("Delete", EU)
        assert (failures, (await table.shown())["lost_writes"]) == ([], 120)
        assert len(await table.cluster.lost_writes(NAME)) == 100


@pytest.mark.slow
async def test_a_deletion_that_cannot_deliver_warns_and_at_last_counts_the_writes(
    autojump_clock, monkeypatch
):
    async with global_table(EU) as table:
        monkeypatch.setattr("trinamo.supervisor.regions.membership.DRAIN_MAX_S", 15)
        slow_down_replication(table, monkeypatch, 1000)
        await table.put(EU, "a", "1")
        with capture_logs() as logs:
            await table.call(EU, "DeleteTable")
            await until_gone(table)
        assert warnings_in(logs)[:2] == [
            "stopped waiting for a table change to take effect",
            "deleted replica is still draining",
        ]
        assert [each["key"] for each in await table.cluster.lost_writes(NAME)] == [key("a")]


@pytest.mark.slow
async def test_reads_that_give_up_waiting_for_another_region_warn_once(autojump_clock, monkeypatch):
    async with global_table(EU) as table:
        slow_down_replication(table, monkeypatch, 1000)
        await table.put(EU, "a", "1")
        with capture_logs() as logs:
            assert [await table.get(US, "a") for _ in range(2)] == [None, None]
        assert warnings_in(logs) == ["requests may miss writes from other Regions: replication lags"]


@pytest.mark.slow
async def test_a_write_arrives_after_a_transaction_has_locked_its_item_for_long(autojump_clock):
    async with global_table(EU) as table:
        route, router = table.record(EU).partitions[0], table.node.router
        await router.call(
            route, PrepareTransaction(route.epoch, TRANSACTION, puts(table, "a", "aborted"), b"x/t")
        )
        await table.put(US, "a", "1")
        await trio.sleep(1)  # longer than one delivery retries
        await router.call(route, FinishTransaction(route.epoch, TRANSACTION, False))
        assert await table.get(EU, "a") == "1"


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["settled", "realistic"])
async def test_a_disassociation_waits_for_the_writes_of_a_replica_that_drains(autojump_clock, mode):
    async with global_table(EU, mode=mode) as table:
        await table.call(US, "UpdateTable", DisassociationProtectionEnabled=False)
        table.faults.replication_lag(lag_ms=8000)
        await table.put(EU, "a", "1")
        await table.call(EU, "DeleteTable")
        await table.change("Disassociate", US, DisassociationMode="WAIT_FOR_REPLICATION")
        await until_gone(table)
        await table.wait_active(US)
        assert (await table.scan(US), table.record(US).member.group) == ({"a": "1"}, "")


@pytest.mark.slow
async def test_lost_writes_show_wall_clock_times_while_timestamps_are_ahead(autojump_clock):
    async with global_table(EU) as table:
        timeline = table.node.world.timeline
        timeline.issue(timeline.now() + 10**11)  # as after a write under a clock that was a day ahead
        table.cut()
        await table.put(EU, "conflict", "1")
        await table.put(US, "conflict", "2")
        table.faults.clear()
        [conflict] = await table.cluster.lost_writes(NAME)
        table.cut()
        await table.put(EU, "undelivered", "1")
        await table.change("Delete", EU)
        [undelivered] = await table.cluster.lost_writes(NAME)
        times = [each["time"] for each in (conflict["lost"], conflict["won"], undelivered["lost"])]
        assert times == pytest.approx([timeline.now() / 1e6] * 3, abs=60)


@pytest.mark.slow
async def test_a_new_replica_gets_all_items_although_its_source_drains_slowly(autojump_clock):
    async with global_table(EU) as table:
        await table.put(US, "early", "1")
        await table.put(EU, "of the source", "2")
        table.shorten(stable_after_s=0.5)
        await trio.sleep(61)  # only a copy has stable items
        table.cut(EU, AP)
        await table.change("Create", AP, asked=EU)
        await trio.sleep(1)
        await table.cluster.clock.advance("2d")
        table.faults.replica_lag(from_=EU, to=US, lag_ms=4000)
        await table.put(EU, "late", "3")
        await table.call(EU, "DeleteTable")
        await table.wait_active(AP)
        assert await table.scan(AP) == {"early": "1", "of the source": "2", "late": "3"}


@pytest.mark.slow
async def test_an_expiry_in_a_deleted_replica_is_no_lost_write(autojump_clock):
    async with global_table(EU, AP) as table:
        ttl = {"Enabled": True, "AttributeName": "until"}
        await table.call(US, "UpdateTimeToLive", TimeToLiveSpecification=ttl)
        await table.call(US, "PutItem", Item=key("a") | {"until": {"N": str(int(time.time()) + 3600)}})
        table.faults.region_outage(EU)
        await table.put(US, "a", "renewed")
        await table.cluster.clock.advance("2h")
        await remove(table, "UpdateTable")
        assert await table.cluster.lost_writes(NAME) == []
