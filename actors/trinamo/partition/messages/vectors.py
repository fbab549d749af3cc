"""The search of a partition of a vector index, and its answer."""

from trinamo.base import immutable
from trinamo.partition.messages.requests import ExpressionText, PartitionRequest
from trinamo.wire import Message


@immutable
class Nearest(Message):
    """Entries of a vector index as (rank, key), the nearest first. `rest` is the key at which to continue, None at the end."""

    WIRE = "partition.nearest"
    found: tuple[tuple[float, bytes], ...]
    rest: bytes | None


@immutable
class VectorQuery(Message):
    """A packed vector (`trinamo.model.values.vectors`), and how the vectors in `attribute` are compared with it.

    `searched` are the attributes of the SearchSchema, which the condition may use.
    """

    WIRE = "partition.vector_query"
    attribute: str
    function: str
    searched: tuple[str, ...]
    vector: bytes
    condition: ExpressionText | None = None


@immutable
class SearchEntries(PartitionRequest[Nearest]):
    """Find the nearest entries in the first part of the key range [start, end). The end b"" means no end.

    Only entries with a rank below `rank_max` are returned (`trinamo.partition.reads.vector_ranks`).
    """

    WIRE = "partition.search_entries"
    start: bytes
    end: bytes
    count_max: int
    rank_max: float
    query: VectorQuery

    def fits_range(self, start: bytes, end: bytes) -> bool:
        return self.start >= start and (not end or (bool(self.end) and self.end <= end))
