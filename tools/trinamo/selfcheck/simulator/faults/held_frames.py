"""Faults that hold frames for seconds and then deliver them, as TCP does after packet loss.

Each takes three nodes, and returns when its last frame has arrived.
"""

import random
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Final

import trio

from trinamo.actor.failure_detector import SILENCE_MAX_S
from trinamo.base import NodeId
from trinamo.sim.world.network import Hub, NetworkFaults

HELD_MAX_S: Final = 4.0
SENDING_S: Final = 0.4  # the frames of this time are held, and later ones wait behind them
STRAGGLERS: Final = NetworkFaults(reordering_rate=1.0, slow_rate=0.05, slow_max=8.0)
"""Single frames outlast the time limit of a request, while no node falls silent."""

HoldFrames = Callable[[Hub, Sequence[NodeId], random.Random], Awaitable[None]]


async def _delay_next_frames(hub: Hub, one: NodeId, other: NodeId, seconds: float) -> None:
    hub.slow_down(one, other, seconds)
    await trio.sleep(SENDING_S)
    hub.slow_down(one, other, 0.0)


async def _hold_link(hub: Hub, nodes: Sequence[NodeId], rng: random.Random) -> None:
    seconds = rng.uniform(SILENCE_MAX_S, HELD_MAX_S)
    await _delay_next_frames(hub, nodes[0], nodes[1], seconds)
    await trio.sleep(seconds)


async def _break_link(hub: Hub, nodes: Sequence[NodeId], rng: random.Random) -> None:
    """The sender sees its connection end, and its last frames arrive afterward."""
    seconds = rng.uniform(SENDING_S, 1.2 * SILENCE_MAX_S)
    await _delay_next_frames(hub, nodes[0], nodes[1], seconds)
    await hub.break_channels(nodes[0], nodes[1])
    await trio.sleep(seconds)


async def _hold_relay(hub: Hub, nodes: Sequence[NodeId], rng: random.Random) -> None:
    """Two nodes need a relay, and then a link of the third node is held."""
    hub.partition([nodes[0]], [nodes[2]])
    await trio.sleep(2 * SILENCE_MAX_S)
    await _hold_link(hub, nodes, rng)
    hub.heal()


async def _hold_single_frames(hub: Hub, _nodes: Sequence[NodeId], rng: random.Random) -> None:
    before, hub.network_faults = hub.network_faults, STRAGGLERS
    await trio.sleep(rng.uniform(0, HELD_MAX_S))
    hub.network_faults = before
    await trio.sleep(STRAGGLERS.slow_max)


HELD_FRAMES: Final[Mapping[str, HoldFrames]] = {
    "held link": _hold_link,
    "broken link": _break_link,
    "held relay": _hold_relay,
    "held frames": _hold_single_frames,
}
