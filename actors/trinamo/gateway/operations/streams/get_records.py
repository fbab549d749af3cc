"""GetRecords: the records of a shard from an iterator on, and the next iterator.

If there is no next iterator, the shard is closed and all its records were read.
"""

from typing import Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.charging import charge
from trinamo.gateway.database import Database
from trinamo.gateway.memory_budget import reserve_large_answer
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.streams.lookup import find_stream
from trinamo.model.requests.errors import expired_iterator, validation
from trinamo.model.requests.scalar_shapes import Integer, String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.streams.stream_records import stream_record
from trinamo.model.streams.streams import (
    ITERATOR_LIFE_MS,
    RECORDS_MAX,
    RECORDS_SIZE_MAX,
    Position,
    ShardIterator,
    read_iterator,
)
from trinamo.usage.charges import RETURNED_BYTES, RETURNED_RECORDS, STREAM_READS, Charge, Resource

# Changes without a record are skipped. During an index backfill there are many.
READS_PER_REQUEST_MAX: Final = 50

SHAPE: Final = Structure(
    "GetRecordsInput",
    Member("ShardIterator", String(1, 2048), required=True),
    Member("Limit", Integer(1, RECORDS_MAX)),
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    iterator = read_iterator(request["ShardIterator"])
    if iterator is None:
        raise validation("Invalid ShardIterator")
    streams = database.streams
    if streams.now_ms() - iterator.issued_ms > ITERATOR_LIFE_MS:
        raise expired_iterator()
    stream = await find_stream(database, iterator.stream_arn)
    streams.admit(stream, iterator.shard)
    limit = request.get("Limit", RECORDS_MAX)
    records: list[bytes] = []
    size = json_size = 0
    rest: Position | None = iterator.position
    for _ in range(READS_PER_REQUEST_MAX):
        if rest is None:
            break
        piece = await streams.read(
            stream,
            iterator.shard,
            rest,
            count_max=limit - len(records),
            size_max=RECORDS_SIZE_MAX - size,
        )
        rest = piece.rest
        for change in piece.changes:
            record = stream_record(stream, iterator.shard, change)
            if records and size + record.size > RECORDS_SIZE_MAX:
                rest, size = change.position, RECORDS_SIZE_MAX
                break
            size += record.size
            records.append(record.json())
            json_size += len(records[-1])
        await reserve_large_answer(json_size)
        if piece.caught_up or len(records) >= limit or size >= RECORDS_SIZE_MAX:
            break
    body = b'{"Records":[%b]' % b",".join(records)
    counts = {STREAM_READS: 1, RETURNED_RECORDS: len(records), RETURNED_BYTES: json_size}
    table = Resource(database.tables.resolve(stream.address))
    charge(*(Charge(table, measure, count) for measure, count in counts.items()))
    if rest is not None:
        following = ShardIterator(stream.arn, iterator.shard, rest, streams.now_ms())
        body += b',"NextShardIterator":%b' % orjson.dumps(following.encode())
    return body + b"}"


GET_RECORDS: Final = Operation("GetRecords", SHAPE, _perform)
