"""Failures under chaos that are no fault of the code under test.

A test may assert more than the code promises: that a list shows at once what another call has written, or that a call
succeeds which has honestly said that it did not. Such a failure is not reported.
"""

import ast
import inspect
import textwrap
import traceback
from collections import Counter
from collections.abc import Iterator
from typing import Final

from trinamo.gateway.chaos.behaviours import LAGS, PAGES, Behaviour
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
        return not _trusts(sent, disturbance, later, usual)
    again = [each for each in later if each.place == sent.place or _continues(each, sent)]
    if behaviour is Behaviour.LOST_ANSWER:
        return not again  # it has passed on that the outcome is unknown
    nodes = list(_syntax(sent))
    names = {getattr(node, "attr", None) or _text(node) for node in nodes}
    if behaviour in PAGES:  # it gives its caller a cursor
        followed = any(_continues(each, sent) and is_later_page(each.call.parameters) for each in later)
        return (
            bool(names & _CURSORS) and not followed and not any(isinstance(node, ast.While) for node in nodes)
        )
    if behaviour is Behaviour.TRANSACTION_CONFLICT:  # it tells its caller to try again
        return "TransactionConflict" in names and not again
    return bool(names & _NAMES[behaviour]) and not again and _was_raised_in(sent, error)


def _continues(later: Sent, sent: Sent) -> bool:
    return later.visit is sent.visit and later.call.operation == sent.call.operation


def _trusts(read: Sent, disturbance: Disturbance, later: list[Sent], usual: Trial) -> bool:
    """Whether a call has missed its own write, or has written on the strength of a stale read.

    A call that only shows stale data, refuses, or leaves work for the next time has done no harm. Nor has one that stores
    what an index shows, such as a report: it could not have read better. It must have written more than it should.
    """
    visit, missed = read.visit, disturbance.missed
    if missed is not None and missed.visit is visit:
        return True
    if not any(each.wrote and each.visit is visit for each in later):
        return False
    expected = next((each.written for each in usual.visits.values() if each.name == visit.name), Counter())
    if visit.written == expected:
        return disturbance.plan.behaviour is not Behaviour.INDEX_LAG
    return not visit.written < expected


def _syntax(sent: Sent) -> Iterator[ast.AST]:
    """Yield the syntax of the functions under test that have led to a request."""
    for line in sent.place.lines:
        if line.in_test:
            return
        try:
            yield from ast.walk(ast.parse(textwrap.dedent(inspect.getsource(line.code))))
        except (OSError, SyntaxError):  # such as a lambda in the middle of a statement
            continue


def _text(node: ast.AST) -> object:
    return node.value if isinstance(node, ast.Constant) else None


def _was_raised_in(sent: Sent, error: BaseException | None) -> bool:
    frames = () if error is None else traceback.walk_tb(error.__traceback__)
    return any(frame.f_code is sent.visit.function for frame, _ in frames)
