"""Claims about nodes in processes of their own. Here all are in this process, and connected only by their ports."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Any

import attrs
import orjson
import pytest
import trio

from cluster.clusters import until
from gateway.http.raw_client import parse
from trinamo.base import NodeId, PartitionId
from trinamo.cluster.records import SYSTEM_PARTITION, NodeRecord, Topology
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_router import ControlPolicy, ControlRouter
from trinamo.gateway.control_routes import Signer
from trinamo.gateway.http.protocol import DYNAMODB, ApiRequest
from trinamo.gateway.http.request_log import ENTRIES_MAX, RequestLog, Subject
from trinamo.lsm import MemoryStorage
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.control_api import make_router, routes_of
from trinamo.world import TcpPort

SECONDS_MAX = 30.0
KEY = {"pk": {"S": "a"}}
CONFIG = Config(processes=True, spread_leaders=True, partitions=3)
TABLE = {
    "TableName": "tab",
    "BillingMode": "PAY_PER_REQUEST",
    "AttributeDefinitions": [{"AttributeName": "pk", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "pk", "KeyType": "HASH"}],
}


@attrs.frozen
class Process:
    cluster: Cluster
    router: ControlRouter
    log: RequestLog

    async def view(self, name: str) -> dict[str, Any]:
        """Do what `GET /_trinamo/<name>` does in this process."""
        return await self.router.perform("GET", name, {})

    async def change(self, name: str, method: str = "POST", **body: Any) -> dict[str, Any]:
        return await self.router.perform(method, name, body)


def process(node: NodeId, port: TcpPort) -> Process:
    topology = Topology.of_new_cluster(map(NodeRecord, CONFIG.node_ids))
    cluster = Cluster(CONFIG, single=SingleNode(node, port, MemoryStorage(), topology, lambda _: None))
    statistics = ServerStatistics(1, 0, 0, 0, 0, 0)
    log = RequestLog(cluster.clock)
    return Process(cluster, make_router(cluster, ControlPolicy(), lambda: statistics, log), log)


def leaders(*all_: Process) -> dict[PartitionId, NodeId]:
    """Return the leader of each partition."""
    nodes = [node for each in all_ for node in each.cluster.nodes]
    return {
        id_: node.id for node in nodes for id_, replica in node.host.replicas.items() if replica.core.leads
    }


@asynccontextmanager
async def processes(cut: tuple[str, ...] = ()) -> AsyncIterator[list[Process]]:
    """Run three processes. Those in `cut` do not know each other's addresses."""
    ports = [TcpPort({}, b"secret") for _ in CONFIG.node_ids]
    addresses = {
        node: ("127.0.0.1", await port.bind()) for node, port in zip(CONFIG.node_ids, ports, strict=True)
    }
    found: list[Process] = []
    with trio.fail_after(SECONDS_MAX):
        async with trio.open_nursery() as nursery:
            async with trio.open_nursery() as starting:
                for node, port in zip(CONFIG.node_ids, ports, strict=True):
                    unknown = set(cut) - {node} if node in cut else set()
                    port.addresses.update({each: addresses[each] for each in addresses.keys() - unknown})
                    found.append(process(node, port))
                    starting.start_soon(nursery.start, found[-1].cluster.run)
            await found[0].cluster.ask("CreateTable", TABLE)
            yield found
            nursery.cancel_scope.cancel()


async def test_a_control_request_to_any_process_concerns_all_nodes() -> None:
    async with processes() as (one, two, three):
        hosts = [each.cluster.nodes[0].host for each in (one, two, three)]
        await until(one.cluster, lambda: all(len(host.replicas) == 4 for host in hosts))
        for each in (one, two, three):
            status = await each.view("cluster")
            assert [(node["id"], node["alive"]) for node in status["nodes"]] == [
                ("n1", True),
                ("n2", True),
                ("n3", True),
            ]
            assert {len(partition["replicas"]) for partition in status["partitions"]} == {3}
            assert await each.view("health") == {"status": "ok", "nodes": 3}
            assert (await each.view("server"))["connections"] == 3
            while {part["id"]: part["leader"] for part in status["partitions"]} != leaders(one, two, three):
                status = await each.view("cluster")  # one has changed meanwhile
        assert await three.change("clock", advance="1h") == {"offset_s": 3600.0}
        assert {each.cluster.wall_clock.offset_s for each in (one, two, three)} == {3600.0}
        await two.change("reset")
        for each in (one, two, three):
            assert await each.view("clock") == {"offset_s": 0.0}
            with pytest.raises(ApiError, match="ResourceNotFound"):
                await each.cluster.ask("GetItem", {"TableName": "tab", "Key": KEY})


@pytest.mark.slow
@pytest.mark.parametrize("fault", [{"verb": "isolate", "node": "n1"}, {"verb": "pause", "node": "n1"}, {"verb": "drop", "to": "n1"}])  # fmt: skip
async def test_a_process_whose_node_was_just_cut_off_passes_a_control_on(fault) -> None:
    async with processes() as (one, two, _):
        await one.change("faults", **fault)
        assert await one.change("clock", advance=5) == {"offset_s": 5.0}
        await two.cluster.ask("DeleteTable", {"TableName": "tab"})
        described = await routes_of(one.cluster).perform("GET", "cluster")
        assert described["tables"] == [], "its own node still has the table"


@pytest.mark.slow
async def test_the_metrics_of_a_process_have_the_requests_of_all() -> None:
    metrics = parse(b"GET /_trinamo/metrics HTTP/1.1\r\nHost: localhost\r\n\r\n")
    async with processes() as all_:
        for each in all_:
            each.log.add(each.cluster.clock.monotonic(), Subject("any", "PutItem", "tab"), b"{}", b"{}")
        answer = await all_[1].router.answer(metrics)
        assert b'seconds_count{operation="PutItem",result="OK"} 3.0' in answer.body


@pytest.mark.slow
async def test_any_process_shows_the_requests_and_the_usage_of_all() -> None:
    async def show(process: Process, name: str) -> Any:
        request = parse(b"GET /_trinamo/%b HTTP/1.1\r\nHost: localhost\r\n\r\n" % name.encode())
        return orjson.loads((await process.router.answer(request)).body)

    async with processes() as all_:
        assert (await show(all_[2], "requests"))["last"] == 0  # bodies are kept from now on
        for number in 2, 0, 1, 2:
            each, body = all_[number], b'{"in": %d}' % number
            each.log.add(
                each.cluster.clock.monotonic(), Subject(f"account {number}", "PutItem", "tab"), body, b"{}"
            )
            await each.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
        assert [each["id"] for each in (await show(all_[1], "requests?after=1"))["requests"]] == [2, 3, 4]
        assert [(await show(all_[2], f"requests/{id_}"))["request"]["in"] for id_ in (1, 2, 3)] == [2, 0, 1]
        own = partial(all_[1].router.perform, "GET", parameters={}, signer=Signer("account 2"))
        assert [each["id"] for each in (await own("requests"))["requests"]] == [1, 4]
        assert await own("requests/3") == {}
        for _ in range(ENTRIES_MAX + 5):
            all_[1].log.add(0.0, Subject("any", "GetItem", "tab"), b"{}", b"{}")
        shown = await show(all_[0], "requests?after=4")
        assert (shown["last"], shown["dropped"]) == (4 + ENTRIES_MAX + 5, 5)
        usage = await show(all_[2], "usage")
        assert (usage["totals"]["write_units"], usage["hot_keys"][0]["write_units"]) == (4, 4)
        await all_[1].change("usage", "DELETE")
        usage = await show(all_[2], "usage")
        assert (usage["totals"]["write_units"], usage["hot_keys"]) == (0, [])
        assert await all_[2].cluster.usage.minutes() != {}  # auto scaling still sees the load


@pytest.mark.slow
async def test_a_snapshot_is_restored_by_any_process() -> None:
    async with processes() as (one, two, three):
        await one.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
        snapshot = await two.change("snapshot")
        await two.cluster.ask("DeleteItem", {"TableName": "tab", "Key": KEY})
        await three.change("restore", **snapshot)
        found = await three.cluster.ask("GetItem", {"TableName": "tab", "Key": KEY, "ConsistentRead": True})
        assert found["Item"] == KEY


@pytest.mark.slow
async def test_a_fault_of_requests_affects_those_of_all_processes_together() -> None:
    async with processes() as all_:
        await all_[2].change("faults", verb="fail_before", table="tab", count=4)
        errors: list[str] = []
        for each in all_ * 3:
            try:
                await each.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
            except ApiError as error:
                errors.append(error.code)
        assert errors == ["InternalServerError"] * 4
        for each in all_:
            [fault] = (await each.view("faults"))["faults"]
            assert (fault["matched"], fault["fired"]) == (9, 4)
        assert await all_[1].change("faults/f1", "DELETE") == {"removed": ["f1"]}
        assert await all_[0].view("faults") == {"faults": []}


@pytest.mark.slow
async def test_a_request_that_was_performed_in_part_can_go_on_in_another_process() -> None:
    async with processes() as (one, two, _):
        parameters = {"TableName": "tab", "Key": KEY}
        request = ApiRequest("GetItem", DYNAMODB, parameters, "0" * 12, "us-east-1")
        assert await two.cluster.handle(request) == b"{}"
        await one.change("faults", verb="throttle", table="other")  # now the first process performs requests
        assert await two.cluster.handle(attrs.evolve(request)) == b"{}"


@pytest.mark.slow
async def test_a_process_whose_node_has_crashed_waits_for_the_election_of_the_others() -> None:
    async with processes() as all_:
        leader = leaders(*all_)[SYSTEM_PARTITION]
        crashed = all_[CONFIG.node_ids.index(leader)]
        await crashed.change("faults", verb="crash", node=leader)
        others = [node for each in all_ for node in each.cluster.nodes]
        await until(
            crashed.cluster,
            lambda: SYSTEM_PARTITION in leaders(*all_) or not any(node.has_quorum_contact for node in others),
        )
        assert await crashed.cluster.ask("GetItem", {"TableName": "tab", "Key": KEY}) == {}


@pytest.mark.slow
async def test_a_control_request_reaches_a_live_node_that_has_no_leader() -> None:
    async with processes() as (one, _, three):
        for node in "n1", "n2":
            await one.change("faults", verb="crash", node=node)
        await until(three.cluster, lambda: not three.cluster.can_perform)
        assert (await one.view("clock"))["offset_s"] == 0
        await one.change("faults", verb="restart", node="n2")
        await until(three.cluster, lambda: three.cluster.can_perform)


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["crash", "isolate"])
async def test_a_process_whose_node_is_cut_off_still_answers(verb: str) -> None:
    async with processes() as (one, two, three):
        await one.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})
        await two.change("faults", verb=verb, node="n3")
        for each in (one, two, three):
            found = await each.cluster.ask(
                "GetItem", {"TableName": "tab", "Key": KEY, "ConsistentRead": True}
            )
            assert found["Item"] == KEY
            condition = {"ConditionExpression": "attribute_not_exists(pk)"}
            with pytest.raises(ApiError, match="conditional"):
                await each.cluster.ask("PutItem", {"TableName": "tab", "Item": KEY, **condition})
        if verb == "crash":
            assert [node["alive"] for node in (await three.view("cluster"))["nodes"]] == [True, True, False]
            with pytest.raises(BadControlRequest, match="n3 is not alive"):
                await one.change("faults", verb="crash", node="n3")
            assert await three.change("faults", verb="restart", node="n3") == {"node": "n3", "alive": True}
        else:
            assert await three.change("faults", verb="repair") == {"removed": ["f1"]}
        assert await one.view("health") == {"status": "ok", "nodes": 3}


@pytest.mark.slow
async def test_each_process_reports_the_health_of_its_own_node() -> None:
    async with processes() as (one, two, three):
        await create_table_led_by(three)
        await one.change("faults", verb="drop", **{"from": "n2", "to": "n3"})
        assert "n2 does not reach n3, which leads partitions" in (await two.view("health"))["problems"]
        while (await one.view("health"))["status"] != "ok":
            pass  # the fault may cause an election


@pytest.mark.slow
async def test_processes_without_a_connection_reach_each_other_through_the_third() -> None:
    async with processes(cut=("n2", "n3")) as (_, two, three):
        system = two.cluster.nodes[0].system
        await until(two.cluster, lambda: system.is_silent(NodeId("n3")))
        name = await create_table_led_by(three)
        puts = [{"Put": {"TableName": name, "Item": {"pk": {"S": str(number)}}}} for number in range(30)]
        await two.cluster.ask("TransactWriteItems", {"TransactItems": puts})
        assert (await three.cluster.ask("Scan", {"TableName": name}))["Count"] == 30
        for each in (two, three):
            assert await each.view("health") == {"status": "ok", "nodes": 3}


async def create_table_led_by(chosen: Process) -> str:
    """Create tables until the node of a process leads a partition of one, and return that table's name."""
    node = chosen.cluster.nodes[0]
    for name in (f"led{number}" for number in range(100)):
        await chosen.cluster.ask("CreateTable", TABLE | {"TableName": name})
        (record,) = [each for each in node.view.tables.values() if each.spec.name == name]
        preferred = {route.partition for route in record.partitions if route.replicas[0] == node.id}
        if preferred:
            break
    await until(chosen.cluster, lambda: preferred <= set(leaders(chosen)))
    return name


@pytest.mark.slow
async def test_leadership_is_transferred_between_processes() -> None:
    async with processes() as (one, two, three):
        for target in ("n2", "n3"):
            answer = await one.change("faults", verb="transfer", table="tab", to=target)
            assert answer["leader"] == target
            assert len(answer["partitions"]) == 3
        with pytest.raises(BadControlRequest, match="unknown node 'n9'"):
            await two.change("faults", verb="crash", node="n9")
        assert await three.view("transactions") == {"count": 0, "transactions": []}
        assert await three.view("triggers") == {"triggers": []}


@pytest.mark.slow
async def test_a_snapshot_is_restored_and_removed_whichever_process_has_it() -> None:
    items = [{"pk": {"S": str(number)}, "text": {"S": "x" * 300_000}} for number in range(5)]
    async with processes() as (one, two, three):
        for item in items:
            await one.cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        await one.cluster.ask("CreateTable", TABLE, "eu-west-1")
        id_ = await three.cluster.snapshots.take(region="us-east-1")
        await one.cluster.ask("DeleteTable", {"TableName": "tab"})
        await one.change("faults", verb="crash", node="n3")
        await two.change("restore", id=id_)
        for item in items:
            found = await one.cluster.ask("GetItem", {"TableName": "tab", "Key": {"pk": item["pk"]}})
            assert found["Item"] == item
        assert (await one.cluster.ask("ListTables", {}, "eu-west-1"))["TableNames"] == ["tab"]
        await one.change("reset")
        for each in one, three:
            with pytest.raises(BadControlRequest, match="there is no snapshot"):
                await each.cluster.snapshots.restore(id_)
