"""Lets a request of a call fail: its response is lost, it is throttled or canceled, or it fails for good.

A call that passes the failure on to its caller is correct.
"""

import functools
import inspect
import re
from collections.abc import Iterator
from functools import partial
from types import CodeType
from typing import Final

from trinamo.access.accesses import writes_items
from trinamo.access.operations import Trait, row_of
from trinamo.chaos.behaviours import Behaviour
from trinamo.chaos.reports import SWALLOWED_ERROR
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests import errors
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.verdicts import NAMES_A_CONFLICT, retry_verdict, written
from trinamo.server.layers.chaos.writes import has_condition, is_relative, outage
from trinamo.server.layers.effects import canceled
from trinamo.testing.chaos.callers import Abandoned
from trinamo.testing.chaos.discoveries import Discovery
from trinamo.testing.chaos.repeats import Repeat, Repeater, Scenario, Stage
from trinamo.testing.chaos.trial import Sent

_PASSES_ON: Final = re.compile(
    rf"TransactionCanceled|Transact\w*Error|{NAMES_A_CONFLICT.pattern}", re.IGNORECASE
)
_NAMES_A_CAUSE: Final = re.compile(
    r"already|exist|duplicate|taken|not ?found|insufficient|out ?of", re.IGNORECASE
)
_HANDLER: Final = re.compile(r"\b(except|suppress)\b")


def examine(call: Repeater) -> Iterator[Discovery]:
    for plan, sent in call.plans({Behaviour.LOST_ANSWER, Behaviour.THROTTLE, Behaviour.TRANSACTION_CONFLICT}):
        scenarios = [Scenario(plan), Scenario()]
        if plan.behaviour is Behaviour.LOST_ANSWER:
            judge = partial(_applied_twice, call) if _may_apply_twice(sent) else None
        elif plan.behaviour is Behaviour.THROTTLE:
            judge = partial(_hidden_throttle, call) if _may_catch(sent) else None
        else:
            judge = partial(_mistaken_conflict, call) if _may_catch(sent) else None
            scenarios.append(Scenario(refusal=(sent.place, _failed_condition)))
        if judge is not None and (found := call.verdict(judge, *scenarios)):
            yield found
    for sent in call.places(Behaviour.LOST_ANSWER):
        if sent.wrote and _may_catch(sent) and not _may_apply_twice(sent) and _tries_again(call, sent):
            lost = Scenario(layer=partial(_fail_after, call.stage, call.usual.sent.index(sent)))
            if found := call.verdict(partial(_written_twice, call, sent), lost, Scenario()):
                yield found
    for sent in call.places(SWALLOWED_ERROR):
        if _may_catch(sent) and sent.fits and isinstance(sent.answer, bytes) and not sent.call.retries_off:
            call.stage.shown.add(SWALLOWED_ERROR)
            scenarios = [Scenario(refusal=(sent.place, lambda _: outage())), Scenario()]
            if any(part.members.get("ConditionExpression") for part in sent.accesses):
                scenarios.append(Scenario(refusal=(sent.place, _failed_condition)))
            if found := call.verdict(partial(_swallowed, call, sent), *scenarios):
                yield found


def _may_catch(sent: Sent) -> bool:
    """Whether a function that leads to a request handles exceptions."""
    return any(_has_handler(line.code) for line in sent.site)


@functools.cache
def _has_handler(code: CodeType) -> bool:
    try:
        return bool(code.co_exceptiontable and _HANDLER.search(inspect.getsource(code)))
    except OSError:
        return True


def _may_apply_twice(sent: Sent) -> bool:
    if not sent.wrote:
        return False
    if "ClientRequestToken" in sent.call.parameters:  # it protects the SDK's retries, but not the code's own
        return sent.call.retries_off and _may_catch(sent)
    return is_relative(sent.accesses[0]) or (has_condition(sent.accesses) and _may_catch(sent))


def _applied_twice(call: Repeater, lost: Repeat, usual: Repeat) -> Discovery | None:
    if not lost.trial.disturbances or (sent := lost.trial.disturbances[0].sent) is None:
        return None
    # The write whose response was lost has taken effect, but `written` does not count it.
    writes, expected = written(lost.sent), written(usual.sent)
    falls_back = bool(writes.keys() - expected.keys()) and call.same_result(lost, usual)
    if writes[sent.site] < expected[sent.site] and not falls_back:
        return None
    if (verdict := retry_verdict(sent, lost.sent, call.changed_paths(lost, usual))) is None:
        return None
    text = f"{lost.trial.disturbances[0].text}; {verdict.text}"
    return call.discovery(Behaviour.LOST_ANSWER, lost, sent, text, confirmed=verdict.confirmed)


def _tries_again(call: Repeater, sent: Sent) -> bool:
    """Whether the code has its own loop for a request that the SDK has given up."""
    try:
        failed = call.repeat(Scenario(refusal=(sent.place, lambda _: outage())))
    except Abandoned:  # as when the loop has no end
        return True
    tries, usual = (sum(each.place == sent.place for each in one.sent) for one in (failed, call.usual))
    return tries > usual


async def _fail_after(
    stage: Stage, index: int, handle: Handle, request: ApiRequest, sent: Sent
) -> bytes | ApiError:
    answer = await handle(request)
    return outage() if stage.sent.index(sent) == index else answer


def _written_twice(call: Repeater, sent: Sent, lost: Repeat, usual: Repeat) -> Discovery | None:
    """An SDK's retry has the same key. So with retries on, this needs an error that outlasts them, and is advice."""
    if len(lost.changes) <= len(usual.changes) or written(lost.sent) != written(usual.sent):
        return None
    text = "the write took effect, but the response was an error; the code's own retry wrote another item"
    return call.discovery(Behaviour.LOST_ANSWER, lost, sent, text, confirmed=sent.call.retries_off)


def _hidden_throttle(call: Repeater, throttled: Repeat, usual: Repeat) -> Discovery | None:
    if not throttled.trial.disturbances or (sent := throttled.trial.disturbances[0].sent) is None:
        return None
    if not _hides_failure(call, sent, throttled, usual):
        return None
    text = f"{throttled.trial.disturbances[0].text}, and the call returned as if the request had succeeded"
    return call.discovery(Behaviour.THROTTLE, throttled, sent, text)


def _swallowed(
    call: Repeater, sent: Sent, failed: Repeat, usual: Repeat, refused: Repeat | None = None
) -> Discovery | None:
    ending = failed.ending
    names_a_cause = (ending.status or 0) < 500 and (
        ending.error is None or _NAMES_A_CAUSE.search(ending.text)
    )
    if _hides_failure(call, sent, failed, usual):
        text = "returned as if it had succeeded"
    elif (
        refused is not None and names_a_cause and call.same(failed, refused) and not call.same(failed, usual)
    ):
        text = "took that for a failed condition"
    else:
        return None
    text = f"the {sent.call.operation} failed with InternalServerError, and the call {text}"
    return call.discovery(SWALLOWED_ERROR, failed, sent, text, confirmed=False)


def _hides_failure(call: Repeater, sent: Sent, failed: Repeat, usual: Repeat) -> bool:
    """Whether a failed write is reported like a successful one, or a failed read like a missing item."""
    ending = failed.ending
    if writes_items(sent.accesses):
        return (
            not ending.failed and call.same_result(failed, usual) and bool(call.changed_paths(failed, usual))
        )
    if (
        ending.status == 404
        or "NotFound" in type(ending.error).__name__
        or (not ending.failed and ending.is_empty)
    ):
        return not call.same(failed, usual)
    return not ending.failed and bool(written(failed.sent)) and bool(call.changed_paths(failed, usual))


def _mistaken_conflict(call: Repeater, met: Repeat, usual: Repeat, refused: Repeat) -> Discovery | None:
    if not met.trial.disturbances or (sent := met.trial.disturbances[0].sent) is None:
        return None
    ending = met.ending
    if call.same(met, usual) or _PASSES_ON.search(ending.text) or (ending.status or 0) >= 429:
        return None
    if _hides_failure(call, sent, met, usual):
        text = "the call returned as if it had succeeded"
    elif has_condition(sent.accesses) and call.same(met, refused):
        text = "the call took that for a failed condition"
    else:
        return None
    text = f"{met.trial.disturbances[0].text}, and {text}"
    # False or a 409 may well mean "try again" to the caller.
    is_vague = ending.status == 409 or (ending.is_empty and not call.same_result(met, usual))
    return call.discovery(Behaviour.TRANSACTION_CONFLICT, met, sent, text, confirmed=not is_vague)


def _failed_condition(request: ApiRequest) -> ApiError:
    parts = request.accesses
    if Trait.TRANSACTION not in row_of(request.operation).traits:
        return errors.conditional_check_failed()
    position = next((part.position for part in parts if part.members.get("ConditionExpression")), 0)
    return canceled(request, {position: errors.conditional_check_failed()})
