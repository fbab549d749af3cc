"""Keeps a node's copy of the catalog current.

The node that commits a change sends it to all others. A node that misses one notices it with the next, or within `REFRESH_S`.

The system partition, which has the catalog, may have moved to nodes that this one does not know. So if the catalog cannot be
read, this node asks all others for the latest topology.
"""

from typing import Final

import trio

from trinamo.actor import Actor, Envelope
from trinamo.base import OperatingError
from trinamo.base.log import Logger
from trinamo.cluster.announcements import AnnounceVersion, VersionNoted
from trinamo.cluster.catalog import CATALOG_FOLLOWER, Catalog
from trinamo.cluster.records import CatalogChanged, TopologyRequest
from trinamo.world import Clock, move_on_at

REFRESH_S: Final = 0.5

_log = Logger("trinamo.cluster")


class CatalogFollower(Actor):
    """Applies changes of the catalog to the node's view."""

    def __init__(self, clock: Clock, catalog: Catalog) -> None:
        super().__init__(CATALOG_FOLLOWER)
        self._clock = clock
        self._catalog = catalog
        self._missed = trio.Event()

    def __repr__(self) -> str:
        return f"<CatalogFollower {self._catalog.view!r}>"

    def receive(self, batch: list[Envelope]) -> None:
        for envelope in batch:
            message = envelope.message
            if isinstance(message, CatalogChanged) and not self._catalog.view.apply(message):
                if message.counters.topology is not None:
                    self._catalog.view.learn_topology(message.counters.topology)
                self._missed.set()
            elif isinstance(message, AnnounceVersion) and envelope.reply is not None:
                self._catalog.view.note_version(message.version)
                envelope.reply.resolve(VersionNoted())
            elif isinstance(message, TopologyRequest) and envelope.reply is not None:
                envelope.reply.resolve(self._catalog.view.topology)

    async def run(self) -> None:
        async with trio.open_nursery() as nursery:
            nursery.start_soon(super().run)
            nursery.start_soon(self._refresh)

    async def _refresh(self) -> None:
        while True:
            self._missed = trio.Event()
            try:
                await self._catalog.confirm()
            except OperatingError as error:
                _log.info("catalog not read", catalog=repr(self._catalog), reason=str(error))
                await self._catalog.find_topology(self._clock.monotonic() + REFRESH_S)
            await move_on_at(self._clock, self._clock.monotonic() + REFRESH_S, self._missed.wait)
