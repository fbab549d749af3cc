"""Finds lookups that trust an item whose TTL has passed. That is only advice, since a TTL may serve just to free storage.

The call runs again, and the item's times are years in the past. With `session = table.get_item(...)["Item"]`:

* `if session["ends"] < time.time(): return None` takes another path or has another outcome. It has noticed.
* `return session["user"]` does the same as for a live item. That gets advice.
* `return session` differs only in the times that it copies. That gets advice too.

The test's item may have expired already. So there is no advice if the call notices a later TTL, or treats the item as missing.

The TTL attribute is that of the test's table, or else that of the deployed table.
"""

from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from typing import Final

import attrs

from trinamo.access.writes import attribute_of, condition_nodes
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Trial, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.records.plans import (
    NothingFound,
    Perform,
    Plan,
    Steps,
)
from trinamo.bugs.chaos.records.runs import UNFIT, Abandoned, Request, Run, Site, path_of
from trinamo.bugs.chaos.records.times import aged
from trinamo.bugs.chaos.records.writes import only_delete, tested_attributes
from trinamo.expressions import syntax
from trinamo.model.requests.errors import ApiError

EXPIRED_ITEM: Final = "expired_item"
_FAILED_CONDITION: Final = ("ConditionalCheckFailedException", "TransactionCanceledException")
# These years are counted from 2000.
_PAST: Final = 4
_FUTURE: Final = 90


@attrs.frozen
class _Aged:
    """Moves the times in the items that a site reads to another year."""

    site: Site
    years: int
    """The new year, counted from 2000."""
    only: str = ""
    """The one attribute to change, in place of all times."""

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.site != self.site or isinstance(answer, ApiError):
            return answer
        if "Items" in answer:
            return answer | {"Items": [self._moved(each) for each in answer["Items"]]}
        return answer | {"Item": self._moved(answer["Item"])} if "Item" in answer else answer

    def _moved(self, item: Tree) -> Tree:
        return item | aged({name: item[name] for name in item if self.only in ("", name)}, self.years)


def checks(call: ExaminedCall) -> Iterator[Check]:
    usual = call.usual
    # A call that fails, or that neither returns nor writes anything, has not trusted the item.
    if usual.result.failed or (usual.result.is_blank and not usual.changes):
        return
    for read in filter(_looks_up_one_item, call.first_requests()):
        expiry = call.suite.audit.expiry_of(read)
        if not (expiry and _has_time(read, expiry)):
            continue
        if not (_is_tested_by_dynamodb(usual, expiry) or _follows_rejected_lease(usual, read)):
            yield Check(EXPIRED_ITEM, read, partial(_examine, call, read, expiry))


def _looks_up_one_item(read: Request) -> bool:
    """Whether a read looks up a single item.

    Lists are left out: a list of events usually has a TTL only for retention.
    """
    is_single = read.operation == "Query" and (read.accesses[0].index or read.parameters.get("Limit") == 1)
    return len(read.found) == 1 and bool(is_single or read.operation == "GetItem")


def _has_time(read: Request, attribute: str) -> bool:
    """Whether an attribute of the found item looks like a time. `aged` changes only such values."""
    return aged(read.found[0], _PAST).get(attribute) != read.found[0].get(attribute)


def _is_tested_by_dynamodb(usual: Run, expiry: str) -> bool:
    """Whether a filter such as `ends > :now`, or the condition of a later write, tests the TTL attribute."""
    return any(expiry in tested_attributes(each) for each in usual.requests if not each.error)


def _follows_rejected_lease(usual: Run, read: Request) -> bool:
    """Whether a failed condition such as `ends < :now` has just shown that the item is live.

    Any time of the item counts, because a lease often has its own deadline, and a later TTL.
    """
    earlier = (request for request in usual.before(read.address) if request.items & read.items)
    rejected = (write for write in earlier if write.error and write.error.code in _FAILED_CONDITION)
    return any(_has_time(read, name) for write in rejected for name in _ordered_attributes(write))


def _ordered_attributes(write: Request) -> Iterator[str]:
    """Yield the attributes that a ConditionExpression compares with <, <=, > or >=."""
    for part in write.accesses:
        for node in condition_nodes(part):
            if isinstance(node, syntax.Comparison) and node.operator in ("<", "<=", ">", ">="):
                paths = (side for side in (node.left, node.right) if isinstance(side, syntax.Path))
                yield from (attribute_of(path, part) for path in paths)


def _examine(call: ExaminedCall, read: Request, expiry: str) -> Experiment:
    # First move all times of the item into the past. Then move only its TTL into the future, in case it had expired already.
    if (yield from _notices(call, read, _PAST)):
        return None
    shows_nothing = False
    with suppress(Abandoned):  # a cache miss may have a side effect
        if (yield from _notices(call, read, _FUTURE, expiry)):
            return None
        shows_nothing = yield from _treats_as_missing(call, read)
    # This item makes no difference to the call, so leave the check to another test.
    if shows_nothing:
        raise Abandoned(UNFIT)
    text = f"the item's {expiry} was in the past, and the call did the same as for a live item"
    return Verdict(read, text, confirmed=False)


def _treats_as_missing(call: ExaminedCall, read: Request) -> Trial[bool]:
    """Whether the call does the same without the item, apart from deleting it. An example is a counter of 0."""
    plan, usual = Plan(NothingFound(read.site)), call.usual
    run = yield from call.run(plan)
    deletes = [
        each for each in usual.requests if each.wrote and only_delete([each]) and each.items <= read.items
    ]
    other_requests = (path_of(run.requests) ^ path_of(usual.requests)) - path_of(deletes)
    if other_requests or run.result.state_changes != usual.result.state_changes:
        return False
    difference = yield from call.compare(plan)
    only_cleans_up = all(each in deletes for each in usual.requests if each.wrote)
    return not difference.told and (only_cleans_up or not difference.tables)


def _notices(call: ExaminedCall, read: Request, years: int, only: str = "") -> Trial[bool]:
    """Whether the call acts differently if the item's times are moved to another year.

    Merely copying them does not count.
    """
    moved, moved_a_year_earlier = Plan(_Aged(read.site, years, only)), Plan(_Aged(read.site, years - 1, only))
    run = yield from call.run(moved)
    if run.result.failed or path_of(run.requests) != path_of(call.usual.requests):
        return True
    if not (difference := (yield from call.compare(moved))):
        return False
    # A value that also differs between two far-off years only follows the item's times. The call has noticed if
    # anything else differs.
    copied = yield from call.compare(moved, moved_a_year_earlier)
    return not (difference.tables <= copied.tables and difference.told <= copied.told)


RULE: Final = Rule(
    checks,
    {
        EXPIRED_ITEM: Explanation(
            "a read returns an item whose TTL has passed",
            "DynamoDB deletes expired items in the background, and may return them for days.",
            "If the item must not be used after its TTL, compare that attribute with the current time.",
        ),
    },
)
