"""Finds a call that stays half done after a failure between two writes.

    if not put_if_new(order): return "exists"
    put(invoice)                # if this fails, every further attempt returns "exists"

A later write of caller A fails. Then caller B makes the same call again, as a retry would. If B writes nothing, A's first
write keeps the call from ever finishing. If B does write, or both writes are for one item, the tables decide
(`_stays_wrong`). The finding is always advice.
"""

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final

from trinamo.access.writes import upper_bounds
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.plans import Outage, Plan, Second
from trinamo.bugs.chaos.records.runs import (
    Request,
    changes_of,
    written,
)
from trinamo.bugs.chaos.records.times import seconds_of
from trinamo.bugs.chaos.records.writes import only_delete
from trinamo.bugs.findings import fixes

HALF_DONE: Final = "half_done"
WRITES_MAX: Final = 3  # of one call, including the first write, which is never made to fail


def checks(call: ExaminedCall) -> Iterator[Check]:
    writes = [each for each in call.first_requests() if changes_of([each])]
    if call.knows_results and not call.usual.result.failed:
        # A delete may only clean up or release a lock. That is not the call's work.
        later = [each for each in writes[1:WRITES_MAX] if not only_delete([each])]
        later = [each for each in later if HALF_DONE not in each.sender.accepted]
        for count, write in enumerate(later, 1):
            yield Check(HALF_DONE, write, partial(_earliest_verdict, call, writes[0], later[:count]))


def _earliest_verdict(call: ExaminedCall, first: Request, later: Sequence[Request]) -> Experiment:
    """A call that can get stuck at several writes has one bug. The checks share their runs, so this costs no more."""
    for write in later:
        if verdict := (yield from _examine(call, first, write)):
            return verdict
    return None


def _examine(call: ExaminedCall, first: Request, write: Request) -> Experiment:
    is_same_item = not write.items.isdisjoint(first.items)
    if is_same_item and _is_lease(first):
        return None
    plan = Plan(Outage(write.site), Second("after"))
    run = yield from call.run_if_it_ends(plan)
    if run is None:
        return None  # it tries again until the write succeeds
    # Only a call that has reported the failure is made again, and only a change that it has left behind can do harm.
    if not run.result.failed or not changes_of(run.of("A")):
        return None
    retried, writes_again = run.results["B"], bool(written(run.of("B")))
    if (writes_again or is_same_item) and not (yield from _stays_wrong(call, plan)):
        return None
    text = f"the {write.operation} failed after the {first.label} had taken effect; "
    if function := _caller_of_both(first, write):
        text = f"in {function}, {text}"
    if writes_again:
        text += "a further attempt leaves other data than one successful call"
        verdict = Verdict(write, text, compared=(call.usual, run), related=[first.sender])
        return verdict.doubted("This is correct if that data only records the attempts")
    text += f"every further attempt {shortened(retried.text)}"
    text += "" if retried.failed else ", and does not make that write"
    verdict = Verdict(write, text, confirmed=False, related=[first.sender])
    return (
        verdict.doubted("This is correct if other code finishes or resets the item")
        if is_same_item
        else verdict
    )


def _is_lease(write: Request) -> bool:
    """Whether a write's condition lets it replace an item after a deadline, so that a later attempt can take over."""
    bounds = (bound for part in write.accesses for _, bound in upper_bounds(part))
    return any(seconds_of(value) is not None for bound in bounds for value in bound.values())


def _stays_wrong(call: ExaminedCall, plan: Plan) -> Trial[bool]:
    """Whether a call is meant to work once, but its failure and its retry leave other tables than one call does.

    A call is meant to work once if it writes nothing after a success. A lock, or a counter of all calls, writes each time.
    """
    if not (yield from call.compare(plan)).tables:
        return False
    twice = yield from call.run_if_it_ends(Plan(second=Second("before")))
    return twice is not None and not written(twice.of("A"))


def _caller_of_both(first: Request, write: Request) -> str:
    """Return the function in which the paths to both writes part, unless it sends the second write itself."""
    parting = None
    # A site's lines begin with the innermost, so this walks from the outermost caller inward.
    for one, second in zip(reversed(first.site.lines), reversed(write.site.lines), strict=False):
        if (one.path, one.function) == (second.path, second.function):
            parting = second
        if one != second:
            break
    return "" if parting is None or parting == write.site.lines[0] else parting.function


RULE: Final = Rule(
    checks,
    {
        HALF_DONE: Explanation(
            "a call fails between two writes",
            "Any request can fail, and a function can time out. The earlier writes then stay in the table.",
            fixes.ALL_OR_NOTHING,
        )
    },
)
