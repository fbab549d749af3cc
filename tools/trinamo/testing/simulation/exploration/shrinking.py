"""Makes a failing run simpler, step by step, while it fails in the same way. Pure."""

from collections.abc import Callable, Collection, Iterator
from itertools import chain, product
from typing import Final

from trinamo.testing.simulation.plans import FaultKind, RunPlan
from trinamo.testing.simulation.records import RunRecord
from trinamo.testing.simulation.stream_order import swapping_seeds

RUNS_MAX: Final = 100


def shrink(
    failed: RunRecord,
    run: Callable[[RunPlan], RunRecord],
    passed: Collection[RunPlan],
    kinds: Collection[FaultKind] = tuple(FaultKind),
) -> RunRecord:
    """Return the simplest failure that was found. The plans in `passed` are not run again. `kinds` are the test's faults."""
    tried: set[RunPlan] = set()
    while len(tried) < RUNS_MAX:
        plans = chain(_simpler(failed.plan), _without_pause(failed.plan, kinds), _in_other_orders(failed))
        plan = next((each for each in plans if each not in tried and each not in passed), None)
        if plan is None:
            break
        tried.add(plan)
        if (record := run(plan)).failure == failed.failure:
            failed = record
    return failed


def _without_pause(plan: RunPlan, kinds: Collection[FaultKind]) -> Iterator[RunPlan]:
    """Yield the plans that hold only the request or its response, so that a report has a pause only if it needs one."""
    for at, fault in enumerate(plan.faults):
        hold = FaultKind.LATE_RESPONSE if fault.is_after else FaultKind.HOLD
        if fault.kind is FaultKind.PAUSE and hold in kinds:
            milder = fault._replace(kind=hold, is_after=False)
            yield plan._replace(faults=(*plan.faults[:at], milder, *plan.faults[at + 1 :]))


def _in_other_orders(failed: RunRecord) -> Iterator[RunPlan]:
    """Yield plans with fewer faults and other seeds. A fault may only have shifted the draws that order stream records."""
    plan = failed.plan
    if plan.seed and plan.faults:
        fewer = [(), *(plan.faults[:at] + plan.faults[at + 1 :] for at in range(len(plan.faults)))]
        for faults, seed in product(fewer, swapping_seeds(failed.stream_reads)):
            yield plan._replace(faults=faults, seed=seed)


def _simpler(plan: RunPlan) -> Iterator[RunPlan]:
    """Yield the plans that are one step simpler: with fewer faults, a milder fault, fewer late starts, or no seed."""
    faults = plan.faults
    if faults:
        yield plan._replace(faults=())
    for at, removed in reversed(list(enumerate(faults))):
        before, after = faults[:at], faults[at + 1 :]
        yield plan._replace(faults=before + after)
        # Without the retry that the fault has caused, the caller's later requests have lower numbers.
        moved = (each._replace(number=each.number - (each.caller == removed.caller)) for each in after)
        yield plan._replace(faults=(*before, *moved))
    for at, fault in enumerate(faults):
        # A delayed retry, and a 500 in place of the response, are both a lost response with something more.
        if fault.kind is FaultKind.DELAYED_RETRY or (fault.kind is FaultKind.LOST_ANSWER and fault.size):
            milder = fault._replace(kind=FaultKind.LOST_ANSWER, size=0)
            yield plan._replace(faults=(*faults[:at], milder, *faults[at + 1 :]))
    if plan.starts:
        yield plan._replace(starts=())
    for at in range(len(plan.starts)):
        yield plan._replace(starts=plan.starts[:at] + plan.starts[at + 1 :])
    if plan.seed:
        yield plan._replace(seed=0)
