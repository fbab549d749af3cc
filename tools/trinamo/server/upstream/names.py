"""Renames the tables of a request, and makes sure that another engine finds the same tables in it as we do. Pure.

Nothing in a request has been checked. What another engine might read differently raises an `ApiError`, and is then not sent.
"""

import re
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from trinamo.access.accesses import Access, Action, ApiCall, accesses
from trinamo.access.operations import OperationEffect, row_of
from trinamo.base import Tree
from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX

Visit = Callable[[str], str]
"""Takes a name or an ARN, and returns what is to stand in its place."""

ARN: Final = re.compile(r"(arn:[a-z-]+:[a-z]+:[^:/\s\"]*:[^:/\s\"]*:table/)([a-zA-Z0-9_.-]+)")
"""The ARN of a table, with which those of its streams and backups begin, and the shard iterators of some engines."""

_REPLICATION: Final = frozenset(
    {
        "ReplicaUpdates",
        "GlobalTableWitnessUpdates",
        "GlobalTableSourceArn",
        "GlobalTableSettingsReplicationMode",
        "MultiRegionConsistency",
    }
)
_NAMES: Final = frozenset(
    {"TableName", "SourceTableName", "TargetTableName", "GlobalTableName", "ResourceArn"}
)
_ARNS: Final = frozenset(
    {
        *("TableArn", "SourceTableArn", "GlobalTableSourceArn", "BackupArn", "StreamArn", "ExportArn"),
        *("ImportArn", "BulkOperationArn", "ShardIterator"),
    }
)
_LISTS: Final = frozenset({"Statements", "TransactStatements", "TransactItems"})
_NESTED: Final = frozenset({"TableCreationParameters", "Put", "Update", "Delete", "Get", "ConditionCheck"})
_KNOWN: Final = _NAMES | _ARNS | _LISTS | _NESTED | _REPLICATION | {"RequestItems", "Statement"}
_FOLDED: Final = frozenset(name.casefold() for name in _KNOWN)
_READING: Final = frozenset({Action.GET, Action.SELECT, Action.CHECK, Action.DESCRIBE})


class Tables(NamedTuple):
    """The names and ARNs in a request, and those among them whose tables it may change."""

    named: list[str]
    changed: list[str]
    request: Tree
    """The request as it must be sent for this to hold."""


def effect_of(operation: str, parameters: Tree) -> OperationEffect:
    effect = row_of(operation).effect
    if effect is not OperationEffect.NONE and any(parameters.get(name) is not None for name in _REPLICATION):
        return OperationEffect.BEYOND
    return effect


def name_of(table: str) -> str:
    """Return the name in an ARN, or the name itself."""
    found = ARN.match(table)
    return table if found is None else found[2]


def accesses_of(operation: str, parameters: Tree) -> Sequence[Access]:
    """Return the parts of a request. At another engine, tables have only names."""
    return accesses(ApiCall(operation, parameters, "", ""))


def created_table(operation: str, parameters: Tree) -> str | None:
    """Return the table that a request creates if it succeeds."""
    if row_of(operation).effect is not OperationEffect.CREATION:
        return None
    return accesses_of(operation, parameters)[0].name or None


def tables_in(operation: str, parameters: Tree) -> Tables:
    """A table counts as changed unless the request certainly only reads it. Raises `ApiError`."""
    named: list[str] = []

    def collect(table: str) -> str:
        named.append(table)
        return table

    request, row = with_tables(parameters, collect), row_of(operation)
    if row.effect is OperationEffect.NONE or row.member in _ARNS:  # a backup or a job is not its table
        return Tables(named, [], request)
    parts = accesses_of(operation, request)
    read = {part.name for part in parts} - {part.name for part in parts if part.action not in _READING}
    changed = [table for table in named if table not in read]
    if len(set(changed)) > TRANSACTION_ITEMS_MAX:  # each would cost a DescribeTable
        raise _unclear("it changes more tables than any request may")
    return Tables(named, changed, request)


def with_tables(tree: Any, visit: Visit, depth: int = 0) -> Tree:
    """Return a request with other names of tables. It shares the items with `tree`. Raises `ApiError`."""
    if not isinstance(tree, dict) or depth > 2:
        raise _unclear("a part of it does not have the expected structure")
    result = dict(tree)
    for member, value in tree.items():
        if member in _KNOWN:
            if value is not None:
                result[member] = _member(member, value, visit, depth)
        elif member.casefold() in _FOLDED:  # some parsers of JSON ignore the case
            raise _unclear(f"it has a field {member}")
    return result


def _member(member: str, value: Any, visit: Visit, depth: int) -> Any:
    if member in _REPLICATION and member not in _ARNS:
        return value
    if member in _NESTED:
        return with_tables(value, visit, depth + 1)
    if member in _LISTS and isinstance(value, list):
        return [with_tables(each, visit, depth + 1) for each in value]
    if member == "RequestItems" and isinstance(value, dict):
        return {visit(table): part for table, part in value.items()}
    if not isinstance(value, str) or member in _LISTS or member == "RequestItems":
        raise _unclear(f"{member} has the wrong type")
    if member == "Statement":
        return _statement(value, visit)
    return value if member in _ARNS and not ARN.match(value) else visit(value)


def _statement(text: str, visit: Visit) -> str:
    from trinamo.partiql import parse
    from trinamo.partiql.syntax import Exists
    from trinamo.partiql.tokens import QUOTED, tokenize, unquoted

    body = parse(text).body
    if isinstance(body, Exists):
        body = body.select
    tokens = tokenize(text)
    at = next(
        at
        for at, token in enumerate(tokens, 1)
        if token.text.upper() in ("FROM", "INTO", "UPDATE") and (at == 1 or tokens[at - 2].text != ".")
    )
    token = tokens[at]
    name = unquoted(token) if token.kind == QUOTED else token.text
    if name != body.source.table:
        raise _unclear("the statement has a keyword before the name of its table")
    before, words = text[: token.start], "".join(f"{each.text} " for each in tokens[:at])
    if "".join(before.split()) != "".join(words.split()):
        before = words  # engines differ in where a comment ends, so one could hide another statement
    other = visit(name)
    written = token.text if other == name else '"' + other.replace('"', '""') + '"'
    return before + written + text[token.end :]


def _unclear(reason: str) -> ApiError:
    return validation(
        f"Trinamo did not forward this request, because it cannot determine the tables: {reason}"
    )
