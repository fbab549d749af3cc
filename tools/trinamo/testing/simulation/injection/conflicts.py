"""Decides whether DynamoDB could reject one of two simultaneous requests with a transaction conflict. Pure.

1. Both requests use the same item, and at least one of them is a transaction.
2. The winner writes or checks the item. A read rejects nothing.
3. The loser is a transaction or a single write. Batches report no conflicts here.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from trinamo.access.operations import Trait
from trinamo.access.statements import attributes_of
from trinamo.model.tables.specs import TableAddress
from trinamo.testing.simulation.records import Attempt


class UsedItem(NamedTuple):
    table: TableAddress
    key: dict[str, Any]


def contested_item(loser: Attempt, winner: Attempt) -> UsedItem | None:
    """Return an item for which `winner` can have `loser` rejected."""
    if loser is winner or Trait.TRANSACTION not in loser.traits | winner.traits:
        return None
    is_single_write = loser.writes and Trait.BATCH not in loser.traits
    can_lose = is_single_write or Trait.TRANSACTION in loser.traits
    # A ConditionCheck uses write capacity too, so this is rule 2.
    can_win = any(part.uses_write_capacity for part in winner.parts)
    # Two attempts with the same idempotency token are one transaction.
    is_repetition = bool(loser.token) and loser.token == winner.token
    if is_repetition or not (can_lose and can_win):
        return None
    key_names = {**loser.key_names, **winner.key_names}
    locked = list(used_items(winner, key_names))
    return next((each for each in used_items(loser, key_names) if each in locked), None)


def used_items(attempt: Attempt, key_names: Mapping[str, Sequence[str]]) -> Iterator[UsedItem]:
    for part in attempt.parts:
        if part.table is not None and (names := key_names.get(part.table.name)):
            attributes = attributes_of(part)
            if all(_is_key_value(attributes.get(name)) for name in names):
                yield UsedItem(part.table, {name: attributes[name] for name in names})


def _is_key_value(value: object) -> bool:
    """The request has not been validated yet."""
    if not isinstance(value, dict) or len(value) != 1:
        return False
    return all(code in ("S", "N", "B") and isinstance(text, str) for code, text in value.items())
