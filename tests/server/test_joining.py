"""Claims about nodes that are started one by one and join a cluster. Here all are in one process, and connected by their ports."""

import re
from collections.abc import Mapping
from copy import deepcopy
from functools import partial
from pathlib import Path
from typing import Any

import attrs
import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import until
from trinamo.base import LinkDown, NodeId
from trinamo.cluster.records import NodeRecord, Topology, node_number
from trinamo.cluster.topology import NodeRefused
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import DirectoryStorage, MemoryStorage
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.nodes import single_node
from trinamo.server.nodes.joining import Joiner, JoinFailed, with_member
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.service.cluster import Cluster
from trinamo.world import Address, Durability, SystemClock, TcpNetwork, TcpPort, system_random
from world.networks import own_host

SECONDS_MAX = 30.0
KEY = {"pk": {"S": "a"}}
TABLE = {
    "TableName": "tab",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}


def address_of(name: str) -> Address:
    return own_host(), 7_000 + node_number(NodeId(name))


@attrs.frozen
class Process:
    """A process with one node, until `stop`."""

    cluster: Cluster
    scope: trio.CancelScope
    ended: trio.Event

    async def stop(self) -> None:
        self.scope.cancel()
        await self.ended.wait()

    async def read(self) -> Any:
        answer = await self.cluster.ask("GetItem", {"TableName": "tab", "Key": KEY, "ConsistentRead": True})
        return answer.get("Item")

    def is_redundant(self) -> bool:
        """Whether the catalog and the table have three replicas each, and none is moving."""
        view = self.cluster.nodes[0].view
        routes = [view.topology.system, *view.partitions.values()]
        return len(routes) == 2 and all(len(each.replicas) == 3 and each.move is None for each in routes)


async def start(
    nursery: trio.Nursery,
    name: str,
    join: str | None = None,
    *,
    at: str | None = None,
    storage: MemoryStorage | DirectoryStorage | None = None,
    throttling: bool = False,
) -> Process:
    """Start a node, which joins the cluster of the node `join`. It uses the address of the node `at`, or else its own."""
    node, address, port = NodeId(name), address_of(at or name), TcpPort({}, b"")
    await port.bind(*address)
    seed = None if join is None else address_of(join)
    storage = storage or MemoryStorage()
    try:
        member = Joiner(node=node, address=address, seed=seed, port=port)
        topology = await member.prepare(storage, SystemClock(), system_random())
    except BaseException:
        port.close()
        storage.close()
        raise
    process = Process(
        Cluster(
            Config(throttling=throttling),
            single=SingleNode(
                node,
                port,
                storage,
                topology,
                follow=lambda latest: port.addresses.update(latest.addresses),
                restarted=True,
                is_joined=True,
            ),
        ),
        trio.CancelScope(),
        trio.Event(),
    )

    async def run(*, task_status: trio.TaskStatus[None]) -> None:
        with process.scope:
            await process.cluster.run(task_status=task_status)
        process.ended.set()

    await nursery.start(run)
    return process


async def start_three(nursery: trio.Nursery) -> list[Process]:
    """Start a cluster with a table and an item, and return when everything has three replicas."""
    first = await start(nursery, "n1")
    await first.cluster.ask("CreateTable", TABLE)
    await first.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
    third = await start(nursery, "n3", join="n1")
    second = await start(nursery, "n2", join="n3")
    await until(first.cluster, first.is_redundant)
    return [first, second, third]


@pytest.mark.slow
async def test_nodes_that_join_in_any_order_get_replicas_and_answer(nursery: trio.Nursery) -> None:
    with trio.fail_after(SECONDS_MAX):
        one, *others = await start_three(nursery)
        for each in others:
            assert await each.read() == KEY
        await one.stop()
        for each in others:
            assert await each.read() == KEY


async def test_a_node_throttles_its_requests_also_if_the_leader_was_started_without_that(
    nursery: trio.Nursery,
) -> None:
    with trio.fail_after(SECONDS_MAX):
        first = await start(nursery, "n1")
        await first.cluster.ask("CreateTable", TABLE | {"OnDemandThroughput": {"MaxWriteRequestUnits": 1}})
        second = await start(nursery, "n2", join="n1", throttling=True)
        large = {"TableName": "tab", "Item": KEY | {"v": {"S": "x" * 390_000}}}
        await second.cluster.ask("PutItem", deepcopy(large))
        with pytest.raises(ApiError, match="OnDemandThroughput"):
            await second.cluster.ask("PutItem", deepcopy(large))
        await first.cluster.ask("PutItem", deepcopy(large))
        await second.cluster.wall_clock.advance(400)
        await second.cluster.ask("PutItem", large)


@pytest.mark.slow
async def test_a_name_or_an_address_that_is_taken_is_refused(nursery: trio.Nursery) -> None:
    with trio.fail_after(SECONDS_MAX):
        await start(nursery, "n1")
        two = await start(nursery, "n2", join="n1")
        with pytest.raises(JoinFailed, match=r"the name n2 is taken: this node is at 127\.\S*:7002"):
            await start(nursery, "n2", join="n1", at="n4")
        await two.stop()
        with pytest.raises(JoinFailed, match=r"127\.\S*:7002 is the address of n2"):
            await start(nursery, "n3", join="n1", at="n2")


@pytest.mark.slow
async def test_a_node_that_has_lost_its_data_returns_under_its_name(nursery: trio.Nursery) -> None:
    with trio.fail_after(SECONDS_MAX):
        one, two, three = await start_three(nursery)
        await one.stop()
        again = await start(nursery, "n1", join="n2")
        await until(again.cluster, lambda: len(again.cluster.nodes[0].host.replicas) == 2)
        assert await again.read() == KEY
        assert len(two.cluster.node_ids) == len(three.cluster.node_ids) == 3


@pytest.mark.slow
async def test_a_first_node_that_has_lost_its_data_does_not_disturb_its_old_cluster(
    nursery: trio.Nursery,
) -> None:
    """It begins a new cluster, since it knows no other node."""
    with trio.fail_after(SECONDS_MAX):
        one, two, _ = await start_three(nursery)
        network = two.cluster.nodes[0].world.network
        await (await network.connect(NodeId("n1"))).aclose()
        await one.stop()
        again = await start(nursery, "n1")
        with pytest.raises(LinkDown):
            await network.connect(NodeId("n1"))
        with pytest.raises(ApiError, match="ResourceNotFound"):
            await again.read()
        assert await two.read() == KEY


@pytest.mark.slow
async def test_a_node_that_was_removed_ends_and_its_name_is_not_used_again(nursery: trio.Nursery) -> None:
    with trio.fail_after(SECONDS_MAX):
        _, two, three = await start_three(nursery)
        with pytest.raises(BadControlRequest, match="trinamo node --join"):
            await two.cluster.add_node()
        await start(nursery, "n4", join="n1")
        await two.cluster.remove_node("n3")
        await three.cluster.own_nodes.wait_removed()
        assert not three.cluster.nodes[0].host.replicas
        await three.stop()
        with pytest.raises(JoinFailed, match="n3 was removed, and its name cannot be used again"):
            await start(nursery, "n3", join="n1")


@pytest.mark.slow
async def test_a_first_node_that_has_lost_its_data_says_once_how_to_return(nursery: trio.Nursery) -> None:
    def remedies() -> list[str]:
        return [each["fix"] for each in logs if each["event"] == "another cluster expects this node"]

    with trio.fail_after(SECONDS_MAX), capture_logs() as logs:
        one, two, _ = await start_three(nursery)
        await one.stop()
        assert remedies() == []
        alone = await start(nursery, "n1")
        for _ in range(2):
            with pytest.raises(LinkDown):
                await two.cluster.nodes[0].world.network.connect(NodeId("n1"))
        assert ["--join" in each for each in remedies()] == [True]
        await alone.stop()
        assert await (await start(nursery, "n1", join="n2")).read() == KEY
        assert len(remedies()) == 1


@pytest.mark.slow
async def test_a_node_with_its_data_is_not_told_that_it_has_lost_it(nursery: trio.Nursery) -> None:
    async def warnings_after_connecting(service: str) -> list[str]:
        with capture_logs() as logs, pytest.raises(LinkDown):
            await TcpNetwork(NodeId("n9"), port, service).connect(NodeId("n1"))
        return [each["reason"] for each in logs if each["event"] == "another cluster expects this node"]

    with trio.fail_after(SECONDS_MAX):
        node = (await start(nursery, "n1")).cluster.nodes[0]
        port = node.world.network._port
        assert await warnings_after_connecting(f"@{node.view.topology.cluster}/not-started") == []
        [reason] = await warnings_after_connecting("@0123456789abcdef")
        assert "or a node of an earlier cluster is still running" in reason


@pytest.mark.slow
async def test_data_is_only_used_by_the_node_that_has_written_it(
    nursery: trio.Nursery, tmp_path: Path
) -> None:
    def storage() -> DirectoryStorage:
        return DirectoryStorage(tmp_path, Durability.OS)

    with trio.fail_after(SECONDS_MAX):
        one = await start(nursery, "n1", storage=storage())
        await one.cluster.ask("CreateTable", TABLE)
        await one.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
        await one.stop()
        with pytest.raises(JoinFailed, match=r"the other nodes know n1 at \S*:7001: start it with --listen"):
            await start(nursery, "n1", at="n5", storage=storage())
        with pytest.raises(JoinFailed, match="n1 has started its own cluster: start it without --join"):
            await start(nursery, "n1", join="n2", storage=storage())
        with pytest.raises(JoinFailed, match="the data of n7 belongs to one of n1: "):
            await start(nursery, "n7", at="n1", storage=storage())
        again = await start(nursery, "n1", storage=storage())
        assert await again.read() == KEY


@pytest.mark.slow
async def test_a_node_that_waits_for_others_says_why(
    nursery: trio.Nursery, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Nodes that are started again one after the other wait until most of them run."""

    def is_report(entry: Mapping[str, Any]) -> bool:
        return bool(entry["event"] == "waiting for other nodes")

    monkeypatch.setattr(single_node, "UNREACHABLE_REPORTED_S", 0.1)
    with trio.fail_after(SECONDS_MAX):
        one = await start(nursery, "n1", storage=DirectoryStorage(tmp_path, Durability.OS))
        two = await start(nursery, "n2", join="n1")
        await until(one.cluster, lambda: len(one.cluster.nodes[0].view.topology.system.replicas) == 2)
        await until(one.cluster, lambda: one.cluster.nodes[0].view.topology.system.move is None)
        await two.stop()
        await one.stop()
        with capture_logs() as logs:
            storage = DirectoryStorage(tmp_path, Durability.OS)
            nursery.start_soon(partial(start, nursery, "n1", storage=storage))
            await until(one.cluster, lambda: any(map(is_report, logs)))
    report = next(filter(is_report, logs))
    assert re.fullmatch(r"n2 at 127\.\S*:7002 does not respond: .+", report["unreachable"])


async def test_a_node_cannot_join_itself(nursery: trio.Nursery) -> None:
    with pytest.raises(JoinFailed, match=r"--join 127\.\S*:7001 is the address of n1 itself"):
        await start(nursery, "n1", join="n1")


def test_loopback_addresses_and_others_are_not_mixed() -> None:
    known = Topology.of_new_cluster([NodeRecord(NodeId("n1"), address="127.0.0.1:7001")])
    with pytest.raises(
        NodeRefused, match=r"n2 listens on 10\.0\.0\.2:7000, and n1 on 127\.\S*: other machines"
    ):
        with_member(known, NodeId("n2"), "10.0.0.2:7000")


@pytest.mark.slow
async def test_a_node_cannot_join_while_most_nodes_are_down(nursery: trio.Nursery) -> None:
    with trio.fail_after(SECONDS_MAX):
        one = await start(nursery, "n1")
        two = await start(nursery, "n2", join="n1")
        await until(one.cluster, lambda: len(one.cluster.nodes[0].view.topology.system.replicas) == 2)
        await until(one.cluster, lambda: one.cluster.nodes[0].view.topology.system.move is None)
        await two.stop()
        with pytest.raises(
            JoinFailed, match="n3 was not added: most nodes of the cluster are not responding"
        ):
            await start(nursery, "n3", join="n1")


async def test_a_node_does_not_start_if_no_member_answers() -> None:
    member = Joiner(
        node=NodeId("n2"),
        address=address_of("n2"),
        seed=address_of("n1"),
        port=TcpPort({}, b""),
        connect_max_s=0.0,
    )
    with trio.fail_after(SECONDS_MAX), pytest.raises(JoinFailed, match=r":7001 does not respond: Connection"):
        await member.prepare(MemoryStorage(), SystemClock(), system_random())
