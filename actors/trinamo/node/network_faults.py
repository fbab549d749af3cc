"""Injected faults of the network between nodes, and the clock of a node. The clock stops while the node is paused.

A paused node behaves like a process that was stopped: no timer fires, no link sends or receives, and its gateway does
not answer. When the fault ends, the node continues where it stopped.
"""

import math
from collections.abc import Callable, Iterable
from typing import Final

import trio

from trinamo.base import NodeId
from trinamo.faults import Fault, Faults, Kind
from trinamo.world import Clock, NetworkFaults, move_on_at

SHORT_PAUSE_MAX_S: Final = 1.0  # by then the other nodes have elected new leaders


class InjectedNetworkFaults:
    """Applies the faults of kind NETWORK to frames and nodes: the `network_faults` of every node's World."""

    def __init__(self, faults: Faults) -> None:
        self.active = False
        self._faults = faults
        self._paused: frozenset[str] = frozenset()
        self._changed = trio.Event()

    def __repr__(self) -> str:
        return f"<InjectedNetworkFaults {'active' if self.active else 'inactive'}>"

    def update(self) -> None:
        """Read the active faults again. Nodes that are no longer paused continue."""
        faults = self._faults.of_kind(Kind.NETWORK)
        self.active = bool(faults)
        self._paused = frozenset(fault.fields["node"] for fault in faults if fault.name == "pause")
        changed, self._changed = self._changed, trio.Event()
        changed.set()

    def delay_s(self, sender: NodeId, receiver: NodeId) -> float | None:
        delay_s = 0.0
        for fault in self._faults.of_kind(Kind.NETWORK):
            match fault.name:
                case "partition" | "isolate" if _separates(fault, sender, receiver):
                    fault.fires()
                    return None
                case "drop" if _selects(fault, sender, receiver) and fault.fires():
                    return None
                case "delay" if _selects(fault, sender, receiver) and fault.fires():
                    delay_s += fault.fields["ms"] / 1000
        return delay_s

    def reaches(self, sender: NodeId, receiver: NodeId) -> bool:
        faults = self._faults.of_kind(Kind.NETWORK)
        return not any(
            fault.name in ("partition", "isolate") and _separates(fault, sender, receiver) for fault in faults
        )

    def disturbs(self, one: NodeId, other: NodeId) -> bool:
        """Whether any fault affects the frames between two nodes."""
        if not self.reaches(one, other):
            return True
        return any(
            _selects(fault, one, other) or _selects(fault, other, one)
            for fault in self._faults.of_kind(Kind.NETWORK)
            if fault.name not in ("partition", "isolate")
        )

    async def wait_awake(self, node: NodeId) -> None:
        while node in self._paused:
            await self._changed.wait()


def _separates(fault: Fault, sender: NodeId, receiver: NodeId) -> bool:
    """Whether a partition separates two nodes. A node that is in no group reaches all others."""
    if fault.name == "isolate":
        return fault.fields["node"] in (sender, receiver)
    groups: Iterable[list[str]] = fault.fields["groups"]
    return any(sender in group for group in groups) and any(
        receiver in group and sender not in group for group in groups
    )


def _selects(fault: Fault, sender: NodeId, receiver: NodeId) -> bool:
    fields = fault.fields
    return (
        fields.get("from", sender) == sender
        and fields.get("to", receiver) == receiver
        and fields.get("node", sender) in (sender, receiver)
    )


class NodeClock:
    """The clock of a node: that of its World, plus the users' offset. It stops while the node is paused."""

    __slots__ = ("_inner", "_network_faults", "_node", "_offset_s", "_paused_at", "cancel_scope", "monotonic")

    def __init__(
        self, inner: Clock, network_faults: NetworkFaults, node: NodeId, offset_s: Callable[[], float]
    ) -> None:
        self._inner = inner
        self._network_faults = network_faults
        self._node = node
        self._offset_s = offset_s
        self._paused_at = math.inf  # when the present pause first held up a task
        self.monotonic = inner.monotonic
        self.cancel_scope = inner.cancel_scope

    def wall(self) -> float:
        return self._inner.wall() + self._offset_s()

    async def sleep_until(self, deadline: float) -> None:
        await self._inner.sleep_until(deadline)
        if self._network_faults.active:
            await self._wait_awake()
        self._paused_at = math.inf

    @property
    def in_long_pause(self) -> bool:
        """Whether the node has been paused for so long that requests should go to another one."""
        return self._network_faults.active and self.monotonic() >= self._paused_at + SHORT_PAUSE_MAX_S

    async def wait_out_short_pause(self) -> None:
        """Return when the node is not paused, or is in a long pause."""
        if self._network_faults.active and not self.in_long_pause:
            self._paused_at = min(self._paused_at, self.monotonic())
            await move_on_at(self._inner, self._paused_at + SHORT_PAUSE_MAX_S, self._wait_awake)

    async def _wait_awake(self) -> None:
        self._paused_at = min(self._paused_at, self.monotonic())
        await self._network_faults.wait_awake(self._node)
        self._paused_at = math.inf
