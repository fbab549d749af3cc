"""Finds the triggers of tests that never had a stream to read. pytest's summary names them, as it does faults without effect.

A wrong name cannot be rejected, because the test may create that table later. A trigger looks for its stream only now and then,
so the answer comes from the catalog: at the trigger's start, at its end, and when pytest asks.
"""

from collections.abc import Callable
from typing import Final
from weakref import WeakKeyDictionary

from trinamo.cluster.records import TableRecord
from trinamo.faults.misses import watched
from trinamo.server.triggers.trigger import Trigger, call_before_stop

FindRecords = Callable[[], list[TableRecord] | None]
"""Returns the records of a trigger's table, also of a deleted one, or None if no node can tell."""


class _Watch:
    """Follows a trigger, and then its renewals: the table of a fixture's trigger may exist only in a later test."""

    def __init__(self) -> None:
        self._had_table = False
        self._may_have_read = False
        self._running: tuple[Trigger, FindRecords] | None = None
        self._disabled: set[tuple[str, str]] = set()
        """The streams that were already disabled at the trigger's start, as the table's ID and the label."""

    def follow(self, trigger: Trigger, find_records: FindRecords) -> None:
        self._running = trigger, find_records
        self._disabled = {
            (record.table_id, stream.label)
            for record in find_records() or ()
            for stream in record.streams
            if stream.disabled_at is not None
        }
        call_before_stop(trigger, self._end)
        self._look()

    def _end(self) -> None:
        self._look()
        self._running = None  # pytest keeps this object, which must not keep the cluster

    def _look(self) -> None:
        if (running := self._running) is None or self._may_have_read:
            return
        trigger, find_records = running
        records = find_records()
        streams = {(record.table_id, stream.label) for record in records or () for stream in record.streams}
        self._had_table |= any(record.is_visible for record in records or ())
        self._may_have_read |= (
            records is None or trigger.statistics.calls > 0 or not streams <= self._disabled
        )

    def find_miss(self) -> str | None:
        self._look()
        if self._may_have_read:
            return None
        return "found no enabled stream on its table" if self._had_table else "found no such table"


_watches: Final[WeakKeyDictionary[Trigger, _Watch]] = WeakKeyDictionary()


def watch_trigger(trigger: Trigger, find_records: FindRecords, renews: Trigger | None) -> None:
    """Pass a new trigger to the pytest plugin. It may be the renewal of an earlier one."""
    if renews is None or (watch := _watches.get(renews)) is None:
        watch = _Watch()
        watched.append((f"trigger({trigger.table!r})", watch.find_miss))
    _watches[trigger] = watch
    watch.follow(trigger, find_records)
