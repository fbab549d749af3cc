"""A shard of a stream, as a partition stores it and reports it (`trinamo.partition.state.shards`)."""

import attrs

from trinamo.model.streams.streams import NUMBER_MAX, Position, ShardId
from trinamo.wire import Message


@attrs.frozen
class ShardRecord(Message):
    """A shard of the stream `label`. It holds the changes of the entries after `after`, up to and including `up_to`.

    `up_to` and `closed_at` are None while the shard is open. Both times are hybrid timestamps, in microseconds.
    `parent` is the id of the shard that this one continues, if any.
    """

    WIRE = "partition.shard"
    label: str
    after: int
    opened_at: int
    parent: str | None = None
    up_to: int | None = None
    closed_at: int | None = None

    @property
    def began_ms(self) -> int:
        return self.opened_at // 1000

    def id_in(self, partition: int) -> ShardId:
        """Return the id of the shard in this partition."""
        return ShardId(self.began_ms, partition)

    @property
    def end(self) -> Position | None:
        """The last position in the shard, None while it is open."""
        return None if self.up_to is None else Position(self.up_to, NUMBER_MAX)
