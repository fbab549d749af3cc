"""Reports *orphans*: the requests during `sim.together` that belong to no caller, and therefore get no faults.

Work that a caller hands to a pool or a task still belongs to that caller. But a queue does not say who has filled it. So if a
worker thread of the test takes a job from a queue, its requests are orphans.
"""

from collections.abc import Sequence
from typing import Final

from trinamo.testing.simulation.plans import RunPlan
from trinamo.testing.simulation.records import TEST, Attempt, RunRecord
from trinamo.testing.simulation.virtual import SimulationStopped

_ADVICE: Final = (
    "A thread or task of the test has sent it, such as the worker of a queue. "
    "Pass that worker's function to sim.together, so that it is a caller too."
)


def judge_orphans(record: RunRecord, orphans: Sequence[Attempt]) -> None:
    """Fail the undisturbed run if only orphans were sent. Otherwise add a notice for each."""
    requests = list(dict.fromkeys(map(_described, orphans)))
    has_others = any(each.caller != TEST for each in record.dynamodb_attempts)
    if requests and not has_others and record.error is None and record.plan == RunPlan():
        record.error = SimulationStopped(
            "nothing was tested: no request during sim.together belongs to a caller, so none can get a fault. "
            f"The first was {requests[0]}. {_ADVICE}"
        )
    else:
        record.notices += [f"{each} belongs to no caller, and gets no faults" for each in requests]


def _described(attempt: Attempt) -> str:
    return attempt.operation + "".join(f" at {line}" for line in attempt.lines[:1])
