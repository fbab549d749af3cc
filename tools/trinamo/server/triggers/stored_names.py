"""Decides under which name each trigger of the command line stores its checkpoints.

A function may have several triggers on one table, a *group*. Their names are numbered in the order of the flags, so a name
does not identify a trigger after the flags have changed. The record of a group remembers the settings for each stored name.

1. Without a record, the stored names are the present names. Earlier releases stored checkpoints under those.
   If triggers were added or removed, nobody knows whose these are. So each gets a new stored name with the `earliest` of them.
2. A trigger keeps the stored name that has its filters, and if possible its other settings too.
3. Otherwise it takes the stored name of a trigger that ran at the last start and is now gone, because its filters were edited.
4. Otherwise it is new, and gets a stored name that was never used.
"""

import hashlib
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final, NamedTuple

import orjson

from trinamo.triggers import EventSourceMapping

REMOVED_KEPT: Final = 100  # a trigger that is removed and comes back continues at its checkpoints
START_PREFIX: Final = "start "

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


def earliest(found: Sequence[Mapping[str, str]], *, starts_at_latest: bool) -> dict[str, str]:
    """Return checkpoints that skip no record for a trigger whose own may be any of those `found`, by shard."""
    if starts_at_latest:  # it would have stored its start, so it is new if its own are the empty ones
        found = [each for each in found if each]
    starts = {shard: at for each in found for shard, at in each.items() if shard.startswith(START_PREFIX)}
    common = [shard for shard in found[0] if all(shard in each for each in found)]
    return starts | {shard: min(each[shard] for each in found) for shard in common}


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
