"""Feeds the meter from the engine's ConsumedCapacity. A client that has not asked for that does not see it."""

from typing import Final

import orjson

from trinamo.access.operations import Trait, operations_with
from trinamo.server.upstream.forwarder import tree_of
from trinamo.server.upstream.names import Tree

_WITH_CAPACITY: Final = operations_with(Trait.ITEMS)


def asking_capacity(operation: str, parameters: Tree, *, by_index: bool) -> Tree:
    """Return the request that also asks what it consumes, or `parameters` itself if that needs no change."""
    if operation not in _WITH_CAPACITY or parameters.get("ReturnConsumedCapacity") not in (None, "NONE"):
        return parameters
    return {**parameters, "ReturnConsumedCapacity": "INDEXES" if by_index else "TOTAL"}


def without_capacity(answer: bytes) -> bytes:
    """Raises `ApiError`."""
    tree = tree_of(answer)
    return answer if tree.pop("ConsumedCapacity", None) is None else orjson.dumps(tree)
