"""Decides whether a pause may fail a test that has not asked for `pause`.

No program can keep a limit on time while it stands still, so such a failure shows no bug. The bug that a pause is for needs
a *takeover*: the paused caller has written an item, such as a lease, and another caller's conditional write then changes it.
A failure without a takeover becomes advice. So does one that may also occur in a control run, in which the other callers start
too late to take over: that run must pass, or at least get past the failed assertion. An excused line is not judged again.
"""

import ast
import linecache
from collections.abc import Callable, Iterable

from trinamo.access.expression_form import may_have_condition
from trinamo.testing.simulation.injection.conflicts import used_items
from trinamo.testing.simulation.plans import FaultKind, LateStart, RunPlan
from trinamo.testing.simulation.records import Attempt, RunRecord


def takes_over(write: Attempt, paused_caller: str, attempts: Iterable[Attempt]) -> bool:
    """Whether a successful write of another caller is a takeover. `attempts` are those of the run so far."""
    is_conditional = any(may_have_condition(part) for part in write.parts)
    items = list(used_items(write, write.key_names)) if is_conditional else []
    own_writes = (each for each in attempts if each.caller == paused_caller and each.wrote)
    return any(item in items for each in own_writes for item in used_items(each, write.key_names))


class PauseJudge:
    """Judges the failures of one search. `follow` makes a control run."""

    def __init__(self, follow: Callable[[RunPlan], RunRecord], hold_s: float) -> None:
        self._follow = follow
        self._hold_s = hold_s
        self._excused: set[object] = set()

    def excuses(self, record: RunRecord) -> bool:
        """Whether a run has failed with a pause, and nothing shows that its failure needs a takeover."""
        paused = {each.caller for each in record.plan.faults if each.kind is FaultKind.PAUSE}
        if record.error is None or not paused:
            return False
        if record.has_takeover and record.failure not in self._excused:
            control = self._follow(_with_others_late(record, paused, self._hold_s))
            if control.error is None or _has_passed_assertion(control, record):
                return False
        self._excused.add(record.failure)
        return True


def _has_passed_assertion(control: RunRecord, failed: RunRecord) -> bool:
    """Whether `failed` ended at an `assert` outside any branch or loop, and `control` later in the same function."""
    place, later = (each.error_place or each.find_error_place() for each in (failed, control))
    if place is None or later is None or place[0] != later[0]:
        return False
    try:
        tree = ast.parse("".join(linecache.getlines(place[0])))
    except SyntaxError:  # the file has changed since its import
        return False
    functions = (each for each in ast.walk(tree) if isinstance(each, ast.FunctionDef | ast.AsyncFunctionDef))
    return any(
        isinstance(statement, ast.Assert)
        and statement.lineno
        <= place[1]
        <= (statement.end_lineno or 0)
        < later[1]
        <= (function.end_lineno or 0)
        for function in functions
        for statement in function.body
    )


def _with_others_late(record: RunRecord, paused: set[str], hold_s: float) -> RunPlan:
    times = [each.time for each in record.events]
    late_ms = int((max(times) - min(times) + hold_s + 1) * 1_000)
    own = (each for each in record.plan.starts if each.caller in paused)
    others = (LateStart(name, late_ms) for name in record.callers if name not in paused)
    return record.plan._replace(starts=(*own, *others))


def pause_advice(plan: RunPlan) -> str:
    return (
        f"advice: the test would fail with {plan}, but that pause may only exceed a limit on time; "
        'to make it a failure, add "pause" to faults='
    )
