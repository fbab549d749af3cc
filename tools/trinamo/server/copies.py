"""What an alias replaces: the copy of a table in us-east-1, and the triggers of that copy. Pure."""

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from trinamo.access.aliases import Alias
from trinamo.server.triggers.triggers import TriggerSpec

if TYPE_CHECKING:
    from trinamo.server.init.tables import InitialTable


def needed_tables(tables: Sequence["InitialTable"], aliases: Mapping[str, Alias]) -> list["InitialTable"]:
    """Return the tables that must be created."""
    return [table for table in tables if not (table.is_copy and table.name in aliases)]


def needed_triggers(specs: Sequence[TriggerSpec], aliases: Mapping[str, Alias]) -> list[TriggerSpec]:
    """Leave out each trigger that would read a table through its alias, and so deliver each record a second time."""
    direct = {(spec.table, spec.region, spec.function_name) for spec in specs}

    def is_repeated(spec: TriggerSpec) -> bool:
        alias = aliases.get(spec.table) if spec.region is None and spec.account is None else None
        return alias is not None and (alias.table, alias.region, spec.function_name) in direct

    return [spec for spec in specs if not is_repeated(spec)]
