"""A deterministic world for unedited code: one thread runs at a time, in virtual time (docs/design/virtual-threads.md).

    world, promise        what the driver and the senders of requests use
    scheduler, threads    whose turn it is; one thread and the hand-over of its turn
    clock, randomness     the virtual time; random numbers from the seed
    locks, starts, loops  the patches of locks and queues, of threads and pools, and of asyncio and Trio
    futures               the exceptions that nobody has retrieved
    private, escapes      the values that callers do not share; the work that has left the world
    real_io, places       stops sockets and processes, and records other side effects; finds the user's line

It knows nothing of DynamoDB. Of its sibling packages it may import none.
"""

from trinamo.testing.simulation.virtual.promise import Promise
from trinamo.testing.simulation.virtual.threads import (
    Killed,
    SimulationStopped,
    ThreadError,
    current_owner,
    outside,
)
from trinamo.testing.simulation.virtual.world import Strand, VirtualWorld

__all__ = [
    "Killed",
    "Promise",
    "SimulationStopped",
    "Strand",
    "ThreadError",
    "VirtualWorld",
    "current_owner",
    "outside",
]
