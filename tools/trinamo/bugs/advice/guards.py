"""Says what the condition of a write does to a second caller. In doubt it stops that caller, which gives no advice."""

import re
from decimal import Decimal
from enum import Enum, auto
from typing import Final

import attrs

from trinamo.access.accesses import Action
from trinamo.access.writes import condition_nodes, effects_of, holds, item_after, named_attributes
from trinamo.base import Tree
from trinamo.bugs.advice.dependence import TIMESTAMP_MIN, Read
from trinamo.bugs.advice.exchanges import ItemAccess, ItemName
from trinamo.expressions import CONDITION
from trinamo.expressions.syntax import Value

_WORD: Final = re.compile(r"[^\s#|:/]+")
_TIME: Final = re.compile(r"\d\d:\d\d:\d\d")
_GENERATED: Final = re.compile(r"[0-9a-f]{8}-[0-9a-f]{4}-|[0-9a-f]{12}|[0-9A-Z]{26}|\d\d:\d\d:\d\d")


class Guard(Enum):
    NONE = auto()
    """A second caller passes too. Example: no condition, or `attribute_exists(pk)`."""
    VERSION = auto()
    """It protects an item that the call has read, and with it all work of the call. Example: `SET v = :next` if `v = :seen`."""
    LEASE = auto()
    """It takes an item for some time, so it is a lock. Example: a put if `attribute_not_exists(pk) OR ends < :now`."""
    CLAIM = auto()
    """It takes an item, which may be a lock or just a new record. Example: a put if `attribute_not_exists(pk)`."""


@attrs.define(eq=False)
class Claim:
    """A write with `Guard.CLAIM`. It turns out to be a lock if the code releases it."""

    item: ItemName
    tested: set[str]
    is_released: bool = False

    @classmethod
    def of(cls, access: ItemAccess) -> Claim:
        return cls(access.item_id, named_attributes(access.part, CONDITION) - set(access.table.schema.key))

    def see_write(self, access: ItemAccess) -> None:
        """Take a later write to the item. It is a release if the next caller could then pass the condition."""
        if access.action is Action.DELETE:
            self.is_released = True
        elif access.action is Action.PUT:
            self.is_released |= bool(self.tested)
        else:
            self.is_released |= any(each.attribute in self.tested for each in effects_of(access.part))

    def is_for(self, access: ItemAccess) -> bool:
        """Whether every caller that writes this item would make the same claim, as with `job#7#busy` for `job#7`."""
        table, key = access.item_id
        if (table, key[0]) == (self.item.table, self.item.key[0]):
            return False  # it is just another item of the collection, such as a new order of a customer
        claimed = " ".join(self.item.key)
        has_own_id = any(each not in " ".join(key) for each in generated_parts(claimed))
        return not has_own_id and set(words_of(key[0])[-1:]) <= set(words_of(claimed))


def guard_of(access: ItemAccess, read: Read | None) -> Guard:
    """`read` is the call's earlier read of the same item."""
    if not _stops_second_caller(access, read):
        return Guard.NONE
    if read is not None:
        return Guard.VERSION
    return Guard.LEASE if _expires(access) else Guard.CLAIM


def words_of(key: str) -> list[str]:
    """Return the parts of a composite key."""
    return _WORD.findall(key.lower())


def generated_parts(key: str) -> list[str]:
    """Return the UUIDs, ULIDs and times in a key. A second caller has other ones."""
    return _GENERATED.findall(key)


def _stops_second_caller(access: ItemAccess, read: Read | None) -> bool:
    if not access.is_conditional:
        return False
    tested = named_attributes(access.part, CONDITION)
    if access.action is Action.UPDATE:
        if not tested.isdisjoint(each.attribute for each in effects_of(access.part)):
            return True  # a version, a state, or a counter with a bound
        if not tested <= set(access.table.schema.key):  # what it does not change holds again
            return False
    return not holds(
        access.part.members, CONDITION, item_after(access.part, None if read is None else read.item)
    )


def _expires(access: ItemAccess) -> bool:
    """Whether the item gets a TTL, or the condition compares a time."""
    if access.table.expiry in (item_after(access.part, None) or ()):
        return True
    values = access.part.members.get("ExpressionAttributeValues") or {}
    compared = (values[each.placeholder] for each in condition_nodes(access.part) if isinstance(each, Value))
    return any(map(_is_time, compared))


def _is_time(value: Tree) -> bool:
    if "N" in value:
        return Decimal(value["N"]) >= TIMESTAMP_MIN
    return bool(_TIME.search(value.get("S", "")))
