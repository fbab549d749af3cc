"""GetShardIterator: an iterator that starts at a position of a shard."""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.streams.lookup import SHARD_ID, find_stream, stream_arn
from trinamo.model.requests.errors import (
    invalid_parameters,
    shard_not_found,
    trimmed_data_access,
    validation,
)
from trinamo.model.requests.scalar_shapes import String, Timestamp
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.streams.streams import (
    INVALID_SEQUENCE_NUMBER,
    Position,
    Shard,
    ShardIterator,
    Stream,
    read_sequence_number,
    read_shard_id,
)

SHAPE: Final = Structure(
    "GetShardIteratorInput",
    stream_arn(),
    Member("ShardId", SHARD_ID, required=True),
    Member(
        "ShardIteratorType",
        String(
            one_of=("AFTER_SEQUENCE_NUMBER", "LATEST", "AT_SEQUENCE_NUMBER", "TRIM_HORIZON", "AT_TIMESTAMP")
        ),
        required=True,
    ),
    Member("SequenceNumber", String(21, 40)),
    Member("Timestamp", Timestamp()),
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    _check_position_given(request)
    stream = await find_stream(database, request["StreamArn"])
    shard_id = read_shard_id(request["ShardId"])
    shard = None if shard_id is None else await database.streams.shard(stream, shard_id)
    if shard is None:
        raise shard_not_found()
    position = await _start_position(database, stream, shard, request)
    iterator = ShardIterator(stream.arn, shard.id, position, database.streams.now_ms())
    return orjson.dumps({"ShardIterator": iterator.encode()})


def _check_position_given(request: Request) -> None:
    """Check that a request has the SequenceNumber or Timestamp that its type needs. Raises `ApiError`."""
    kind = request["ShardIteratorType"]
    needed = {
        "AT_SEQUENCE_NUMBER": "SequenceNumber",
        "AFTER_SEQUENCE_NUMBER": "SequenceNumber",
        "AT_TIMESTAMP": "Timestamp",
    }.get(kind)
    if needed is not None and needed not in request:
        if needed == "SequenceNumber":
            raise invalid_parameters("SequenceNumber cannot be null")
        raise validation(f"ShardIteratorType {kind} requires a {needed}")
    if kind in ("TRIM_HORIZON", "LATEST") and "SequenceNumber" in request:
        raise validation(f"ShardIteratorType {kind} cannot have a SequenceNumber")


async def _start_position(database: Database, stream: Stream, shard: Shard, request: Request) -> Position:
    match request["ShardIteratorType"]:
        case "TRIM_HORIZON":
            return shard.trim_horizon
        case "LATEST":
            return shard.next_position
        case "AT_TIMESTAMP":
            found = await database.streams.first_since(stream, shard.id, request["Timestamp"])
            return max(found, shard.trim_horizon)
        case kind:
            position = _numbered(shard, request["SequenceNumber"])
            return max(shard.start, position if kind == "AT_SEQUENCE_NUMBER" else position.next)


def _numbered(shard: Shard, number: str) -> Position:
    position = read_sequence_number(number)
    if position is None or not shard.before_start <= position <= shard.next_position:
        raise validation(INVALID_SEQUENCE_NUMBER)
    if max(position, shard.start) < shard.trim_horizon:
        raise trimmed_data_access()
    return position


GET_SHARD_ITERATOR: Final = Operation("GetShardIterator", SHAPE, _perform)
