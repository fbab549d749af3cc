"""The request that creates a table, from the arguments of `Table.create`."""

from collections.abc import Mapping, Sequence
from typing import Any, Final, Literal

import attrs

KeyType = Literal["S", "N", "B"]
Projection = Literal["all", "keys"] | Sequence[str]
StreamView = Literal["new_and_old", "new", "old", "keys"]

_STREAM_VIEWS: Final = {
    "new_and_old": "NEW_AND_OLD_IMAGES",
    "new": "NEW_IMAGE",
    "old": "OLD_IMAGE",
    "keys": "KEYS_ONLY",
}


@attrs.frozen
class Index:
    """A secondary index, for `Table.create`. `key` maps one or two attributes to their types.

    The index is a GSI, or an LSI if `local` is true. An LSI has the same partition key as its table.
    """

    name: str
    key: Mapping[str, KeyType]
    projection: Projection = "all"
    local: bool = False


def creation_request(
    name: str,
    key: Mapping[str, KeyType],
    indexes: Sequence[Index],
    stream: StreamView | None,
    parameters: Mapping[str, Any],
) -> dict[str, Any]:
    """Return the parameters of CreateTable. `parameters` override the others. Raises `ValueError`."""
    types = dict(key)
    request: dict[str, Any] = {"TableName": name, "KeySchema": _key_schema(key)}
    for index in indexes:
        types.update(index.key)
        kind = "LocalSecondaryIndexes" if index.local else "GlobalSecondaryIndexes"
        request.setdefault(kind, []).append(
            {
                "IndexName": index.name,
                "KeySchema": _key_schema(index.key),
                "Projection": _projection(index.projection),
            }
        )
    request["AttributeDefinitions"] = [
        {"AttributeName": attribute, "AttributeType": type_} for attribute, type_ in types.items()
    ]
    if stream is not None:
        if stream not in _STREAM_VIEWS:
            raise ValueError(f"stream must be one of {', '.join(_STREAM_VIEWS)}, not {stream!r}")
        request["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": _STREAM_VIEWS[stream]}
    if "ProvisionedThroughput" not in parameters:
        request["BillingMode"] = "PAY_PER_REQUEST"
    return {**request, **parameters}


def _key_schema(key: Mapping[str, KeyType]) -> list[dict[str, str]]:
    kinds = ("HASH", "RANGE")
    if not 1 <= len(key) <= len(kinds):
        raise ValueError(f"a key must have one or two attributes, not {len(key)}")
    return [{"AttributeName": name, "KeyType": kind} for name, kind in zip(key, kinds, strict=False)]


def _projection(projection: Projection) -> dict[str, Any]:
    if projection == "all":
        return {"ProjectionType": "ALL"}
    if projection == "keys":
        return {"ProjectionType": "KEYS_ONLY"}
    if isinstance(projection, str):
        raise ValueError(f"a projection must be 'all', 'keys', or a list of attributes, not {projection!r}")
    return {"ProjectionType": "INCLUDE", "NonKeyAttributes": list(projection)}
