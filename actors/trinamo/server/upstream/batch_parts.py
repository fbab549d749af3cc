"""The unprocessed parts of BatchGetItem and BatchWriteItem, as JSON. Pure."""

from collections.abc import Collection, Mapping
from typing import Any

from trinamo.server.upstream.names import Tree, name_of


def split_batch(parameters: Tree, held: Mapping[str, Collection[int]]) -> tuple[Tree, Tree]:
    """Return a batch without the parts at some positions of each table, and the `RequestItems` of those parts."""
    sent, left = {}, {}
    for table, asked in parameters["RequestItems"].items():
        positions = held.get(name_of(table), ())
        if not positions:
            sent[table] = asked
            continue
        parts = list(enumerate(_parts(asked)))
        left[table] = _with_parts(asked, [part for at, part in parts if at in positions])
        if rest := [part for at, part in parts if at not in positions]:
            sent[table] = _with_parts(asked, rest)
    return {**parameters, "RequestItems": sent}, left


def add_unprocessed(operation: str, answer: Tree, left: Tree) -> None:
    """Add parts to those that an answer calls unprocessed."""
    member = "UnprocessedKeys" if operation == "BatchGetItem" else "UnprocessedItems"
    unprocessed = answer[member] = answer.get(member) or {}
    for table, asked in left.items():
        unprocessed[table] = _with_parts(asked, [*_parts(unprocessed.get(table, [])), *_parts(asked)])
        if operation == "BatchGetItem":
            answer.setdefault("Responses", {}).setdefault(table, [])


def unprocessed_request(parameters: Tree, answer: Tree) -> Tree | None:
    """Return the request for what an answer has left, None if that is nothing."""
    left = answer.get("UnprocessedItems") or answer.get("UnprocessedKeys")
    return {**parameters, "RequestItems": left} if left else None


def processed_request(parameters: Tree, answer: Tree) -> Tree | None:
    """Return the part of a request that was performed. None if the answer does not quote the other parts as they were sent."""
    rest = unprocessed_request(parameters, answer)
    if rest is None:
        return parameters
    held = {}
    for table, left in rest["RequestItems"].items():
        asked = _parts(parameters["RequestItems"].get(table, []))
        if not all(part in asked for part in _parts(left)):
            return None
        held[name_of(table)] = [asked.index(part) for part in _parts(left)]
    return split_batch(parameters, held)[0]


def _parts(asked: Any) -> list[Any]:
    parts: list[Any] = asked["Keys"] if isinstance(asked, dict) else asked
    return parts


def _with_parts(asked: Any, parts: list[Any]) -> Any:
    return {**asked, "Keys": parts} if isinstance(asked, dict) else parts
