"""Claims about the status of a cluster."""

from trio.testing import MockClock

from cluster.clusters import HERE, crash, running, spec, until
from trinamo.server.nodes.node_report import NodeReport, ReplicaReport
from trinamo.server.service.status import cluster_status


async def test_the_status_shows_the_partition_that_has_the_ledger(autojump_clock: MockClock) -> None:
    async with running() as cluster:
        status = cluster_status(cluster)
        (shown,) = status["partitions"]
        assert status["ledger"] == {"partitions": [shown["id"]]}


async def test_the_new_partition_of_a_split_is_shown_apart_from_those_of_tables(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        first = cluster.nodes[0]
        await first.database.tables.create(HERE, spec())
        await first.database.tables.get(HERE)
        assert cluster_status(cluster)["hidden_partitions"] == []
        new = await first.catalog.begin_split(first.view.tables[HERE].table_id, b"\x80")
        status = cluster_status(cluster)
        assert len(status["partitions"]) == 2
        (hidden,) = status["hidden_partitions"]
        assert (hidden["id"], hidden["table"], hidden["purpose"]) == (new, "tab", "split")


async def test_a_partition_without_a_leader_shows_the_roles_that_its_replicas_know(
    autojump_clock: MockClock,
) -> None:
    async with running() as cluster:
        await crash(cluster, "n1")
        await crash(cluster, "n2")
        await until(cluster, lambda: cluster_status(cluster)["partitions"][0]["leader"] is None)
        (shown,) = cluster_status(cluster)["partitions"][0]["replicas"]
        assert shown["role"] != "learner"


def test_a_report_without_voters_is_read() -> None:
    """The processes of a cluster may be of different versions."""
    fields = ("leader", 2, 7, 7, 7, True, False, True)
    tree = NodeReport("n1", 1, alive=True).to_tree() | {"replicas": {1: fields}}
    (report,) = NodeReport.from_tree(tree).replicas.values()
    assert report == ReplicaReport(*fields, voters=())
