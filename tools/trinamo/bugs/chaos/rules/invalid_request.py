"""Finds a request that DynamoDB rejects as invalid, although its test passes.

On a real table, the code hides the error. A mock never raises it, so `server/repeats/mocked/` validates the requests for mocks.

A repeat gives the rejected request an empty response. It is advice if the call ends the same way in both runs. A call that
tells its caller, or that does the work with other requests, is correct.
"""

from collections.abc import Iterator
from enum import Enum, auto
from functools import partial
from typing import Final

import attrs

from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.facts import shortened
from trinamo.bugs.chaos.records.plans import Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Request, Run, Site
from trinamo.bugs.findings import fixes

INVALID: Final = "invalid_request"

_EMPTY_PAGE: Final[Tree] = {"Items": [], "Count": 0, "ScannedCount": 0}
_EMPTY_RESPONSES: Final[dict[str, Tree]] = {
    "Query": _EMPTY_PAGE,
    "Scan": _EMPTY_PAGE,
    "ExecuteStatement": {"Items": []},
    "BatchWriteItem": {"UnprocessedItems": {}},
}


class _Handling(Enum):
    """What a call does about the rejection."""

    TOLD = auto()
    """Its caller learns of it, so a test may have provoked it. Example: `except ClientError: return False`."""
    RECOVERED = auto()
    """It gets its work done in another way. Example: it creates a map after `SET tags.color = :c` was rejected."""
    HIDDEN = auto()
    """It ends as if the request had succeeded. Example: `except ClientError: logging.warning(...)`."""


@attrs.frozen
class _Accepted:
    """Gives the invalid requests of a site an empty response, as if they were valid."""

    site: Site

    def respond(self, request: Request, run: Run) -> Steps:
        # The response is stored in the request at once, because `_is_invalid` reads it there.
        answer = request.answer = yield Perform()
        if request.site != self.site or not _is_invalid(request):
            return answer
        if request.operation == "BatchGetItem":
            return {"Responses": {part.name: [] for part in request.accesses}, "UnprocessedKeys": {}}
        return dict(_EMPTY_RESPONSES.get(request.operation, {}))


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each site whose request was rejected. The dict keeps one request for each site."""
    if call.usual.result.failed:
        return  # the call has reported a failure, so it hides no rejection
    for request in {
        each.site: each for each in call.usual.requests if each.schema and _is_invalid(each)
    }.values():
        yield Check(INVALID, request, partial(_examine, call, request))


def _is_invalid(request: Request) -> bool:
    return request.error is not None and request.error.code == "ValidationException"


def _examine(call: ExaminedCall, request: Request) -> Experiment:
    if (yield from _handling_of(call, request)) is not _Handling.HIDDEN:
        return None
    assert request.error is not None
    # DynamoDB's message may quote the whole request before it names the constraint.
    reason = (request.error.message or "").rpartition("failed to satisfy constraint: ")[2]
    text = f"DynamoDB rejected the {request.operation}, and the call ended as if it had succeeded: {shortened(reason)}"
    # It is advice, because a test may send bad input on purpose, and check only a log.
    return Verdict(request, text, confirmed=False)


def _handling_of(call: ExaminedCall, request: Request) -> Trial[_Handling]:
    """Repeat the call as if its request were valid. What differs from the run with the rejection shows how it handles that."""
    plan = Plan(_Accepted(request.site))
    accepted = yield from call.run(plan)
    if _work_on_table(call.usual, request) > _work_on_table(accepted, request):
        return _Handling.RECOVERED
    difference = yield from call.compare(plan)
    may_store_error = call.usual.result.state_changes > accepted.result.state_changes
    return _Handling.TOLD if difference.results or may_store_error else _Handling.HIDDEN


def _work_on_table(run: Run, rejected: Request) -> int:
    """Count the later requests for the table of a rejected one that have succeeded."""
    later, table = run.since(rejected.address)[1:], rejected.accesses[0].name
    return sum(not each.error and any(part.name == table for part in each.accesses) for each in later)


RULE: Final = Rule(
    checks,
    {
        INVALID: Explanation(
            "DynamoDB validates the request",
            "DynamoDB checks expressions, reserved words and limits. A test misses that if it mocks the client, or if the code catches the error.",
            f"Correct the request, and test its effect on a real table. {fixes.CATCH_EXPECTED}",
        ),
    },
)
