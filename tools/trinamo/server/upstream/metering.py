"""Feeds the meter from the engine's ConsumedCapacity. A client that has not asked for that does not see it."""

from typing import Final

import orjson

from trinamo.access.operations import Trait, operations_with
from trinamo.base import Tree
from trinamo.model.requests.capacity import read_units
from trinamo.model.values.sizes import item_size
from trinamo.server.upstream.answers import tree_of

_WITH_CAPACITY: Final = operations_with(Trait.ITEMS)


def asking_capacity(operation: str, parameters: Tree, *, by_index: bool) -> Tree:
    """Return the request that also asks what it consumes, or `parameters` itself if that needs no change."""
    if operation not in _WITH_CAPACITY or parameters.get("ReturnConsumedCapacity") not in (None, "NONE"):
        return parameters
    return {**parameters, "ReturnConsumedCapacity": "INDEXES" if by_index else "TOTAL"}


def with_estimated_capacity(operation: str, parameters: Tree, answer: bytes) -> bytes:
    """Return the response as the meter gets it. Alternator reports no capacity for Query and Scan. Raises `ApiError`.

    The estimate assumes that all scanned items have the mean size of those that were returned.
    """
    if operation not in ("Query", "Scan"):
        return answer
    page = tree_of(answer)
    if "ConsumedCapacity" in page:
        return answer
    items = page.pop("Items", None) or ()
    size = sum(map(item_size, items)) * page.get("ScannedCount", len(items)) // (len(items) or 1)
    units = read_units(max(size, 1), consistent=parameters.get("ConsistentRead") is True)
    return orjson.dumps(page | {"ConsumedCapacity": {"CapacityUnits": units}})


def without_capacity(answer: bytes) -> bytes:
    """Raises `ApiError`."""
    tree = tree_of(answer)
    return answer if tree.pop("ConsumedCapacity", None) is None else orjson.dumps(tree)
