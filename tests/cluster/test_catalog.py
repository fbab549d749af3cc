"""The catalog: its changes are serial, and every node learns of them."""

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, leads, node, restart, running, spec, until
from trinamo.cluster import SYSTEM_PARTITION
from trinamo.cluster.transitions import complete
from trinamo.gateway.database import Table
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.server.service.cluster import Cluster

ELSEWHERE = (HERE, HERE._replace(region="eu-west-1"), HERE._replace(account="1" * 12))


async def make(cluster: Cluster, *addresses: TableAddress) -> None:
    database = cluster.nodes[0].database
    for address in addresses:
        await database.tables.create(address, spec(address.name))
        await database.tables.get(address)


def names(cluster: Cluster, where: str) -> set[TableAddress]:
    return {address for address, each in node(cluster, where).view.tables.items() if not each.is_spare}


async def test_exactly_one_of_concurrent_creations_of_a_name_wins(autojump_clock: MockClock) -> None:
    made: list[Table] = []
    refused: list[str] = []

    async with running() as cluster:

        async def create(where: str) -> None:
            try:
                made.append(await node(cluster, where).database.tables.create(HERE, spec()))
            except ApiError as error:
                refused.append(str(error))

        async with trio.open_nursery() as nursery:
            for where in ("n1", "n2", "n3"):
                nursery.start_soon(create, where)
        assert len(made) == 1
        assert len(refused) == 2
        assert all("Table already exists: tab" in text for text in refused)
        found = await node(cluster, "n3").database.tables.get(HERE)
        assert found.table_id == made[0].table_id


@pytest.mark.slow
async def test_tables_created_concurrently_share_no_partition(autojump_clock: MockClock) -> None:
    async with running(partitions=3) as cluster:
        async with trio.open_nursery() as nursery:
            for number in range(6):
                address = HERE._replace(name=f"tab{number}")
                database = cluster.nodes[number % 3].database
                nursery.start_soon(database.tables.create, address, spec(address.name))
        await node(cluster, "n1").catalog.refresh()
        tables = node(cluster, "n1").view.tables.values()
        partitions = [route.partition for record in tables for route in record.partitions]
        assert len(partitions) == len(set(partitions)) == 18
        assert SYSTEM_PARTITION not in partitions


async def test_every_node_learns_of_a_change(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await make(cluster, HERE)
        version = node(cluster, "n1").view.version
        await until(cluster, lambda: all(one.view.version == version for one in cluster.nodes))
        assert all(one.view.tables[HERE].status is TableStatus.ACTIVE for one in cluster.nodes)


async def test_a_restarted_node_learns_of_changes_that_it_missed(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await crash(cluster, "n3")
        await make(cluster, HERE)
        await restart(cluster, "n3")
        await until(cluster, lambda: names(cluster, "n3") == {HERE})
        partition = node(cluster, "n3").view.tables[HERE].partitions[0].partition
        await until(cluster, lambda: partition in node(cluster, "n3").host.replicas)


async def test_a_node_learns_of_the_catalog_although_it_changes_all_the_time(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        await make(cluster, HERE)
        await crash(cluster, "n3")
        cluster.faults.delay_frames(ms=5)
        await restart(cluster, "n3")
        with trio.fail_after(5):
            while HERE not in names(cluster, "n3"):
                await node(cluster, "n1").catalog.advance_clock(0.001)
                await trio.sleep(0.005)


async def test_every_node_finds_a_new_table_even_if_its_view_is_old(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        created = await node(cluster, "n1").database.tables.create(HERE, spec())
        assert created.status is TableStatus.CREATING
        for where in ("n2", "n3", "n1"):
            assert (await node(cluster, where).database.tables.get(HERE)).table_id == created.table_id


async def test_settled_operations_wait_for_a_table_that_is_being_created(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        assert (await node(cluster, "n1").database.tables.get(HERE)).status is TableStatus.ACTIVE


@pytest.mark.slow
async def test_realistic_operations_do_not_find_a_table_that_is_being_created(
    autojump_clock: MockClock,
) -> None:
    async with running(mode="realistic") as cluster:
        database = node(cluster, "n1").database
        await database.tables.create(HERE, spec())
        with pytest.raises(ApiError, match="Requested resource not found"):
            await database.tables.get(HERE)
        with pytest.raises(ApiError, match="being created"):
            await database.tables.delete(HERE)
        view = node(cluster, "n1").view
        await until(cluster, lambda: view.tables[HERE].status is TableStatus.ACTIVE)
        assert (await database.tables.get(HERE)).status is TableStatus.ACTIVE


async def test_a_deleted_table_leaves_neither_its_name_nor_replicas(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        await make(cluster, HERE)
        first = node(cluster, "n1").view.tables[HERE]
        await node(cluster, "n1").database.tables.delete(HERE)
        await make(cluster, HERE)
        second = node(cluster, "n1").view.tables[HERE]
        assert second.table_id != first.table_id
        gone, here = first.partitions[0].partition, second.partitions[0].partition
        assert gone != here
        await until(cluster, lambda: all(gone not in one.host.replicas for one in cluster.nodes))
        assert all(one.store.find_record(gone) is None for one in cluster.nodes)


@pytest.mark.slow
async def test_a_reset_removes_every_table_and_its_replicas(autojump_clock: MockClock) -> None:
    async with running(throttling=True) as cluster:  # such a cluster keeps no spares
        await make(cluster, *ELSEWHERE)
        await cluster.reset()
        assert names(cluster, "n1") == set()
        await until(
            cluster, lambda: all(list(one.host.replicas) == [SYSTEM_PARTITION] for one in cluster.nodes)
        )
        await make(cluster, HERE)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("chosen", "left"),
    [
        ({"account": HERE.account}, {ELSEWHERE[2]}),
        ({"region": "us-east-1"}, {ELSEWHERE[1]}),
        ({"account": HERE.account, "region": "us-east-1"}, set(ELSEWHERE[1:])),
        ({"account": "2" * 12}, set(ELSEWHERE)),
    ],
)
async def test_a_reset_of_an_account_or_region_keeps_other_tables(
    chosen: dict[str, str], left: set[TableAddress], autojump_clock: MockClock
) -> None:
    async with running() as cluster:
        await make(cluster, *ELSEWHERE)
        await cluster.reset(**chosen)
        assert names(cluster, "n1") == left


@pytest.mark.slow
async def test_a_table_is_created_after_the_leader_of_the_catalog_crashed(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        assert leads(cluster, "n1")
        database = node(cluster, "n2").database
        await crash(cluster, "n1")
        await until(cluster, lambda: leads(cluster, "n2") or leads(cluster, "n3"))
        await database.tables.create(HERE, spec())
        assert (await database.tables.get(HERE)).status is TableStatus.ACTIVE


async def test_each_change_increments_the_version_of_the_catalog(autojump_clock: MockClock) -> None:
    async with running(nodes=1) as cluster:
        one = cluster.nodes[0]
        versions = [one.view.version]
        record = await one.catalog.create_table(HERE, spec(), 0.0, lambda _: None)
        for _ in range(2):  # the second changes nothing
            await one.catalog.replace(record, complete(record))
        await one.catalog.remove(lambda found: attrs.evolve(found) == found)
        versions.append(one.view.version)
        assert versions == [0, 3]


@pytest.mark.slow
async def test_a_table_without_a_leader_does_not_delay_other_tables(
    autojump_clock: MockClock,
) -> None:
    dead = {"n4", "n5"}
    async with running(nodes=5) as cluster:
        for name in dead:
            await crash(cluster, name)
        database, view = node(cluster, "n1").database, node(cluster, "n1").view
        stuck: list[TableAddress] = []
        sound: list[TableAddress] = []
        for number in range(40):  # each is placed on three of the five nodes, often on a crashed one
            address = HERE._replace(name=f"tab{number:02}")
            await database.tables.create(address, spec(address.name))
            replicas = view.tables[address].partitions[0].replicas
            (stuck if len(dead.intersection(replicas)) == 2 else sound).append(address)
        assert stuck
        assert sound
        await until(cluster, lambda: all(view.tables[a].status is TableStatus.ACTIVE for a in sound))
        assert all(view.tables[a].status is TableStatus.CREATING for a in stuck)
        for name in dead:
            await restart(cluster, name)
        await until(cluster, lambda: all(view.tables[a].status is TableStatus.ACTIVE for a in stuck))


@pytest.mark.slow
async def test_a_node_that_was_partitioned_does_not_use_a_table_that_was_deleted(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        tables = node(cluster, "n2").database.tables
        old = await tables.get(HERE)
        partition = cluster.faults.partition(["n2"], ["n1", "n3"])
        await node(cluster, "n1").database.tables.delete(HERE)
        await node(cluster, "n1").database.tables.create(HERE, spec())
        await trio.sleep(1.5)
        cluster.faults.remove(partition.id)
        assert (await tables.get(HERE)).table_id != old.table_id
