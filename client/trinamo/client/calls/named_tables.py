"""Finds the tables that a request names, for errors and hooks. Pure. It accepts any parameters, also invalid ones."""

import re
from collections.abc import Mapping
from typing import Any, Final

_ARN_MEMBERS: Final = ("TableArn", "SourceTableArn", "ResourceArn", "StreamArn", "BackupArn", "ShardIterator")
_NAME_MEMBERS: Final = ("TableName", "GlobalTableName", "SourceTableName", "TargetTableName")
_ARN: Final = re.compile(r"arn:[^/]*:table/([\w.-]+)")
_LITERALS: Final = re.compile(r"'[^']*'|--[^\r\n]*|/\*.*?\*/", re.DOTALL)
_TARGET: Final = re.compile(r'(?<!["\w])(?:FROM|INTO|UPDATE)\b\s*(?:"([^"]+)"|(\w+))', re.IGNORECASE)


def tables_of(parameters: Mapping[str, Any]) -> list[str]:
    """Return the names of a request's tables. A transaction has one name for each action."""
    if isinstance(items := parameters.get("RequestItems"), Mapping):
        return [_name(str(table)) for table in items]
    if isinstance(actions := parameters.get("TransactItems"), list | tuple):
        return _tables_of_all(
            [part for each in actions if isinstance(each, Mapping) for part in each.values()]
        )
    statements = parameters.get("Statements") or parameters.get("TransactStatements")
    if isinstance(statements, list | tuple):
        return _tables_of_all(list(statements))
    if isinstance(statement := parameters.get("Statement"), str):
        target = _TARGET.search(_LITERALS.sub(" ", statement))
        return [] if target is None else [_name(target[1] or target[2])]
    names = [_name(name) for member in _NAME_MEMBERS if isinstance(name := parameters.get(member), str)]
    arns = [_ARN.match(arn) for member in _ARN_MEMBERS if isinstance(arn := parameters.get(member), str)]
    return names + [arn[1] for arn in arns if arn is not None]


def _tables_of_all(parts: list[Any]) -> list[str]:
    return [table for part in parts if isinstance(part, Mapping) for table in tables_of(part)]


def _name(table: str) -> str:
    arn = _ARN.match(table)
    return table if arn is None else arn[1]
