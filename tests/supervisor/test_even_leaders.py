"""Where leaders are spread, they are even."""

import pytest

from cluster.clusters import HERE, leads, running, spec, until

pytestmark = pytest.mark.slow


async def create(cluster, *names):
    tables = cluster.nodes[0].database.tables
    for name in names:
        await tables.create(HERE._replace(name=name), spec(name))
        await tables.get(HERE._replace(name=name))


def record(cluster, name):
    return cluster.nodes[-1].view.tables[HERE._replace(name=name)]


async def until_led(cluster, counts, *names):
    """Wait until the nodes, in any order, really lead so many partitions of the tables, and will keep them."""

    def found():
        routes = [route for name in names for route in record(cluster, name).partitions]
        leaders = [each.replicas[0] for each in routes if leads(cluster, each.replicas[0], each.partition)]
        return sorted(leaders.count(one.id) for one in cluster.nodes)

    await until(cluster, lambda: found() == counts)


async def test_each_node_leads_one_partition_of_each_new_table(autojump_clock):
    async with running(partitions=3, spread_leaders=True) as cluster:
        for name in "one", "two", "three", "four":
            await create(cluster, name)
            await until_led(cluster, [1, 1, 1], name)


async def test_tables_with_one_partition_are_led_by_different_nodes(autojump_clock):
    names = [f"table{number}" for number in range(12)]
    async with running(spread_leaders=True) as cluster:
        await create(cluster, *names)
        await until_led(cluster, [4, 4, 4], *names)
        await cluster.add_node()
        await until_led(cluster, [3, 3, 3, 3], *names)


async def test_leaders_are_even_after_each_split_and_the_halves_have_different_leaders(autojump_clock):
    async with running(nodes=5, spread_leaders=True) as cluster:
        await create(cluster, "table")
        for count in range(2, 11):
            await cluster.nodes[0].catalog.begin_split(
                record(cluster, "table").table_id, bytes([200 - count])
            )
            await until_led(cluster, [(count + number) // 5 for number in range(5)], "table")
            source, new, *_ = record(cluster, "table").partitions
            assert source.replicas[0] != new.replicas[0]


async def test_the_leaders_of_each_table_are_even_after_nodes_join_and_leave(autojump_clock):
    names = "one", "two", "three", "four"
    async with running(partitions=6, spread_leaders=True) as cluster:
        await create(cluster, *names)
        for counts in [1, 1, 2, 2], [1, 1, 1, 1, 2], [1] * 6:
            await cluster.add_node()
            for name in names:
                await until_led(cluster, counts, name)
        await cluster.remove_node("n2")
        for name in names:
            await until_led(cluster, [1, 1, 1, 1, 2], name)
