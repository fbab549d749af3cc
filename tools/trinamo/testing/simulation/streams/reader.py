"""Reads the new records of a table's stream, with blocking requests."""

from collections.abc import Callable, Iterator
from typing import Any

from trinamo.model.requests.errors import ApiError
from trinamo.triggers import BadMapping
from trinamo.triggers.delivery import Record, sequence_number

Ask = Callable[[str, dict[str, Any]], dict[str, Any]]
"""Performs an operation. Raises `ApiError`."""


class StreamCursor:
    """A position in each shard of a stream. Raises `BadMapping` if the table or its stream is missing."""

    def __init__(self, ask: Ask, table: str) -> None:
        __tracebackhide__ = True
        try:
            described = ask("DescribeTable", {"TableName": table})["Table"]
        except ApiError as error:
            raise BadMapping(f"sim.trigger cannot read the table {table}: {error}") from None
        if not described.get("StreamSpecification", {}).get("StreamEnabled"):
            raise BadMapping(f"the table {table} has no stream: create it with a StreamSpecification")
        self.table: str = described["TableName"]
        self.arn: str = described["LatestStreamArn"]
        self._ask = ask
        self._positions: dict[str, str] = {}

    def read(self) -> dict[str, list[Record]]:
        """Return the records since the last call by shard, parents first."""
        return {shard: list(self._records(shard)) for shard in self._shards()}

    def _shards(self) -> Iterator[str]:
        request = {"StreamArn": self.arn}
        while True:
            found = self._ask("DescribeStream", request)["StreamDescription"]
            yield from (each["ShardId"] for each in found["Shards"])
            if "LastEvaluatedShardId" not in found:
                return
            request["ExclusiveStartShardId"] = found["LastEvaluatedShardId"]

    def _records(self, shard: str) -> Iterator[Record]:
        """Yield a shard's new records. If the last one that was read has expired, begin again at the oldest."""
        try:
            iterator = self._iterator(shard)
            while iterator is not None:
                page = self._ask("GetRecords", {"ShardIterator": iterator})
                if not page["Records"]:
                    return
                self._positions[shard] = sequence_number(page["Records"][-1])
                yield from page["Records"]
                iterator = page.get("NextShardIterator")
        except ApiError as error:
            if error.code != "TrimmedDataAccessException" or shard not in self._positions:
                raise
            del self._positions[shard]  # all remaining records are newer
            yield from self._records(shard)

    def _iterator(self, shard: str) -> str | None:
        request = {"StreamArn": self.arn, "ShardId": shard, "ShardIteratorType": "TRIM_HORIZON"}
        if shard in self._positions:
            request |= {
                "ShardIteratorType": "AFTER_SEQUENCE_NUMBER",
                "SequenceNumber": self._positions[shard],
            }
        return self._ask("GetShardIterator", request).get("ShardIterator")
