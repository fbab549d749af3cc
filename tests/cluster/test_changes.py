"""Changes of tables: none is lost, they survive failover and snapshots, and they have limits."""

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, running, spec, until
from trinamo.cluster import TableRecord
from trinamo.cluster.catalog import CatalogChange
from trinamo.gateway.database import ChangeSettings
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.specs import (
    IndexSpec,
    Projection,
    TableAddress,
    TableSpec,
    TableStatus,
    Tag,
)
from trinamo.model.tables.update_table import TableUpdate
from trinamo.server.service.cluster import Cluster

ELSEWHERE = (HERE._replace(region="eu-west-1"), HERE._replace(account="1" * 12))
OLD = "2020-01-01T00:00:00.000"  # the label of a stream


async def make_active(cluster: Cluster, address: TableAddress) -> None:
    """Create a table and wait until it is ACTIVE."""
    await cluster.nodes[0].database.tables.create(address, spec(address.name))
    view = cluster.nodes[0].view
    await until(cluster, lambda: view.tables[address].status is TableStatus.ACTIVE)


def protect(spec: TableSpec, _: float) -> TableUpdate:
    """Return an update that takes effect when its transition is complete."""
    return TableUpdate(spec, attrs.evolve(spec, deletion_protection=True))


async def test_an_update_completes_after_the_leader_of_the_catalog_crashed(autojump_clock: MockClock) -> None:
    async with running(mode="realistic") as cluster:
        await make_active(cluster, HERE)
        assert leads(cluster, "n1")
        assert (await node(cluster, "n2").database.tables.update(HERE, protect)).target is not None
        await crash(cluster, "n1")
        view = node(cluster, "n2").view
        assert view.tables[HERE].status is TableStatus.UPDATING
        await until(cluster, lambda: view.tables[HERE].status is TableStatus.ACTIVE)
        record = view.tables[HERE]
        assert (record.spec.deletion_protection, record.next_spec) == (True, None)


@pytest.mark.slow
async def test_settings_that_change_during_an_update_are_kept(autojump_clock: MockClock) -> None:
    async with running(mode="realistic") as cluster:
        await make_active(cluster, HERE)
        database, view = node(cluster, "n1").database, node(cluster, "n1").view
        await database.tables.update(HERE, protect)
        await database.tables.change_settings(HERE, lambda spec, _: attrs.evolve(spec, time_to_live="at"))
        assert view.tables[HERE].spec.time_to_live == "at"
        await until(cluster, lambda: view.tables[HERE].status is TableStatus.ACTIVE)
        spec = view.tables[HERE].spec
        assert (spec.time_to_live, spec.deletion_protection) == ("at", True)


@pytest.mark.slow
async def test_concurrent_changes_of_a_table_are_all_kept(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await make_active(cluster, HERE)

        def tag(number: int) -> ChangeSettings:
            return lambda spec, _: attrs.evolve(spec, tags=(*spec.tags, Tag(str(number), "")))

        async with trio.open_nursery() as nursery:
            for number in range(9):
                database = cluster.nodes[number % 3].database
                nursery.start_soon(database.tables.change_settings, HERE, tag(number))
        found = await node(cluster, "n1").database.tables.describe(HERE)
        assert {tag.key for tag in found.spec.tags} == set("012345678")


@pytest.mark.slow
async def test_a_table_copied_during_an_update_is_restored_as_active_with_a_new_stream(
    autojump_clock: MockClock,
) -> None:
    async with running(mode="realistic") as cluster:
        await make_active(cluster, HERE)
        database, view = node(cluster, "n1").database, node(cluster, "n1").view

        def stream(spec: TableSpec, now: float) -> TableUpdate:
            return TableUpdate(spec, attrs.evolve(spec, stream_view="KEYS_ONLY", stream_label=OLD))

        await database.tables.update(HERE, stream)
        copied = await cluster.snapshots.take()
        assert view.tables[HERE].status is TableStatus.UPDATING
        await cluster.snapshots.restore(copied)
        record = view.tables[HERE]
        assert (record.status, record.next_spec) == (TableStatus.ACTIVE, None)
        assert record.spec.stream_view == "KEYS_ONLY"
        assert record.spec.stream_label is not None
        assert record.spec.stream_label > OLD


async def declare(cluster: Cluster, count: int, status: TableStatus) -> None:
    """Add `count` tables without partitions in the account and Region of `HERE`."""
    records = [
        TableRecord(HERE.account, HERE.region, f"id-{number}", spec(f"t{number:04}"), status, 0.0, ())
        for number in range(count)
    ]
    await node(cluster, "n1").catalog.change(lambda _counters, _tables: CatalogChange(records, []))


@pytest.mark.slow
async def test_an_account_has_at_most_2500_tables_in_a_region(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        await declare(cluster, 2_499, TableStatus.ACTIVE)
        for address in (HERE, *ELSEWHERE):
            await make_active(cluster, address)
        for refused in (HERE._replace(name="more"), HERE._replace(name="still.more")):
            with pytest.raises(
                ApiError, match=r"LimitExceededException: Subscriber limit exceeded: .* 2500 "
            ):
                await node(cluster, "n1").database.tables.create(refused, spec(refused.name))
        with pytest.raises(ApiError, match="Table already exists"):
            await node(cluster, "n1").database.tables.create(HERE, spec())
        for address in ELSEWHERE:
            await make_active(cluster, address._replace(name="more"))


@pytest.mark.slow
async def test_in_realistic_mode_an_account_changes_at_most_500_tables_at_once(
    autojump_clock: MockClock,
) -> None:
    async with running(nodes=1, mode="realistic") as cluster:
        await make_active(cluster, HERE)
        await declare(cluster, 500, TableStatus.DELETING)
        database = node(cluster, "n1").database
        new = HERE._replace(name="more")
        too_many = "LimitExceededException: Subscriber limit exceeded: Only 500 "
        with pytest.raises(ApiError, match=too_many):
            await database.tables.create(new, spec(new.name))
        with pytest.raises(ApiError, match=too_many):
            await database.tables.update(HERE, protect)
        with pytest.raises(ApiError, match=too_many):
            await database.tables.delete(HERE)
        await database.tables.change_settings(HERE, lambda found, _: attrs.evolve(found, time_to_live="at"))
        await database.tables.create(ELSEWHERE[0], spec())


async def test_a_table_changes_its_time_to_live_while_an_index_is_being_filled(
    autojump_clock: MockClock,
) -> None:
    by_g = IndexSpec("by-g", (KeyAttribute("g", "S"),), (), Projection("ALL"))

    def add_index(found: TableSpec, _: float) -> TableUpdate:
        new = attrs.evolve(found, attributes=(*found.attributes, *by_g.partition), global_indexes=(by_g,))
        return TableUpdate(new, new)

    async with running() as cluster:
        await make_active(cluster, HERE)
        item = {"pk": {"S": "a"}, "g": {"S": "x"}}
        await cluster.ask("PutItem", {"TableName": HERE.name, "Item": item})
        cluster.faults.index_lag(lag_ms=60_000)
        await node(cluster, "n1").database.tables.update(HERE, add_index)
        setting = {"Enabled": True, "AttributeName": "at"}
        begin = cluster.clock.monotonic()
        await cluster.ask("UpdateTimeToLive", {"TableName": HERE.name, "TimeToLiveSpecification": setting})
        assert cluster.clock.monotonic() - begin < 5
        record = node(cluster, "n1").view.tables[HERE]
        assert (record.expiry, record.indexes[0].status) == ("at", TableStatus.CREATING)


@pytest.mark.slow
@pytest.mark.parametrize("cut_s", [0.1, 2.0])
async def test_a_deleted_table_is_gone_on_a_node_that_only_the_deleting_one_cannot_reach(
    autojump_clock, cut_s
):
    """That node still reaches the catalog, so it trusts its copy. After a second the other one suspects it."""
    async with running() as cluster:
        deleting, other = node(cluster, "n2").database.tables, node(cluster, "n3").database.tables
        await deleting.create(HERE, spec())
        await other.get(HERE)
        cluster.faults.partition(["n2"], ["n3"])
        await trio.sleep(cut_s)
        await node(cluster, "n3").catalog.refresh()
        node(cluster, "n3").view.confirmed_at = cluster.clock.monotonic()
        cluster.faults.drop(from_="n1", to="n3")  # it does not learn of the removal from the leader either
        await deleting.delete(HERE)
        with pytest.raises(ApiError):
            await other.get(HERE)
