"""Finds lookups that trust an item whose TTL has passed. That is only advice, since a TTL may serve just to free storage."""

from collections.abc import Iterator
from functools import partial
from typing import Final

import attrs

from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.fillers import aged
from trinamo.chaos.kinds import Explanation
from trinamo.chaos.plans import (
    Perform,
    Plan,
    Steps,
)
from trinamo.chaos.runs import (
    Request,
    Run,
    Site,
    path_of,
)
from trinamo.chaos.writes import tested_attributes
from trinamo.model.requests.errors import ApiError

EXPIRED_ITEM: Final = "expired_item"


@attrs.frozen
class _Aged:
    site: Site
    years: int

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.site != self.site or isinstance(answer, ApiError):
            return answer
        if "Items" in answer:
            return answer | {"Items": [aged(each, self.years) for each in answer["Items"]]}
        return answer | {"Item": aged(answer["Item"], self.years)} if "Item" in answer else answer


def checks(call: ExaminedCall) -> Iterator[Check]:
    usual = call.usual
    if usual.result.failed or (usual.result.is_empty and not usual.changes):
        return
    for read in filter(_looks_up_an_item_with_ttl, call.first_requests()):
        if not any(read.expiry in tested_attributes(each) for each in usual.requests if not each.error):
            yield Check(EXPIRED_ITEM, read, partial(_examine, call, read))


def _looks_up_an_item_with_ttl(read: Request) -> bool:
    """A list of events usually has a TTL only for retention."""
    is_single = read.operation == "Query" and (read.accesses[0].index or read.parameters.get("Limit") == 1)
    if read.expiry is None or len(read.found) != 1 or not (is_single or read.operation == "GetItem"):
        return False
    return aged(read.found[0], 4).get(read.expiry) != read.found[0].get(read.expiry)


def _examine(call: ExaminedCall, read: Request) -> Experiment:
    old, older = Plan(_Aged(read.site, 4)), Plan(_Aged(read.site, 3))
    run = yield from call.run(old)
    if run.result.failed or path_of(run.requests) != path_of(call.usual.requests):
        return None
    if difference := (yield from call.compare(old)):
        copied = yield from call.compare(old, older)  # these values only repeat the item's times
        if not difference.tables <= copied.tables or not difference.told <= copied.told:
            return None
    text = f"the item's {read.expiry} was in the past, and the call did the same as for a live item"
    return Verdict(read, text, confirmed=False)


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
