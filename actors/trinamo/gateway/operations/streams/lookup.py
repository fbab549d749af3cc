"""The common part of the operations on streams: parameters of requests, and finding a stream by its ARN."""

from typing import Final

from trinamo.gateway.database import Database
from trinamo.model.requests.arns import aws_partition
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.scalar_shapes import String
from trinamo.model.requests.shapes import Member
from trinamo.model.streams.streams import Stream, read_stream_arn

SHARD_ID: Final = String(28, 65)  # API model: ShardId
STREAM_ARN: Final = String(37, 1024)  # API model: StreamArn


def stream_arn(name: str = "StreamArn", *, required: bool = True) -> Member:
    """Return the definition of a request parameter that holds a stream ARN."""
    return Member(name, STREAM_ARN, required=required)


async def find_stream(database: Database, arn: str) -> Stream:
    """Return the stream with this ARN. Raises `ApiError` if there is none."""
    check_stream_arn(arn)
    name = read_stream_arn(arn)
    stream = None if name is None else await database.streams.find(name)
    if stream is None:
        older = f"Requested resource not found: Stream: {arn} not found"
        newer = {"GetShardIterator": "Requested resource not found: Stream does not exist"}
        raise ApiError("ResourceNotFoundException", older, newer=newer)
    return stream


def check_stream_arn(arn: str) -> None:
    """Check that a string is the ARN of a stream. Raises `ApiError`."""
    name = read_stream_arn(arn)
    # Streams of earlier releases have the partition `aws` in every Region.
    if name is None or arn.split(":")[1] not in ("aws", aws_partition(name.address.region)):
        raise validation(f"Invalid StreamArn: {arn}")
