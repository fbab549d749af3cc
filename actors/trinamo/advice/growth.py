"""The rule for items that grow without a bound.

Any sender gets advice after `GROWTHS_MIN` writes that made one item larger. A test makes only one or two, so a known call
is also judged by what it does to a collection. That finding is withdrawn if any call shows that the collection has a bound.
"""

import json
import re
import zlib
from collections.abc import Hashable, Iterator
from typing import Final, NamedTuple

from trinamo.access.accesses import Action
from trinamo.advice.exchanges import Exchange, ItemAccess, ItemId, Tree, attribute_of
from trinamo.advice.findings import Finding, Recent, Rule
from trinamo.advice.updates import Effect, condition_nodes, effects_of, item_after, tested_attributes
from trinamo.expressions.syntax import Call, Path
from trinamo.model.requests.limits import ITEM_SIZE_MAX
from trinamo.model.tables.specs import TableAddress
from trinamo.model.values.sizes import item_size, value_size

GROWTHS_MIN: Final = 20
GROWTH_SIZE_MIN: Final = 200  # bytes; a counter grows by a few

_COLLECTIONS: Final = ("L", "M", "SS", "NS", "BS")
_ID: Final = re.compile(r"\d{4}|[0-9a-f]{8}|@")
"""Matches a key of a map that is data, such as a date or an id, and not the name of a field."""

Collection = tuple[TableAddress, str]
"""An attribute of a table's items."""


class _Streak(NamedTuple):
    """Since the item last shrank or may have. `size` is that of the last put, 0 after an update."""

    writes: int = 0
    added: int = 0
    size: int = 0


class _Extent(NamedTuple):
    """A collection's length. A list also has the hashes of all entries but the last, and of all but the first."""

    length: int = 0
    head: int = 0
    tail: int = 0

    def has_shifted_to(self, later: "_Extent") -> bool:
        """Whether one entry has made room for another, as in a list of the latest events."""
        is_other = later.length == self.length > 1 and later != self
        return is_other and (later.head == self.tail or later.tail == self.head)


class Collections:
    """The findings of all tests, since one test may append and another one remove."""

    def __init__(self) -> None:
        self.growing: Recent[Hashable, Finding] = Recent()
        self.bounded: Recent[Collection, bool] = Recent()

    def findings(self) -> Iterator[Finding]:
        return (
            each for each in self.growing.entries.values() if not self.bounded.get((each.table, each.subject))
        )


class Growth:
    """Judges the writes of one test."""

    def __init__(self, collections: Collections) -> None:
        self._found, self._bounded = collections.growing, collections.bounded
        self._streaks: Recent[ItemId, _Streak] = Recent()
        self._extents: Recent[tuple[Hashable, ItemId], dict[str, _Extent]] = Recent()  # that a call has read
        self._additions: Recent[tuple[ItemId, str, str], Hashable] = Recent()  # the last one of each line

    def see(self, exchange: Exchange) -> None:
        call = exchange.sender.call
        if exchange.operation == "GetItem" and call is not None and exchange.items:
            self._extents.set((call, exchange.items[0].item_id), _extents(exchange.answer.get("Item") or {}))
        for access in exchange.writes:
            if access.action is Action.DELETE or not exchange.sender.judged:
                self._streaks.pop(access.item_id)
                continue
            effects = effects_of(access) if access.action is Action.UPDATE else []
            self._count(exchange, access, effects)
            if call is not None:
                self._check_collections(exchange, access, effects)

    def _count(self, exchange: Exchange, access: ItemAccess, effects: list[Effect]) -> None:
        before = self._streaks.get(access.item_id) or _Streak()
        if access.action is Action.PUT:
            size = item_size(dict(access.attributes))
            added = size - (before.size or size)
            has_bound = added < 0
        else:
            size = 0
            added = sum(value_size(each.value) for each in effects if each.how == "appends to" and each.value)
            has_bound = bool(_measured(access)) or any(
                each.how == "removes from" or (each.how == "sets" and "L" in (each.value or {}))
                for each in effects
            )
        streak = (
            _Streak(size=size)
            if has_bound
            else _Streak(before.writes + (added > 0), before.added + added, size)
        )
        if streak.writes >= GROWTHS_MIN and streak.added >= GROWTH_SIZE_MIN:
            evidence = f"{access.shown_key} grew by {streak.added:,} bytes in {streak.writes} writes, and never shrank"
            self._add(exchange, access, "", evidence, streak.added / streak.writes)
            streak = _Streak(size=size)
        self._streaks.set(access.item_id, streak)

    def _check_collections(self, exchange: Exchange, access: ItemAccess, effects: list[Effect]) -> None:
        call = exchange.sender.call
        read = self._extents.pop((call, access.item_id))
        for name in _measured(access) | {each.attribute for each in effects if each.how == "removes from"}:
            self._bounded.set((access.table.address, name), True)
        written = item_after(access, None) or {}
        for name, extent in _extents(written).items() if read is not None else ():
            before, length = (read or {}).get(name, _Extent()), extent.length
            if length == before.length + 1 and self._is_another(exchange, access, name, call):
                self._add_entry(exchange, access, name, value_size(written[name]) / length)
            elif length < before.length or before.has_shifted_to(extent):
                self._bounded.set((access.table.address, name), True)
        # A condition on a counter may be the bound, and a set that a condition tests makes a write idempotent.
        tested = tested_attributes(access)
        if any(each.how == "adds to" and each.attribute in tested for each in effects):
            return
        for effect in effects:
            if effect.value is not None and self._adds_entry(exchange, access, effect, tested, read):
                self._add_entry(exchange, access, effect.attribute, value_size(effect.value))

    def _adds_entry(
        self, exchange: Exchange, access: ItemAccess, effect: Effect, tested: set[str], read: object
    ) -> bool:
        """One write is enough if the call cannot know the size. Otherwise two must add different entries."""
        if effect.how == "appends to":
            return read is None or self._is_another(exchange, access, effect.attribute, exchange.sender.call)
        if effect.how == "adds members to" and effect.attribute not in tested:
            return self._is_another(exchange, access, effect.attribute, str(effect.value))
        if effect.how in ("sets", "adds to") and effect.inside and isinstance(key := effect.inside[0], str):
            others = {each.inside[:1] for each in effects_of(access) if each.attribute == effect.attribute}
            return len(others) == 1 and (
                bool(_ID.search(key)) or self._is_another(exchange, access, effect.attribute, key)
            )
        return False

    def _is_another(self, exchange: Exchange, access: ItemAccess, name: str, addition: Hashable) -> bool:
        """Whether the same line has made a different addition to this collection before."""
        place = access.item_id, name, exchange.sender.line
        last = self._additions.get(place)
        return self._additions.set(place, addition) != last and last is not None

    def _add_entry(self, exchange: Exchange, access: ItemAccess, name: str, size: float) -> None:
        evidence = (
            f"{exchange.operation} adds an entry to {name} of {access.shown_key},"
            " and these requests show no limit; the code may have one that they did not reach"
        )
        self._add(exchange, access, name, evidence, size)

    def _add(self, exchange: Exchange, access: ItemAccess, subject: str, evidence: str, size: float) -> None:
        cost = (
            f"without a limit, the item would reach 400 KB after about {ITEM_SIZE_MAX / max(size, 1):,.0f} such "
            "writes, and the last writes would consume 400 units each"
        )
        finding = Finding(Rule.GROWING_ITEM, access.table.address, subject, exchange.sender, evidence, cost)
        self._found.set((access.table.address, subject, exchange.sender.line), finding)


def _extents(item: Tree) -> dict[str, _Extent]:
    return {
        name: _Extent(len(value[code]), *map(_hash, (value["L"][:-1], value["L"][1:]) if code == "L" else ()))
        for name, value in item.items()
        for code in _COLLECTIONS
        if code in value
    }


def _hash(entries: object) -> int:
    return zlib.crc32(json.dumps(entries, sort_keys=True, default=str).encode())


def _measured(access: ItemAccess) -> set[str]:
    """Return the attributes whose size the condition tests, also as `attribute_not_exists(list[99])`."""
    found = set()
    for node in condition_nodes(access):
        match node:
            case Call("size", (Path() as path,)) | Call(_, (Path((*_, int())) as path,)):
                found.add(attribute_of(path, access.members))
    return found
