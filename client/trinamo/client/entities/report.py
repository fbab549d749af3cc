"""What `Entity.verify` returns."""

from collections.abc import Mapping
from typing import Any, Final, Literal

import attrs

Kind = Literal["key", "form", "dropped", "skipped", "unreadable", "copied", "added"]

_PROBLEMS: Final[Mapping[Kind, str]] = {
    "key": "the key {} is not what the entity writes, so reads can miss the item",
    "form": "a put would store {} in another form",
    "dropped": "a put of a new object would drop {}",
    "skipped": "reads skip an item because of its {}",
    "unreadable": "an item cannot be read and written back",
    "copied": "a put would copy {} from an index key, and later puts would undo changes of that key",
    "added": "a put would add {}",
}


@attrs.frozen
class Mismatch:
    """One way in which `count` items differ from their entity, and the `fix` for it.

    One of these items has the primary `key`. Its `attribute` is `stored`, and a put would make it `written`.
    `kind` is "key", "form", "dropped", "skipped", "unreadable", "copied" or "added".
    """

    kind: Kind
    attribute: str
    fix: str
    key: dict[str, Any]
    stored: Any = None
    written: Any = None
    count: int = 1

    @property
    def problem(self) -> str:
        """The consequence, in words."""
        return _PROBLEMS[self.kind].format(repr(self.attribute))


@attrs.frozen
class Verification:
    """The result of `Entity.verify`. It is true if there are no `mismatches`, and prints as a report.

    Of the `scanned` items, `matched` belong to the `entity`. `additions` has the other attributes that a put would add,
    such as defaults. Their kind is "added".
    """

    entity: str
    scanned: int
    matched: int
    mismatches: tuple[Mismatch, ...]
    additions: tuple[Mismatch, ...] = attrs.field(default=(), eq=False)

    def __bool__(self) -> bool:
        return not self.mismatches

    def __str__(self) -> str:
        lines = [f"{self.entity}: {self.matched} of {self.scanned} items, mismatches: {len(self.mismatches)}"]
        for each in (*self.mismatches, *self.additions):
            lines += [f"{each.count} x {each.problem}", f"  example: {each.key!r}"]
            values = {"stored: ": each.stored, "written:": each.written}
            lines += [f"  {label} {value!r:.200}" for label, value in values.items() if value is not None]
            lines.append(f"  fix:     {each.fix}")
        return "\n".join(lines)
