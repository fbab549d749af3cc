"""Replaces the ARNs by which a request names its tables, and puts them back where the response repeats them.

The request has not been validated, so any member may have any type. Items, keys and values are never changed.
"""

from collections.abc import Callable, Iterator, Mapping
from itertools import pairwise
from typing import Any, Final

from trinamo.access.accesses import PARTS_MAX
from trinamo.model.requests.errors import ApiError

Rename = Callable[[str], str]
"""Returns the ARN that replaces another one, or its argument."""

_MEMBERS: Final = ("TableName", "TableArn", "ResourceArn", "StreamArn", "SourceTableArn", "SourceTableName")
_BY_TABLE: Final = ("Responses", "UnprocessedItems", "UnprocessedKeys", "ItemCollectionMetrics")
_BEFORE_TABLE: Final = ("FROM", "INTO", "UPDATE")


def rename_tables(parameters: dict[str, Any], rename: Rename) -> dict[str, str]:
    """Change a request in place. Returns the original of each new ARN."""
    originals: dict[str, str] = {}

    def renamed(name: str) -> str:
        new = rename(name) if name.startswith("arn:") else name
        if new != name:
            originals[new] = name
        return new

    for part in _parts(parameters):
        for member in _MEMBERS:
            if isinstance(name := part.get(member), str):
                part[member] = renamed(name)
        if isinstance(text := part.get("Statement"), str) and '"arn:' in text:
            part["Statement"] = _rename_in_statement(text, renamed)
    if isinstance(tables := parameters.get("RequestItems"), dict):
        changed = {renamed(name): each for name, each in tables.items()}
        if len(changed) < len(tables):  # it names one table in two ways, and neither part may be dropped
            return {}
        parameters["RequestItems"] = changed
    return originals


def restore_names(response: dict[str, Any], originals: Mapping[str, str]) -> None:
    """Change a response in place. Clients look up the results of a batch by the name that they have sent."""
    for member in _BY_TABLE:
        if isinstance(tables := response.get(member), dict):
            response[member] = {originals.get(name, name): each for name, each in tables.items()}
    for member in ("ConsumedCapacity", "Responses"):
        found = response.get(member)
        for each in found if isinstance(found, list) else [found]:
            if isinstance(each, dict) and isinstance(name := each.get("TableName"), str):
                each["TableName"] = originals.get(name, name)


def _parts(parameters: dict[str, Any]) -> Iterator[dict[str, Any]]:
    yield parameters
    for member in ("Statements", "TransactStatements"):
        yield from _objects(parameters.get(member))
    for element in _objects(parameters.get("TransactItems")):
        yield from _objects(list(element.values()))


def _objects(values: Any) -> list[dict[str, Any]]:
    """The operation rejects a longer list."""
    return [each for each in values[:PARTS_MAX] if isinstance(each, dict)] if isinstance(values, list) else []


def _rename_in_statement(text: str, rename: Rename) -> str:
    from trinamo.partiql import STATEMENT_LENGTH_MAX
    from trinamo.partiql.tokens import QUOTED, tokenize

    try:
        tokens = tokenize(text) if len(text) <= STATEMENT_LENGTH_MAX else []
    except ApiError:  # the operation reports it
        return text
    for before, token in pairwise(tokens):
        if token.kind == QUOTED and before.text.upper() in _BEFORE_TABLE:
            return f'{text[: token.start]}"{rename(token.text[1:-1])}"{text[token.end :]}'
    return text
