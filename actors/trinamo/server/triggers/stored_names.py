"""Decides under which name each trigger of the command line stores its checkpoints.

A function may have several triggers on one table, a *group*. Their names are numbered in the order of the flags, so a name
does not identify a trigger after the flags have changed. The record of a group remembers the settings for each stored name.

1. Without a record, the stored names are the present names. Earlier releases stored checkpoints under those.
2. A trigger keeps the stored name that has its filters, and if possible its other settings too.
3. Otherwise it takes the stored name of a trigger that ran at the last start and is now gone, because its filters were edited.
4. Otherwise it is new, and gets a stored name that was never used.
"""

import hashlib
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

import orjson

from trinamo.triggers import EventSourceMapping

REMOVED_KEPT: Final = 100  # a trigger that is removed and comes back continues at its checkpoints

GroupRecord = dict[str, Any]
"""`count` is the number of stored names so far. Each of the `triggers` has a `name`, `filters`, `settings` and `is_used`."""


class Fingerprint(NamedTuple):
    filters: str
    settings: str


def fingerprint_of(mapping: EventSourceMapping) -> Fingerprint:
    """The layout of a pattern and the order of patterns do not count."""
    filters = sorted(_digest(orjson.loads(each.text)) for each in mapping.filters)
    limits = mapping.batch_size, mapping.batching_window_s, mapping.retries_max, mapping.record_age_max_s
    settings = [*map(float, limits), mapping.bisect_on_error, mapping.report_failures]
    return Fingerprint(_digest(filters), _digest(settings))


def _digest(tree: Any) -> str:
    return hashlib.sha256(orjson.dumps(tree, option=orjson.OPT_SORT_KEYS)).hexdigest()[:16]


_MATCHES: Final[tuple[Callable[[Mapping[str, Any], Fingerprint], bool], ...]] = (
    lambda old, new: (old["filters"], old["settings"]) == new,
    lambda old, new: old["filters"] == new.filters,
    lambda old, new: old["is_used"] and old["settings"] == new.settings,
    lambda old, _: old["is_used"],
)


def assign(
    group: str, triggers: Mapping[str, Fingerprint], record: GroupRecord | None
) -> tuple[dict[str, str], GroupRecord]:
    """Return the stored name of each trigger of a group, and the group's new record."""
    stored = {name: name for name in triggers} if record is None else {}
    free = [] if record is None else list(record["triggers"])
    count = len(triggers) if record is None else record["count"]
    for matches in _MATCHES:
        for name, fingerprint in triggers.items():
            old = next((each for each in free if matches(each, fingerprint)), None)
            if name not in stored and old is not None:
                stored[name] = old["name"]
                free.remove(old)
    for name in triggers:
        if name not in stored:
            count += 1
            stored[name] = f"{group} #{count}"
    used = [{"name": stored[name], **each._asdict(), "is_used": True} for name, each in triggers.items()]
    removed = [each | {"is_used": False} for each in free[:REMOVED_KEPT]]
    return stored, {"count": count, "triggers": [*used, *removed]}
