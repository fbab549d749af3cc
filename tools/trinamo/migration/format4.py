"""Format 4, frozen: how its rows differ from those of format 1 (`format1.py`).

* An item is always JSON. Binaries are base64 text, and sets are in ascending order.
* A record of the feed also has the DynamoDB sizes of both items.
* Settings list the consumers of the feed, and their cursors have other names.
* The catalog has the topology, and its records have more fields.
* Log entries hold commands. None is written here: all logs begin empty.
"""

from collections.abc import Sequence
from typing import Any, Final

import cbor2
import orjson

from trinamo.migration.format1 import SYSTEM_PARTITION, Settings, read_item

_BACKFILLED: Final = 2
_REPLICATION_FACTOR: Final = 3
_CHANGES: Final = 18  # the position of the times of changes in the spec of a table


def item(old: bytes) -> bytes:
    if old.startswith(b"{") and b'S":[' not in old:
        return old  # it has neither binaries nor sets
    return orjson.dumps(read_item(old))


def change(old: bytes) -> bytes:
    """Return a record of the feed."""
    timestamp, key, before, after, reason = cbor2.loads(old)
    images = [None if each is None else item(each) for each in (before, after)]
    sizes = [
        0 if each is None or reason == _BACKFILLED else _item_size(orjson.loads(each)) for each in images
    ]
    return cbor2.dumps([timestamp, key, *images, reason, *sizes])


def _item_size(attributes: dict[str, Any]) -> int:
    return sum(len(name.encode()) + _value_size(value) for name, value in attributes.items())


def _value_size(value: dict[str, Any]) -> int:
    [(code, content)] = value.items()
    match code:
        case "S":
            return len(content.encode())
        case "N":
            return _number_size(content)
        case "B":
            return len(content.rstrip("=")) * 3 // 4
        case "SS" | "NS" | "BS":
            return sum(_value_size({code[0]: member}) for member in content)
        case "L":
            return 3 + len(content) + sum(map(_value_size, content))
        case "M":
            return 3 + len(content) + _item_size(content)
    return 1


def _number_size(text: str) -> int:
    whole, _, fraction = text.removeprefix("-").partition(".")
    if not fraction:
        whole = whole.rstrip("0")
    elif whole == "0":
        whole, fraction = "", fraction.lstrip("0")
    return 1 + text.startswith("-") + (len(whole) + 1) // 2 + (len(fraction) + 1) // 2


def cursor_name(old: bytes) -> bytes:
    return b"kinesis/" + old[2:] if old.startswith(b"k/") else old.removeprefix(b"i/")


def settings(old: bytes) -> bytes:
    found = Settings.decode(old)
    consumers = [[index, True, False] for index in found.indexes]  # name, required, ended
    consumers += [["streams", False, found.stream is None]] if found.streams else []
    consumers += [[f"kinesis/{number}", False, False] for number in found.destinations]
    fields = [consumers, found.expiry, found.stream, found.streams, found.version, None]
    return cbor2.dumps(["partition.settings", *fields])


def topology(nodes: Sequence[str], system_voters: Sequence[str]) -> list[Any]:
    """Return the fields of the topology."""
    system = [SYSTEM_PARTITION, b"", b"", 1, system_voters, None, None]
    return [[[node, "active", None] for node in nodes], system, [], 0, "", _REPLICATION_FACTOR]


def catalog_record(old: bytes, version: int, topology: list[Any]) -> bytes:
    """Return the counters, or the record of a table. `version` is the new version of the catalog."""
    name, *fields = cbor2.loads(old)
    if name == "catalog.counters":
        next_partition, _, clock_offset_us = fields
        return cbor2.dumps([name, next_partition, version, clock_offset_us, topology])
    account, region, table_id, spec, status, created_at, partitions, next_spec, indexes, expiry, streams = (
        fields
    )
    spec, next_spec = _spec(spec), next_spec and _spec(next_spec)
    indexes = [[*index[:3], _partitions(index[3]), index[4], []] for index in indexes]
    fields = [
        account,
        region,
        table_id,
        spec,
        status,
        created_at,
        _partitions(partitions),
        next_spec,
        indexes,
    ]
    return cbor2.dumps([name, *fields, expiry, streams, version, []])


def _partitions(old: list[Any]) -> list[Any]:
    return [[*each, None, None] for each in old]  # no origin, no move


def _spec(old: list[Any]) -> list[Any]:
    spec: list[Any] = [
        *old,
        None,
        None,
        [],
        [],
        [],
    ]  # no stream policy, recovery, insights, auto scaling or vector indexes
    decreases = old[_CHANGES][1]
    spec[_CHANGES] = [*old[_CHANGES], decreases[-1] if decreases else None, None]
    return spec
