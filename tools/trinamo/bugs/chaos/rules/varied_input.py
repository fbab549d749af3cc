"""Repeats a call with input that no test has, and finds a request that DynamoDB or the SDK then rejects.

A test passes two orders to `save_all(orders)`, which sends them in one BatchWriteItem. The rule then passes 26 orders, one
order twice, and no order. It also passes an empty string for an optional value that becomes the key of an index.

A call that rejects the input itself is correct. Its callers may never pass such input, so the findings are advice.
"""

from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import Any, Final

from trinamo.access.operations import Trait, row_of
from trinamo.access.writes import updated_attributes
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import REJECTED_REQUEST, Explanation
from trinamo.bugs.chaos.pages.fillers import varied
from trinamo.bugs.chaos.records.arguments import Place, edit, places, scalars
from trinamo.bugs.chaos.records.plans import (
    Plan,
)
from trinamo.bugs.chaos.records.runs import (
    Abandoned,
    Request,
    Run,
    rejection,
    written,
)
from trinamo.model.requests.limits import BATCH_WRITES_MAX, TRANSACTION_ITEMS_MAX

INPUTS_MAX: Final = 3  # of one request

_SMALL_BATCHES: Final = ("BatchWriteItem", "BatchExecuteStatement")  # they take 25 items; others take 100


def checks(call: ExaminedCall) -> Iterator[Check]:
    if call.usual.result.failed:
        return
    for request in (each for each in call.first_requests() if not each.error):
        # Each input is a place within the arguments, and the value there. The empty place is the whole of the arguments.
        inputs = (
            (place, value)
            for place, value in places(call.subject.arguments)
            if place and _follows(request, value)
        )
        for place, value in islice(inputs, INPUTS_MAX):
            experiment = partial(
                _optional_key if isinstance(value, str) else _collection, call, request, place, value
            )
            kind: type = type(value)
            # The situation lets inputs of another type, or at another depth, get their own checks.
            yield Check(REJECTED_REQUEST, request, experiment, ("input", len(place), kind))


def _follows(request: Request, value: Any) -> bool:
    """Whether the form of a request depends on a value of the arguments. Storing a list or a string as it is does not count.

    * A string counts if it is stored as the key of an index, which cannot be empty.
    * A dict counts if its keys are the attributes that the request updates, so the expression is probably built from it.
    * A list counts if it supplies the items of a batch or transaction, the members of a set, or the operands of an expression.
    """
    assert request.schema is not None
    part = request.accesses[0]
    operands = list((part.members.get("ExpressionAttributeValues") or {}).values())
    if isinstance(value, str):
        # `types` has the key attributes of the table and of its indexes.
        index_keys = request.schema.types.keys() - request.schema.key
        return any(
            (after.item or {}).get(name) == {"S": value}
            for _, after in request.changes.values()
            for name in index_keys
        )
    if isinstance(value, dict):
        # A dict with a value from the item's key describes the whole item, and not just some changes.
        names_item = any(len(each) > 1 and each in _key_text(request) for each in scalars(value))
        return bool(value) and not names_item and value.keys() == updated_attributes(part)
    if not isinstance(value, list) or not value:
        return False
    if row_of(request.operation).traits & (Trait.BATCH | Trait.TRANSACTION):
        sent = " ".join(scalars([each.attributes for each in request.accesses]))
        return any(each in sent for each in scalars(value[0]))
    sets = [each for each in (part.attributes or {}).values() if each.keys() & {"SS", "NS"}]
    # A list or map operand would store the list as it is.
    flat_operands = [each for each in operands if not each.keys() & {"L", "M"}]
    sent_values = scalars([*sets, *flat_operands])
    return scalars(value).issubset(sent_values)


def _collection(call: ExaminedCall, request: Request, place: Place, value: Any) -> Experiment:
    """Replace a list or a dict with an empty one, and a list also with one that is too long or has a duplicate."""
    variants: dict[str, Any] = {}
    if isinstance(value, list):
        most = BATCH_WRITES_MAX if request.operation in _SMALL_BATCHES else TRANSACTION_ITEMS_MAX
        if len(value) < (count := most + 1):
            others = [
                _another(value[0], _key_text(request), 1_000 + number) for number in range(count - len(value))
            ]
            variants[f"{count} elements"] = [*value, *others]
        variants["a duplicate element"] = [*value, value[0]]
    variants["no elements"] = type(value)()
    for name, variant in variants.items():
        plan = Plan(arguments=edit(call.subject.arguments, place, variant))
        try:
            run = yield from call.run(plan)
        except Abandoned:  # the run is given up if the call sends a request for each element
            continue
        # The code ignores further elements, so the list is a record such as `["p1", 5]`, which no caller leaves empty.
        if len(variant) > len(value) + 1 and not run.result.failed and _size(run) == _size(call.usual):
            return None
        harm = rejection(run, request.site) or _loss(call, request, run, value, variant)
        if harm:
            return Verdict(request, f"with {name} in the argument {_shown(place)}, {harm}", confirmed=False)
    return None


def _size(run: Run) -> int:
    """Count the values in the requests of a run."""
    return sum(1 for request in run.requests for _ in places(request.parameters))


def _loss(call: ExaminedCall, request: Request, run: Run, value: Any, variant: Any) -> str | None:
    """Describe the harm if the call has silently cut a long list down to the limit of a request, as `orders[:25]` does.

    A call that fails, or returns the count or the element that it has left out, has told its caller.
    """
    count, usual_count = written(run.requests)[request.site], written(call.usual.requests)[request.site]
    # The call usually writes one item for each element. Now it has written as many as a request takes, and one is left.
    is_cut = (
        usual_count == len(value)
        and count in (BATCH_WRITES_MAX, TRANSACTION_ITEMS_MAX)
        and count == len(variant) - 1
    )
    if not is_cut or run.result.failed:
        return None
    returned = scalars(run.result.value)
    only_in_last_element = scalars(variant[-1]) - scalars(value)
    is_told = str(count) in returned or not returned.isdisjoint(only_in_last_element)
    return None if is_told else f"the call wrote only {count} items"


def _optional_key(call: ExaminedCall, request: Request, place: Place, value: str) -> Experiment:
    """Pass an empty string for an index key. That is plausible input only if the value is optional, so None is tried first."""
    missing = yield from call.run(Plan(arguments=edit(call.subject.arguments, place, None)))
    if missing.result.failed or not written(missing.requests)[request.site]:
        return None
    empty = yield from call.run(Plan(arguments=edit(call.subject.arguments, place, "")))
    harm = rejection(empty, request.site)
    return (
        Verdict(request, f"with an empty string as the argument {_shown(place)}, {harm}", False)
        if harm
        else None
    )


def _key_text(request: Request) -> str:
    """Return the values in the keys of a request's items, as one text."""
    keys: list[Any] = [row.key for row, _ in request.changes.values()] or [
        each.attributes for each in request.accesses
    ]
    return " ".join(scalars(keys))


def _another(element: Any, keys: str, number: int) -> Any:
    """Return a similar element with another key. In a dict or list, only the values in the text `keys` change."""
    if isinstance(element, dict):
        return {name: _member(each, keys, number) for name, each in element.items()}
    if isinstance(element, list):
        return [_member(each, keys, number) for each in element]
    if isinstance(element, str):
        return varied({"S": element}, number)["S"]
    return element + number if type(element) is int else element


def _member(value: Any, keys: str, number: int) -> Any:
    changes = isinstance(value, dict | list) or str(value) in keys
    return _another(value, keys, number) if changes else value


def _shown(place: Place) -> str:
    """Return a place for the text of a finding, such as `orders.1`. Indexes count from 1."""
    return ".".join(str(step + 1 if isinstance(step, int) else step) for step in place)


RULE: Final = Rule(
    checks,
    {
        REJECTED_REQUEST: Explanation(
            "a request is empty, too large, or has a key twice",
            "BatchWriteItem takes 1 to 25 items, and BatchGetItem and transactions take 1 to 100, each with its own key."
            " Sets, expressions and keys cannot be empty.",
            "Remove duplicates, and return early if there is nothing to send. Send a batch in chunks, but reject input"
            " that is too large for one transaction. Leave out an attribute that is an empty set or an empty index key.",
        )
    },
)
