"""Decides whether a pause may fail a test that has not asked for `pause`.

No program can keep a limit on time while it stands still, so such a failure shows no bug. The bug that a pause is for needs
a *takeover*: the paused caller has written an item, such as a lease, and another caller's conditional write then changes it.
A failure without a takeover becomes advice. So does a later failure of the same line, which the wait alone has broken before.
"""

from collections.abc import Iterable

from trinamo.testing.simulation.injection.conflicts import used_items
from trinamo.testing.simulation.plans import FaultKind
from trinamo.testing.simulation.records import Attempt, RunRecord


def takes_over(write: Attempt, paused_caller: str, attempts: Iterable[Attempt]) -> bool:
    """Whether a successful write of another caller is a takeover. `attempts` are those of the run so far."""
    is_conditional = any(
        part.statement is not None or part.members.get("ConditionExpression") or part.members.get("Expected")
        for part in write.parts
    )
    items = list(used_items(write, write.key_names)) if is_conditional else []
    own_writes = (each for each in attempts if each.caller == paused_caller and each.wrote)
    return any(item in items for each in own_writes for item in used_items(each, write.key_names))


class PauseExcuses:
    """The failures of one search that need no takeover."""

    def __init__(self) -> None:
        self._failures: set[object] = set()

    def excuse(self, record: RunRecord) -> None:
        """Turn a run's failure into a notice, unless it has no pause or needs a takeover."""
        if record.error is None or not any(each.kind is FaultKind.PAUSE for each in record.plan.faults):
            return
        if record.has_takeover and record.failure not in self._failures:
            return
        if not self._failures:
            record.notices.append(
                f"advice: the test would fail with {record.plan}, in which a caller stands still, but none takes over "
                'its item; to make that a failure, add "pause" to faults='
            )
        self._failures.add(record.failure)
        record.error, record.error_place, record.remark = None, None, ""
