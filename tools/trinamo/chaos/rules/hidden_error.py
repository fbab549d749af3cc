"""Lets a request fail, and finds a call that reports something else: a success, a missing item or a failed condition.

A call that passes the failure on, to its caller or to another service, is correct.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.chaos import hints
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.plans import (
    FailedCondition,
    NothingFound,
    Once,
    Outage,
    Plan,
)
from trinamo.chaos.results import Result
from trinamo.chaos.runs import (
    Request,
    Run,
    written,
)
from trinamo.chaos.writes import claims_keys, has_condition, locked_attributes
from trinamo.faults.behaviours import Behaviour, fitting

SWALLOWED_ERROR: Final = "swallowed_error"


def checks(call: ExaminedCall) -> Iterator[Check]:
    for request in call.first_requests():
        fits, situation = (
            fitting(request),
            (bool(request.found), bool(request.error), call.usual.result.failed),
        )
        if not call.knows_results and not written(call.usual.requests):
            return
        is_valid = request.error is None or request.error.code == "TransactionCanceledException"
        if Behaviour.TRANSACTION_CONFLICT in fits and is_valid and not claims_keys(request):
            yield Check(Behaviour.TRANSACTION_CONFLICT, request, partial(_conflict, call, request), situation)
        if request.error:
            continue
        if request.sender.retries_off and Behaviour.THROTTLE in fits:
            yield Check(Behaviour.THROTTLE, request, partial(_throttle, call, request), situation)
        else:
            yield Check(SWALLOWED_ERROR, request, partial(_outage, call, request), situation)


def _throttle(call: ExaminedCall, request: Request) -> Experiment:
    plan = Plan(Once(request.address, Behaviour.THROTTLE))
    if (harm := (yield from _hidden(call, request, plan))) is None:
        return None
    run = yield from call.run(plan)
    text = f"the {request.operation} was throttled, and the call {harm}"
    return Verdict(request, text, call.knows_results and not run.result.error, (call.usual, run))


def _outage(call: ExaminedCall, request: Request) -> Experiment:
    plan = Plan(Outage(request.site))
    run = yield from call.run_if_it_ends(plan)
    if run is None:
        return None  # it tries again until the request succeeds
    harm = yield from _hidden(call, request, plan)
    if harm is None and not run.result.has_cause and (yield from _ends_as_if_rejected(call, request, plan)):
        harm = "took that for a failed condition"
    text = f"the {request.operation} failed with InternalServerError, and the call {harm}"
    return None if harm is None else Verdict(request, text, False, (call.usual, run))


def _conflict(call: ExaminedCall, request: Request) -> Experiment:
    plan = Plan(Once(request.address, Behaviour.TRANSACTION_CONFLICT))
    run = yield from call.run(plan)
    harm, is_certain = (yield from _hidden(call, request, plan)), call.knows_results
    if harm is None:
        if _is_optimistic_lock(call.usual, request) or not (
            yield from _ends_as_if_rejected(call, request, plan)
        ):
            return None
        harm, result = "took that for a failed condition", run.result
        has_one_error = not (yield from call.compare(plan, Plan(Outage(request.site))))
        if has_one_error and result.has_cause:
            return None
        may_mean_retry = (
            result.status == 409 or result.is_empty or hints.mentions(result.text, hints.TRY_AGAIN)
        )
        is_certain = not has_one_error and not may_mean_retry
    text = f"the transaction was canceled with the reason TransactionConflict, and the call {harm}"
    return Verdict(request, text, is_certain, (call.usual, run))


def _is_optimistic_lock(run: Run, write: Request) -> bool:
    """Whether a condition only checks that an item is as the call has read it. Its failure then is a conflict too."""
    has_read = any(each.is_read and each.items & write.items for each in run.before(write.address))
    return has_read and bool(locked_attributes(write))


def _passes_on(result: Result) -> bool:
    has_code = any(code in result.text for code in ("InternalServerError", "TransactionConflict"))
    return has_code or (result.status or 0) >= 429 or result.passed is False


def _hidden(call: ExaminedCall, request: Request, plan: Plan) -> Trial[str | None]:
    """Say how a call hides that a request has failed, if it does."""
    run = yield from call.run(plan)
    if _passes_on(run.result) or run.result.is_crash or not (difference := (yield from call.compare(plan))):
        return None
    if not call.knows_results:
        return "left different data, although its test passed"
    if not request.is_read:
        is_hidden = not run.result.failed and not difference.told
        return "returned as if the request had succeeded" if is_hidden else None
    if (
        request.found
        and not run.result.has_cause
        and not (yield from call.compare(plan, Plan(NothingFound(request.site))))
    ):
        return "did the same as when there is no item"
    has_acted = not run.result.failed and not difference.told and bool(written(run.since(request.address)))
    return "wrote different data" if has_acted else None


def _ends_as_if_rejected(call: ExaminedCall, request: Request, plan: Plan) -> Trial[bool]:
    if not call.knows_results or request.is_read or not has_condition(request):
        return False
    run = yield from call.run(plan)
    if _passes_on(run.result) or run.result.is_crash or not (yield from call.compare(plan)):
        return False
    return not (yield from call.compare(plan, Plan(FailedCondition(request.site))))


RULE: Final = Rule(
    checks,
    {
        Behaviour.THROTTLE: Explanation(
            "a request is throttled once",
            "DynamoDB throttles briefly when a partition is hot or traffic grows quickly, even in on-demand mode.",
            "This client was created without retries. Keep the SDK's retries on, or retry with backoff.",
        ),
        Behaviour.TRANSACTION_CONFLICT: Explanation(
            "a transaction conflicts with another request",
            "If another request is changing the same item, DynamoDB cancels the transaction. The SDKs do not retry it.",
            "Check CancellationReasons. If a reason is TransactionConflict, retry with backoff or raise the error.",
        ),
        SWALLOWED_ERROR: Explanation(
            "a request still fails after the SDK's retries",
            "Throttling or an outage can last longer than the SDK's retries. The caller then gets a normal result for a "
            "failed request.",
            "Catch only the error codes that you expect, and raise the others.",
        ),
    },
)
