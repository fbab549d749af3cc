"""A bug has one name in chaos, advice and faults. The older names of faults and of the adviser's rules are aliases."""

from collections.abc import Mapping
from typing import Final

_ALIASES: Final[Mapping[str, tuple[str, ...]]] = {
    # faults
    "small_pages": ("short_pages",),
    "fail_after": ("lost_answer",),
    "conflict": ("transaction_conflict",),
    "replication_lag": ("replica_lag",),
    "unprocessed": ("unprocessed_items", "unprocessed_keys"),
    # rules of the adviser
    "unread_page": ("short_pages", "empty_pages"),
    "dropped_unprocessed": ("unprocessed_items", "unprocessed_keys"),
    "index_as_guard": ("index_lag",),
    "read_then_write": ("race",),
    "applied_twice": ("lost_answer",),
}


def event_names(name: str) -> list[str]:
    """Return the names that a name or an alias stands for. A hyphen counts as an underscore."""
    name = name.replace("-", "_")
    return list(_ALIASES.get(name, [name]))
