"""DescribeStream: the settings of a stream and its shards in the order of their ids, a page at a time.

With a ShardFilter it returns the children of one shard.
"""

from typing import Any, Final

import orjson

from trinamo.gateway.caller import Caller
from trinamo.gateway.database import Database
from trinamo.gateway.operations.common.operation import Operation
from trinamo.gateway.operations.streams.lookup import SHARD_ID, find_stream, stream_arn
from trinamo.model.requests.errors import validation
from trinamo.model.requests.scalar_shapes import Integer, String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.streams.streams import NUMBER_MAX, SHARDS_MAX, Position, Shard
from trinamo.model.tables.table_description import key_schema

_FILTER: Final = Structure(
    "ShardFilter", Member("Type", String(one_of=("CHILD_SHARDS",))), Member("ShardId", SHARD_ID)
)
SHAPE: Final = Structure(
    "DescribeStreamInput",
    stream_arn(),
    Member("Limit", Integer(1, SHARDS_MAX)),
    Member("ExclusiveStartShardId", SHARD_ID),
    Member("ShardFilter", _FILTER),
)


async def _perform(database: Database, caller: Caller, request: Request) -> bytes:
    wanted = request.get("ShardFilter")
    if wanted is not None and len(wanted) < 2:
        raise validation("ShardFilter requires both Type and ShardId")
    stream = await find_stream(database, request["StreamArn"])
    limit = request.get("Limit", SHARDS_MAX)
    after = request.get("ExclusiveStartShardId", "")
    shards = [
        shard
        for shard in await database.streams.shards(stream)
        if str(shard.id) > after and (wanted is None or str(shard.parent) == wanted["ShardId"])
    ]
    page = shards[:limit]
    description: dict[str, Any] = {
        "StreamArn": stream.arn,
        "StreamLabel": stream.label,
        "StreamStatus": stream.status.value,
        "StreamViewType": stream.view,
        "CreationRequestDateTime": stream.created_at,
        "TableName": stream.address.name,
        "KeySchema": key_schema((stream.keys.partition,), stream.keys.attributes[1:]),
        "Shards": [_described(shard) for shard in page],
    }
    if len(shards) > limit:
        description["LastEvaluatedShardId"] = str(page[-1].id)
    return orjson.dumps({"StreamDescription": description})


def _described(shard: Shard) -> dict[str, Any]:
    numbers = {"StartingSequenceNumber": shard.before_start.sequence_number}
    if shard.end is not None:
        # The entry's last number is left for the start of a child.
        end = Position(shard.end.entry, NUMBER_MAX - 1)
        numbers["EndingSequenceNumber"] = end.sequence_number
    described: dict[str, Any] = {"ShardId": str(shard.id), "SequenceNumberRange": numbers}
    if shard.parent is not None:
        described["ParentShardId"] = str(shard.parent)
    return described


DESCRIBE_STREAM: Final = Operation("DescribeStream", SHAPE, _perform)
