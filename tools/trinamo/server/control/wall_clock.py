"""The wall clock of a cluster, which users can advance (docs/design/time.md, rule 3)."""

import re
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

import trio

from trinamo.base import PartitionId, Tree
from trinamo.base.commands import ServerCommands
from trinamo.base.log import Logger
from trinamo.base.text import duration_text
from trinamo.cluster.catalog import Catalog, CatalogChange
from trinamo.cluster.records import Counters
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.model.streams.streams import RETENTION_S
from trinamo.node.node import Node
from trinamo.server.control.live_cluster import LiveCluster, best_informed_node, everywhere, live_node
from trinamo.server.control.majority import Step, on_majority
from trinamo.world import move_on_at

EXPIRY_MAX_S: Final = 10.0  # the maximum time for deleting expired items after an advance
EXPIRY_INTERVAL_S: Final = 0.01
ADVANCE_MAX_S: Final = 100 * 365 * 86_400.0

_UNITS: Final = {"ms": 0.001, "s": 1.0, "m": 60.0, "h": 3600.0, "d": 86_400.0}
_SECONDS: Final = re.compile(r"\d+(?:\.\d+)?")
_DURATION: Final = re.compile(r"(?:\d+(?:\.\d+)?(?:ms|s|m|h|d))+")

_log = Logger("trinamo.node")


class WallClock:
    """The wall clock that all nodes of a cluster share."""

    def __init__(self, cluster: LiveCluster, *, settled: bool) -> None:
        self._cluster = cluster
        self._settled = settled
        self._changing = trio.Lock()  # a repeated attempt recognizes its effect by the offset
        self.changes = 0
        """How often it was advanced or set back, counted once the effects are visible."""

    def now(self) -> float:
        """Return the time of the nodes in seconds since 1970. While no node is alive, return the time of the machine."""
        nodes = self._cluster.nodes
        if nodes and nodes[0].world.network_faults.active:  # the first node may have missed an advance
            return best_informed_node(self._cluster).world.clock.wall()
        return nodes[0].world.clock.wall() if nodes else self._cluster.clock.wall()

    @property
    def offset_s(self) -> float:
        """By how many seconds the nodes are ahead of the machine. Raises `BadControlRequest` if no node is alive."""
        return best_informed_node(self._cluster).view.clock_offset_s

    def last_set_back(self) -> Tree | None:
        """Return the time to which users have last set the clock back, and its offset now. None if they never have."""
        counters = best_informed_node(self._cluster).view.counters if self._cluster.nodes else None
        if counters is None or not counters.clock_steps:
            return None
        timestamp, lead = counters.clock_steps[-1]
        return {"to": (timestamp - lead) / 1e6, "offset_s": self.offset_s}

    async def advance(self, seconds: float) -> float:
        """Advance the clock of every node. Returns the new offset. In settled mode, also expires items and scales tables."""
        # Streams forget a change after a day, which may pass in several steps. One of those completes a day of the offset.
        if self._settled and self._cluster.nodes:
            completes_day = self.offset_s % RETENTION_S + seconds >= RETENTION_S
            await everywhere(self._cluster, "catch up triggers", seconds=None if completes_day else seconds)
        proposed: list[int] = []

        async def commit(node: Node) -> tuple[Catalog, int]:
            for record in [each for each in node.view.tables.values() if each.peers]:
                # Otherwise an item expires that another Region has given more time.
                await node.database.replicas.receive(record)
            return node.catalog, await node.catalog.advance_clock(seconds, proposed)

        catalog, offset_us = await self._change(commit, "advanced")
        await everywhere(self._cluster, "follow catalog", version=catalog.view.version)
        if self._settled:
            clock = self._cluster.clock
            if not await move_on_at(clock, clock.monotonic() + EXPIRY_MAX_S, self._delete_expired):
                _log.warning(
                    "stopped waiting for TTL deletions; they continue in the background", limit_s=EXPIRY_MAX_S
                )
            await everywhere(self._cluster, "remove outdated")
            if catalog.view.targets:
                await everywhere(self._cluster, "scale")
            if any(node.config.throttling for node in self._cluster.nodes):
                await everywhere(self._cluster, "adapt capacity")
        self.changes += 1
        return offset_us / 1e6

    async def set_back(self) -> None:
        """Set the clock of every node to the machine's time, and keep all tables. Raises `BadControlRequest`."""

        def decide(node: Node, counters: Counters, _: object) -> CatalogChange | None:
            if not counters.clock_offset_us:
                return None
            steps = node.world.timeline.steps_after(counters.clock_offset_us)
            return CatalogChange([], [], clock_offset_us=0, clock_steps=steps)

        async def commit(node: Node) -> int:
            await node.catalog.change(partial(decide, node))
            return node.view.version

        await everywhere(self._cluster, "follow catalog", version=await self._change(commit, "set back"))
        self.changes += 1

    async def _change[T](self, step: Step[T], done: str) -> T:
        async with self._changing:
            return await on_majority(
                self._cluster,
                step,
                failed=f"the clock was not {done}",
                unknown=f"the clock may or may not have been {done}",
            )

    def notes(self, url: str) -> list[str]:
        """Return what the user of a server that starts at `url` must know about its clock."""
        if not self._cluster.nodes or not self.offset_s:
            return []
        ahead = duration_text(self.offset_s)
        note = (
            f"the clock is {ahead} ahead of real time, so TTL deletes items {ahead} early. "
            f"To set it back and keep all tables, run: {ServerCommands(url).trinamo('clock', '--reset')}"
        )
        return [note]

    async def _delete_expired(self) -> None:
        """Delete all expired items, also those that a split moves to another partition meanwhile."""
        clock, done = self._cluster.clock, set[PartitionId]()
        while rest := [partition for partition in self._expiring_partitions() if partition not in done]:
            for partition in rest:
                if any(await everywhere(self._cluster, "delete expired", partition=partition)):
                    done.add(partition)
                else:
                    await clock.sleep_until(clock.monotonic() + EXPIRY_INTERVAL_S)

    def _expiring_partitions(self) -> Iterator[PartitionId]:
        """Iterate over the partitions of tables with a time to live, and those that splits are filling."""
        for record in live_node(self._cluster).view.tables.values():
            if record.expiry is not None and record.is_visible:
                yield from (route.partition for route in record.partitions)
                yield from (split.partition.partition for split in record.splits)


def clock_routes(clock: WallClock) -> list[Route]:
    async def show(_: ControlRequest) -> Tree:
        return {"offset_s": clock.offset_s}

    async def advance(request: ControlRequest) -> Tree:
        if list(request.parameters) != ["advance"]:
            raise BadControlRequest('the clock takes {"advance": "3d"}, or a number of seconds')
        return {"offset_s": await clock.advance(parse_duration(request.parameters["advance"]))}

    async def set_back(_: ControlRequest) -> Tree:
        await clock.set_back()
        return {"offset_s": 0.0}

    return [
        Route(
            "GET",
            "clock",
            show,
            Scope.OWN_ACCOUNT,
            "the clock",
            summary="Returns how far the clock is ahead.",
        ),
        Route("POST", "clock", advance, Scope.WHOLE_CLUSTER, "the clock", summary="Advances the clock."),
        Route(
            "DELETE",
            "clock",
            set_back,
            Scope.WHOLE_CLUSTER,
            "the clock",
            summary="Sets the clock back to real time, and keeps all tables.",
        ),
    ]


def parse_duration(value: Any) -> float:
    """Return a duration in seconds, given as `90`, `"90"`, `"90s"`, `"1h30m"` or `"3d"`. Raises `BadControlRequest`."""
    seconds: float | None = None
    is_number = isinstance(value, int | float) and not isinstance(value, bool)
    if is_number or (isinstance(value, str) and _SECONDS.fullmatch(value)):  # a command line has only strings
        seconds = float(value)
    elif isinstance(value, str) and _DURATION.fullmatch(value):
        parts = re.findall(r"([\d.]+)(ms|s|m|h|d)", value)
        seconds = sum(float(number) * _UNITS[unit] for number, unit in parts)
    if seconds is not None and not 0 <= seconds <= ADVANCE_MAX_S:
        raise BadControlRequest(f"{value!r} is not a valid duration: it must be from 0 seconds to 100 years")
    if seconds is None:
        raise BadControlRequest(f'{value!r} is not a valid duration: use 90, "90s", "1h30m" or "3d"')
    return seconds
