"""Finds a list, map, set or string that every call makes longer, until its item exceeds 400 KB.

1. A write shows a *growth*: a value that has one more entry afterward, such as a list of comments. It may be inside a map or
   a JSON string.
2. The rule stores the item with a *padding*, a much longer value with similar entries, and repeats the call.
3. If the call makes even that value longer, the code has no cap.
"""

from collections.abc import Iterator
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

import attrs
import orjson

from trinamo.access.accesses import Action
from trinamo.access.writes import is_relative, updated_attributes
from trinamo.base import Tree
from trinamo.bugs.chaos.experiments import Check, ExaminedCall, Experiment, Rule, Verdict
from trinamo.bugs.chaos.kinds import GROWING_ITEM, Explanation
from trinamo.bugs.chaos.outcomes.compare import Path
from trinamo.bugs.chaos.pages.fillers import varied
from trinamo.bugs.chaos.records.arguments import scalars
from trinamo.bugs.chaos.records.nested_values import members, opened, part_at, with_part
from trinamo.bugs.chaos.records.plans import (
    Interfere,
    Perform,
    Plan,
    Steps,
)
from trinamo.bugs.chaos.records.runs import ItemId, Request, Run
from trinamo.bugs.chaos.records.writes import locked_attributes, tested_attributes
from trinamo.bugs.findings import fixes
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.values.sizes import value_size

ENTRIES: Final = 1_001  # more than most caps
PADDED_SIZE_MAX: Final = 300_000  # leaves room for the rest of the item
ITEMS_MAX: Final = 2  # of one write
NESTED_MAX: Final = 3  # places inside one attribute; each costs a run


class _Growth(NamedTuple):
    """`keys` lead from the attribute `name` to a value that a call has made longer. `added` is that value with one new entry."""

    name: str
    keys: tuple[str, ...]
    added: Tree

    @property
    def label(self) -> str:
        return ".".join((self.name, *self.keys))


@attrs.frozen
class _Padded:
    """Stores the padded item before the first request of the call, as caller B.

    `put` is the JSON of that PutItem, since a plan must be hashable.
    """

    put: bytes

    def respond(self, request: Request, run: Run) -> Steps:
        if not run.of("B"):
            yield Interfere("PutItem", orjson.loads(self.put))
        return (yield Perform())


def checks(call: ExaminedCall) -> Iterator[Check]:
    for write in call.first_requests():
        if write.operation == "PutItem" and not call.usual.before(write.address):
            continue  # without a read, a put cannot carry over the earlier entries
        for item_id, (before, after) in islice(write.changes.items(), ITEMS_MAX):
            for growth in _growths(call, item_id.table.name, before.item or {}, after.item or {}):
                if not _is_bounded_elsewhere(call, write, item_id.table.name, growth.name):
                    # A call that creates the item does not stand in for one that extends an existing item.
                    situation = growth.name, growth.keys, bool(before.item)
                    yield Check(GROWING_ITEM, write, partial(_examine, call, item_id, growth), situation)


def _growths(call: ExaminedCall, table: str, old: Tree, new: Tree) -> Iterator[_Growth]:
    """Yield the growths of an item. Only the first few of each attribute count."""
    for name, value in new.items():
        yield from islice(
            _growths_in(call, ("tables", table, name), old.get(name, {}), value), 1 + NESTED_MAX
        )


def _growths_in(call: ExaminedCall, path: Path, old: Tree, new: Tree) -> Iterator[_Growth]:
    """Yield the growths of a value, or else of its members. `path` is "tables", the table, the attribute, and nested keys."""
    if old == new:
        return
    if added := _addition(call, path, opened(old), opened(new)):
        yield _Growth(path[2], path[3:], added)
        return  # the new entry's own parts are no earlier entries
    earlier = members(old)
    for key, value in members(new).items():
        if not call.noise.is_random_key(path, key):  # the next run would not have it
            yield from _growths_in(call, (*path, key), earlier.get(key, {}), value)


def _addition(call: ExaminedCall, path: Path, old: Tree, new: Tree) -> Tree | None:
    """Return a value of the same type with just one entry that the call has added, or None if it has added none."""
    ((code, content),) = new.items()
    earlier = old.get(code, ())
    if code not in ("S", "L", "M", "SS", "NS") or len(content) <= len(earlier):
        return None
    if code == "S":
        return _appended_text(earlier, content)
    # If a list has only gained a duplicate, no entry is new, and its last one serves.
    entries = [each for each in content if each not in earlier] or content
    if code == "L":
        return {code: entries[-1:]}
    if code == "M":
        return _added_key(call, path, {each: content[each] for each in entries})
    return _added_member(call, path, code, entries[-1])


def _appended_text(old: str, new: str) -> Tree | None:
    """As in `log + line`. Any other longer string has only been replaced."""
    return {"S": new.removeprefix(old)} if old and new.startswith(old) else None


def _added_key(call: ExaminedCall, path: Path, entries: Tree) -> Tree | None:
    """As in `votes[user] = 1`. The key must be data, and not the name of a field."""
    arguments = list(scalars(call.subject.arguments))
    keys = [each for each in entries if each in arguments or call.noise.is_random_key(path, each)]
    return {"M": {keys[0]: entries[keys[0]]}} if keys else None


def _added_member(call: ExaminedCall, path: Path, code: str, member: str) -> Tree | None:
    """As in `followers.add(user)`. The member must be data, and not one of a few constants."""
    # A member is data if it is an argument of the call, or if it is random, as a generated ID is.
    is_data = member in scalars(call.subject.arguments) or path in call.noise.values
    return {code: [member]} if is_data else None


def _is_bounded_elsewhere(call: ExaminedCall, write: Request, table: str, name: str) -> bool:
    """Whether other code removes entries, or the write has a condition on a counter that may count them."""
    updates = call.suite.writes_to(table, Action.UPDATE)
    is_trimmed = any(name in updated_attributes(each, "REMOVE", "DELETE") for each in updates)
    counters = {each for part in write.accesses if is_relative(part) for each in updated_attributes(part)}
    # `count < :max` may be a cap. A counter that must equal a value (a locked attribute) is only a version.
    return is_trimmed or bool(counters & tested_attributes(write) - locked_attributes(write))


def _padding(added: Tree) -> Tree:
    """Return a long value whose entries are like the added one."""
    ((code, content),) = added.items()
    most = PADDED_SIZE_MAX // (value_size(added) + 5)  # the number makes an entry a little longer
    # Each number makes one entry distinct. They begin far from a test's own, which are often 1, 2, 3.
    numbers = range(1_000, 1_000 + min(ENTRIES, most))
    if code == "S":
        return {code: content * most}
    if code == "M":
        ((key, entry),) = content.items()
        return {code: {varied({"S": key}, number)["S"]: entry for number in numbers}}
    if code == "L":
        return {code: [varied(content[0], number) for number in numbers]}
    return {code: [varied({code[0]: content[0]}, number)[code[0]] for number in numbers]}


def _examine(call: ExaminedCall, id_: ItemId, growth: _Growth) -> Experiment:
    """The call adds an entry however many there are. This is advice, because the application may add only a few.

    item["document"]["comments"].append(text); table.put_item(Item=item)
    """
    if id_ not in call.usual.changes:
        return None
    (before, after), padding = call.usual.changes[id_], _padding(growth.added)
    name, keys = growth.name, growth.keys
    padded = with_part((after.item or {}).get(name, {}), keys, padding)
    item = (before.item or after.item or {}) | {name: padded}
    run = yield from call.run(Plan(_Padded(orjson.dumps({"TableName": id_.table.name, "Item": item}))))
    writes = [each for each in run.of("A") if id_ in each.changes]
    if not writes:
        return None
    stored = (writes[-1].changes[id_][1].item or {}).get(name, {})
    ((code, content),) = padding.items()
    longer = part_at(stored, keys)
    if len(longer.get(code, ())) <= len(content):
        return None  # the call has a cap
    calls = ITEM_SIZE_MAX // _bytes_per_call(padding, longer)
    length = f"{len(content):,} {'characters' if code == 'S' else 'entries'}"
    text = f"the call still adds to {growth.label} when it has {length}; the item reaches 400 KB after about {calls:,} such calls"
    read = next((each for each in run.before(writes[-1].address) if id_ in each.items), None)
    return Verdict(writes[-1], text, confirmed=False, origin=read)


def _bytes_per_call(padding: Tree, longer: Tree) -> int:
    growth = value_size(longer) - value_size(padding)
    if growth > 0:
        return growth
    (entries,) = longer.values()  # the call has also shortened the old entries
    return value_size(longer) // len(entries)


RULE: Final = Rule(
    checks,
    {
        GROWING_ITEM: Explanation(
            "an item keeps growing",
            "DynamoDB rejects a write that makes an item larger than 400 KB, and bills each write by the size of the whole item.",
            fixes.GROWING_ITEM,
        )
    },
)
