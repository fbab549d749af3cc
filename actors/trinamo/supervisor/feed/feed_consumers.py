"""All kinds of consumers of the change feed (docs/design/change-feed.md).

The settings of partitions are computed from this list. They decide which changes are recorded, where a new consumer
begins to read, and which changes may be deleted. The list also decides which workers a node runs.

To add a kind, write a module with a class like `Indexer`, and add the class here. Its `consumers` returns the consumers
that a table has, and its workers deliver the changes to them.
"""

from collections.abc import Iterable
from typing import Final, Protocol

from trinamo.cluster.records import TableRecord
from trinamo.partition.state.settings import FeedConsumer
from trinamo.supervisor.feed.indexer import Indexer
from trinamo.supervisor.feed.kinesis_delivery import KinesisDelivery
from trinamo.supervisor.feed.peer_workers import PeerWorkers
from trinamo.supervisor.feed.streams import StreamConsumers


class ConsumerKind(Protocol):
    """A kind of consumers of the change feed."""

    @staticmethod
    def consumers(table: TableRecord) -> Iterable[FeedConsumer]:
        """Return the consumers of this kind that a table has, by its target spec."""


CONSUMER_KINDS: Final[tuple[type[ConsumerKind], ...]] = (
    Indexer,
    StreamConsumers,
    KinesisDelivery,
    PeerWorkers,
)
