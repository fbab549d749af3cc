"""Finds a counter in a transaction that nobody retries after a conflict.

    client.transact_write_items(TransactItems=[{"Put": order}, {"Update": one_more_order}])

Many callers change a counter, so their transactions overlap, and DynamoDB cancels some. The SDKs do not retry those.
The counter may never be busy, so the findings are advice. hidden_error.py has the calls that hide a conflict, and shares
its runs with this rule.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

import attrs

from trinamo.access.accesses import Access
from trinamo.access.writes import effects_of, updated_attributes
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.arguments import places
from trinamo.bugs.chaos.records.plans import Once, Outage, Plan
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Request, Site
from trinamo.bugs.chaos.records.writes import locked_attributes
from trinamo.bugs.findings import fixes
from trinamo.faults.behaviors import RequestBehavior, fitting

UNRETRIED_CONFLICT: Final = "unretried_conflict"

_EVENT_MEMBERS: Final = frozenset({"Records", "eventSource", "receiptHandle", "NewImage", "detail-type"})
"""Members of the events of streams, queues, SNS, S3 and EventBridge, or of one of their records."""


def checks(call: ExaminedCall) -> Iterator[Check]:
    if not call.knows_results or call.usual.result.failed:
        return
    for write in call.first_requests():
        if write.error or RequestBehavior.TRANSACTION_CONFLICT not in fitting(write):
            continue
        counters = [name for part in write.accesses for name in _counters(write, part)]
        if counters and not _is_redelivered(call) and not _has_outer_caller(call, write.site):
            yield Check(UNRETRIED_CONFLICT, write, partial(_examine, call, write, counters[0]))


def _counters(write: Request, part: Access) -> Iterator[str]:
    """Yield the attributes in which a part adds to a number or subtracts from it.

    A part that changes what its condition compares, such as a version, has none. One of two overlapping callers must fail
    there anyway.
    """
    if not locked_attributes(attrs.evolve(write, accesses=[part])) & updated_attributes(part):
        yield from (each.attribute for each in effects_of(part) if each.how == "adds to")


def _is_redelivered(call: ExaminedCall) -> bool:
    """Whether the call handles an event that AWS delivers again after an error."""
    values = (value for _, value in places(call.subject.arguments))
    return any(isinstance(each, dict) and not _EVENT_MEMBERS.isdisjoint(each) for each in values)


def _has_outer_caller(call: ExaminedCall, site: Site) -> bool:
    """Whether another test reaches this call through further code, which may retry it. That test gets the check."""
    depth = len(site.lines)
    return any(
        0 < depth < len(each.lines) and each.lines[:depth] == site.lines for each in call.suite.options
    )


def _examine(call: ExaminedCall, write: Request, counter: str) -> Experiment:
    run = yield from call.run(Plan(Once(write.address, RequestBehavior.TRANSACTION_CONFLICT)))
    is_retried = run.find(write.address._replace(ordinal=1)) is not None
    if is_retried or not run.result.failed or not (yield from _is_unhandled(call, write, run.result)):
        return None
    ending = f"raised {run.result.error}" if run.result.error else f"responded with {run.result.status}"
    text = (
        f"the transaction that changes the counter {counter} was canceled once with the reason TransactionConflict,"
        f" and the call {ending} without a retry"
    )
    return Verdict(write, text, confirmed=False)


def _is_unhandled(call: ExaminedCall, write: Request, result: Result) -> Trial[bool]:
    """Whether a call ends with the SDK's error, or with its own error for any failure of the database.

    An error just for conflicts, or a status such as 409 or 503, leaves the retry to the caller on purpose.
    """
    if result.error == "TransactionCanceledException":
        return True
    passes_error_on = result.has_cause or "TransactionConflict" in result.text
    if not (result.status == 500 or (result.status is None and passes_error_on)):
        return False
    outage = yield from call.run_if_it_ends(Plan(Outage(write.site)))
    return outage is not None and (outage.result.error, outage.result.status) == (result.error, result.status)


RULE: Final = Rule(
    checks,
    {
        UNRETRIED_CONFLICT: Explanation(
            "two transactions change a counter at the same time",
            "DynamoDB cancels a transaction if another request is changing one of its items. The SDKs do not retry it, so"
            " calls fail when the counter is busy.",
            fixes.RETRY_THE_COUNTER,
        )
    },
)
