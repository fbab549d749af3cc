"""If a snapshot or an advance of the clock stops waiting for triggers, its warning names them and the true risk."""

import pytest
import trio
from structlog.testing import capture_logs

from server.runs import running
from server.test_work_in_progress import copying

pytestmark = pytest.mark.slow


async def warning_beside_a_writer(action):
    async with running(nodes=1) as (user, _), trio.open_nursery() as nursery:

        async def write():
            for number in range(1000):
                await user.write(a=str(number))
                await trio.sleep(0.1)

        busy = await copying(user)
        await copying(user, "quiet")
        nursery.start_soon(write)
        await trio.sleep(1)
        with capture_logs() as logs:
            await action(user.cluster)
        nursery.cancel_scope.cancel()
    [warning] = [each for each in logs if "stopped waiting" in each["event"]]
    assert (warning["triggers"], warning["tables"]) == (busy.name, "tab")
    return warning["event"]


async def test_a_snapshot_misses_no_record(autojump_clock):
    event = await warning_beside_a_writer(lambda cluster: cluster.snapshots.take())
    assert "may still be written" in event
    assert "may miss" not in event


async def test_an_advance_may_discard_records(autojump_clock):
    event = await warning_beside_a_writer(lambda cluster: cluster.triggers.prepare_advance(None))
    assert "may miss stream records" in event
