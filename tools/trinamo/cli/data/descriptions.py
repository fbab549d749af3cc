"""Table descriptions for a terminal. Other endpoints may omit fields, or add fields that are unknown here."""

from collections.abc import Iterator
from datetime import datetime
from typing import Any, Final

from trinamo.base import Tree
from trinamo.base.byte_sizes import size_text
from trinamo.cli.common.output import print_table

_INDEX_KINDS: Final = {"GlobalSecondaryIndexes": "GSI", "LocalSecondaryIndexes": "LSI"}


def table_row(table: Tree) -> list[str]:
    """Return the name, key, status, item count and size of a table."""
    return [table["TableName"], _key(table, table), table.get("TableStatus", "-"), *_amounts(table, "Table")]


def print_description(table: Tree) -> None:
    """Print the settings of a table under DynamoDB's field names, and then its secondary indexes."""
    apart = ("TableName", "KeySchema", "AttributeDefinitions", *_INDEX_KINDS)
    rest = {name: value for name, value in table.items() if name not in apart}
    rows = [("TableName", table["TableName"]), ("KeySchema", _key(table, table)), *_fields(rest)]
    print_table(["field", "value"], rows)
    indexes = [
        (
            f"{index['IndexName']} ({kind})",
            _key(index, table),
            _projection(index.get("Projection", {})),
            _capacity(index.get("ProvisionedThroughput", {})),
            index.get("IndexStatus", "-"),
            *_amounts(index, "Index"),
        )
        for field, kind in _INDEX_KINDS.items()
        for index in table.get(field, ())
    ]
    if indexes:
        print_table(["index", "key", "projection", "capacity", "status", "items", "size"], indexes)


def _fields(tree: Tree, indent: str = "") -> Iterator[tuple[str, str]]:
    for name, value in tree.items():
        values = value if isinstance(value, list) else [value]
        if not any(isinstance(each, dict) for each in values):
            yield indent + name, ", ".join(_scalar(name, each) for each in values)
            continue
        for each in values:
            yield indent + name, ""
            yield from _fields(each, indent + "  ")


def _scalar(name: str, value: Any) -> str:
    if isinstance(value, bool):
        return "yes" if value else "no"
    if not isinstance(value, int | float):
        return str(value)
    if name.endswith("DateTime"):
        return datetime.fromtimestamp(value).astimezone().strftime("%Y-%m-%d %H:%M:%S %Z")
    return size_text(int(value)) if name.endswith("SizeBytes") else f"{value:,}"


def _key(owner: Tree, table: Tree) -> str:
    types = {each["AttributeName"]: each["AttributeType"] for each in table["AttributeDefinitions"]}
    elements = sorted(owner["KeySchema"], key=lambda each: each["KeyType"] != "HASH")
    return ", ".join(f"{each['AttributeName']}:{types.get(each['AttributeName'], '?')}" for each in elements)


def _amounts(owner: Tree, kind: str) -> list[str]:
    return [_scalar(name, owner.get(name, "-")) for name in ("ItemCount", f"{kind}SizeBytes")]


def _projection(projection: Tree) -> str:
    return " ".join([projection.get("ProjectionType", "-"), *projection.get("NonKeyAttributes", ())])


def _capacity(throughput: Tree) -> str:
    read, write = (throughput.get(f"{kind}CapacityUnits", 0) for kind in ("Read", "Write"))
    return f"{read:,} RCU, {write:,} WCU" if read or write else "-"
