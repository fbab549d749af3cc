"""Counts the mismatches between an entity and the items of its table, in bounded memory. Pure."""

from collections.abc import Iterable, Iterator
from typing import Any, Final

import attrs

from trinamo.client.codec.plain import from_attribute
from trinamo.client.entities import comparison
from trinamo.client.entities.layout import Layout, StoredItem
from trinamo.client.entities.report import Mismatch, Verification

MISMATCHES_MAX: Final = 100  # further ones are counted by kind, under the attribute "*"


class Verifier:
    """Takes the items of a table one at a time."""

    def __init__(self, layout: Layout[Any], declared: Iterable[Layout[Any]]) -> None:
        self._layout = layout
        self._others = [each for each in declared if each is not layout]
        self._found: dict[tuple[str, str, str], Mismatch] = {}
        self._added: dict[tuple[str, str, str], Mismatch] = {}
        self._scanned = 0
        self._matched = 0

    def add(self, item: StoredItem) -> None:
        self._scanned += 1
        for mismatch in self._mismatches(item):
            # The message of an error may contain the item's values.
            group = (mismatch.kind, mismatch.attribute, mismatch.fix if mismatch.attribute else "")
            found = self._added if mismatch.kind == "added" else self._found
            if group not in found and len(found) >= MISMATCHES_MAX:
                group = (mismatch.kind, "*", "")
            first = found.get(group) or attrs.evolve(mismatch, attribute=group[1], count=0)
            found[group] = attrs.evolve(first, count=first.count + 1)

    def result(self) -> Verification:
        found = tuple(self._found[group] for group in sorted(self._found))
        added = tuple(self._added[group] for group in sorted(self._added))
        if found:  # a nested NULL loses nothing, so it fails no result on its own
            found += tuple(each for each in added if each.fix == comparison.NULL_FIX)
            added = tuple(each for each in added if each.fix != comparison.NULL_FIX)
        return Verification(self._layout.name, self._scanned, self._matched, found, added)

    def _mismatches(self, item: StoredItem) -> Iterator[Mismatch]:
        layout = self._layout
        if not layout.claims(item):
            if not any(each.claims(item) for each in self._others):
                yield comparison.near_miss(layout, item) or self._unknown(item)
            return
        self._matched += 1
        try:
            obj = layout.construct(item)
        except Exception as error:  # noqa: BLE001 - a validator may raise anything
            yield comparison.unreadable(layout, item, error)
        else:
            yield from comparison.compare(layout, item, obj)

    def _unknown(self, item: StoredItem) -> Mismatch:
        layout = self._layout
        differing = [each.attribute for each in layout.key if not each.matches(item[each.attribute])]
        differing += [attribute for attribute, value in layout.tag.items() if item.get(attribute) != value]
        attribute = differing[0]
        fix = f"declare the item's entity, or correct the {'tag' if attribute in layout.tag else 'template'}"
        stored = from_attribute(item[attribute]) if attribute in item else None
        return Mismatch("skipped", attribute, fix, comparison.key_of(layout, item), stored)
