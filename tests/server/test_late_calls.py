"""Calls between processes that are stopped or cut off. The links are simulated, so that they can hold frames."""

import pytest
import trio

from actor.simulated import RATES, simulated
from trinamo.base import OutcomeUnknown
from trinamo.server.rpc import CONTROL, PERFORM, Processes

pytestmark = pytest.mark.slow


async def start(network, function):
    """Return the process of n3, and a list of the nodes that have performed the function."""
    performed = []
    for node in RATES:

        async def perform(_, node=node):
            performed.append(node)

        process = Processes(network.world(node), {function: perform})
        process.set_nodes(list(RATES))
        network.nursery.start_soon(process.run)
    await trio.sleep(1.5)
    return process, performed


@pytest.mark.parametrize(
    ("function", "late"),
    [
        (CONTROL, []),
        (PERFORM, []),
        ("crash", []),
        ("adopt faults", ["n1"]),
        ("hold calls", []),  # it could run after its release, and stop all triggers
        ("release calls", ["n1"]),
    ],
)
@simulated
async def test_a_process_that_continues_performs_only_the_calls_that_let_it_catch_up(network, function, late):
    process, performed = await start(network, function)
    with network.hub.processors["n1"].stalled(), pytest.raises(OutcomeUnknown):
        await process.call_first(["n1", "n2"], function)
    await trio.sleep(2)
    assert performed == late


@simulated
async def test_a_control_passes_over_a_silent_process(network):
    process, performed = await start(network, CONTROL)
    with network.hub.processors["n1"].stalled():
        await trio.sleep(2)
        await process.call_first(["n1", "n2"], CONTROL)
    await trio.sleep(0.01)  # less than a tick
    await process.call_first(["n1", "n2"], CONTROL)
    assert performed == ["n2", "n1"]


@simulated
async def test_a_call_is_relayed_to_a_process_that_only_sends(network):
    process, performed = await start(network, CONTROL)
    network.hub.cut("n3", "n1")
    await trio.sleep(2)
    with trio.fail_after(1):
        await process.call_first(["n1", "n2"], CONTROL)
    assert performed == ["n1"]
