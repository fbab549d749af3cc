"""A trigger that loses records, or cannot go on, says so."""

import sys

import pytest
import trio
from structlog.testing import capture_logs

from testing.test_triggers import Recorder, ids, put
from testing.test_triggers_as_lambda import with_orders

pytestmark = pytest.mark.slow


def warnings(logs):
    return [each["event"] for each in logs if each["log_level"] == "warning"]


async def test_a_shard_that_expired_while_the_trigger_was_away_is_a_gap(autojump_clock):
    async with with_orders() as cluster:
        first = await cluster.trigger("orders", Recorder(), name="audit")
        await put(cluster, "read")
        await first.caught_up()
        cluster.remove_trigger(first)
        await put(cluster, "missed")
        await cluster.split("orders")
        for _ in range(3):
            await cluster.clock.advance("1d")
        await put(cluster, "late")
        recorder = Recorder()
        again = await cluster.trigger("orders", recorder, name="audit")
        await again.caught_up()
        assert recorder.taken == ["late"]
        assert again.show()["gaps"] == 1


async def test_a_shard_that_expired_during_a_call_is_a_gap(autojump_clock):
    called, may_return, taken = trio.Event(), trio.Event(), []

    async def slow(event):
        called.set()
        await may_return.wait()
        taken.extend(ids(event["Records"]))

    async with with_orders() as cluster:
        trigger = await cluster.trigger("orders", slow)
        await put(cluster, "read")
        await called.wait()
        await put(cluster, "missed")
        await cluster.split("orders")
        for _ in range(3):
            await cluster.clock.advance("1d")
        may_return.set()
        await trigger.caught_up()
        assert (taken, trigger.show()["gaps"]) == (["read"], 1)


@pytest.mark.parametrize("operation", ["GetRecords", "GetShardIterator", "DescribeStream", "ListStreams"])
async def test_a_stream_that_cannot_be_read_is_one_warning(operation, autojump_clock):
    async with with_orders() as cluster, trio.open_nursery() as nursery:
        cluster.faults.throttle(operation=operation)
        with capture_logs() as logs:
            nursery.start_soon(cluster.trigger, "orders", Recorder())
            await trio.sleep(7)
        cluster.faults.clear()
    assert warnings(logs) == ["trigger cannot read the stream"]


@pytest.mark.parametrize("fail", [sys.exit, pytest.fail])
async def test_a_function_that_exits_has_failed(fail):
    async with with_orders() as cluster:
        trigger = await cluster.trigger("orders", lambda event: fail("no price"), retries=0)
        await put(cluster, "a")
        with pytest.raises(Exception, match=": no price"):
            await trigger.caught_up()
        assert trigger.discarded[0].error.endswith(": no price")
