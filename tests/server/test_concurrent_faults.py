"""Two control requests for one node at once leave at most one run of it, which the cluster knows."""

import itertools
from contextlib import suppress

import pytest
import trio

from cluster.clusters import running
from server.test_processes import KEY, TABLE
from trinamo.faults import InvalidFault

PAIRS = list(itertools.product(["crash", "restart", "pause", "remove"], repeat=2))


async def check_pair(pair, is_down, head_start):
    async with running(nodes=4 if "remove" in pair else 3) as cluster:
        await cluster.ask("CreateTable", TABLE)
        slot = cluster.require_nodes().slot("n2")
        runs, done = {slot.node}, []

        async def act(verb, turns):
            for _ in range(turns):
                await trio.lowlevel.checkpoint()
            runs.add(slot.node)
            with suppress(InvalidFault):
                if verb == "pause":
                    cluster.faults.pause("n2", seconds=2)
                elif verb == "remove":
                    await cluster.remove_node("n2")
                else:
                    await getattr(cluster.faults, verb)("n2")
                done.append(verb)
            runs.add(slot.node)

        if is_down:
            await cluster.faults.crash("n2")
        with trio.fail_after(120):
            async with trio.open_nursery() as nursery:
                nursery.start_soon(act, pair[0], 0)
                nursery.start_soon(act, pair[1], head_start)
        await trio.sleep(3)
        expected = 0 if "remove" in pair else (not is_down) + done.count("restart") - done.count("crash")
        assert slot.alive == expected
        assert [each for each in runs if each and not each.ended.is_set()] == [slot.node] * expected
        await cluster.ask("PutItem", {"TableName": "tab", "Item": KEY})


@pytest.mark.slow
@pytest.mark.parametrize("first", ["restart", "crash"])
async def test_a_restart_during_a_start_or_a_crash_leaves_one_run(first, autojump_clock):
    await check_pair((first, "restart"), first == "restart", 1)


@pytest.mark.slow
@pytest.mark.soak
@pytest.mark.parametrize("head_start", [1, 5])
@pytest.mark.parametrize("is_down", [False, True])
@pytest.mark.parametrize("pair", PAIRS, ids="-".join)
async def test_each_pair_acts_as_if_in_turn(pair, is_down, head_start, autojump_clock):
    await check_pair(pair, is_down, head_start)
