"""What a backfill returns or raises."""

from typing import Any

import attrs

from trinamo.client.errors import ClientError


@attrs.frozen
class BackfillItem:
    """An item with the primary `key`, in the result of a backfill.

    An example has the `old` and the `new` values of the attributes that differ. A failure has its `error`.
    """

    key: dict[str, Any]
    old: dict[str, Any] = attrs.field(factory=dict)
    new: dict[str, Any] = attrs.field(factory=dict)
    error: str | None = None

    def __str__(self) -> str:
        return f"{self.key!r}: {self.error or f'{self.old!r:.200} -> {self.new!r:.200}'}"


@attrs.define
class Backfill:
    """The progress or the result of a backfill. It prints as a report.

    Of the `scanned` items, it has `changed` some, and `failed` to change others. `examples` has the first 3 changes, and
    `failures` the first 100 failed items. `not_in_index` counts, for each index, the changed items that got one of its key
    attributes, but lack another.
    `read_units` and `write_units` are the consumed capacity, including indexes.
    If `is_dry_run`, the changes and the write units are those that a real run would have.
    """

    is_dry_run: bool = False
    scanned: int = 0
    changed: int = 0
    failed: int = 0
    read_units: float = 0.0
    write_units: float = 0.0
    examples: tuple[BackfillItem, ...] = ()
    failures: tuple[BackfillItem, ...] = ()
    not_in_index: dict[str, int] = attrs.field(factory=dict)

    @property
    def summary(self) -> str:
        """The numbers, in one line."""
        changed, failed = ("would change", "would fail") if self.is_dry_run else ("changed", "failed")
        failures = f", {self.failed:,} {failed}" if self.failed else ""
        left_out = "".join(
            f"; the index {index} leaves out {count:,} of the changed items, which lack its other key attribute"
            for index, count in self.not_in_index.items()
        )
        return (
            f"{self.changed:,} of {self.scanned:,} items {changed}{failures}"
            f" ({self.read_units:,.0f} read units, {self.write_units:,.0f} write units){left_out}"
        )

    def __str__(self) -> str:
        shown = (*self.examples, *self.failures) if self.is_dry_run else self.failures
        return "\n  ".join([self.summary, *map(str, shown)])


class BackfillIncomplete(ClientError):
    """A backfill has failed to change some items, and has changed all others. `result` is its `Backfill`."""

    def __init__(self, result: Backfill) -> None:
        super().__init__(str(result))
        self.result = result
