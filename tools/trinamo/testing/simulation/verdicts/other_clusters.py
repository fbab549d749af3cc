"""Names the cause when a simulated test uses a cluster that runs outside the simulation, such as `dynamodb_cluster`.

Such a cluster has its own thread, clock and tables. Its answer would race with the run, and its triggers never see the
simulation's writes. So a call of it stops the run, with a message that says what to use instead.
"""

import sys
from collections.abc import Iterator
from functools import partial
from typing import Any, Final

from trinamo.testing.patches.interpreter import Function, Patches
from trinamo.testing.simulation.older_threads import described, is_of_function_fixture, project_threads
from trinamo.testing.simulation.virtual import VirtualWorld
from trinamo.testing.simulation.virtual.threads import current_thread

_ADVICE: Final = (
    "That cluster sees no write of the simulation, so call sim.trigger(table, handler) in the test."
)
_TRIGGER: Final = ("uses a trigger of another cluster", _ADVICE)
_CLUSTER: Final = (
    "uses another cluster",
    "That cluster runs outside the simulation. Use an SDK for the tables, time.sleep for the clock, and faults= for faults.",
)
_GUARDED: Final = (
    ("trinamo.testing.threaded", "ThreadCluster", "trigger", _TRIGGER),
    ("trinamo.testing.threaded", "ThreadTrigger", "caught_up", _TRIGGER),
    ("trinamo.testing.embedded.bridged", "BridgedCluster", "trigger", _TRIGGER),
    ("trinamo.testing.embedded.bridged", "BridgedTrigger", "caught_up", _TRIGGER),
    ("trinamo.testing.clusters.running", "RunningCluster", "trigger", _TRIGGER),
    ("trinamo.testing.clusters.running", "RunningCluster", "_control_client", _CLUSTER),
    ("trinamo.testing.clusters.running", "RunningCluster", "_load", _CLUSTER),
    *(
        ("trinamo.testing.embedded.thread", "ClusterThread", method, _CLUSTER)
        for method in ("start", "stop", "call", "wait", "run", "submit")
    ),
)


def _install(patches: Patches) -> None:
    for module, owner, method, message in _GUARDED:
        if module in sys.modules:
            patches.wrap(getattr(sys.modules[module], owner), method, partial(_guard, message))


def _guard(message: tuple[str, str], original: Function, /, *arguments: Any, **named: Any) -> Any:
    __tracebackhide__ = True
    if (thread := current_thread()) is not None:
        thread.stop(*message)
    return original(*arguments, **named)


CLUSTER_GUARD: Final = Patches(_install)
"""While applied, it stops a run that calls one of `_GUARDED`. A module that is not imported needs no patch."""


def explain_deadlock(world: VirtualWorld) -> str:
    text = f"deadlock: every thread waits\n{world.describe_blocked()}"
    if older := [each for each in project_threads() if not world.has_thread(each)]:
        text += (
            f"\nThe cause may be {' or '.join(dict.fromkeys(map(described, older[:3])))}, which has started before "
            "the run and cannot take part."
        )
        if not any(map(is_of_function_fixture, older)):
            text += " Start it in the test, or in a function-scoped fixture of pytest."
    return text


def idle_triggers(written: set[str]) -> Iterator[str]:
    """Yield a notice for each written table to which a fixture has added a trigger in another cluster."""
    if (module := sys.modules.get("trinamo.testing.embedded.trio_cluster")) is not None:
        for table in sorted(written & module.tables_with_triggers()):
            yield f"the trigger of the table {table} belongs to another cluster, and was not called. {_ADVICE}"
