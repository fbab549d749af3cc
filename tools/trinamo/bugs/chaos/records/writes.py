"""What a valid request tests and changes in all of its parts, which `trinamo.access.writes` reads.

A *blind* put is one without a condition.
"""

import re
from collections.abc import Iterable, Sequence
from decimal import Decimal
from typing import Final

import orjson

from trinamo.access.accesses import Action, table_of
from trinamo.access.statements import attributes_of
from trinamo.access.writes import assigned_values, equated_attributes, named_attributes
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.chaos.records.times import holds_a_time

_CONDITIONS: Final = ("FilterExpression", "KeyConditionExpression", "ConditionExpression")


def has_condition(write: Request) -> bool:
    return any(part.members.get("ConditionExpression") for part in write.accesses)


def compares_values(write: Request) -> bool:
    """Whether a condition may ask for more than that an item exists or is missing."""
    # Each value in an expression is a placeholder that begins with a colon.
    return any(":" in str(part.members.get("ConditionExpression")) for part in write.accesses)


def locked_attributes(write: Request) -> set[str]:
    """Return the attributes that a condition requires to have a certain value."""
    return {name for part in write.accesses for name in equated_attributes(part)}


def tested_attributes(request: Request) -> set[str]:
    """Return the top-level attributes that a condition or a filter names."""
    return {name for part in request.accesses for name in named_attributes(part, *_CONDITIONS)}


def tested_values(request: Request) -> str:
    """Return the keys of a request and the values in its conditions and filters. The values that it only stores are left out."""
    found: list[object] = []
    for part in request.accesses:
        texts = map(part.members.get, _CONDITIONS)
        used = set(re.findall(r":\w+", " ".join(map(str, filter(None, texts)))))
        values = part.members.get("ExpressionAttributeValues") or {}
        found += [value for name, value in values.items() if name in used]
        found.append(part.members.get("Key"))
    return repr(found)


def claims_keys(transaction: Request) -> bool:
    """Whether a transaction only puts items, and at least one of them must be new.

    A request that conflicts with it is taking the same key, so the transaction would have failed anyway.
    """
    parts = transaction.accesses
    is_new = any("attribute_not_exists" in str(part.members.get("ConditionExpression")) for part in parts)
    return is_new and all(part.action is Action.PUT for part in parts)


def only_delete(writes: Iterable[Request]) -> bool:
    return all(part.action is Action.DELETE for each in writes for part in each.accesses if part.writes)


def only_put_blindly(requests: Sequence[Request]) -> bool:
    only_put = all(part.action is Action.PUT for each in requests for part in each.accesses)
    return only_put and not any(map(has_condition, requests))


def writes_any_item_of(others: Iterable[Request], own: Iterable[Request]) -> bool:
    """Whether `others`, the requests of another test, write an item that the requests `own` name or return.

    The two tests may use different accounts, so tables are compared only by name.
    """
    requests = [each for each in own if each.schema is not None]
    keys_by_table = {table_of(each.accesses[0]).name: each.schema.key for each in requests if each.schema}
    own_items = {(id_.table.name, id_.id) for each in requests for id_ in each.items}
    for part in (part for each in others if each.wrote for part in each.accesses if part.writes):
        if part.table is not None and (name := part.table.name) in keys_by_table:
            # Build the id of the written item as `ItemId` has it: the key as JSON.
            attributes = attributes_of(part)
            if (
                name,
                orjson.dumps({each: attributes.get(each) for each in keys_by_table[name]}),
            ) in own_items:
                return True
    return False


def increments(write: Request) -> list[Decimal]:
    """Return what a write adds to each number. A number that it only assigns, such as a time, is left out."""
    assigned = {name for part in write.accesses for name in assigned_values(part)}
    steps = []
    for before, after in write.changes.values():
        old, new = before.item or before.key, after.item or {}
        for name in new.keys() - assigned:
            if "N" in new[name] and new[name] != old.get(name) and not holds_a_time(new, name):
                steps.append(Decimal(new[name]["N"]) - Decimal(old.get(name, {}).get("N", 0)))
    return steps
