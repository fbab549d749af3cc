"""The supervisor receives messages, restarts its children, and decides for the cluster where it leads the system partition."""

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import crash, leads, node, running, until
from supervisor.splits import create, fill, key_of, names, record
from trinamo.cluster import Catalog
from trinamo.cluster.table_placement import TablePlacement
from trinamo.supervisor.feed.retention import Retention
from trinamo.supervisor.loop.messages import SUPERVISOR, CatalogUpdated, NodeFellSilent, PartitionIsLarge
from trinamo.supervisor.supervisor import Supervisor


def received(monkeypatch, name):
    """Return the list of the messages that the supervisor of a node receives from now on."""
    messages, receive = [], Supervisor.receive

    def record_all(supervisor, batch):
        if supervisor._context.node == name:
            messages.extend(envelope.message for envelope in batch)
        receive(supervisor, batch)

    monkeypatch.setattr(Supervisor, "receive", record_all)
    return messages


async def test_it_learns_of_changes_of_the_catalog_and_of_silent_nodes(autojump_clock, monkeypatch):
    messages = received(monkeypatch, "n1")
    async with running() as cluster:
        await create(cluster)
        await trio.sleep(3)
        assert CatalogUpdated(record(cluster).table_id) in messages
        await crash(cluster, "n3")
        await trio.sleep(5)
        assert [each for each in messages if isinstance(each, NodeFellSilent)] == [NodeFellSilent("n3")]


@pytest.mark.slow
async def test_the_leader_of_the_system_partition_begins_the_split_of_a_large_partition(
    autojump_clock, monkeypatch
):
    deciders, begin = set(), Catalog.begin_split

    async def begin_split(catalog, *arguments):
        deciders.add(catalog._system.node)
        return await begin(catalog, *arguments)

    monkeypatch.setattr(Catalog, "begin_split", begin_split)
    # The id decides the placement, and some random ids give all three leaders to n1.
    monkeypatch.setattr(TablePlacement, "draw_id", lambda _: "00000000-0000-4000-8000-000000000001")
    async with running(partitions=3, spread_leaders=True, split_bytes=250) as cluster:
        await create(cluster)
        assert {route.replicas[0] for route in record(cluster).partitions} != {"n1"}
        starts = [route.partition for route in record(cluster).partitions]
        await fill(cluster, names(150))
        await until(
            cluster, lambda: {*starts} <= {r.origin.parent for r in record(cluster).partitions if r.origin}
        )
        assert leads(cluster, "n1")
        assert deciders == {"n1"}


@pytest.mark.slow
async def test_a_report_is_ignored_by_a_follower_and_after_another_split(autojump_clock):
    async with running() as cluster:
        await create(cluster)
        low, middle, high = map(key_of, names(3))
        partition, system = record(cluster).partitions[0].partition, node(cluster, "n3").system
        for to, start in (("n2", high), ("n1", middle), ("n1", low)):
            system.tell(to, SUPERVISOR, PartitionIsLarge(partition, start, b""))
            await trio.sleep(1)
        assert [route.start for route in record(cluster).partitions] == [b"", middle]


@pytest.mark.slow
async def test_a_child_that_fails_is_started_again_and_the_others_continue(autojump_clock, monkeypatch):
    async with running() as cluster:
        failures = []

        async def fail(loop):
            failures.append(loop.context.node)
            raise ZeroDivisionError

        monkeypatch.setattr(Retention, "reconcile", fail)
        with capture_logs() as logs, trio.fail_after(10):
            await until(cluster, lambda: failures.count("n1") == 3)
            await create(cluster)
        assert any(each["event"] == "task failed" and "Retention" in each["task"] for each in logs)
