"""Finds code that needs an attribute that its own ProjectionExpression leaves out. Only a mock returns such an attribute.

For example, the code asks for `name` and then checks `item.get("active")`, and the test's mock returns both. The rule repeats
the call with only the projected attributes, and reports it if the call then decides differently.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

from trinamo.access.writes import named_attributes
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.plans import Plan, Projected
from trinamo.bugs.chaos.records.runs import Request, path_of
from trinamo.expressions.errors import ExpressionError

UNPROJECTED: Final = "unprojected_attribute"


def surplus(read: Request) -> frozenset[str]:
    """Return the attributes that a read has got without asking for them."""
    returned = frozenset(name for item in read.found for name in item)
    wanted = _projection(read) if returned else frozenset()
    is_unrelated = returned.isdisjoint(wanted)  # then the test has not tried to imitate the real item
    return frozenset() if is_unrelated else returned - wanted


def _projection(read: Request) -> frozenset[str]:
    if not read.parameters.get("ProjectionExpression"):
        return frozenset()
    try:
        return frozenset(named_attributes(read.accesses[0], "ProjectionExpression"))
    except ExpressionError:  # a mock also accepts an invalid expression
        return frozenset()


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in call.first_requests():
        if names := surplus(read):
            yield Check(UNPROJECTED, read, partial(_examine, call, read), names)


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    """Compare the call's decisions with and without the surplus: its requests, whether it fails, and whether its result is empty.

    A call that only passes the items on returns fewer attributes. That is no bug, so values are not compared.
    """
    run = yield from call.run(Plan(Projected(read.site, _projection(read))))
    decisions = {
        (path_of(each.requests), each.result.failed, each.result.is_blank) for each in (call.usual, run)
    }
    if len(decisions) == 1:
        return None
    text = f"the response had {', '.join(sorted(surplus(read)))}, which the ProjectionExpression leaves out"
    # The verdict is advice, as are all that rest on a mock.
    return Verdict(read, text, False, (call.usual, run))


RULE: Final = Rule(
    checks,
    {
        UNPROJECTED: Explanation(
            "a read returns only the attributes that it asks for",
            "A mock ignores the ProjectionExpression. DynamoDB returns no other attribute, not even the key.",
            "Add each attribute that the code uses to the ProjectionExpression.",
        )
    },
)
