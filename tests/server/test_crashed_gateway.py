"""A request that waits in a node does not wait much longer when that node crashes."""

import pytest
import trio
from trio.testing import MockClock

from cluster.clusters import HERE, crash, node, running, spec
from trinamo.model.requests.errors import ApiError

pytestmark = pytest.mark.slow

ANSWER_MAX_S = 0.5  # the usual wait for a leader is ten times as long


@pytest.mark.parametrize("asked_after_s", [0.6, 2.0], ids=["waits for a quorum", "waits for a leader"])
async def test_a_read_ends_at_once_when_its_node_crashes(
    asked_after_s: float, autojump_clock: MockClock
) -> None:
    async with running() as cluster:
        await node(cluster, "n1").database.tables.create(HERE, spec())
        for name in ("n2", "n3"):
            await crash(cluster, name)
        await trio.sleep(asked_after_s)

        async def read() -> None:
            with pytest.raises(ApiError):
                await cluster.ask("GetItem", {"TableName": HERE.name, "Key": {"pk": {"S": "a"}}})

        with trio.fail_after(ANSWER_MAX_S):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(read)
                await trio.sleep(0.01)
                assert nursery.child_tasks, "the read waits"
                await crash(cluster, "n1")
