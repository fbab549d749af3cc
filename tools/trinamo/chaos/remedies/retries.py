"""Chooses the fix for a write whose response is lost, and which is sent again."""

from decimal import Decimal

from trinamo.chaos.experiments import ExaminedCall, Verdict
from trinamo.chaos.pages.fillers import holds_a_time
from trinamo.chaos.records.runs import Request, written
from trinamo.chaos.records.writes import (
    assigned_values,
    compares_values,
    has_condition,
    is_relative,
    locked_attributes,
    only_delete,
)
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
    if is_counted and is_read_back and _steps(write):
        return fixes.RETURN_VALUES if _only_adds_one(write) else fixes.NEW_VALUE
    if is_counted and (write.response.get("Attributes") or write.response.get("Items")) and _steps(write):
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


def _steps(write: Request) -> list[Decimal]:
    """Return what a write adds to each number. A number that it only assigns, such as a time, is left out."""
    assigned = {name for part in write.accesses for name in assigned_values(part)}
    steps = []
    for before, after in write.changes.values():
        old, new = before.item or before.key, after.item or {}
        for name in new.keys() - assigned:
            if "N" in new[name] and new[name] != old.get(name) and not holds_a_time(new, name):
                steps.append(Decimal(new[name]["N"]) - Decimal(old.get(name, {}).get("N", 0)))
    return steps


def _only_adds_one(write: Request) -> bool:
    """Whether a write only counts. One that adds an amount, such as money, has to be exact."""
    return set(_steps(write)) == {1}
