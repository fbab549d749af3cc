"""Turns the starting position LATEST into a sequence number.

A second LATEST iterator, after a restart or after the first one has expired, would skip the records in between. The API does
not reveal an iterator's position, so this works only for the streams of our own nodes.
"""

from trinamo.model.streams.streams import NUMBER_MAX, Position, read_iterator
from trinamo.server.triggers.checkpoints import Ask


async def last_skipped(ask: Ask, stream_arn: str, shard_id: str) -> str | None:
    """Return the sequence number after which a shard's future records begin. None if it is empty. Raises `ApiError`."""

    async def position(kind: str) -> Position:
        request = {"StreamArn": stream_arn, "ShardId": shard_id, "ShardIteratorType": kind}
        iterator = read_iterator((await ask("GetShardIterator", request))["ShardIterator"])
        assert iterator is not None
        return iterator.position

    entry, number = latest = await position("LATEST")
    if latest <= await position("TRIM_HORIZON"):
        return None
    before = Position(entry, number - 1) if number else Position(entry - 1, NUMBER_MAX)
    return before.sequence_number
