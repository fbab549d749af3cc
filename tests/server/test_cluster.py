"""Claims about requests to a cluster whose nodes crash or are partitioned."""

from typing import Any

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, replica, restart, running, until
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import Store
from trinamo.partition.host.membership_changes import LEARNER_LAG_MAX
from trinamo.partition.replica.bounds import Bounds
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.status import cluster_status

ITEM = {"pk": {"S": "a"}, "n": {"N": "1"}}


async def create_table(cluster: Cluster) -> None:
    await cluster.ask(
        "CreateTable",
        {
            "TableName": "tab",
            "BillingMode": "PAY_PER_REQUEST",
            "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
            "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
        },
    )


async def test_a_read_moves_to_another_gateway_when_its_node_is_partitioned(
    autojump_clock: MockClock,
) -> None:
    """The reads begin at every stage of a partition: before the first node notices it, while it waits, and afterwards."""
    query = {
        "TableName": "tab",
        "KeyConditionExpression": "pk = :pk",
        "ExpressionAttributeValues": {":pk": ITEM["pk"]},
        "ConsistentRead": True,
    }
    async with running() as cluster:
        await create_table(cluster)
        await cluster.ask("PutItem", {"TableName": "tab", "Item": ITEM})
        cluster.faults.isolate("n1")
        answers: list[dict[str, Any]] = []

        async def read() -> None:
            answers.append(await cluster.ask("Query", query))

        async with trio.open_nursery() as nursery:
            for _ in range(40):
                nursery.start_soon(read)
                await trio.sleep(0.05)
        assert [answer["Items"] for answer in answers] == [[ITEM]] * 40


@pytest.mark.slow
async def test_the_clock_advances_once_although_a_node_is_partitioned(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        cluster.faults.isolate("n3")
        assert await cluster.wall_clock.advance(3600) == 3600
        cluster.faults.clear()
        await until(cluster, lambda: all(node.view.clock_offset_s == 3600 for node in cluster.nodes))


@pytest.mark.slow
async def test_a_node_that_has_just_started_leaves_requests_to_the_others(autojump_clock: MockClock) -> None:
    """It may have hundreds of replicas to start, and does not know the catalog."""
    async with running() as cluster:
        await create_table(cluster)
        await until(cluster, lambda: all(node.has_quorum_contact for node in cluster.nodes))
        await cluster.faults.crash("n1")
        await restart(cluster, "n1")
        assert [node.has_quorum_contact for node in cluster.nodes] == [False, True, True]
        assert [table["name"] for table in cluster_status(cluster)["tables"]] == ["tab"]
        await until(cluster, lambda: cluster.nodes[0].has_quorum_contact)
        assert cluster.nodes[0].view.tables


@pytest.mark.slow
async def test_five_replicas_stay_five_and_survive_two_crashes(autojump_clock: MockClock) -> None:
    async with running(nodes=6, replicas=5) as cluster:
        await create_table(cluster)
        await cluster.remove_node("n3")
        with pytest.raises(BadControlRequest, match="a partition has 5 replicas"):
            await cluster.remove_node("n4")
        view = cluster.nodes[0].view
        assert {len(route.replicas) for route in (view.topology.system, *view.partitions.values())} == {5}
        await cluster.ask("PutItem", {"TableName": "tab", "Item": ITEM})
        await cluster.faults.crash("n1")
        await cluster.faults.crash("n2")
        assert (await cluster.ask("Scan", {"TableName": "tab"}))["Items"] == [ITEM]


@pytest.mark.slow
async def test_leadership_does_not_return_before_a_transfer_is_reported(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        await create_table(cluster)
        await cluster.ask("PutItem", {"TableName": "tab", "Item": ITEM})
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        core = replica(cluster, "n1", route.partition).core
        for target in "n3", "n2", "n3":
            term = core.term
            await cluster.faults.transfer("tab", target)
            assert (core.leader, core.term) == (target, term + 1)
            await until(cluster, lambda: core.committed_in_term)


@pytest.mark.slow
async def test_a_replica_that_is_filled_again_is_shown_as_a_learner_until_it_votes(
    autojump_clock: MockClock,
) -> None:
    """The log that it receives has old memberships, in which it was a voter. Users end the next process when all are voters."""
    async with running(bounds=Bounds(append_bytes_max=1, appends_in_flight_max=1)) as cluster:
        await create_table(cluster)
        [route] = cluster.nodes[0].view.tables[HERE].partitions
        cluster.faults.delay_frames(ms=10)

        def is_shown_as_voter() -> bool:
            replicas = cluster_status(cluster)["partitions"][1]["replicas"]
            return any(each["node"] == "n3" and each["role"] != "learner" for each in replicas)

        for _ in range(2):
            await cluster.faults.crash("n3")
            storage = cluster.slots[2].storage
            storage.close()  # as when its process is killed
            Store.open(storage).record_older_partitions(route.partition)
            await cluster.faults.restart("n3")
            await until(cluster, is_shown_as_voter)
            leader = replica(cluster, "n1", route.partition).core
            assert "n3" in leader.membership.voters
            assert leader.membership_committed
            for _ in range(2 * LEARNER_LAG_MAX):
                await cluster.ask("PutItem", {"TableName": "tab", "Item": ITEM})
