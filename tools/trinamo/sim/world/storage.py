"""The storage of a simulated node. It satisfies `trinamo.world.Storage`, as those of `trinamo.lsm.storage` do."""

from collections.abc import Callable

from trinamo.sim.world.crashable import CrashableEngine, Faults
from trinamo.world import Durability, Random
from trinamo.world.shared_disk import SharedDisk


class SimulatedStorage:
    """The crashable engine of one simulated node. `faults` also apply after restarts."""

    def __init__(self, random: Random, durability: Durability, faults: Faults | None = None) -> None:
        self.durability = durability
        self.faults = faults or Faults()
        self.disk: SharedDisk | None = None
        """Set if the machine is one of a whole cluster."""
        self.replacements = 0
        """How often the node has replaced a damaged engine."""
        self._random = random
        self._engine = CrashableEngine(random, self.faults)

    def open(self) -> CrashableEngine:
        return self._engine

    def reopen(self) -> CrashableEngine:
        self._engine = self._engine.reopen()
        return self._engine

    def replace(self) -> CrashableEngine:
        self._engine.close()
        errors = self._engine.errors
        self._engine = CrashableEngine(self._random, self.faults)
        self._engine.errors = errors
        self.replacements += 1
        return self._engine

    def is_removed(self) -> bool:
        return False

    def almost_full(self) -> bool:
        return self._engine.almost_full()

    def has_room_to_reopen(self) -> bool:
        return not self.almost_full()

    async def run[T](self, work: Callable[[], T]) -> T:
        return work()  # a simulator that wants latency sleeps before it calls this

    def crash(self, machine: bool) -> None:
        """Simulate a crash. The next `open` returns only the data that survives it. The old engine refuses writes."""
        self._engine = self._engine.crash(machine)

    def exchange(self, engine: CrashableEngine) -> CrashableEngine:
        """Simulate a user who puts another store in the place of this one. Returns this one."""
        own, self._engine = self._engine, engine
        return own

    def lose(self) -> None:
        """Simulate the loss of the disk: replace the engine by an empty one."""
        self._engine.crash(machine=True)
        self._engine = CrashableEngine(self._random, self.faults)
