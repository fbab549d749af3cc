"""Chooses the fix for a write whose response is lost, and which is sent again."""

from trinamo.chaos.experiments import ExaminedCall, Verdict
from trinamo.chaos.records.runs import Request, written
from trinamo.chaos.records.writes import (
    compares_values,
    has_condition,
    is_relative,
    locked_attributes,
    only_delete,
)
from trinamo.chaos.remedies.changes import increments
from trinamo.findings import fixes


def for_lost_answer(call: ExaminedCall, verdict: Verdict) -> str:
    lost, usual = verdict.request, call.usual
    write = usual.find(lost.address) or lost
    is_counted = any(map(is_relative, write.accesses))
    has_read = any(each.is_read and each.items & write.items for each in usual.before(write.address))
    is_sent_again = verdict.compared is not None and (
        written(verdict.compared[1].requests)[write.site] > written(usual.requests)[write.site]
    )
    if has_read and locked_attributes(write) and is_sent_again:
        return fixes.LOCK_IN_TRANSACTION
    # A transaction alone would leave the race between the write and the read of its result.
    is_read_back = any(each.is_read and each.items & write.items for each in usual.since(write.address))
    if is_counted and is_read_back and increments(write):
        return fixes.RETURN_VALUES if _only_adds_one(write) else fixes.NEW_VALUE
    if is_counted and (write.response.get("Attributes") or write.response.get("Items")) and increments(write):
        return fixes.SEQUENCE if _only_adds_one(write) else fixes.NEW_VALUE
    if _is_retried_by_the_code(verdict) and is_sent_again:
        return fixes.ONE_TOKEN
    if not is_counted:
        can_store_an_id = len(write.accesses) == 1 and not only_delete([write])
        return fixes.REQUEST_ID if can_store_an_id else fixes.CONDITIONAL_ONCE
    if has_condition(write) and (compares_values(write) or not write.accesses[0].statement):
        return fixes.LIMITED_ONCE if _only_adds_one(write) else fixes.CONDITIONAL_ONCE
    return fixes.COUNT if _only_adds_one(write) else fixes.APPLY_ONCE


def _is_retried_by_the_code(verdict: Verdict) -> bool:
    """Whether the error has reached the code. Only a single lost response counts as a `disturbance` of the request."""
    return verdict.request.sender.retries_off or not verdict.request.disturbance


def _only_adds_one(write: Request) -> bool:
    """Whether a write only counts. One that adds an amount, such as money, has to be exact."""
    return set(increments(write)) == {1}
