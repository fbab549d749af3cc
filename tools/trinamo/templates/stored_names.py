"""Finds the stored table of each unnamed table, so that other stacks can come and go without changing its name."""

from collections.abc import Mapping, Sequence

from trinamo.model.tables.specs import TableAddress
from trinamo.server.init.origins import Origin


def stored_names(declared: Sequence[Origin], stored: Mapping[TableAddress, Origin]) -> dict[Origin, str]:
    """Return the names that unnamed tables have in a data directory. A stored table goes to its most similar successor."""
    by_id: dict[str | None, list[tuple[str, Origin]]] = {}
    for address, earlier in stored.items():
        by_id.setdefault(earlier.logical_id, []).append((address.name, earlier))
    candidates = [
        (origin, name, earlier)
        for origin in declared
        if origin.invented
        for name, earlier in by_id.get(origin.logical_id, ())
        if origin.succeeds(earlier)
    ]
    names: dict[Origin, str] = {}
    claimed: set[tuple[str, str, str]] = set()
    for origin, name, earlier in sorted(candidates, key=lambda each: each[0].likeness(each[2]), reverse=True):
        table = name, earlier.stack, earlier.file  # in all of its Regions
        if origin not in names and table not in claimed:
            names[origin] = name
            claimed.add(table)
    return names
