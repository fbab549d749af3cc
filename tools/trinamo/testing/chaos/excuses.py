"""Failures under chaos that are no fault of the code under test.

A test may assert more than the code promises: that a list shows at once what another call has written, or that a call
succeeds which has honestly said that it did not. Such a failure is not reported.
"""

import ast
import traceback
from collections import Counter
from typing import Final

from trinamo.chaos.behaviours import BATCHES, LAGS, PAGES, Behaviour
from trinamo.testing.chaos.syntax import name_of, nodes_of, returns_answer, returns_member
from trinamo.testing.chaos.trial import Disturbance, Sent, Trial, is_later_page

_NAMES: Final = {
    Behaviour.UNPROCESSED_ITEMS: {"UnprocessedItems"},
    Behaviour.UNPROCESSED_KEYS: {"UnprocessedKeys"},
    Behaviour.THROTTLE: {"ThrottlingException", "ProvisionedThroughputExceededException"},
}
_CURSORS: Final = {"LastEvaluatedKey", "last_evaluated_key", "NextToken"}


def is_excused(disturbance: Disturbance, trial: Trial, usual: Trial, error: BaseException | None) -> bool:
    """Whether the code under test has coped with a disturbance, although the test has failed with `error`."""
    sent, behaviour = disturbance.sent, disturbance.plan.behaviour
    if sent is None or behaviour is Behaviour.DUPLICATE_RECORDS:
        return False
    later = trial.sent[trial.sent.index(sent) + 1 :]
    if behaviour in LAGS:
        return not _trusts(sent, disturbance, later, trial, usual)
    again = [each for each in later if each.place == sent.place or _continues(each, sent)]
    if behaviour is Behaviour.LOST_ANSWER:
        return not again  # it has passed on that the outcome is unknown
    nodes = nodes_of(sent)
    names = set(map(name_of, nodes))
    if behaviour in PAGES:  # it gives its caller a cursor
        followed = any(_continues(each, sent) and is_later_page(each.call.parameters) for each in later)
        has_cursor = bool(names & _CURSORS) and not any(isinstance(node, ast.While) for node in nodes)
        repeated = any(_continues(each, sent) and _repeats(each, sent) for each in later)
        return not followed and not repeated and (has_cursor or returns_answer(sent))
    if behaviour is Behaviour.TRANSACTION_CONFLICT:  # it tells its caller to try again
        return "TransactionConflict" in names and not again
    raises = bool(names & _NAMES[behaviour]) and _was_raised_in(sent, error)
    if behaviour not in BATCHES:
        return raises and not again
    resent = any(_continues(each, sent) and _shares_an_item(each, sent) for each in later)
    return not resent and (raises or returns_answer(sent) or returns_member(sent, _NAMES[behaviour]))


def _continues(later: Sent, sent: Sent) -> bool:
    return later.visit is sent.visit and later.call.operation == sent.call.operation


def _repeats(later: Sent, sent: Sent) -> bool:
    return later.call.parameters == sent.call.parameters


def _shares_an_item(*batches: Sent) -> bool:
    first, second = ([(part.table, part.attributes) for part in each.accesses] for each in batches)
    return any(each in second for each in first)


def _writes(requests: list[Sent], read: Sent) -> list[object]:
    """Return the writes among some requests that belong to the visit of a read, in whichever run."""
    return [
        {**each.call.parameters, "ClientRequestToken": None}
        for each in requests
        if each.wrote and each.visit.name == read.visit.name
    ]


def _trusts(read: Sent, disturbance: Disturbance, later: list[Sent], trial: Trial, usual: Trial) -> bool:
    """Whether a call has missed its own write, or has written on the strength of a stale read.

    A call that only shows stale data, refuses, or leaves work for the next time has done no harm. Nor has one that stores
    what an index shows, such as a report: it could not have read better. It must have written more than it should.
    """
    visit, missed = read.visit, disturbance.missed
    if missed is not None and missed.visit is visit:
        return True
    if not any(each.wrote and each.visit is visit for each in later):
        return False
    if _writes(trial.sent, read) == _writes(usual.sent, read):  # the read has had no effect on them
        return False
    expected = next((each.written for each in usual.visits.values() if each.name == visit.name), Counter())
    if visit.written == expected:
        return disturbance.plan.behaviour is not Behaviour.INDEX_LAG
    return not visit.written < expected


def _was_raised_in(sent: Sent, error: BaseException | None) -> bool:
    frames = () if error is None else traceback.walk_tb(error.__traceback__)
    return any(frame.f_code is sent.visit.function for frame, _ in frames)
