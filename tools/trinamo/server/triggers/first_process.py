"""With `--processes`, only the process of the first node runs the triggers, so that a function gets each record once.

The launcher starts that process again if it ends. If its node is removed, the next process continues at the stored checkpoints.
"""

from collections.abc import Sequence
from typing import Final

import attrs
import trio

from trinamo.server.rpc import Processes
from trinamo.server.triggers.triggers import Triggers, TriggerSpec
from trinamo.triggers import StartingPosition
from trinamo.world import Clock

CHECK_S: Final = 0.25
HANDOVER_S: Final = 1.0  # by then, the process of the removed node has noticed and stopped its triggers


async def run_in_first_process(
    triggers: Triggers, specs: Sequence[TriggerSpec], processes: Processes, clock: Clock, restarted: bool
) -> None:
    """Run the triggers while no process comes before this one. `processes` must know the nodes."""
    takes_over = bool(processes.before)
    while processes.before:
        await clock.sleep_until(clock.monotonic() + CHECK_S)
    if takes_over:
        await clock.sleep_until(clock.monotonic() + HANDOVER_S)
    if takes_over or restarted:
        specs = [_from_oldest_record(spec) for spec in specs]
    async with trio.open_nursery() as nursery:
        nursery.start_soon(triggers.run, specs)
        while not processes.before:
            await clock.sleep_until(clock.monotonic() + CHECK_S)
        nursery.cancel_scope.cancel()


def _from_oldest_record(spec: TriggerSpec) -> TriggerSpec:
    """If the last process never saw the stream, LATEST would skip what was written while no process ran the trigger."""
    mapping = attrs.evolve(spec.mapping, starting_position=StartingPosition.TRIM_HORIZON)
    return attrs.evolve(spec, mapping=mapping)
