"""Records that Kinesis destinations receive: JSON, with the images of the item before and after the change.

    {"awsRegion": ..., "eventID": ..., "eventName": "INSERT" | "MODIFY" | "REMOVE", "userIdentity": null | {...},
     "recordFormat": "application/json", "tableName": ..., "eventSource": "aws:dynamodb",
     "dynamodb": {"ApproximateCreationDateTime": ms or µs, "Keys", "NewImage", "OldImage", "SizeBytes"}}

A change has the same `eventID` each time it is delivered. Binary values are in base64 twice, as on AWS.
"""

import hashlib
from base64 import b64encode
from typing import Any, Final, NamedTuple

import orjson

from trinamo.model.streams.stream_records import SERVICE, SOURCE
from trinamo.model.tables.keys import KeySchema, decode_key
from trinamo.model.tables.specs import Destination, TableAddress
from trinamo.model.values.sizes import item_size

FORMAT: Final = "application/json"
MICROSECOND: Final = "MICROSECOND"
RECORD_SIZE_MAX: Final = 1 << 20  # Kinesis: data and partition key together


class KinesisRecord(NamedTuple):
    """A record of a data stream. Records of one item have the same partition key, so the stream preserves their order."""

    key: str
    data: bytes

    @property
    def size(self) -> int:
        """The bytes that count for the limits of Kinesis."""
        return len(self.data) + len(self.key)


class KinesisChange(NamedTuple):
    """A change. `id` is unique in the table and permanent, `clock` is in microseconds, `key` is the encoded key of the item.

    Images are encoded items: `old` is None for an insert, `new` for a delete. `size` is that of both items in DynamoDB.
    """

    id: str
    clock: int
    key: bytes
    old: bytes | None
    new: bytes | None
    size: int
    expired: bool


def kinesis_record(
    address: TableAddress, keys: KeySchema, destination: Destination, change: KinesisChange
) -> KinesisRecord:
    """Return the record of a change for a destination."""
    change_id, clock, encoded_key, old, new, size, expired = change
    key = decode_key(keys, encoded_key)
    precise = destination.precision == MICROSECOND
    inside: dict[str, Any] = {"ApproximateCreationDateTime": clock if precise else clock // 1000}
    if destination.precision is not None:
        inside["ApproximateCreationDateTimePrecision"] = destination.precision
    inside["Keys"] = _encode_binaries(key)
    for name, shown in (("NewImage", new), ("OldImage", old)):
        if shown is not None:
            has_binaries = b'"B"' in shown or b'"BS"' in shown
            inside[name] = _encode_binaries(orjson.loads(shown)) if has_binaries else orjson.Fragment(shown)
    inside["SizeBytes"] = item_size(key) + size
    digits = hashlib.md5(f"{address.arn}/{change_id}".encode(), usedforsecurity=False).hexdigest()
    record = {
        "awsRegion": address.region,
        "eventID": "-".join([digits[:8], digits[8:12], digits[12:16], digits[16:20], digits[20:]]),
        "eventName": "INSERT" if old is None else "REMOVE" if new is None else "MODIFY",
        "userIdentity": {"principalId": SERVICE, "type": "Service"} if expired else None,
        "recordFormat": FORMAT,
        "tableName": address.name,
        "dynamodb": inside,
        "eventSource": SOURCE,
    }
    named = orjson.dumps(key, option=orjson.OPT_SORT_KEYS)
    return KinesisRecord(hashlib.md5(named, usedforsecurity=False).hexdigest(), orjson.dumps(record))


def _encode_binaries(item: dict[str, Any]) -> dict[str, Any]:
    """Return an item whose binary values, which are in base64, are encoded once more."""
    return {name: _encode_value(value) for name, value in item.items()}


def _encode_value(value: dict[str, Any]) -> dict[str, Any]:
    match value:
        case {"B": text}:
            return {"B": b64encode(text.encode()).decode()}
        case {"BS": texts}:
            return {"BS": [b64encode(text.encode()).decode() for text in texts]}
        case {"L": values}:
            return {"L": [_encode_value(each) for each in values]}
        case {"M": members}:
            return {"M": _encode_binaries(members)}
    return value
