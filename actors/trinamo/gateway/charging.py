"""How operations say what they consume. The charges go on the bill of their request, which the router gives to the meter.

A write consumes units in indexes by its item before and after. So a write to a table with indexes always returns the old item.
"""

from collections.abc import Iterable, Sequence
from contextvars import ContextVar

from trinamo.expressions import compile_update
from trinamo.gateway.database import Check, Delete, Put, Table, Update, Written
from trinamo.model.indexes.global_index_keys import item_prefix
from trinamo.model.indexes.indexes import Index, Indexes
from trinamo.model.requests.capacity import ConsumedCapacity, index_write_units, write_units
from trinamo.model.requests.errors import ApiError
from trinamo.model.values.items import Item, decode_item
from trinamo.usage.charges import (
    CONFLICTS,
    FAILED_CONDITIONS,
    READ_UNITS,
    THROTTLING_CODES,
    VECTOR_WRITE_BYTES,
    WRITE_UNITS,
    Charge,
    Resource,
    throttles_of,
)
from trinamo.usage.meter import Meter

bill: ContextVar[list[Charge] | None] = ContextVar("bill", default=None)
"""The charges of the request that this task performs."""


def charge(*charges: Charge) -> None:
    """Put charges on the bill of the present request."""
    charged = bill.get()
    if charged is not None:
        charged += charges


def item_charge(table: Table, measure: str, keys: Sequence[bytes], units: Sequence[float]) -> Charge:
    """Return the charge for items of a table, each with its units."""
    return Charge(Resource(table.address), measure, sum(units), keys, (table.spec.keys.partition,), units)


def charge_read(table: Table, key: bytes, units: float) -> None:
    charge(item_charge(table, READ_UNITS, (key,), (units,)))


def charge_refusal(table: Table, error: ApiError, keys: Sequence[bytes], *, writes: bool) -> None:
    """Count items that were refused with an error, if that is throttling or a conflict."""
    if error.code in THROTTLING_CODES:
        charge_throttle(table, error, keys, writes=writes)
    elif error.code == "TransactionConflictException":
        charge(Charge(Resource(table.address), CONFLICTS, len(keys)))


def charge_throttle(table: Table, error: ApiError, keys: Sequence[bytes], *, writes: bool) -> None:
    """Count items of a table as throttled. If an index is the cause, it gets the count, without the keys."""
    for each in throttles_of(error, table.address, writes=writes):
        own = () if each.resource.index else keys
        charge(each._replace(amount=len(keys), keys=own, attributes=(table.spec.keys.partition,)))


def charge_write(
    table: Table,
    write: Put | Delete | Update | Check,
    written: Written,
    item: Item | None = None,
    *,
    factor: int = 1,
) -> ConsumedCapacity:
    """Charge for a write, and return what it has consumed. The arguments are those of `write_charges`."""
    consumed, charges = write_charges(table, write, written, item, factor=factor)
    charge(*charges)
    return consumed


def write_charges(
    table: Table,
    write: Put | Delete | Update | Check,
    written: Written,
    item: Item | None = None,
    *,
    factor: int = 1,
) -> tuple[ConsumedCapacity, list[Charge]]:
    """Return what a write has consumed, for its answer and for the meter. It may decode the old item.

    `item` is that of a put, if it is decoded already. `factor` applies to the table alone.
    """
    consumed, indexes = ConsumedCapacity(), table.indexes
    old_size, new_size = written.old_size, written.new_size
    others: list[Charge] = []
    if not written.condition_met:
        others.append(Charge(Resource(table.address), FAILED_CONDITIONS, 1))
    elif indexes is not None and not isinstance(write, Check):
        old = None if written.old is None else decode_item(written.old)
        new = item or item_after(write, old)
        consumed.add_index_writes(indexes, old, new, old_size, new_size)
        if indexes.vector:
            old_size, new_size = indexes.written_size(old, old_size), indexes.written_size(new, new_size)
        others += _index_charges(table, indexes, write.key, consumed, old, new)
    consumed.table = factor * write_units(max(old_size, new_size))
    return consumed, [item_charge(table, WRITE_UNITS, (write.key,), (consumed.table,)), *others]


def count_index_writes(
    meter: Meter,
    operation: str,
    table: Table,
    indexes: Indexes,
    write: Put | Delete | Update,
    written: Written,
    item: Item | None,
) -> float:
    """Count what `write_charges` charges to local and global indexes, without building charges. Returns the units."""
    total = 0.0
    old = None if written.old is None else decode_item(written.old)
    new = item or item_after(write, old)
    for index in indexes.all:
        units = index_write_units(index, old, new, written.old_size, written.new_size)
        if units:
            meter.count_index_write(table, index, operation, units, _charged_key(index, write.key, old, new))
            total += units
    return total


def item_after(write: Put | Update | Delete, old: Item | None) -> Item | None:
    """Return the item that a write leaves."""
    if isinstance(write, Update):
        update = write.update
        parts = (None, None, None) if update is None else (update.text, update.names, update.values)
        return compile_update(*parts).apply(old, write.attributes)
    return decode_item(write.item) if isinstance(write, Put) else None


def _index_charges(
    table: Table, indexes: Indexes, key: bytes, consumed: ConsumedCapacity, old: Item | None, new: Item | None
) -> Iterable[Charge]:
    """Yield the charges of indexes."""
    for index in indexes.all:
        units = (consumed.local if index.is_local else consumed.global_).get(index.name)
        if units:
            resource = Resource(table.address, index.name, index.is_local)
            keys = (_charged_key(index, key, old, new),)
            yield Charge(resource, WRITE_UNITS, units, keys, index.key.partition)
    for name, size in consumed.vector_bytes.items():
        yield Charge(Resource(table.address, name), VECTOR_WRITE_BYTES, size)


def _charged_key(index: Index, key: bytes, old: Item | None, new: Item | None) -> bytes:
    """Return the key that gets the units of a write in an index. If the key of an entry changes, that is the new one."""
    if index.is_local:
        return key
    entry = new if old is None else index.entry(new) or old
    assert entry is not None, "units are consumed for an entry"
    return item_prefix(index.key.partition, entry)
