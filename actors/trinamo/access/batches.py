"""Splits and joins the parts of BatchGetItem, BatchWriteItem and BatchExecuteStatement, as JSON. Pure."""

from collections.abc import Callable, Collection, Mapping
from typing import Any

from trinamo.base import Tree


def split_batch(parameters: Tree, is_held: Callable[[str, int], bool]) -> tuple[Tree, Tree]:
    """Return a batch without some parts, and the `RequestItems` of those. `is_held` takes a table and a position in it."""
    sent, left = {}, {}
    for table, asked in parameters["RequestItems"].items():
        parts = list(enumerate(_parts(asked))) if _has_parts(asked) else []
        held = [part for at, part in parts if is_held(table, at)]
        if not held:
            sent[table] = asked
            continue
        left[table] = _with_parts(asked, held)
        if rest := [part for at, part in parts if not is_held(table, at)]:
            sent[table] = _with_parts(asked, rest)
    return {**parameters, "RequestItems": sent}, left


def length_of(parameters: Tree) -> int:
    """Count the parts of a batch or a transaction, even if there are more than DynamoDB accepts."""
    tables = filter(_has_parts, (parameters.get("RequestItems") or {}).values())
    return sum(len(each) for each in (*map(_parts, tables), *parameters.values()) if isinstance(each, list))


def has_tables(parameters: Tree) -> bool:
    """Whether anything is left of a batch that was split."""
    return bool(parameters["RequestItems"])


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
        held[table] = [asked.index(part) for part in _parts(left)]
    return split_batch(parameters, lambda table, at: at in held.get(table, ()))[0]


def without_statements(parameters: Tree, positions: Collection[int]) -> Tree:
    """Return a BatchExecuteStatement without some of its statements."""
    kept = [each for at, each in enumerate(parameters["Statements"]) if at not in positions]
    return {**parameters, "Statements": kept}


def add_responses(answer: Tree, responses: Mapping[int, Tree]) -> None:
    """Add the responses of the statements that were left out to the answer of a BatchExecuteStatement, by position."""
    for position in sorted(responses):
        answer["Responses"].insert(position, responses[position])


def _has_parts(asked: Any) -> bool:
    return isinstance(asked.get("Keys") if isinstance(asked, dict) else asked, list)


def _parts(asked: Any) -> list[Any]:
    parts: list[Any] = asked["Keys"] if isinstance(asked, dict) else asked
    return parts


def _with_parts(asked: Any, parts: list[Any]) -> Any:
    return {**asked, "Keys": parts} if isinstance(asked, dict) else parts
