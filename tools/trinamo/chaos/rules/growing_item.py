"""Finds a list, map, set or string that every call makes longer. The call is repeated with a much longer one, to look for a cap."""

from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import Final

import attrs
import orjson

from trinamo.access.accesses import Action
from trinamo.chaos.arguments import scalars
from trinamo.chaos.compare import Path
from trinamo.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.chaos.fillers import varied
from trinamo.chaos.kinds import GROWING_ITEM, Explanation
from trinamo.chaos.plans import (
    Interfere,
    Perform,
    Plan,
    Steps,
)
from trinamo.chaos.runs import (
    ItemId,
    Request,
    Run,
    Tree,
)
from trinamo.chaos.writes import is_relative, locked_attributes, tested_attributes, updated_attributes
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.values.sizes import value_size

ENTRIES: Final = 1_001  # more than most caps
PADDED_SIZE_MAX: Final = 300_000


@attrs.frozen
class _Padded:
    """Stores an item before the first request of the call. `put` is the JSON of a PutItem."""

    put: bytes

    def respond(self, request: Request, run: Run) -> Steps:
        if not run.of("B"):
            yield Interfere("PutItem", orjson.loads(self.put))
        return (yield Perform())


def checks(call: ExaminedCall) -> Iterator[Check]:
    for write in call.first_requests():
        for id_, (before, after) in islice(write.changes.items(), 2):
            is_blind_put = write.operation == "PutItem" and not call.usual.before(write.address)
            for name, new in () if is_blind_put else (after.item or {}).items():
                added = _addition(call, ("tables", id_.table.name, name), (before.item or {}).get(name), new)
                if added and not _is_bounded_elsewhere(call, write, id_.table.name, name):
                    yield Check(
                        GROWING_ITEM,
                        write,
                        partial(_examine, call, id_, name, added),
                        (name, bool(before.item)),
                    )


def _addition(call: ExaminedCall, path: Path, old: Tree | None, new: Tree) -> Tree | None:
    """Return a value with one entry that the call has added."""
    ((code, content),) = new.items()
    earlier = (old or {}).get(code)
    if code == "S":
        is_longer = earlier and len(content) > len(earlier) and content.startswith(earlier)
        return {code: content.removeprefix(earlier)} if is_longer else None
    if code not in ("L", "M", "SS", "NS") or len(content) <= len(earlier or ()):
        return None
    entries = [each for each in content if each not in (earlier or ())] or content
    if code == "L":
        return {code: entries[-1:]}
    # A member or a key must be data, and not a constant or the name of a field.
    if code != "M":
        is_data = entries[-1] in scalars(call.subject.arguments) or path in call.noise.values
        return {code: entries[-1:]} if is_data else None
    keys = [
        each
        for each in entries
        if each in scalars(call.subject.arguments) or call.noise.is_random_key(path, each)
    ]
    return {code: {keys[0]: content[keys[0]]}} if keys else None


def _is_bounded_elsewhere(call: ExaminedCall, write: Request, table: str, name: str) -> bool:
    """Whether other code removes entries, or the write has a condition on a counter that may count them."""
    updates = call.suite.writes_to(table, Action.UPDATE)
    is_trimmed = any(name in updated_attributes(each, "REMOVE", "DELETE") for each in updates)
    counters = {each for part in write.accesses if is_relative(part) for each in updated_attributes(part)}
    return is_trimmed or bool(counters & tested_attributes(write) - locked_attributes(write))


def _padding(added: Tree) -> Tree:
    ((code, content),) = added.items()
    most = PADDED_SIZE_MAX // (value_size(added) + 5)
    numbers = range(1_000, 1_000 + min(ENTRIES, most))
    if code == "S":
        return {code: content * most}
    if code == "M":
        return {
            code: {
                varied({"S": key}, number)["S"]: each for key, each in content.items() for number in numbers
            }
        }
    if code == "L":
        return {code: [varied(content[0], number) for number in numbers]}
    return {code: [varied({code[0]: content[0]}, number)[code[0]] for number in numbers]}


def _examine(call: ExaminedCall, id_: ItemId, name: str, added: Tree) -> Experiment:
    if id_ not in call.usual.changes:
        return None
    (before, after), padding = call.usual.changes[id_], _padding(added)
    item = (before.item or after.item or {}) | {name: padding}
    run = yield from call.run(Plan(_Padded(orjson.dumps({"TableName": id_.table.name, "Item": item}))))
    writes = [each for each in run.of("A") if id_ in each.changes]
    stored = (writes[-1].changes[id_][1].item or {}).get(name, {}) if writes else {}
    ((code, content),) = padding.items()
    if len(stored.get(code, ())) <= len(content):
        return None
    growth = value_size(stored) - value_size(padding)
    if growth <= 0:  # the call has also shortened the old entries
        growth = value_size(stored) // len(stored[code])
    calls = ITEM_SIZE_MAX // growth
    text = f"the call made {name} longer at a length of {len(content):,}; the item reaches 400 KB after about {calls:,} such calls"
    read = next((each for each in run.before(writes[-1].address) if id_ in each.items), None)
    return Verdict(writes[-1], text, confirmed=False, origin=read)


RULE: Final = Rule(
    checks,
    {
        GROWING_ITEM: Explanation(
            "an item keeps growing",
            "DynamoDB rejects a write that makes an item larger than 400 KB, and bills each write by the size of the whole item.",
            "Store each entry as an item of its own, or limit the number of entries.",
        )
    },
)
