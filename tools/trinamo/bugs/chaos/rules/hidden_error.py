"""Lets a request fail, and finds a call that reports something else: a success, a missing item or a failed condition.

A call that passes the failure on, to its caller or to another service, is correct. `Concealment` lists the other outcomes.
The report names the handler that hides the error (`bugs/sources/catches.py`).
"""

import re
from collections.abc import Iterator
from enum import StrEnum
from functools import partial
from typing import Final

from trinamo.bugs.chaos import hints
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.outcomes.compare import Difference
from trinamo.bugs.chaos.records.plans import (
    FailedCondition,
    NothingFound,
    Once,
    Outage,
    Plan,
)
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import (
    Request,
    Run,
    written,
)
from trinamo.bugs.chaos.records.writes import claims_keys, has_condition, locked_attributes
from trinamo.bugs.findings import fixes
from trinamo.faults.behaviors import RequestBehavior, fitting

SWALLOWED_ERROR: Final = "swallowed_error"


class Concealment(StrEnum):
    """How a call hides that a request has failed. Each value ends the sentence "… and the call"."""

    CLAIMED_SUCCESS = "returned as if the request had succeeded"
    """`with suppress(ClientError): delete_item(…)`, and then `return "deleted"`."""
    TOOK_FOR_ABSENCE = "did the same as when there is no item"
    """`except ClientError: return None` around a GetItem."""
    TOOK_FOR_REJECTION = "took that for a failed condition"
    """`except ClientError: raise NameIsTaken` around a conditional PutItem."""
    WROTE_OTHER_DATA = "wrote different data"
    """`except ClientError: price = 0` around a read, and then the order is stored."""
    LEFT_OTHER_DATA = "left different data, although its test passed"
    """Any of these, if chaos reruns whole tests and so sees no result."""
    DROPPED_RECORDS = "returned without making its trigger retry the record"
    """`except Exception: log(error)` in a trigger's function, or `batchItemFailures` that its mapping ignores."""


def checks(call: ExaminedCall) -> Iterator[Check]:
    if not call.knows_results and not written(call.usual.requests):
        return  # neither a result nor an item could show the harm
    for request in call.first_requests():
        # The same handler may hide an error in one of these cases only, so each combination gets its own check.
        situation = bool(request.found), bool(request.error), call.usual.result.failed
        if _can_conflict(request):
            yield Check(
                RequestBehavior.TRANSACTION_CONFLICT, request, partial(_conflict, call, request), situation
            )
        if request.error:
            continue
        # Without retries one throttle is enough, and that happens every day. Otherwise it takes an outage.
        if request.sender.retries_off and RequestBehavior.THROTTLE in fitting(request):
            yield Check(RequestBehavior.THROTTLE, request, partial(_throttle, call, request), situation)
        else:
            yield Check(SWALLOWED_ERROR, request, partial(_outage, call, request), situation)


def _can_conflict(request: Request) -> bool:
    """Whether a conflict is worth trying: the transaction is valid, and a retry after the conflict could succeed.

    `fitting` lists the behaviors that a request can meet. A transaction that `claims_keys` would fail its condition
    next.
    """
    is_valid = request.error is None or request.error.code == "TransactionCanceledException"
    return RequestBehavior.TRANSACTION_CONFLICT in fitting(request) and is_valid and not claims_keys(request)


def _throttle(call: ExaminedCall, request: Request) -> Experiment:
    """Throttle a request once.

    The verdict is advice if the call raises an error, which may still make its caller try again.
    """
    plan = Plan(Once(request.address, RequestBehavior.THROTTLE))
    if (harm := (yield from _hidden(call, request, plan))) is None:
        return None
    run = yield from call.run(plan)
    text = f"the {request.operation} was throttled, and the call {harm}"
    return Verdict(request, text, call.knows_results and not run.result.error, (call.usual, run))


def _outage(call: ExaminedCall, request: Request) -> Experiment:
    """Fail every attempt of a request.

    The verdict is always advice, because a fallback during an outage may be intended.
    """
    plan = Plan(Outage(request.site))
    run = yield from call.run_if_it_ends(plan)
    if run is None:
        return None  # it tries again until the request succeeds
    harm = yield from _hidden(call, request, plan)
    # An error that has the original one attached (`has_cause`) hides nothing, since the caller can look at it.
    if harm is None and not run.result.has_cause and (yield from _ends_as_if_rejected(call, request, plan)):
        harm = Concealment.TOOK_FOR_REJECTION
    if harm is None:
        return None
    text = f"the {request.operation} failed with InternalServerError, and the call {harm}"
    return Verdict(request, text, confirmed=False, compared=(call.usual, run))


def _conflict(call: ExaminedCall, request: Request) -> Experiment:
    """Cancel a transaction once with a conflict, which the SDKs do not retry.

    The call may hide that, or take it for a failed condition. The latter is only advice if the call ends the same way
    after an outage, if its result may tell the caller to try again, or if it may only pass the cancellation on.
    """
    plan = Plan(Once(request.address, RequestBehavior.TRANSACTION_CONFLICT))
    run = yield from call.run(plan)

    def verdict(harm: Concealment, *, confirmed: bool) -> Verdict:
        text = f"the transaction was canceled with the reason TransactionConflict, and the call {harm}"
        return Verdict(request, text, confirmed, (call.usual, run))

    if harm := (yield from _hidden(call, request, plan)):
        return verdict(harm, confirmed=call.knows_results)
    if _is_optimistic_lock(call.usual, request):
        return None
    if not (yield from _ends_as_if_rejected(call, request, plan)):
        return None
    ends_as_after_outage = not (yield from call.compare(plan, Plan(Outage(request.site))))
    if ends_as_after_outage and run.result.has_cause:
        # The code has `raise StoreError from error` for every failure, so the caller can still tell them apart.
        return None
    found = verdict(Concealment.TOOK_FOR_REJECTION, confirmed=not ends_as_after_outage)
    if ends_as_after_outage:
        return found
    if _may_mean_retry(run.result):
        return found.doubted("This is advice because the result, or a word in it, suggests another attempt")
    if run.result.has_cause:
        return found.doubted("This is correct if the caller looks at the error's cause")
    if _repeats_error(run, request, call.usual):
        return found.doubted(
            "Its text repeats a word of DynamoDB's error, so this is correct if it only reports the cancellation"
        )
    return found


def _repeats_error(run: Run, request: Request, usual: Run) -> bool:
    """Whether a call's result names the error that it got, as `throw new Error("canceled")` does.

    ElectroDB returns a cancellation, so its users raise such an error in place of the SDK's.
    """
    canceled = run.find(request.address)
    if canceled is None or canceled.error is None:
        return False
    # The code and the message's first clause name the error, each in its own spelling.
    code, message = canceled.error.code.removesuffix("Exception"), canceled.error.message or ""
    name = f"{code} {message.partition(',')[0]}"
    # A word that a successful call also returns, such as the name of a field, says nothing about the error.
    words = {each.lower() for each in re.findall("[A-Z]?[a-z]+", name)}
    return hints.mentions(
        run.result.text, {each for each in words if not hints.mentions(usual.result.text, [each])}
    )


def _is_optimistic_lock(run: Run, write: Request) -> bool:
    """Whether a condition only checks that an item is as the call has read it. Its failure then is a conflict too.

    The call may then rightly treat both alike. The locked attributes are those that must equal a value.
    """
    has_read = any(each.is_read and each.items & write.items for each in run.before(write.address))
    return has_read and bool(locked_attributes(write))


def _may_mean_retry(result: Result) -> bool:
    """Whether a result may ask for another attempt, such as the status 409, False, or the message "please try again"."""
    says_no = result.is_blank and not result.is_only_a_status
    return result.status == 409 or says_no or hints.mentions(result.text, hints.TRY_AGAIN)


def _passes_on(run: Run) -> bool:
    """Whether a call reports the failure: by the error's code, by a status such as 503, or by failing its test."""
    if run.is_of_trigger:  # its test also fails if it has dropped a record
        return run.fails_delivery
    result = run.result
    has_code = any(code in result.text for code in ("InternalServerError", "TransactionConflict"))
    return has_code or (result.status or 0) >= 429 or result.passed is False


def _silent_difference(call: ExaminedCall, plan: Plan) -> Trial[Difference | None]:
    """Return how a failure has changed the outcome. None if the call has reported it, or has recovered by a retry."""
    run = yield from call.run(plan)
    if _passes_on(run) or run.result.is_crash:
        return None
    return (yield from call.compare(plan)) or None


def _hidden(call: ExaminedCall, request: Request, plan: Plan) -> Trial[Concealment | None]:
    """Say how a call hides that a request has failed under `plan`, if it does."""
    if (difference := (yield from _silent_difference(call, plan))) is None:
        return None
    run = yield from call.run(plan)
    if run.is_of_trigger:
        return Concealment.DROPPED_RECORDS
    if not call.knows_results:
        return Concealment.LEFT_OTHER_DATA  # the test has passed, so the difference is in the items
    tells_nobody = not run.result.failed and not difference.told
    if not request.is_read:
        return Concealment.CLAIMED_SUCCESS if tells_nobody else None
    if (yield from _ends_as_if_absent(call, request, plan)):
        return Concealment.TOOK_FOR_ABSENCE
    return Concealment.WROTE_OTHER_DATA if tells_nobody and written(run.since(request.address)) else None


def _ends_as_if_absent(call: ExaminedCall, read: Request, plan: Plan) -> Trial[bool]:
    """Whether the call ends after a failed read as it does when that read finds nothing."""
    run = yield from call.run(plan)
    if not read.found or run.result.has_cause:
        return False
    return not (yield from call.compare(plan, Plan(NothingFound(read.site))))


def _ends_as_if_rejected(call: ExaminedCall, request: Request, plan: Plan) -> Trial[bool]:
    """Whether the call ends after a failed write as it does when that write's condition does not hold."""
    if not call.knows_results or request.is_read or not has_condition(request):
        return False
    if (yield from _silent_difference(call, plan)) is None:
        return False
    return not (yield from call.compare(plan, Plan(FailedCondition(request.site))))


RULE: Final = Rule(
    checks,
    {
        RequestBehavior.THROTTLE: Explanation(
            "a request is throttled once",
            "DynamoDB throttles briefly when a partition is hot or traffic grows quickly, even in on-demand mode.",
            "This client was created without retries, so turn them on if the request is idempotent. Otherwise retry"
            " ThrottlingException and ProvisionedThroughputExceededException with backoff. If the request still fails, raise"
            " the error.",
        ),
        RequestBehavior.TRANSACTION_CONFLICT: Explanation(
            "a transaction conflicts with another request",
            "If another request is changing the same item, DynamoDB cancels the transaction. The SDKs do not retry it.",
            fixes.RETRY_CONFLICTS,
        ),
        SWALLOWED_ERROR: Explanation(
            "a request still fails after the SDK's retries",
            "Throttling or an outage can last longer than the SDK's retries. The caller then gets a normal result for a "
            "failed request.",
            fixes.CATCH_EXPECTED,
        ),
    },
)
