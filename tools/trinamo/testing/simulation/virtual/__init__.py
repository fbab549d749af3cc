"""A deterministic world for unedited code: one thread runs at a time, in virtual time (docs/design/simulate.md#virtual-threads).

    with VirtualWorld(seed=1, wall=2e9) as world:
        strand = world.spawn("A", lambda: time.sleep(60))
        world.run_ready()  # A runs until it sleeps
        world.advance_to(world.next_deadline())
        world.run_ready()  # A ends, and no real minute has passed

The thread that makes these calls is the *driver*. It is *outside* the world, so it has real time and real locks. The function
and its result are a *strand*. It runs in a real thread, but only during its *turn*, which ends when it waits. Patches make
each wait, such as a sleep, a lock or an idle event loop, hand the turn back to the driver.

"A" is an *owner*: a caller with all the threads that it starts. To *kill* an owner raises `Killed` in those threads. A thread
can also do the work of another owner, as a shared event loop does. That owner is then a *guest*, and the thread's own is its
*home*. A thread that cannot be ended is *lost*. Work that goes on in a thread outside the world has *escaped*.

    world, promise        what the driver and the senders of requests use
    scheduler, threads    whose turn it is; one thread and the hand-over of its turn
    clock, randomness     the virtual time; random numbers from the seed
    locks, starts, loops  the patches of locks and queues, of threads and pools, and of asyncio and Trio
    futures               the exceptions that nobody has retrieved
    private, escapes      the values that callers do not share; the work that has left the world
    real_io, places       stops sockets and processes, and records other side effects; finds the user's line

The world has these limits:

* A thread from before the world stays outside it, and the world does not wait for it. A thread that a module starts once,
  in the first run, ends with that run.
* `asyncio.get_event_loop()` creates a loop for a caller, as in a main thread. So it also succeeds for code that would have no
  loop in production.
* C code that reads the system's clock keeps real time. uvloop waits in C, so it stops the run.
* Python cannot end a thread that is blocked in C. Such a thread ends when its call returns, and does not delay the exit.
* Ctrl-C takes effect when the driver next waits, so a thread that spins delays it by up to 10 seconds.
* The wrappers that keep time-machine from overwriting the patches stay for the life of the process.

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
