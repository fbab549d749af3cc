"""Names the cause when a simulated test uses a cluster that runs outside the simulation, such as `dynamodb_cluster`.

Such a cluster has its own thread, clock and tables. So a test that waits for it looks like a deadlock, and its triggers never
see the simulation's writes. The messages here say that, and what to use instead.
"""

import sys
from collections.abc import Iterator
from typing import Any, Final

from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.simulation.fixtures.threads import described, project_threads
from trinamo.testing.simulation.virtual import VirtualWorld
from trinamo.testing.simulation.virtual.threads import current_thread

_ADVICE: Final = (
    "That cluster sees no write of the simulation, so call sim.trigger(table, handler) in the test."
)
_TRIGGER_METHODS: Final = (
    ("trinamo.testing.threaded", "ThreadCluster", "trigger"),
    ("trinamo.testing.threaded", "ThreadTrigger", "caught_up"),
    ("trinamo.testing.embedded.bridged", "BridgedCluster", "trigger"),
    ("trinamo.testing.embedded.bridged", "BridgedTrigger", "caught_up"),
    ("trinamo.testing.clusters.running", "RunningCluster", "trigger"),
)


def _install(patches: Patches) -> None:
    for module, owner, method in _TRIGGER_METHODS:
        if module in sys.modules:
            patches.wrap(getattr(sys.modules[module], owner), method, _use_trigger)


def _use_trigger(original: Function, *arguments: Any, **named: Any) -> Any:
    __tracebackhide__ = True
    if (thread := current_thread()) is not None:
        thread.stop("uses a trigger of another cluster", _ADVICE)
    return original(*arguments, **named)


TRIGGER_GUARD: Final = Patches(_install)
"""While applied, it stops a run that calls one of `_TRIGGER_METHODS`. A module that is not imported needs no patch."""


def explain_deadlock(world: VirtualWorld) -> str:
    if place := world.place_of_call_to("trinamo.testing.embedded.thread"):
        return (
            f"{place} waits for another cluster, which runs outside the simulation. "
            "Use an SDK for the tables, time.sleep for the clock, and faults= for faults."
        )
    text = f"deadlock: every thread waits\n{world.describe_blocked()}"
    if older := [each for each in project_threads() if not world.has_thread(each)]:
        text += (
            f"\nThe cause may be {' or '.join(dict.fromkeys(map(described, older[:3])))}, which has started before "
            "the run and cannot take part. Start it in the test, or in a function-scoped fixture of pytest."
        )
    return text


def idle_triggers(written: set[str]) -> Iterator[str]:
    """Yield a notice for each written table to which a fixture has added a trigger in another cluster."""
    if (module := sys.modules.get("trinamo.testing.embedded.trio_cluster")) is not None:
        for table in sorted(written & module.tables_with_triggers()):
            yield f"the trigger of the table {table} belongs to another cluster, and was not called. {_ADVICE}"
