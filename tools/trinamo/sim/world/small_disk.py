"""One disk for the stores of all machines, as under `trinamo dev --data`. It has no limit until a fault makes it small."""

from typing import Final

import trio

from trinamo.sim.world.machine import SimulatedDisk
from trinamo.world.shared_disk import SharedDisk

UNLIMITED: Final = 1 << 60
KEPT: Final = 1 << 20  # far more than deletes, snapshots and the catalog write during a fault
CHECK_S: Final = 0.1


class SmallDisk:
    """Rows of `data` take its space only when they are flushed."""

    def __init__(self) -> None:
        self._size = UNLIMITED
        self._stores: list[SimulatedDisk] = []
        self._shared = SharedDisk(lambda: (self._size - self._used(), KEPT))

    def add(self, store: SimulatedDisk) -> None:
        if store not in self._stores:
            self._stores.append(store)
            store.disk = self._shared
            self._shared.stores[store] = lambda: store.open().data_size()

    async def shrink(self, spare: int, seconds: float) -> int:
        """Leave `spare` bytes for new data, and let no flush end for a while.

        Returns by how many bytes the accepted data has exceeded the disk, 0 if it fits.
        """
        end, excess = trio.current_time() + seconds, 0
        for store in self._stores:
            store.flushes_resume_at = end
        self._size = max(self._used(), self._needed()) + KEPT + spare
        self._shared.count_room()  # a real disk does not lose all its space between two rounds of maintenance
        try:
            while trio.current_time() < end:
                await trio.sleep(CHECK_S)
                excess = max(excess, self._needed() - self._size)
        finally:
            self._size = UNLIMITED
        return excess

    def _used(self) -> int:
        return sum(store.open().files_size() for store in self._stores)

    def _needed(self) -> int:
        return sum(store.open().size for store in self._stores)
