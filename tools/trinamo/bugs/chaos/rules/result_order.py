"""Finds code that depends on the order of the items of a BatchGetItem or a Scan. DynamoDB promises no order for either.

The rule repeats the call with the items in reverse order.

* After a Scan, a changed outcome is advice. Items of one partition do have an order, so each item must be in another partition.
* After a BatchGetItem, the bug is to pair keys and items by position, as `zip(ids, items)` does. The outcome then has one
  item's data under the key of another. A missing item causes that too, so the rule also leaves one out. Any other
  change of the outcome, such as another sum, is advice.

The order within a list or a text, and the last digits of a float, count as no change.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from contextlib import suppress
from decimal import Decimal
from functools import partial
from typing import Any, Final

import attrs

from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import Explanation
from trinamo.bugs.chaos.pages.paging import (
    cursor_of,
)
from trinamo.bugs.chaos.records.arguments import places, scalars
from trinamo.bugs.chaos.records.facts import untyped
from trinamo.bugs.chaos.records.plans import Perform, Plan, Steps
from trinamo.bugs.chaos.records.runs import (
    Address,
    Request,
    Run,
)
from trinamo.model.requests.errors import ApiError

RESULT_ORDER: Final = "result_order"
DIGITS_MAX: Final = 12  # of a fraction; the later digits of a sum of floats depend on its order


@attrs.frozen
class _Rearranged:
    """Reverses the items of a response, or leaves out the first one as if it did not exist."""

    address: Address
    omits: bool = False

    def respond(self, request: Request, run: Run) -> Steps:
        answer = yield Perform()
        if request.address != self.address or isinstance(answer, ApiError):
            return answer
        cut = slice(1, None) if self.omits else slice(None, None, -1)
        if "Items" in answer:
            return answer | {"Items": answer["Items"][cut]}
        return answer | {"Responses": {table: items[cut] for table, items in answer["Responses"].items()}}


def checks(call: ExaminedCall) -> Iterator[Check]:
    for read in call.first_requests() if call.knows_results else ():
        # An order needs two items. An empty item stands for one that was only counted.
        if len(read.found) < 2 or not all(read.found):
            continue
        assert read.schema is not None
        partitions = {str(item.get(read.schema.key[0])) for item in read.found}
        if read.operation == "BatchGetItem":
            yield Check(RESULT_ORDER, read, partial(_batch, call, read))
        # If the Scan has a cursor, this page is only a part of its items.
        elif read.operation == "Scan" and len(partitions) == len(read.found) and not cursor_of(read):
            yield Check(RESULT_ORDER, read, partial(_scan, call, read))


def _scan(call: ExaminedCall, read: Request) -> Experiment:
    plan = Plan(_Rearranged(read.address))
    difference, run = (yield from call.compare(plan)), (yield from call.run(plan))
    # A result with the same characters has probably only listed the items in their new order, which is no bug.
    letters = [sorted(repr(each.result.value)) for each in (call.usual, run)]
    if not difference.tables and not (difference.results and letters[0] != letters[1]):
        return None
    return Verdict(
        read,
        "the Scan returned its items in another order, and the outcome changed",
        False,
        (call.usual, run),
    )


def _batch(call: ExaminedCall, read: Request) -> Experiment:
    return (yield from _paired_by_position(call, read)) or (yield from _changed_by_order(call, read))


def _changed_by_order(call: ExaminedCall, read: Request) -> Experiment:
    """`sum(item["cents"] * count for item, count in zip(items, counts))`"""
    plan = Plan(_Rearranged(read.address))
    difference, run = (yield from call.compare(plan)), (yield from call.run(plan))
    paths = difference.tables | difference.told
    balance: Counter[Hashable] = Counter()
    for sign, each in (1, call.usual), (-1, run):
        for (path, value), count in call.noise.facts(each).items():
            if path in paths:
                balance[path, _without_order(value)] += sign * count
    if not any(balance.values()):
        return None
    text = "the BatchGetItem returned its items in another order, and the outcome changed"
    return Verdict(read, text, confirmed=False, compared=(call.usual, run))


def _without_order(value: Any) -> Any:
    """Return what is equal for texts that list the same parts, and for sums of the same floats."""
    if isinstance(value, str):
        with suppress(ArithmeticError):
            if (number := Decimal(value)).is_finite():
                return number if number == number.to_integral_value() else _without_order(number)
        return "".join(sorted(value))
    return Decimal(f"{value:.{DIGITS_MAX}g}") if isinstance(value, float | Decimal) else value


def _paired_by_position(call: ExaminedCall, read: Request) -> Experiment:
    if _mixes_items(call, read, call.usual):  # it does so without a disturbance, so that is intended
        return None
    for omits, event in (False, "the items came in another order"), (True, "one item did not exist"):
        run = yield from call.run(Plan(_Rearranged(read.address, omits)))
        if not run.result.failed and _mixes_items(call, read, run):
            text = f"{event}, and the call paired one key with the data of another"
            return Verdict(read, text, compared=(call.usual, run))
    return None


def _mixes_items(call: ExaminedCall, read: Request, run: Run) -> bool:
    """Whether the result or a written item pairs the key of one item of the read with the data of another.

    A text identifies an item if no other item of the read has it. A dict or list is mixed up if its texts identify the key of
    exactly one item, and the data only of other items.
    """
    assert read.schema is not None
    items = [untyped(each) for each in read.found]
    keys = [" ".join(str(item.get(name)) for name in read.schema.key) for item in items]
    # The candidates for a key's text are the arguments and the key values. An argument `id` names the key `USER#id`
    # if it is a whole word of that key.
    texts = scalars(
        [call.subject.arguments, [[item.get(name) for name in read.schema.key] for item in items]]
    )
    item_by_key_text = _owners(
        [{text for text in texts if f" {_words(text)} " in f" {_words(key)} "} for key in keys]
    )
    # The other values of an item are its data. 0 and 1 are left out, since they would match by chance.
    item_by_value = _owners([scalars(item) - item_by_key_text.keys() - {"0", "1"} for item in items])
    outcome = [run.result.value, *(untyped(after.item or {}) for _, after in run.changes.values())]
    # Look at each value of the outcome with its direct members. Its `place` counts too, since a dict may be keyed by IDs.
    for place, record in places(outcome):
        members = (
            list(record.values())
            if isinstance(record, dict)
            else record
            if isinstance(record, list)
            else [record]
        )
        flat = [str(each) for each in members if not isinstance(each, dict | list)]
        items_of_keys = {
            item_by_key_text[each]
            for each in (*flat, *place)
            if isinstance(each, str) and each in item_by_key_text
        }
        items_of_values = {item_by_value[each] for each in flat if each in item_by_value}
        if len(items_of_keys) == 1 and items_of_values and items_of_keys.isdisjoint(items_of_values):
            return True
    return False


def _words(text: str) -> str:
    """Separate the parts of a key such as `USER#id`."""
    return "".join(each if each.isalnum() else " " for each in text)


def _owners(texts: Sequence[set[str]]) -> dict[str, int]:
    """Map each text that is in only one of the sets to the position of that set."""
    counts = Counter(text for each in texts for text in each)
    return {text: at for at, each in enumerate(texts) for text in each if counts[text] == 1}


RULE: Final = Rule(
    checks,
    {
        RESULT_ORDER: Explanation(
            "items come in another order",
            "BatchGetItem and Scan return items in no particular order. BatchGetItem also leaves out the items that do not exist.",
            "Look up each item by its key, and allow for missing items. Sort the items of a Scan.",
        )
    },
)
