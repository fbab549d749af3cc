"""Which tables a request names, and which of them it may change. Pure.

Nothing in a request has been checked. What another engine might read differently raises an `ApiError`, and is then not sent.
"""

import re
from collections.abc import Callable
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from trinamo.model.requests.errors import ApiError, validation
from trinamo.model.requests.limits import TRANSACTION_ITEMS_MAX

Tree = dict[str, Any]
Visit = Callable[[str, bool], str]
"""Takes a name or an ARN, and whether the request may change that table. Returns what is to stand in its place."""

ARN: Final = re.compile(r"(arn:[a-z-]+:[a-z]+:[^:/\s\"]*:[^:/\s\"]*:table/)([a-zA-Z0-9_.-]+)")
"""The ARN of a table, with which those of its streams and backups begin, and the shard iterators of some engines."""


class Effect(Enum):
    """What an operation can change."""

    NONE = auto()
    TABLES = auto()
    """The tables that it names."""
    CREATION = auto()
    BEYOND = auto()
    """Also other Regions, buckets or Kinesis streams; or nobody knows."""


_READS: Final = """
    BatchGetItem DescribeBackup DescribeBulkOperation DescribeContinuousBackups DescribeContributorInsights
    DescribeEndpoints DescribeExport DescribeGlobalTable DescribeGlobalTableSettings DescribeImport
    DescribeKinesisStreamingDestination DescribeLimits DescribeStream DescribeTable DescribeTableReplicaAutoScaling
    DescribeTimeToLive GetItem GetRecords GetResourcePolicy GetShardIterator ListBackups ListBulkOperations
    ListContributorInsights ListExports ListGlobalTables ListImports ListStreams ListTables ListTagsOfResource
    Query Scan SearchVectors TransactGetItems
"""
_WRITES: Final = """
    BatchExecuteStatement BatchWriteItem CreateBackup DeleteBackup DeleteItem DeleteResourcePolicy DeleteTable
    ExecuteStatement ExecuteTransaction PutItem PutResourcePolicy TagResource TransactWriteItems UntagResource
    UpdateContinuousBackups UpdateContributorInsights UpdateItem UpdateTable UpdateTimeToLive
"""
_CREATIONS: Final = "CreateTable ImportTable RestoreTableFromBackup RestoreTableToPointInTime"
_EFFECTS: Final = {
    name: effect
    for effect, names in ((Effect.NONE, _READS), (Effect.TABLES, _WRITES), (Effect.CREATION, _CREATIONS))
    for name in names.split()
}
_REPLICATION: Final = frozenset(
    {
        "ReplicaUpdates",
        "GlobalTableWitnessUpdates",
        "GlobalTableSourceArn",
        "GlobalTableSettingsReplicationMode",
        "MultiRegionConsistency",
    }
)
_NAMES: Final = frozenset({"TableName", "TargetTableName", "GlobalTableName", "ResourceArn"})
_SOURCES: Final = frozenset({"SourceTableName"})
_ARNS: Final = frozenset(
    {
        *("TableArn", "SourceTableArn", "GlobalTableSourceArn", "BackupArn", "StreamArn", "ExportArn"),
        *("ImportArn", "BulkOperationArn", "ShardIterator"),
    }
)
_LISTS: Final = frozenset({"Statements", "TransactStatements", "TransactItems"})
_NESTED: Final = frozenset({"TableCreationParameters", "Put", "Update", "Delete", "Get", "ConditionCheck"})
_KNOWN: Final = _NAMES | _SOURCES | _ARNS | _LISTS | _NESTED | _REPLICATION | {"RequestItems", "Statement"}
_FOLDED: Final = frozenset(name.casefold() for name in _KNOWN)


class Tables(NamedTuple):
    """The names and ARNs in a request, and those among them whose tables it may change."""

    named: list[str]
    changed: list[str]
    request: Tree
    """The request as it must be sent for this to hold."""


def effect_of(operation: str, parameters: Tree) -> Effect:
    effect = _EFFECTS.get(operation, Effect.BEYOND)
    if effect is not Effect.NONE and any(parameters.get(name) is not None for name in _REPLICATION):
        return Effect.BEYOND
    return effect


def name_of(table: str) -> str:
    """Return the name in an ARN, or the name itself."""
    found = ARN.match(table)
    return table if found is None else found[2]


def created_table(operation: str, parameters: Tree) -> str | None:
    """Return the table that a request creates if it succeeds."""
    if _EFFECTS.get(operation) is not Effect.CREATION:
        return None
    named = parameters.get("TableCreationParameters") if operation == "ImportTable" else parameters
    member = "TargetTableName" if operation.startswith("Restore") else "TableName"
    name = named.get(member) if isinstance(named, dict) else None
    return name if isinstance(name, str) else None


def tables_in(operation: str, parameters: Tree) -> Tables:
    """Raises `ApiError`."""
    named, changed = [], []

    def collect(table: str, changes: bool) -> str:
        named.append(table)
        if changes:
            changed.append(table)
        return table

    request = with_tables(operation, parameters, collect)
    if len(set(changed)) > TRANSACTION_ITEMS_MAX:  # each would cost a DescribeTable
        raise _unclear("it changes more tables than any request may")
    return Tables(named, changed, request)


def with_tables(operation: str, parameters: Tree, visit: Visit) -> Tree:
    """Return a request with other names of tables. It shares the items with `parameters`. Raises `ApiError`."""
    return _structure(parameters, visit, _EFFECTS.get(operation) is not Effect.NONE)


def _structure(tree: Any, visit: Visit, changes: bool, depth: int = 0) -> Tree:
    if not isinstance(tree, dict) or depth > 2:
        raise _unclear("a part of it is not the object that belongs there")
    result = dict(tree)
    for member, value in tree.items():
        if member in _KNOWN:
            if value is not None:
                result[member] = _member(member, value, visit, changes, depth)
        elif member.casefold() in _FOLDED:  # some parsers of JSON ignore the case
            raise _unclear(f"it has a member {member}")
    return result


def _member(member: str, value: Any, visit: Visit, changes: bool, depth: int) -> Any:
    if member in _REPLICATION and member not in _ARNS:
        return value
    if member in _NESTED:
        return _structure(value, visit, changes and member != "ConditionCheck", depth + 1)
    if member in _LISTS and isinstance(value, list):
        return [_structure(each, visit, changes, depth + 1) for each in value]
    if member == "RequestItems" and isinstance(value, dict):
        return {visit(table, changes): part for table, part in value.items()}
    if not isinstance(value, str) or member in _LISTS or member == "RequestItems":
        raise _unclear(f"{member} has the wrong type")
    if member == "Statement":
        return _statement(value, visit)
    if member in _ARNS:
        return visit(value, False) if ARN.match(value) else value
    return visit(value, changes and member in _NAMES)


def _statement(text: str, visit: Visit) -> str:
    from trinamo.partiql import parse
    from trinamo.partiql.syntax import Exists, Select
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
    other = visit(name, not isinstance(body, Select))
    written = token.text if other == name else '"' + other.replace('"', '""') + '"'
    return before + written + text[token.end :]


def _unclear(reason: str) -> ApiError:
    return validation(f"Trinamo has not forwarded this request, since its tables are not certain: {reason}")
