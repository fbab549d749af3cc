"""The stored bytes do not change without a new format and a migration.

Three things are held: the types of all records and commands; the bytes that this version makes of what the release of its
format stored; and the kinds of keys and files.
"""

import json
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Final

import cbor2
import pytest
from trio.testing import MockClock

from migration.answers import HOME
from migration.directories import NAMES, opened, rows, unpack
from migration.stored_types import RECORDED, describe, differences
from trinamo.cluster.records import (
    SYSTEM_PARTITION,
    PartitionRecord,
    TableRecord,
    decode_record,
    encode_record,
)
from trinamo.lsm import DirectoryStorage, Kind, MemoryStorage, ReplicaRecord, Store
from trinamo.lsm.formats import MIGRATED, SUBSETS, find_stores
from trinamo.lsm.layout import FORMAT, OWNED
from trinamo.lsm.wal import check_wal
from trinamo.model.tables.keys import encode_put_key
from trinamo.model.values.items import Item, decode_item, encode_item
from trinamo.model.values.sizes import item_size
from trinamo.partition.evaluation.registry import decode_payload, encode_payload
from trinamo.partition.state.global_indexes import GlobalIndex
from trinamo.partition.state.state_machine import StateMachine
from trinamo.partition.state.state_update import CommittedEntry
from trinamo.partition.state.stored import item_of, size_of
from trinamo.raft import EntryKind
from trinamo.raft.storage import GroupLog, load
from trinamo.server.control.splits import split_table
from trinamo.world import Family

WHAT_TO_DO: Final = (
    "The stored bytes have changed, so users' data directories may not open. Undo the change, or add a format and its"
    " migration: see docs/design/formats.md."
)
RELEASED: Final = max(int(name.removeprefix("format").split("-")[0]) for name in NAMES)
"""The latest format with fixtures. Those of a new format follow when it is committed."""


def test_the_types_of_records_and_commands_are_those_of_the_format() -> None:
    assert RECORDED.exists(), "record the new format: PYTHONPATH=tests python -m migration.stored_types"
    assert differences(json.loads(RECORDED.read_text()), describe()) == [], WHAT_TO_DO


def test_every_recorded_format_has_a_way_to_the_present_one() -> None:
    recorded = {int(path.stem.removeprefix("format")) for path in RECORDED.parent.glob("format*.json")}
    assert recorded <= {FORMAT, *SUBSETS, *MIGRATED}, WHAT_TO_DO


@pytest.mark.parametrize(
    ("present", "changed"),
    [
        (["start: bytes", "end: bytes"], False),
        (["first: bytes", "end: bytes"], False),
        (["end: bytes", "start: bytes"], True),
        (["start: bytes", "end: bytes | None"], True),
        (["start: bytes", "end: bytes", "more: int"], True),
    ],
)
def test_only_a_new_name_of_a_field_is_no_change(present: list[str], changed: bool) -> None:
    assert bool(differences({"range": ["start: bytes", "end: bytes"]}, {"range": present})) == changed


def _data(store: Store, record: ReplicaRecord) -> dict[tuple[Kind, bytes], bytes]:
    keyspace = store.keyspace(record.partition)
    return {(kind, key): value for kind in Kind for key, value in keyspace.scan(kind)}


def _log(store: Store, record: ReplicaRecord) -> dict[bytes, bytes]:
    found = store.engine.scan(Family.LOG, b"e", b"s")
    return {key: value for key, value in found if key[1:9] == record.partition.to_bytes(8)}


def _write_again(old: Store, record: ReplicaRecord, new: Store) -> None:
    """Decode a replica's record and log, encode them again, and apply the log."""
    loaded, batch = load(old, record.partition), new.engine.batch(Family.LOG)
    new.create_replica(batch, record)
    log = GroupLog(new, record.partition, loaded.log.first, record.truncated_index)
    log.append(batch, loaded.entries)
    log.save(batch, loaded.hard_state)
    new.write_log(batch)
    state = StateMachine(new.keyspace(record.partition), record.schema)
    for entry in loaded.entries[: old.applied(record.partition).index]:
        if entry.kind is EntryKind.DATA:
            timestamp, commands = decode_payload(entry.payload)
            assert encode_payload(timestamp, commands) == entry.payload, WHAT_TO_DO
            state.apply([CommittedEntry(entry.index, entry.term, timestamp, commands)]).commit()
        else:
            state.apply([CommittedEntry(entry.index, entry.term, membership=entry.payload or None)]).commit()


def _without_commit(log: dict[bytes, bytes]) -> dict[bytes, bytes]:
    """`load` raises the commit index of the hard state to the applied index."""
    return {key: value[:8] + value[16:] if key.startswith(b"h") else value for key, value in log.items()}


@pytest.mark.parametrize("released", sorted({*SUBSETS, RELEASED}))
def test_the_logs_of_the_release_lead_to_the_rows_that_it_stored(tmp_path: Path, released: int) -> None:
    path = unpack(f"format{released}-stopped", tmp_path).path
    with closing(DirectoryStorage(path / "n1")) as storage, closing(MemoryStorage()) as memory:
        old, new = Store.open(storage), Store.open(memory)
        whole = [record for record in old.records() if not record.truncated_index]
        assert len(whole) > 10
        for record in whole:
            _write_again(old, record, new)
            assert _without_commit(_log(new, record)) == _without_commit(_log(old, record)), WHAT_TO_DO
            assert _data(new, record) == _data(old, record), WHAT_TO_DO
            for _, value in old.keyspace(record.partition).scan(Kind.ITEM):
                data, is_system = item_of(value), record.partition == SYSTEM_PARTITION
                again = encode_record(decode_record(data)) if is_system else encode_item(decode_item(data))
                assert again == data or released != FORMAT, WHAT_TO_DO


@pytest.mark.slow
@pytest.mark.parametrize("released", sorted({*SUBSETS, RELEASED}))
def test_items_and_index_entries_have_the_keys_and_sizes_that_the_release_gave_them(
    tmp_path: Path, released: int
) -> None:
    path = unpack(f"format{released}-stopped", tmp_path).path
    held: dict[int, dict[bytes, bytes]] = {}
    for node in find_stores(path):
        with closing(DirectoryStorage(path / node)) as storage:
            store = Store.open(storage)
            for record in store.records():
                keyspace = store.keyspace(record.partition)
                prefix = len(keyspace.prefix(Kind.ITEM))
                held[record.partition] = {key[prefix:]: value for key, value in keyspace.scan(Kind.ITEM)}
    checked = 0
    for catalog_key, stored in held[SYSTEM_PARTITION].items():
        if isinstance(table := decode_record(item_of(stored)), TableRecord):
            assert table.catalog_key == catalog_key, WHAT_TO_DO
            for routes, encode_key in _key_encoders(table):
                for key, value in (row for route in routes for row in held[route.partition].items()):
                    item = decode_item(item_of(value))
                    assert (encode_key(item), item_size(item)) == (key, size_of(value)), WHAT_TO_DO
                    checked += 1
    assert checked > 100


def _key_encoders(table: TableRecord) -> Iterator[tuple[Sequence[PartitionRecord], Callable[[Item], bytes]]]:
    yield table.partitions, partial(encode_put_key, table.spec.keys)
    for spec in table.spec.partitioned_indexes:
        index = table.index(spec.name)
        assert index is not None
        yield index.partitions, GlobalIndex.make(table.spec.keys, spec, (), filling=False).keys.of_item


def _kinds(path: Path) -> Iterator[str]:
    """Iterate over the kinds of files and keys in a data directory."""
    for file in path.rglob("*"):
        if not file.name.startswith(("LOG", "LOCK")):
            yield "file " + re.sub(r"\d+", "N", str(file.relative_to(path)))
    for (_, family, key), value in rows(path).items():
        if family is Family.LOG:
            yield f"log {key[:1]!r} of {len(key)} bytes"
        elif key[8] == Kind.ITEM and item_of(value)[:1] != b"{":
            yield f"system {key[9:10]!r} {cbor2.loads(item_of(value))[0]}"
        elif key[8] in (Kind.CURSOR, Kind.RANGE):
            yield f"{key[8]} " + re.sub(r"[0-9a-f-]{16,}|\d+", "N", key[17:].decode())
        else:
            yield f"{key[8]} of {len(key)} bytes" if key[8] >= OWNED else str(key[8])


@pytest.mark.slow
async def test_this_version_writes_no_new_kind_of_key_or_file(
    tmp_path: Path, autojump_clock: MockClock
) -> None:
    known = {"135 split/N"}  # of a split that copies more than a hundred items
    for end in ("stopped", "killed"):
        directory = unpack(f"format{RELEASED}-{end}", tmp_path / end)
        known |= set(_kinds(directory.path))
    async with opened(directory) as db:
        puts = [{"Put": {"TableName": "events", "Item": {"id": {"N": str(each)}}}} for each in range(30)]
        await db.call(HOME, "TransactWriteItems", {"TransactItems": puts, "ClientRequestToken": "new"})
        await split_table(db.cluster, "events")
        await db.call(HOME, "DeleteTable", {"TableName": "sessions"})
        await db.cluster.remove_node("n4")
        for node in find_stores(directory.path):
            check_wal(directory.path / node)  # RocksDB's write-ahead log is still as `check_wal` knows it
    assert set(_kinds(directory.path)) <= known or RELEASED != FORMAT, WHAT_TO_DO
