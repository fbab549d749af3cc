"""A dismissed replica stays stopped, even if its task was about to continue."""

import pytest
import trio
from structlog.testing import capture_logs

from cluster.clusters import node
from partition.test_host import table
from trinamo.partition.host.rejoining import RejoinClient
from trinamo.raft import EntriesLost


def lose_entries():
    raise EntriesLost("scripted")


@pytest.mark.parametrize(
    ("step", "moment"),
    [("begin", "before"), ("_begin_anew", "before"), ("_begin_anew", "after")],
)
async def test_a_replica_that_is_dismissed_during_its_rejoin_stays_away(
    autojump_clock, monkeypatch, step, moment
):
    async with table() as one:
        host, dismissed = node(one.cluster, "n3").host, trio.Event()
        original = getattr(RejoinClient, step)

        async def dismiss_if(now):
            if now == moment:
                with trio.CancelScope(shield=True):  # a task whose wait has ended misses a cancellation too
                    await host.dismiss(one.partition)
                dismissed.set()

        async def scripted(*arguments):
            await dismiss_if("before")
            await original(*arguments)
            await dismiss_if("after")

        monkeypatch.setattr(RejoinClient, step, scripted)
        with capture_logs() as logs, trio.fail_after(10):
            host.guard(host.replicas[one.partition], lose_entries)
            await dismissed.wait()
            await trio.sleep(0.01)
        assert [each["reason"] for each in logs if each["event"] == "replica failed"] == ["scripted"]
        assert not [each for each in logs if "exc_info" in each]
        assert host.store.find_record(one.partition) is None
        assert one.partition not in host.replicas


async def test_a_replica_that_is_dismissed_before_its_task_begins_stays_away(autojump_clock):
    async with table() as one:
        host = node(one.cluster, "n3").host
        assignment = host._assignments[one.partition]
        await host.dismiss(one.partition)
        with capture_logs() as logs:
            await host.assign(assignment)
            await host.dismiss(one.partition)
            await trio.sleep(0.01)
        assert not [each for each in logs if "exc_info" in each]


async def test_a_replica_that_fails_at_a_buffered_message_gets_no_further_ones(autojump_clock, monkeypatch):
    async with table() as one:
        host = node(one.cluster, "n3").host
        failing = host.replicas[one.partition]
        monkeypatch.setattr(failing, "step", lambda *_: 1 / 0)
        host._transport._early[one.partition] = [("n1", None)] * 2
        with capture_logs() as logs:
            host._transport.deliver_early(failing)
        assert [each["event"] for each in logs] == ["replica failed"]
