"""Claims about the health of a cluster."""

from typing import Any

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import HERE, crash, node, restart, running, spec
from trinamo.base import StorageError
from trinamo.server.service.cluster import Cluster
from trinamo.server.service.control_api import routes_of


async def health(cluster: Cluster) -> dict[str, Any]:
    return await routes_of(cluster).perform("GET", "health")


@pytest.mark.slow
async def test_a_cluster_is_healthy_while_a_majority_of_its_nodes_is(autojump_clock: object) -> None:
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        assert await health(cluster) == {"status": "ok", "nodes": 3}
        await trio.sleep(60)  # its groups hibernate
        assert await health(cluster) == {"status": "ok", "nodes": 3}
        await crash(cluster, "n1")
        await trio.sleep(2)
        assert await health(cluster) == {"status": "ok", "nodes": 2}
        await crash(cluster, "n2")
        await trio.sleep(2)
        found = await health(cluster)
        assert found["status"] == "failing"
        assert found["problems"] == [
            "the catalog: there is no leader",
            "table tab, partition 2: there is no leader",
        ]
        await crash(cluster, "n3")
        assert (await health(cluster))["problems"] == ["no node is alive"]
        for name in ("n1", "n2", "n3"):
            await restart(cluster, name)
        await trio.sleep(2)
        assert await health(cluster) == {"status": "ok", "nodes": 3}


async def test_a_leader_that_cannot_commit_is_a_problem(
    autojump_clock: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with running() as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": "a"}}})

        def fail(_: Any) -> None:
            raise StorageError("storage could not write: interrupted")

        with capture_logs():
            for name in ("n2", "n3"):
                engine = node(cluster, name).store.engine
                monkeypatch.setattr(engine, "write", fail)
            with trio.move_on_after(0.02):
                await cluster.ask("PutItem", {"TableName": "tab", "Item": {"pk": {"S": "b"}}})
            found = await health(cluster)
        assert found["status"] == "failing"
        assert "table tab, partition 2" in found["problems"][0]
        assert "storage could not write: interrupted" in found["problems"][0]
