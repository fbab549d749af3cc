"""A trigger whose backlog reaches `--stream-bytes`: its table is throttled, unless its function is blocked."""

from contextlib import asynccontextmanager

import pytest
import trio

from testing.test_triggers import Recorder, put, table
from trinamo.model.requests.errors import ApiError
from trinamo.server.config import Config
from trinamo.testing.in_process import ClusterStarter

pytestmark = pytest.mark.slow

KEYS = [f"{number:03}" for number in range(240)]


@asynccontextmanager
async def with_small_stream(function, nodes):
    """The stream holds about 30 records."""
    async with ClusterStarter(lambda: Config(nodes=nodes, stream_bytes=nodes * 1_500_000), None) as cluster:
        await cluster.request("CreateTable", table())
        yield cluster, await cluster.trigger("orders", function, batch_size=2)


async def load(cluster, keys):
    """Write twenty items a second, and return the errors."""
    errors = []
    for key in keys:
        while True:
            await trio.sleep(0.05)
            try:
                await put(cluster, key, text={"S": "x" * 50_000})
                break
            except ApiError as error:
                errors.append(error.code)
    return errors


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_slow_function_misses_no_record(autojump_clock, crashes):
    recorder = Recorder()

    async def slow(event):
        await trio.sleep(0.5)
        await recorder(event)

    async with with_small_stream(slow, nodes=3 if crashes else 1) as (cluster, trigger):
        errors = await load(cluster, KEYS[:120])
        for node in ("n1", "n2", "n3") if crashes else ():
            await cluster.faults.crash(node)
            await trio.sleep(5)
            await cluster.faults.restart(node)
        errors += await load(cluster, KEYS[120:])
        await trigger.caught_up()
        assert (sorted(recorder.taken), trigger.show()["gaps"]) == (KEYS, 0)
        assert "ThrottlingException" in errors
        await trio.sleep(1)
        assert await load(cluster, ["later"]) == []


async def test_a_fast_function_throttles_nothing(autojump_clock):
    async with with_small_stream(recorder := Recorder(), nodes=1) as (cluster, trigger):
        assert await load(cluster, KEYS) == []
        await trigger.caught_up()
        assert recorder.taken == KEYS


async def test_a_failing_function_throttles_nothing(autojump_clock):
    async with with_small_stream(Recorder(bool), nodes=1) as (cluster, _):
        assert await load(cluster, KEYS) == []


async def test_a_function_that_hangs_does_not_stop_its_table_for_good(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.server.triggers.backlogs.TIMEOUT_S", 20)

    async def hanging(event):
        await trio.sleep_forever()

    async with with_small_stream(hanging, nodes=1) as (cluster, _):
        with trio.fail_after(60):
            assert "ThrottlingException" in await load(cluster, KEYS)


async def test_the_child_of_a_split_is_held_as_long_as_its_parent_is_worked_on(autojump_clock, monkeypatch):
    monkeypatch.setattr("trinamo.server.triggers.backlogs.TIMEOUT_S", 3)
    recorder = Recorder()

    async def slow(event):
        await trio.sleep(1)
        await recorder(event)

    async with with_small_stream(slow, nodes=1) as (cluster, trigger):
        await load(cluster, KEYS[:28])
        await cluster._control_request("POST", "split", {"table": "orders"})
        await load(cluster, KEYS[28:])
        await trigger.caught_up()
        assert (sorted(recorder.taken), trigger.show()["gaps"]) == (KEYS, 0)
