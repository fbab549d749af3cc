"""When all nodes start together, the most complete log wins. Other elections do not wait for that."""

import pytest
import trio

from cluster.clusters import crash, leads, node, replica, restart, running, until
from partition.test_host import table
from supervisor.splits import create, fill
from trinamo.lsm.layout import entry_key, hard_state_key
from trinamo.partition.host.host import ELECTION_TICKS, FIRST_ELECTION_TICKS, TICK_S
from trinamo.raft.member import Member
from trinamo.world import Family

pytestmark = pytest.mark.slow

NAMES = "n1", "n2", "n3"
ELECTION_MAX_S = (2 * ELECTION_TICKS + 1) * TICK_S


@pytest.fixture(autouse=True)
def n2_campaigns_last(monkeypatch):
    """Fix the random election timeouts."""
    draw = Member.restart_election_timer

    def restart_timer(member):
        draw(member)
        member.election_timeout = {"n1": 6, "n3": 8, "n2": 9}[member.config.node]

    monkeypatch.setattr(Member, "restart_election_timer", restart_timer)


def truncate_log(one, name, kept):
    """Leave a crashed node the entries up to `kept`, and none of the data that it had applied."""
    engine = one.cluster.own_nodes.slot(name).storage.open()
    data, log = engine.batch(Family.DATA), engine.batch(Family.LOG)
    data.delete_range(b"", b"\xff" * 9)
    log.delete_range(entry_key(one.partition, kept + 1), entry_key(one.partition, 1000))
    if not kept:
        log.delete(hard_state_key(one.partition))
    engine.write(data)
    engine.write(log)


async def elected_within(one, seconds):
    with trio.fail_after(seconds):
        await until(one.cluster, lambda: any(leads(one.cluster, name, one.partition) for name in NAMES))


@pytest.mark.parametrize("late_s", [0, 1])
@pytest.mark.parametrize("lost", ["end", "all"])
async def test_writes_survive_a_truncated_log_of_the_preferred_leader(autojump_clock, lost, late_s):
    async with table() as one:
        cluster = one.cluster
        common = replica(cluster, "n3", one.partition).core.last_index
        await crash(cluster, "n3")
        await one.put("a", "b", "c")
        await crash(cluster, "n1")
        await crash(cluster, "n2")
        truncate_log(one, "n1", common if lost == "end" else 0)
        await restart(cluster, "n1")
        await restart(cluster, "n3")
        await trio.sleep(late_s)
        await restart(cluster, "n2")
        await elected_within(one, ELECTION_MAX_S)
        assert await one.keys() == {"a", "b", "c"}
        await one.until_equal()
        await until(cluster, lambda: leads(cluster, "n1", one.partition))
        assert await one.keys() == {"a", "b", "c"}


async def test_a_leader_that_lost_its_whole_log_does_not_win_its_term_again(autojump_clock):
    async with table() as one:
        await one.put("a")
        await one.until_equal()
        for name in NAMES:
            await crash(one.cluster, name)
        truncate_log(one, "n1", 0)
        for name in NAMES:
            await restart(one.cluster, name)
        await until(one.cluster, lambda: one.partition in node(one.cluster, "n1").host.replicas)
        new = replica(one.cluster, "n1", one.partition)
        new.core.begin_first_election(0)  # as if the replica's record were lost too
        new.campaign()
        assert await one.keys() == {"a"}


@pytest.mark.parametrize(("started", "waited_ticks"), [(NAMES, 0), (("n1", "n3"), FIRST_ELECTION_TICKS)])
async def test_a_start_waits_only_for_a_missing_node_and_not_for_long(autojump_clock, started, waited_ticks):
    async with table() as one:
        for name in NAMES:
            await crash(one.cluster, name)
        for name in started:
            await restart(one.cluster, name)
        await elected_within(one, waited_ticks * TICK_S + ELECTION_MAX_S)


async def test_a_node_that_restores_the_quorum_does_not_wait_for_the_third(autojump_clock):
    async with table() as one:
        one.cluster.faults.add("isolate", node="n3")
        await one.put("a")  # so n3 cannot win
        await crash(one.cluster, "n1")
        await crash(one.cluster, "n2")
        one.cluster.faults.clear()
        await trio.sleep(1)  # until n3 no longer supports n1
        await restart(one.cluster, "n1")
        await elected_within(one, ELECTION_MAX_S)


async def test_a_new_table_does_not_wait_for_its_crashed_preferred_leader(autojump_clock):
    async with running() as cluster:
        await crash(cluster, "n1")
        with trio.fail_after(2 * ELECTION_MAX_S):
            await create(cluster)
            await fill(cluster, ["a"])


async def test_writes_survive_if_the_truncated_log_and_the_lagging_node_both_lack_the_partition(
    autojump_clock,
):
    async with table() as one:
        await one.put("a")
        await one.until_equal()
        await crash(one.cluster, "n2")
        for name in "n1", "n3":
            await node(one.cluster, name).host.dismiss(one.partition)
            await crash(one.cluster, name)
        for name in NAMES:
            await restart(one.cluster, name)
        await until(one.cluster, lambda: one.partition in node(one.cluster, "n2").host.replicas)
        replica(one.cluster, "n2", one.partition).core._member.election_timeout = 20
        assert await one.keys() == {"a"}
