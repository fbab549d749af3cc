"""Which parts of a request a fault selects: by sandbox, table, index and key."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from trinamo.access.accesses import Access
from trinamo.access.namespaces import Namespace
from trinamo.access.operations import Trait, row_of
from trinamo.access.statements import attributes_of
from trinamo.faults.fields import InvalidFault
from trinamo.model.tables.specs import TableAddress, table_address
from trinamo.model.values.numbers import NumberError, canonical

Fields = Mapping[str, Any]

OF_PARTS: Final = frozenset({"table", "index", "key"})


def split_table_arn(fields: Fields, namespace: Namespace) -> dict[str, Any]:
    """Return the fields of a new fault with the `table`, `account` and `region` in place of the ARN of a table.

    An account or a Region does not select anything if it shares its tables with the others, so it is left out then.
    """
    account, region, name = table_address(fields.get("table", ""), "", "")
    if not account:
        return dict(fields)
    found = {**fields, "table": name}
    if namespace.account is None or namespace.is_sandbox(account):
        found["account"] = account
    if namespace.region is None:
        found["region"] = region
    return found


def within(account: str, fields: Fields) -> dict[str, Any]:
    """Return the fields of a new fault that affects only an account or sandbox. Raises `InvalidFault`."""
    for name, what in ("account", "table"), ("sandbox", "sandbox"):
        if fields.get(name, account) != account:
            raise InvalidFault(f"the {what} belongs to another account")
    return {"account": account, **fields}


def selects_request(fields: Fields, operation: str, parts: Sequence[Access], caller: str) -> bool:
    """A fault without an operation selects only requests for items, so that a test can create tables while it is active.

    The `account` of a fault is that of the tables. If a request has none, it is compared with the `caller`.
    """
    if fields.get("sandbox", caller) != caller:
        return False
    accounts = [part.table.account for part in parts if part.table is not None] or [caller]
    if "account" in fields and fields["account"] not in accounts:
        return False
    if "operation" in fields:
        is_selected = fields["operation"] == operation
    else:
        is_selected = Trait.ITEMS in row_of(operation).traits
    return is_selected and (OF_PARTS.isdisjoint(fields) or bool(selected_parts(fields, parts)))


def selected_parts(fields: Fields, parts: Sequence[Access]) -> list[Access]:
    """Return the parts that a fault selects. A part whose table cannot be told keeps its validation error."""
    return [
        part
        for part in parts
        if part.table is not None
        and selects_index(fields, part.table, part.index)
        and ("key" not in fields or _has_key(attributes_of(part), fields["key"]))
    ]


def selects_index(fields: Fields, table: TableAddress, index: str | None) -> bool:
    """Whether a fault selects an index of a table, or with None the table itself."""
    given = {"account": table.account, "region": table.region, "table": table.name, "index": index}
    return all(fields.get(name, value) == value for name, value in given.items())


def selects_item(fields: Fields, table: TableAddress, key: Fields) -> bool:
    """Whether a fault selects the item of a table with this key."""
    # A fault's `key` may also name other attributes, which a statement's WHERE clause has matched.
    wanted = {name: value for name, value in fields.get("key", {}).items() if name in key}
    return selects_index(fields, table, None) and _has_key(key, wanted)


def _has_key(attributes: Fields, key: Fields) -> bool:
    return all(_comparable(attributes.get(name)) == _comparable(value) for name, value in key.items())


def _comparable(value: Any) -> Any:
    """A number has several spellings, and the parser of PartiQL does not keep the user's."""
    if isinstance(value, dict) and isinstance(value.get("N"), str):
        try:
            return {"N": canonical(value["N"])}
        except NumberError:
            pass
    return value
