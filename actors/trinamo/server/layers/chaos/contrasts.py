"""Shows the items of an expected and an actual outcome so that the reader sees where they differ.

The two outcomes come from different runs. So the expected items get the generated values of the actual ones, such as their IDs.
Of a long item, only the key and the parts that differ are shown.
"""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Any, Final, NamedTuple

import attrs

from trinamo.chaos.facts import GENERATED, Path, differing, facts_in, untyped
from trinamo.server.layers.chaos.journal import ItemId, Row

ITEMS_SHOWN_MAX: Final = 6
ITEMS_PAIRED_MAX: Final = 100  # each is compared with all others
WHOLE_MAX: Final = 160  # characters of a value that is shown whole
LINE_MAX: Final = 400

_CONTEXT: Final = 20  # characters before the first difference in a string


class _Item(NamedTuple):
    table: str
    key: dict[str, Any]
    attributes: dict[str, Any]
    is_deleted: bool


@attrs.frozen(repr=False)
class _Omitted:
    text: str = "..."

    def __repr__(self) -> str:
        return self.text


def contrasted(
    expected: Mapping[ItemId, tuple[Row, Row]],
    actual: Mapping[ItemId, tuple[Row, Row]],
    volatile: Collection[Path] = (),
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    """Return the lines for both outcomes. The `volatile` paths begin with a table, and have random values."""
    random = {path[1:] for path in volatile}
    left, right = _items(expected), _items(actual)
    partners = _partners(left, right, random)
    names: dict[object, object] = {}
    for one, other in partners.items():
        for old, new in _generated(left[one].attributes, right[other].attributes, (), random):
            names.setdefault(old, new)
    left = [
        each._replace(key=_renamed(each.key, names), attributes=_renamed(each.attributes, names))
        for each in left
    ]
    return _lines(left, right, partners), _lines(right, left, {other: one for one, other in partners.items()})


def _items(changes: Mapping[ItemId, tuple[Row, Row]]) -> list[_Item]:
    return [
        _Item(id_.table.name, untyped(row.key), untyped(row.item or row.key), not row.item)
        for id_, (_, row) in changes.items()
    ]


def _partners(left: Sequence[_Item], right: Sequence[_Item], random: Collection[Path]) -> dict[int, int]:
    """Return the positions of the items that stand for each other. Equal keys come first, then similar items."""
    facts = [
        [(Counter(facts_in((), each.key)), Counter(facts_in((), each.attributes))) for each in side]
        for side in (left[:ITEMS_PAIRED_MAX], right[:ITEMS_PAIRED_MAX])
    ]
    candidates = sorted(
        (left[one].key != right[other].key, len(differing(whole, other_whole, random)), one, other)
        for one, (key, whole) in enumerate(facts[0])
        for other, (other_key, other_whole) in enumerate(facts[1])
        if not differing(key, other_key, random)
        and GENERATED.sub("*", left[one].table) == GENERATED.sub("*", right[other].table)
    )
    partners: dict[int, int] = {}
    for *_, one, other in candidates:
        if one not in partners and other not in partners.values():
            partners[one] = other
    return partners


def _generated(old: Any, new: Any, path: Path, random: Collection[Path]) -> Iterator[tuple[object, object]]:
    """Yield the pairs of values that differ only by chance."""
    if isinstance(old, dict) and isinstance(new, dict):
        for name in [each for each in old if each in new]:
            yield from _generated(old[name], new[name], (*path, name), random)
    elif isinstance(old, list) and isinstance(new, list):
        for each in zip(old, new, strict=False):
            yield from _generated(*each, path, random)
    elif isinstance(old, str | int | float) and type(old) is type(new):
        # A small random number would also rename an equal number elsewhere, such as a count.
        is_random = path in random and isinstance(old, str)
        if is_random or GENERATED.sub("*", str(old)) == GENERATED.sub("*", str(new)) != str(old):
            yield old, new


def _renamed(value: Any, names: Mapping[object, object]) -> Any:
    if isinstance(value, dict):
        return {name: _renamed(each, names) for name, each in value.items()}
    return [_renamed(each, names) for each in value] if isinstance(value, list) else names.get(value, value)


def _lines(items: Sequence[_Item], others: Sequence[_Item], partners: Mapping[int, int]) -> tuple[str, ...]:
    pairs = [(each, others[partners[at]] if at in partners else None) for at, each in enumerate(items)]
    if len(pairs) > ITEMS_SHOWN_MAX:
        pairs.sort(key=lambda pair: pair[0] in others)
    lines = [_line(*each) for each in pairs[:ITEMS_SHOWN_MAX]]
    if len(pairs) > ITEMS_SHOWN_MAX:
        lines.append(f"and {len(pairs) - ITEMS_SHOWN_MAX} more items")
    return tuple(lines or ["no item changes"])


def _line(item: _Item, other: _Item | None) -> str:
    shown = item.attributes
    if other is not None and not other.is_deleted:
        shown = _differing_part(shown, other.attributes, kept=item.key)
    text = f"{item.table}: {shown}".replace("...: ...", "...")
    is_telling = other is not None and item != other
    length = LINE_MAX if is_telling else WHOLE_MAX
    return text[:length] + "..." * (len(text) > length) + " is deleted" * item.is_deleted


def _differing_part(value: Any, other: Any, kept: Collection[str] = ()) -> Any:
    """If either value is long, leave out what both have in common."""
    if type(value) is not type(other) or max(len(repr(value)), len(repr(other))) <= WHOLE_MAX:
        return value
    if isinstance(value, dict):
        parts: dict[object, object] = {
            name: _differing_part(each, other.get(name))
            for name, each in value.items()
            if name in kept or name not in other or each != other[name]
        }
        return parts if len(parts) == len(value) else parts | {_Omitted(): _Omitted()}
    if not isinstance(value, str | list):
        return value
    same = len(list(takewhile(lambda pair: pair[0] == pair[1], zip(value, other, strict=False))))
    if isinstance(value, str):
        start = max(0, same - _CONTEXT)
        end = start + 4 * _CONTEXT
        return "..." * (start > 0) + value[start:end] + "..." * (end < len(value))
    rest = value[same:]
    if rest and len(other) > same:
        rest[0] = _differing_part(rest[0], other[same])
    return [_Omitted(f"({same} equal {'entry' if same == 1 else 'entries'})"), *rest] if same else rest
