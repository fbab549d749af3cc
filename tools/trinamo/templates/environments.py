"""The environment variables by which a template tells its functions the names of tables, for `trinamo run`.

They are evaluated only on demand, after the tables. Most variables of a function are about something else and may be known only on
AWS, so one that cannot be evaluated is skipped without a note.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import Final

from trinamo.server.init.tables import InitialTable
from trinamo.templates.reading import Environment, table_arn

_NAME: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_]*")
_NOT_EVALUATED: Final = (ValueError, LookupError, TypeError, AttributeError, RecursionError, OSError)


def table_variables(
    environments: Iterable[Environment], tables: Sequence[InitialTable]
) -> dict[str, list[str]]:
    """Return the variables that hold a table's name or ARN, or an index's name, each with all the values that functions give it."""
    wanted = {name for table in tables for name in _names(table)}
    found: dict[str, dict[str, None]] = {}
    for environment in environments:
        with suppress(*_NOT_EVALUATED):
            for name, evaluate in environment():
                with suppress(*_NOT_EVALUATED):
                    if _NAME.fullmatch(name) and (value := evaluate()) in wanted:
                        found.setdefault(name, {})[value] = None
    return {name: list(values) for name, values in found.items()}


def _names(table: InitialTable) -> Iterator[str]:
    yield from (table.name, table_arn(table.region, table.name))
    for kind in "GlobalSecondaryIndexes", "LocalSecondaryIndexes":
        with suppress(*_NOT_EVALUATED):  # CreateTable has the message
            yield from [str(index["IndexName"]) for index in table.creation.get(kind) or ()]
