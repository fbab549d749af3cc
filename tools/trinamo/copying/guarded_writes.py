"""Writes to a target, and notices when that undoes the write of another program.

1. An item is read before it is written. If the ledger does not know that item, another program has written it.
2. The write returns the item that it replaces, which shows a write that came after the read.
3. The ledger has the old and the new item until the write is acknowledged. So after a crash, either counts as the copy's own.
   A write without a response may even arrive after later ones, so the ledger keeps it for a while.
4. A key that the ledger knows to be absent is inserted first, which is faster. If that fails, the rules above apply.
5. If the user may not send the requests of 1 or 2, only a copy that repairs the target goes on.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Any, Final

import attrs
import trio

from trinamo.client.calls.batches import WRITES_MAX
from trinamo.client.errors import NotAuthorized, OutcomeUnknown
from trinamo.copying.definitions import Table, is_denial
from trinamo.copying.insertions import Inserter
from trinamo.copying.items import Item, ItemState, OnItems, fingerprint, read_keys, write_states
from trinamo.copying.ledger import ABSENT, Ledger, Written
from trinamo.copying.progress import CopyFailed

LANES: Final = 8  # concurrent writes of one task
CLOCK_SKEW_S: Final = 300.0  # SigV4 allows as much between this machine and the target

OnUndone = Callable[[str, Item, Item | None], None]
"""Gets the name of a target, a key, and the item that another program had written there, or None if it had deleted it."""


def unguarded(operation: str, target: Table) -> CopyFailed:
    """Return the error for a copy that may not send what shows the writes of other programs."""
    return CopyFailed(
        f"you may not send {operation} to {target.name}, so the copy could undo another program's write without"
        f" noticing: allow dynamodb:{operation} and run the same command, or give --repair"
    )


@attrs.define
class GuardedWriter:
    """Writes to `target`, whose TTL is in the attribute `expiry`."""

    target: Table
    expiry: str | None
    ledger: Ledger
    on_undone: OnUndone
    repair: bool
    _inserter: Inserter = attrs.field(init=False)
    _may_read: bool = attrs.field(init=False, default=True)
    _may_write_singly: bool = attrs.field(init=False, default=True)

    def __attrs_post_init__(self) -> None:
        self._inserter = Inserter(self.target)

    async def write(self, states: Sequence[ItemState], on_items: OnItems = lambda _: None) -> None:
        """Give each key its item, or none. The keys differ from each other."""
        for start in range(0, len(states), WRITES_MAX):
            batch = {fingerprint(each.key): each for each in states[start : start + WRITES_MAX]}
            inserted = await self._insert_new(batch) if self._inserter.is_usable else ()
            on_items(len(inserted))
            if others := {key: state for key, state in batch.items() if key not in inserted}:
                await self._write_batch(others, on_items)

    async def _insert_new(self, states: dict[bytes, ItemState]) -> set[bytes]:
        name = self.target.name
        items = {
            key: state.item
            for (key, state), known in zip(states.items(), self.ledger.read(name, list(states)), strict=True)
            if state.item is not None and known is not None and known.old == known.new == ABSENT
        }
        if not items:
            return set()
        records = {key: Written(ABSENT, _hash(item), self._expires(item)) for key, item in items.items()}
        self.ledger.write(name, records)
        inserted = await self._inserter.insert(items)
        self.ledger.write(name, {key: records[key]._replace(old=records[key].new) for key in inserted})
        return inserted

    async def _write_batch(self, states: dict[bytes, ItemState], on_items: OnItems) -> None:
        name = self.target.name
        if (present := await self._read([each.key for each in states.values()])) is None:
            await write_states(self.target, list(states.values()), on_items)
            self._acknowledge(states)
            return
        records: dict[bytes, Written] = {}
        undone = 0
        for (key, state), known in zip(states.items(), self.ledger.read(name, list(states)), strict=True):
            old = present.get(key)
            records[key] = Written(_hash(old), _hash(state.item), self._expires(old, state.item))
            if known is None:
                continue
            if known.old != known.new:
                self._note_unanswered(key, known)
            if records[key].old != records[key].new and not self._is_own(key, old, known):
                self.on_undone(name, state.key, old)
                undone += 1
        self.ledger.write(name, records, undone=undone)
        changed = [key for key, record in records.items() if record.old != record.new]
        on_items(len(states) - len(changed))
        if not self._may_write_singly:
            await write_states(self.target, [states[key] for key in changed], on_items)
            changed = []
        waiting = iter(changed)

        async def write_some(keys: Iterator[bytes]) -> None:
            for key in keys:
                await self._write_one(key, states[key], records[key])
                on_items(1)

        async with trio.open_nursery() as nursery:
            for _ in range(min(LANES, len(states))):
                nursery.start_soon(write_some, waiting)
        self._acknowledge(states)

    def _acknowledge(self, states: dict[bytes, ItemState]) -> None:
        hashes = {key: _hash(state.item) for key, state in states.items()}
        records = {key: Written(each, each, self._expires(states[key].item)) for key, each in hashes.items()}
        self.ledger.write(self.target.name, records)

    async def _read(self, keys: Sequence[Item]) -> dict[bytes, Item] | None:
        """Return None if the user may not read the keys."""
        try:
            return await read_keys(self.target, keys) if self._may_read else None
        except NotAuthorized as error:
            self._check_denial("BatchGetItem", error)
        self._may_read = False
        return None

    def _check_denial(self, operation: str, error: NotAuthorized) -> None:
        if not is_denial(error):
            raise error
        if not self.repair:
            raise unguarded(operation, self.target) from None

    async def _write_one(self, key: bytes, state: ItemState, record: Written) -> None:
        operation = "DeleteItem" if state.item is None else "PutItem"
        request: dict[str, Any] = {"Key": state.key} if state.item is None else {"Item": state.item}
        try:
            answer = await self.target.caller.call(
                operation, request | {"TableName": self.target.name, "ReturnValues": "ALL_OLD"}
            )
        except OutcomeUnknown:
            self._note_unanswered(key, record)
            await write_states(self.target, [state])  # the client repeats a write that returns nothing
            return
        except NotAuthorized as error:
            self._check_denial(operation, error)
            self._may_write_singly = False
            await write_states(self.target, [state])
            return
        replaced = answer.get("Attributes") or None
        if not self._is_own(key, replaced, record):
            self.on_undone(self.target.name, state.key, replaced)
            self.ledger.write(self.target.name, {}, undone=1)

    def _note_unanswered(self, key: bytes, record: Written) -> None:
        self.ledger.note_unanswered(self.target.name, key, record.new, self.target.caller.environment.wall())

    def _is_own(self, key: bytes, item: Item | None, record: Written) -> bool:
        now = self.target.caller.environment.wall()
        has_expired = item is None and record.expires is not None and record.expires <= now + CLOCK_SKEW_S
        if has_expired or _hash(item) in (record.old, record.new):
            return True
        return self.ledger.is_unanswered(self.target.name, key, _hash(item), now)

    def _expires(self, *items: Item | None) -> float | None:
        values = ((item or {}).get(self.expiry or "", {}).get("N") for item in items)
        return min((float(each) for each in values if each is not None), default=None)


def _hash(item: Item | None) -> bytes:
    return ABSENT if item is None else fingerprint(item)
