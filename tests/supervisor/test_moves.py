"""Claims about moves of replicas that meet failures: they end, and repairs do not wait for them."""

from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import attrs
import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, restart, running, spec, until
from trinamo.base import NodeId, PartitionId
from trinamo.cluster import CatalogView
from trinamo.cluster.records import NodeRecord, NodeState, PartitionRecord, ReplicaMove, TableRecord, Topology
from trinamo.cluster.topology import with_leaving_node, with_state
from trinamo.cluster.transitions import begin_move
from trinamo.lsm import MemoryStorage, Store
from trinamo.model.tables.specs import TableStatus
from trinamo.partition.replica.bounds import Bounds
from trinamo.raft import Membership
from trinamo.server.service.cluster import Cluster
from trinamo.supervisor.placement.rebalancer import MOVES_MAX, next_change

N1, N2, N3, N4, N5, N6 = NODES = tuple(NodeId(f"n{number}") for number in range(1, 7))
SMALL = Bounds(log_entries_max=16, log_entries_kept=4, snapshot_chunk_size=100)
ITEMS = 40


@attrs.frozen
class Group:
    """The only partition of a table, on n1, n2 and n3."""

    cluster: Cluster
    partition: PartitionId

    @property
    def route(self) -> PartitionRecord:
        view = max((one.view for one in self.cluster.nodes), key=lambda view: view.version)
        return view.partitions[self.partition]

    @property
    def membership(self) -> Membership:
        """That of the replica with the longest log."""
        held = [one.host.replicas.get(self.partition) for one in self.cluster.nodes]
        return max((each.core for each in held if each), key=lambda core: core.last_index).membership

    async def move(self, *target: NodeId) -> None:
        route = self.route
        await self.cluster.nodes[0].catalog.replace_partitions(
            {self.partition: (route, begin_move(route, target))}
        )

    async def until(self, holds: Callable[[], bool], voters_min: int = 3) -> None:
        """Wait, and check meanwhile that the group keeps its voters."""

        def check() -> bool:
            assert len(self.membership.voters) >= voters_min
            return holds()

        await until(self.cluster, check)

    async def until_on(self, *nodes: NodeId, voters_min: int = 3) -> None:
        await self.until(lambda: {*self.route.replicas} == {*self.membership.voters} == {*nodes}, voters_min)
        assert (await self.cluster.ask("Scan", {"TableName": "tab"}))["Count"] == ITEMS


@asynccontextmanager
async def group(replace_after_s: float = 300.0) -> AsyncIterator[Group]:
    """Run five nodes. A copy of the partition takes a round trip for each item."""
    async with running(nodes=5, bounds=SMALL, replace_after_s=replace_after_s) as cluster:
        await cluster.nodes[0].database.tables.create(HERE, spec())
        for number in range(ITEMS):
            item = {"pk": {"S": str(number)}, "text": {"S": "x" * 100}}
            await cluster.ask("PutItem", {"TableName": "tab", "Item": item})
        one = Group(cluster, *cluster.nodes[0].view.partitions)
        while {*one.route.replicas} != {N1, N2, N3}:
            await one.move(N1, N2, N3)
            await one.until(lambda: one.route.move is None)
        await trio.sleep(2)
        yield one


async def _begin_slow_move(one: Group, *target: NodeId) -> None:
    one.cluster.faults.delay_frames(ms=100, node="n4")
    await one.move(*target)
    await one.until(lambda: one.partition in node(one.cluster, "n4").host.replicas)
    await trio.sleep(0.7)
    assert N4 in one.membership.learners


async def _lose_data(cluster: Cluster, name: str, last: PartitionId) -> None:
    await crash(cluster, name)
    cluster.own_nodes.slot(name).storage = MemoryStorage()
    Store.open(cluster.own_nodes.slot(name).storage).record_older_partitions(last)
    await restart(cluster, name)


@pytest.mark.slow
async def test_a_move_to_a_node_that_dies_is_cancelled(autojump_clock: MockClock) -> None:
    async with group() as one:
        await _begin_slow_move(one, N1, N2, N4)
        await crash(one.cluster, "n4")
        await one.until_on(N1, N2, N3)
        await restart(one.cluster, "n4")
        await one.until(lambda: not node(one.cluster, "n4").store.find_record(one.partition))


@pytest.mark.slow
@pytest.mark.parametrize(("full", "other"), [(N4, N5), (N5, N4)])
async def test_a_replica_that_does_not_fit_on_a_node_is_placed_on_another(
    autojump_clock: MockClock, monkeypatch: pytest.MonkeyPatch, full: NodeId, other: NodeId
) -> None:
    async with group() as one:
        monkeypatch.setattr(one.cluster.own_nodes.slot(full).storage, "almost_full", lambda: True)
        await one.cluster.nodes[0].catalog.change_topology(lambda topology: with_leaving_node(topology, N3))
        await one.until_on(N1, N2, other)
        await one.until(lambda: N3 not in one.cluster.nodes[0].view.topology.node_ids)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("dead", "target"), [(N3, (N1, N2, N4)), (N1, (N2, N3, N4)), (N1, (N1, N2, N4))], ids=str
)
async def test_a_move_continues_when_its_source_or_leader_dies(
    autojump_clock: MockClock, dead: NodeId, target: tuple[NodeId, ...]
) -> None:
    async with group() as one:
        await _begin_slow_move(one, *target)
        await crash(one.cluster, dead)
        await one.until_on(*target)


@pytest.mark.slow
async def test_a_slow_move_that_makes_progress_is_not_cancelled(autojump_clock: MockClock) -> None:
    async with group() as one:
        one.cluster.faults.delay_frames(ms=450, node="n4")
        await one.move(N1, N2, N4)
        await one.until_on(N1, N2, N4)


@pytest.mark.slow
@pytest.mark.parametrize("target_dies", [False, True])
async def test_a_move_ends_although_another_replica_has_lost_its_vote_for_good(
    autojump_clock: MockClock, target_dies: bool
) -> None:
    async with group(replace_after_s=15) as one:
        await _begin_slow_move(one, N1, N2, N4)
        await _lose_data(one.cluster, "n2", one.partition)
        await until(one.cluster, lambda: N2 in one.membership.learners)
        await crash(one.cluster, "n2")
        if target_dies:
            await crash(one.cluster, "n4")
        await one.until_on(N1, N3, N5 if target_dies else N4, voters_min=2)


@pytest.mark.slow
async def test_partitions_that_have_no_leader_do_not_delay_the_repair_of_others(
    autojump_clock: MockClock,
) -> None:
    """All nodes but one answer. Some partitions have lost a second replica, which the catalog cannot know."""
    async with running(nodes=5, partitions=30, replace_after_s=3) as cluster:
        view = cluster.nodes[0].view
        await cluster.nodes[0].database.tables.create(HERE, spec())
        await cluster.ask("Scan", {"TableName": "tab"})
        routes = list(view.partitions.values())
        repairable = [each.partition for each in routes if N5 in each.replicas and N4 not in each.replicas]
        assert sum({N4, N5} <= {*each.replicas} for each in routes) > 0
        await crash(cluster, "n5")
        await _lose_data(cluster, "n4", max(view.partitions))
        await until(cluster, lambda: not any(N5 in view.partitions[each].replicas for each in repairable))


async def test_the_new_partition_of_an_unfinished_split_is_repaired(autojump_clock: MockClock) -> None:
    async with running(nodes=5, replace_after_s=2) as cluster:
        first = cluster.nodes[0]
        await first.database.tables.create(HERE, spec())
        await first.database.tables.get(HERE)
        new = await first.catalog.begin_split(first.view.tables[HERE].table_id, b"\x80")
        dead = max(first.view.partitions[new].replicas)
        await crash(cluster, dead)
        await until(
            cluster, lambda: not any(dead in each.replicas for each in first.view.partitions.values())
        )
        await until(cluster, lambda: len(first.view.tables[HERE].partitions) == 2)
        assert all(len(each.target_replicas) == 3 for each in first.view.partitions.values())


def _begun(topology: Topology, routes: list[PartitionRecord], dead: list[NodeId]) -> list[PartitionId]:
    """Return the partitions whose moves the rebalancer begins."""
    table = TableRecord(HERE.account, HERE.region, "id", spec(), TableStatus.ACTIVE, 0.0, tuple(routes))
    change = next_change(topology, [table], dead, dead)
    after = change.tables[0].partitions if change is not None and change.tables else routes
    return [new.partition for old, new in zip(routes, after, strict=True) if new.move and not old.move]


def _route(number: int, *replicas: NodeId, move: ReplicaMove | None = None) -> PartitionRecord:
    return PartitionRecord(PartitionId(number), b"", b"", 1, replicas, move=move)


def test_no_move_begins_for_a_partition_without_a_quorum() -> None:
    routes = [*(_route(number, N1, N5, N6) for number in range(2, 12)), _route(12, N1, N2, N6)]
    assert _begun(Topology.of_new_cluster(map(NodeRecord, NODES)), routes, [N5, N6]) == [12]


def test_a_repair_does_not_wait_for_other_moves() -> None:
    topology = with_state(Topology.of_new_cluster(map(NodeRecord, NODES[:5])), N3, NodeState.LEAVING)
    routes = [_route(2 + number, N1, N2, N4, N3, move=ReplicaMove(N4, N3)) for number in range(MOVES_MAX)]
    routes += [_route(20, N1, N2, N3), _route(21, N1, N2, N5)]
    assert _begun(topology, routes, [N5]) == [21]


@pytest.mark.slow
async def test_a_node_that_learns_of_its_replica_only_when_it_moves_away_still_votes(autojump_clock):
    """It was down when the partition began. Without its vote, the loss of one other node would end the group."""
    async with running(nodes=4) as cluster:
        first = cluster.nodes[0]
        for name in (N3, N4):
            await crash(cluster, name)
        await trio.sleep(2)
        await first.database.tables.create(HERE, spec())
        await cluster.ask("PutItem", {"TableName": HERE.name, "Item": {"pk": {"S": "k"}}})
        group = Group(cluster, first.view.tables[HERE].partitions[0].partition)
        assert {*group.route.replicas} == {N1, N2, N3}
        await group.move(N1, N2, N4)
        await crash(cluster, N2)
        await restart(cluster, N3)
        await trio.sleep(3)
        key = {"TableName": HERE.name, "Key": {"pk": {"S": "k"}}, "ConsistentRead": True}
        assert "Item" in await cluster.ask("GetItem", key)


@pytest.mark.slow
async def test_a_replica_that_was_deleted_by_an_old_catalog_returns_as_a_new_member(
    autojump_clock, monkeypatch
):
    """Its node hears late that it was removed, and never that it was added again. Meanwhile the old replica has voted."""
    async with group() as one:
        late, news = node(one.cluster, "n3"), []
        with monkeypatch.context() as patch:
            patch.setattr(late.view, "apply", lambda change: news.append(change) or True)
            patch.setattr(late.catalog, "refresh", trio.lowlevel.checkpoint)
            for target in ((N1, N2, N4), (N1, N2, N3)):
                await one.move(*target)
                await one.until(lambda: one.route.move is None)
            removal = next(at for at, each in enumerate(news) if each.tables[0].partitions[0].move is None)
            for change in news[: removal + 1]:
                CatalogView.apply(late.view, change)
            await one.until(lambda: late.store.find_record(one.partition) is None)
        one.cluster.faults.delay_frames(ms=20, node="n3", seconds=1)
        await late.catalog.refresh()
        await one.until(lambda: late.store.find_record(one.partition) is not None)
        assert late.store.record(one.partition).rejoining
        await one.until(lambda: not late.store.record(one.partition).rejoining, voters_min=2)
        await one.until_on(N1, N2, N3, voters_min=2)
