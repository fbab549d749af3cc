"""A replica whose committed entries the leader lacks takes the leader's log, and says so."""

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import crash, leads, node, replica, restart, until
from partition.test_first_election import truncate_log
from partition.test_host import table


async def lose_writes(one, count):
    """Let n1 and n3 continue without writes that only the crashed n2 still has."""
    cluster = one.cluster
    await one.put("early")
    await one.until_equal()
    common = replica(cluster, "n3", one.partition).core.last_index
    await crash(cluster, "n3")
    await one.put(*(f"lost-{number}" for number in range(count)))
    await trio.sleep(1)  # until n2 has applied them
    await crash(cluster, "n1")
    await crash(cluster, "n2")
    truncate_log(one, "n1", common)
    await restart(cluster, "n1")
    await restart(cluster, "n3")
    await until(cluster, lambda: leads(cluster, "n1", one.partition))


async def lead(one, name):
    for other in one.cluster.nodes:
        if leads(one.cluster, other.id, one.partition):
            other.host.replicas[one.partition].transfer(name)
    await until(one.cluster, lambda: leads(one.cluster, name, one.partition))


@pytest.mark.slow
@pytest.mark.parametrize("elections", [0, 2])
@pytest.mark.parametrize(("lost", "later"), [(1, 0), (2, 9), (9, 2)])
async def test_the_complete_node_returns_late_and_takes_the_new_log(autojump_clock, lost, later, elections):
    async with table() as one:
        await lose_writes(one, lost)
        keys = {f"later-{number}" for number in range(later)}
        await one.put(*sorted(keys))
        for name in ("n3", "n1")[:elections]:
            await lead(one, name)
        with capture_logs() as logs, trio.fail_after(30):
            await restart(one.cluster, "n2")
            await trio.sleep(2)
            await one.until_equal()
        await crash(one.cluster, "n1")
        with trio.fail_after(30):
            await until(
                one.cluster, lambda: any(leads(one.cluster, each, one.partition) for each in ("n2", "n3"))
            )
            await lead(one, "n2")
        assert await one.keys() == {"early", *keys}
        [error] = [each for each in logs if each["log_level"] == "error"]
        assert (error["node"], error["table"]) == ("n2", "tab")
        assert node(one.cluster, "n2").host.failure(one.partition) is None
