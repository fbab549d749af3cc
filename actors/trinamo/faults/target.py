"""The properties of a request by which faults select it: its operation, tables, indexes and items.

They are read from the JSON of the request before it is validated, so any value may have any type.
"""

from collections.abc import Iterator, Mapping
from typing import Any, Final

import attrs

from trinamo.model.streams.streams import read_stream_arn
from trinamo.model.tables.specs import table_address

READS: Final = frozenset({"GetItem", "BatchGetItem", "Query", "Scan", "TransactGetItems"})
STREAM_READS: Final = frozenset({"DescribeStream", "GetShardIterator", "GetRecords"})
WRITES: Final = frozenset({"PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem", "TransactWriteItems"})
TRANSACTIONS: Final = frozenset({"TransactGetItems", "TransactWriteItems", "ExecuteTransaction"})


@attrs.frozen
class Part:
    """One item or table of a request. `table` is "" for a statement of a transaction, whose text is not read here.

    `position` is its place among the items of the same table in a batch, or among all items of a transaction.
    """

    table: str
    index: str | None = None
    attributes: Mapping[str, Any] | None = None
    position: int = 0


@attrs.frozen
class Target:
    """The properties of a request by which faults select it."""

    operation: str
    parts: tuple[Part, ...]

    @property
    def writes(self) -> bool:
        return self.operation in WRITES

    @property
    def batch(self) -> bool:
        return self.operation in ("BatchGetItem", "BatchWriteItem")

    @property
    def transaction(self) -> bool:
        return self.operation in TRANSACTIONS


def target_of(operation: str, parameters: Mapping[str, Any]) -> Target:
    """Return the target of a request."""
    return Target(operation, tuple(_parts(parameters)))


def _parts(parameters: Mapping[str, Any]) -> Iterator[Part]:
    yield from _part(parameters)
    batch = parameters.get("RequestItems")
    if isinstance(batch, dict):
        for table, asked in batch.items():
            yield from _batch(table, asked)
    transaction = parameters.get("TransactItems")
    if isinstance(transaction, list):
        for position, each in enumerate(transaction):
            for inner in _objects([*each.values()] if isinstance(each, dict) else []):
                yield from _part(inner, position)
    statements = parameters.get("TransactStatements")
    if isinstance(statements, list):
        yield from (Part("", position=position) for position in range(len(statements)))


def _batch(table: str, asked: Any) -> Iterator[Part]:
    if isinstance(asked, dict):
        keys = asked.get("Keys")
        for position, key in enumerate(_objects(keys if isinstance(keys, list) else [])):
            yield Part(_name(table), None, key, position)
    elif isinstance(asked, list):
        for position, write in enumerate(_objects(asked)):
            for inner in _objects([*write.values()]):
                yield Part(_name(table), None, inner.get("Item", inner.get("Key")), position)


def _part(named: Mapping[str, Any], position: int = 0) -> Iterator[Part]:
    table, index = named.get("TableName", _table_of_stream(named)), named.get("IndexName")
    if not isinstance(table, str):
        return
    attributes = named.get("Key", named.get("Item"))
    yield Part(
        _name(table),
        index if isinstance(index, str) else None,
        attributes if isinstance(attributes, dict) else None,
        position,
    )


def _table_of_stream(named: Mapping[str, Any]) -> str | None:
    """Return the table of the stream that a request names by its ARN or by a shard iterator."""
    arn = named.get("StreamArn", named.get("ShardIterator"))
    name = read_stream_arn(arn.partition("|")[0]) if isinstance(arn, str) else None
    return None if name is None else name.address.name


def _objects(values: list[Any]) -> Iterator[dict[str, Any]]:
    return (value for value in values if isinstance(value, dict))


def _name(table: str) -> str:
    return table_address(table, "", "").name
