"""What the comparison with an existing table needs besides the declared values."""

from collections.abc import Iterator

import attrs

from trinamo.model.requests.operations import AUTO_SCALING_PREFIX
from trinamo.server.init.tables import InitialTable
from trinamo.server.init.unknown import Setting, Unknown
from trinamo.templates.reading import Declaration
from trinamo.templates.scaling import is_for


def for_comparison(tables: list[InitialTable], found: Declaration) -> list[InitialTable]:
    """Return the tables with their unknown settings and their CloudFormation resources."""
    resources = {id(source): resource for source, resource in found.stack_resources}
    unknown: dict[str | None, set[Unknown]] = {None: set()}
    for name, each in found.unknown:
        unknown.setdefault(name, set()).add(each)
    return [
        attrs.evolve(
            table,
            unknown=frozenset((*unknown[None], *unknown.get(table.name, ()), *_left_out(table, found))),
            stack_resource=resources.get(id(table.source)),
        )
        for table in tables
    ]


def _left_out(table: InitialTable, found: Declaration) -> Iterator[Unknown]:
    """Yield the settings that were left out after the files had been read."""
    has_rejected_scaling = any(
        (AUTO_SCALING_PREFIX + each.operation, each.request) not in table.updates
        for each in found.scaling
        if is_for(each, table.name, table.region)
    )
    if has_rejected_scaling or found.skipped:  # any stack or module can scale another one's table
        yield Unknown(Setting.SCALING, only_adds=True)
