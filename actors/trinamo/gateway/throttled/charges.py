"""What reads and writes are charged: the least that is certain before, and the units of ConsumedCapacity afterwards."""

from trinamo.gateway.charging import item_after, write_charges
from trinamo.gateway.database import Check, Delete, Put, StoredItem, Table, Update, Written
from trinamo.gateway.operations.common.pauses import before_decoding
from trinamo.model.indexes.global_index_keys import GlobalIndexKeys
from trinamo.model.requests.capacity import read_units, write_units
from trinamo.model.values.items import Item, decode_item
from trinamo.throttling.messages import Charge

Write = Put | Delete | Update | Check


def of_read(key: bytes, found: StoredItem | None, *, consistent: bool, factor: int = 1) -> Charge:
    """Return the charge for reading an item. That for a missing one is the least."""
    return Charge(None, key, False, factor * read_units(found.size if found else 0, consistent=consistent))


def least_of_write(write: Write, factor: int = 1) -> Charge:
    """Return what a write costs if its item is new, or small."""
    return Charge(None, write.key, True, factor * write_units(write.size if isinstance(write, Put) else 0))


async def of_write(table: Table, write: Write, written: Written, factor: int = 1) -> list[Charge]:
    """Return the charges for a write. Local indexes use the capacity of the table. `factor` is not for indexes."""
    old = new = None
    if table.indexes is not None and written.condition_met and not isinstance(write, Check):
        await before_decoding(written.old)
        old = None if written.old is None else decode_item(written.old)
        await before_decoding(write.item if isinstance(write, Put) else written.old)
        new = item_after(write, old)
    consumed, _ = write_charges(table, write, written, new, factor=factor)
    charges = [Charge(None, write.key, True, consumed.table + sum(consumed.local.values()))]
    for name, units in consumed.global_.items():
        keys = _entry_keys(table, name, old, new)
        charges += [Charge(name, key, True, units / len(keys)) for key in keys]
    return charges


def _entry_keys(table: Table, name: str, *items: Item | None) -> list[bytes]:
    """Return the different keys that these items have in a global index."""
    index = None if table.indexes is None else table.indexes.named(name)
    assert index is not None, "the index was charged"
    keys = GlobalIndexKeys(table.spec.keys, index.key.partition, index.key.sort)
    return list(dict.fromkeys(keys.of_item(entry) for entry in map(index.entry, items) if entry is not None))
