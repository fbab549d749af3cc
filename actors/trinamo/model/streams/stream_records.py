"""Records of DynamoDB streams, as GetRecords returns them.

INSERT means that the item did not exist before, REMOVE that it does not exist any more; every other change is MODIFY.
The StreamViewType decides which of the images a record has.
"""

import hashlib
from typing import Any, Final, NamedTuple

import attrs
import orjson

from trinamo.model.streams.streams import Position, ShardId, Stream
from trinamo.model.tables.keys import decode_key
from trinamo.model.values.items import Item
from trinamo.model.values.sizes import item_size

VERSION: Final = "1.1"  # DynamoDB: with userIdentity
SOURCE: Final = "aws:dynamodb"
SERVICE: Final = "dynamodb.amazonaws.com"  # DynamoDB: the principal that deletes expired items
_WITH_NEW: Final = ("NEW_IMAGE", "NEW_AND_OLD_IMAGES")
_WITH_OLD: Final = ("OLD_IMAGE", "NEW_AND_OLD_IMAGES")


class StreamChange(NamedTuple):
    """A change and its position in a shard. `clock` is in microseconds since 1970, `key` the encoded key of the item.

    Images are encoded items: `old` is None for an insert, `new` for a delete. An item that is missing has the size 0.
    """

    position: Position
    clock: int
    key: bytes
    old: bytes | None
    new: bytes | None
    old_size: int
    new_size: int
    expired: bool
    """Whether time to live deleted the item, and not a user."""


@attrs.frozen
class StreamRecord:
    """A record of a stream. Images are encoded items; `created_at` is in seconds since 1970."""

    stream: Stream
    event_id: str
    event_name: str
    position: Position
    created_at: int
    keys: Item
    new: bytes | None
    old: bytes | None
    size: int
    expired: bool

    def json(self) -> bytes:
        """Return the record as JSON of GetRecords."""
        inside: dict[str, Any] = {
            "ApproximateCreationDateTime": self.created_at,
            "Keys": self.keys,
            "SequenceNumber": self.position.sequence_number,
            "SizeBytes": self.size,
            "StreamViewType": self.stream.view,
        }
        for name, image in (("NewImage", self.new), ("OldImage", self.old)):
            if image is not None:
                inside[name] = orjson.Fragment(image)
        record: dict[str, Any] = {
            "eventID": self.event_id,
            "eventName": self.event_name,
            "eventVersion": VERSION,
            "eventSource": SOURCE,
            "awsRegion": self.stream.address.region,
            "dynamodb": inside,
        }
        if self.expired:
            record["userIdentity"] = {"PrincipalId": SERVICE, "Type": "Service"}
        return orjson.dumps(record)


def stream_record(stream: Stream, shard: ShardId, change: StreamChange) -> StreamRecord:
    """Return the record of a change. The same change gives the same record on every node."""
    position, clock, key, old, new, old_size, new_size, expired = change
    keys = decode_key(stream.keys, key)
    shows_new, shows_old = stream.view in _WITH_NEW, stream.view in _WITH_OLD
    change_id = f"{stream.arn}/{shard}/{position.sequence_number}"
    return StreamRecord(
        stream=stream,
        event_id=hashlib.md5(change_id.encode(), usedforsecurity=False).hexdigest(),
        event_name="INSERT" if old is None else "REMOVE" if new is None else "MODIFY",
        position=position,
        created_at=clock // 1_000_000,
        keys=keys,
        new=new if shows_new else None,
        old=old if shows_old else None,
        size=item_size(keys) + (new_size if shows_new else 0) + (old_size if shows_old else 0),
        expired=expired,
    )
