"""Finds a list that has a placeholder for some missing keys of a BatchGetItem, but not for others.

Suppose that `get_many([a, b, c])` returns `[None, None, None]` if no item exists, but `[B, C]` if only `a` is missing.
The placeholders show that its caller matches the list to the keys by position, so the shorter list is wrong.
A list that always has only the existing items is correct.

The findings are advice. They have the kind `result_order`, because the mistake is the same as in result_order.py: the code
matches items to keys by position. That rule has the explanation of the kind.
"""

from collections.abc import Iterator
from functools import partial
from typing import Final

import attrs

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.records.arguments import Place, places
from trinamo.bugs.chaos.records.plans import Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import Address, Request, Run
from trinamo.bugs.chaos.rules.result_order import RESULT_ORDER
from trinamo.model.requests.errors import ApiError


@attrs.frozen
class _Missing:
    """Leaves out the first `count` items of a response, over all its tables, as if they did not exist."""

    address: Address
    count: int

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.address != self.address or isinstance(answer, ApiError):
            return answer
        responses, left = {}, self.count
        for table, items in answer["Responses"].items():
            responses[table] = items[left:]
            left = max(left - len(items), 0)
        return answer | {"Responses": responses}


def checks(call: ExaminedCall) -> Iterator[Check]:
    """Yield a check for each site whose batches have found all their keys, if the result has a list of that length.

    Code may split its keys into several batches, so all requests of a site count together.
    """
    for read in (each for each in call.first_requests() if each.operation == "BatchGetItem"):
        batches = [each for each in call.usual.requests if each.site == read.site]
        key_count = sum(len(each.accesses) for each in batches)
        is_complete = sum(len(each.found) for each in batches) == key_count
        # A list with one entry for each key may be matched to the keys by position.
        lists = [place for place, length in _lengths(call.usual).items() if length == key_count]
        if key_count > 1 and is_complete and lists:
            # The tuple is the check's situation. "missing" keeps it apart from the check of result_order.py at this site.
            # A call with several batches gets a check of its own, because it can go wrong in a later batch.
            yield Check(
                RESULT_ORDER, read, partial(_examine, call, batches, lists[0]), ("missing", len(batches) > 1)
            )


def _lengths(run: Run) -> dict[Place, int]:
    """Return the length of each list in a result, by its place: the keys and list indexes that lead to it.

    A list within another list, whose place has an index, belongs to one item. So it is left out.
    """
    lists = ((place, each) for place, each in places(run.result.value) if isinstance(each, list))
    return {place: len(each) for place, each in lists if int not in map(type, place)}


def _examine(call: ExaminedCall, batches: list[Request], place: Place) -> Experiment:
    """Empty the first batch: if the list at `place` keeps its length, it has placeholders.

    Then leave out other items, and look for a case in which the list gets shorter.
    """
    first, key_count = batches[0], _lengths(call.usual)[place]
    emptied = yield from call.run(Plan(_Missing(first.address, len(first.found))))
    if emptied.result.failed or _lengths(emptied).get(place) != key_count:
        return None
    last = batches[-1]
    # Each case is a batch, and the number of items that it lacks. The first finds code that pads only an empty
    # batch, as `items or [None] * len(keys)` does. The other two find code that pads the first batch, but not a
    # later one that lacks one item or all.
    for batch, count in (first, 1), (last, 1), (last, len(last.found)):
        run = yield from call.run(Plan(_Missing(batch.address, count)))
        if not run.result.failed and _lengths(run).get(place) == key_count - count:
            text = (
                f"batch {batch.address.ordinal + 1} lacked {count} of its items, and the result had the length {key_count - count} for {key_count} keys;"
                " other missing items get a placeholder, so the positions no longer match"
            )
            return Verdict(batch, text, confirmed=False)
    return None


RULE: Final = Rule(checks)
