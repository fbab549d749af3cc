"""Lets a request fail: its response is lost, it is throttled or canceled, or it fails for good.

Code that passes the failure on to its caller is correct, although its test then fails.
"""

import re
from collections.abc import Hashable
from typing import Final

import attrs

from trinamo.chaos.behaviours import Behaviour, fitting
from trinamo.chaos.facts import Path
from trinamo.chaos.reports import SWALLOWED_ERROR
from trinamo.cli.run.chaos.cases import Case, Family, Inquiry
from trinamo.cli.run.chaos.recorder import Turn
from trinamo.cli.run.chaos.traces import Address, Trace, changes_of, effect_of
from trinamo.model.requests.errors import ApiError
from trinamo.server.layers.chaos.chaos import Chaos
from trinamo.server.layers.chaos.verdicts import NAMES_A_CONFLICT, is_harmful, retry_verdict, written
from trinamo.server.layers.chaos.writes import has_condition, is_relative, outage

_HANDLES: Final = re.compile(
    r"\b(catch|except|suppress|rescue|allSettled|err [!=]= nil)\b|retry|retries|attempt", re.IGNORECASE
)
_RETRIES: Final = re.compile(r"retry|retries|attempt|\btries\b|\b(while|for)\b", re.IGNORECASE)
_CANCELED: Final = re.compile(r"TransactionCancel")
_REASONS: Final = re.compile(rf"Cancellation_?Reasons|attempt|{NAMES_A_CONFLICT.pattern}", re.IGNORECASE)


@attrs.frozen
class _Once:
    """Shows one behavior to one request, so that any loop of retries absorbs it."""

    target: Address
    kind: Behaviour

    async def answer(self, turn: Turn) -> bytes | ApiError:
        if not turn.is_hit:
            return await turn.handle(turn.request)
        result = await Chaos(lambda: 0.0).perform(turn.handle, turn.request, self.kind)
        turn.trace.note = result.disturbance or ""
        return result.answer


@attrs.frozen
class _Outage:
    """Fails one request with the error that is left after the SDK's retries."""

    target: Address
    takes_effect: bool = False

    async def answer(self, turn: Turn) -> bytes | ApiError:
        if not turn.is_hit:
            return await turn.handle(turn.request)
        if self.takes_effect:
            await turn.handle(turn.request)
        turn.trace.note = f"the {turn.request.operation} failed with InternalServerError"
        return outage()


def _mentions(case: Case, pattern: re.Pattern[str]) -> bool | None:
    return case.suite.sources.mentions(case.lines, pattern)


# -- lost responses -----------------------------------------------------------------------------------------------


def _lost_situation(case: Case) -> Hashable:
    sent = case.sent
    if not sent.wrote or sent.address.ordinal > 1 or Behaviour.LOST_ANSWER not in case.kinds:
        return None
    handles = _mentions(case, _HANDLES)
    is_risky = is_relative(sent.accesses[0]) or (has_condition(sent.accesses) and handles is not False)
    # A token protects the SDK's retries, but not the code's own.
    is_risky = is_risky if "ClientRequestToken" not in sent.parameters else False
    is_risky |= "ClientRequestToken" not in sent.parameters and any(map(is_relative, sent.accesses))
    return (bool(changes_of([sent])),) if is_risky or (handles and _mentions(case, _RETRIES)) else None


def _inquire_lost(case: Case) -> Inquiry:
    lost = yield _Once(case.sent.address, Behaviour.LOST_ANSWER)
    hit = lost.hit
    if hit is None or not lost.note:
        return None
    if verdict := retry_verdict(hit, case.call_in(lost), _repeated_paths(case, lost)):
        length = None if case.knows_calls else 1
        return case.found(
            Behaviour.LOST_ANSWER,
            f"{lost.note}; {verdict.text}",
            confirmed=verdict.confirmed,
            compared=(case.call_in(case.usual, length), case.call_in(lost, length and 2)),
        )
    if not case.knows_calls or not _mentions(case, _HANDLES) or not _mentions(case, _RETRIES):
        return None
    failed = yield _Outage(case.sent.address, takes_effect=True)
    if not is_harmful(_repeated_paths(case, failed)):
        return None
    text = "the write took effect, but its error persisted through the SDK's retries; the code's own retry applied the change again"
    compared = case.call_in(case.usual), case.call_in(failed)
    return case.found(Behaviour.LOST_ANSWER, text, confirmed=False, compared=compared)


def _repeated_paths(case: Case, lost: Trace) -> set[Path]:
    """Return where the call leaves other data because it has written again."""
    hit = lost.hit
    assert hit is not None
    writes, expected = written(case.call_in(lost)), written(case.call_in(case.usual))
    is_extra = writes[hit.site] > expected[hit.site]
    if case.knows_calls:
        # After its retry has failed, an upsert may fall back to another write.
        falls_back = bool(writes - expected) and not lost.failed
        return case.changed_paths(lost) if is_extra or falls_back else set()
    again = [each for each in lost.after(hit) if each.site == hit.site and each.wrote][:1]
    is_retry = again and again[0].parameters == hit.parameters and lost.after(hit)[0] is again[0]
    paths = {path for (path, _), count in effect_of(again).items() if count}
    return paths - case.volatile if is_retry or is_extra else set()


# -- errors that are hidden ---------------------------------------------------------------------------------------


def _error_situation(case: Case) -> Hashable:
    if (
        not case.knows_calls
        or case.sent.is_refused
        or case.sent.address.ordinal
        or not _mentions(case, _HANDLES)
    ):
        return None
    fits = {SWALLOWED_ERROR, *fitting(case.sent.request)} & ERRORS.kinds & case.kinds
    return ((),) if fits and changes_of(case.call_in(case.usual)) else None


def _inquire_errors(case: Case) -> Inquiry:
    sent, fits = case.sent, set(fitting(case.sent.request)) & case.kinds
    if Behaviour.TRANSACTION_CONFLICT in fits:
        met = yield _Once(sent.address, Behaviour.TRANSACTION_CONFLICT)
        if met.note and _hides_failure(case, met):
            return case.found(
                Behaviour.TRANSACTION_CONFLICT,
                f"{met.note}; the code did not retry, and the test still passed",
                confirmed=False,
            )
        is_mistaken = (
            has_condition(sent.accesses) and _mentions(case, _CANCELED) and not _mentions(case, _REASONS)
        )
        if met.note and is_mistaken and case.changed_paths(met):
            text = f"{met.note}; the code catches the error without reading its CancellationReasons"
            return case.found(Behaviour.TRANSACTION_CONFLICT, text, confirmed=False)
    if SWALLOWED_ERROR not in case.kinds and Behaviour.THROTTLE not in fits:
        return None
    failed = yield _Outage(sent.address)
    if not _hides_failure(case, failed):
        return None
    compared = case.call_in(case.usual), case.call_in(failed)
    text = "the call left different data, but the test still passed"
    if Behaviour.THROTTLE in fits:  # an SDK with retries absorbs it
        throttled = yield _Once(sent.address, Behaviour.THROTTLE)
        if throttled.note and _hides_failure(case, throttled):
            return case.found(
                Behaviour.THROTTLE, f"{throttled.note}; {text}", confirmed=False, compared=compared
            )
    if SWALLOWED_ERROR not in case.kinds:
        return None
    return case.found(SWALLOWED_ERROR, f"{failed.note}; {text}", confirmed=False, compared=compared)


def _hides_failure(case: Case, trace: Trace) -> bool:
    """A test with few assertions also passes if the call returns the failure, so this is never more than advice."""
    return not trace.failed and bool(case.changed_paths(trace))


LOST: Final = Family(frozenset({Behaviour.LOST_ANSWER}), _lost_situation, _inquire_lost)
ERRORS: Final = Family(
    frozenset({Behaviour.THROTTLE, Behaviour.TRANSACTION_CONFLICT, SWALLOWED_ERROR}),
    _error_situation,
    _inquire_errors,
)
