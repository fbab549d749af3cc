"""Finds the deployed table that a table of the tests stands for: by an environment variable, by name, or by key schema."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from trinamo.access.accesses import Access
from trinamo.access.schemas import TableSchema
from trinamo.bugs.chaos.deployment.model import DeployedFunction, DeployedTable, Deployment, Runners
from trinamo.permissions.unknown_names import has_unknown


class LocalTable(NamedTuple):
    """A table of the tests. `expiry` is its TTL attribute, and `variables` are the environment variables that hold its name.

    A mocked table has no `schema`.
    """

    name: str
    schema: TableSchema | None = None
    expiry: str | None = None
    variables: frozenset[str] = frozenset()


class Match(NamedTuple):
    """The deployed tables that a local table stands for. `by` names the evidence, for the text of a finding.

    With several `tables`, such as one for each stage, a finding must hold for all.
    """

    tables: list[DeployedTable]
    by: str
    is_certain: bool


def match_of(deployment: Deployment, local: LocalTable, part: Access, runners: Runners) -> Match | None:
    """Return the match with the best evidence. Among its tables, those in the templates of the runners take precedence."""
    templates = {each.template for each in runners.functions}
    for found in _matches(deployment, local, part, runners):
        if found.tables:
            near = [each for each in found.tables if each.template in templates]
            return found._replace(tables=near or found.tables)
    return None


def _matches(deployment: Deployment, local: LocalTable, part: Access, runners: Runners) -> Iterator[Match]:
    """Yield the possible matches, with the best evidence first. One without tables has not matched."""

    def named(names: Iterable[str]) -> list[DeployedTable]:
        return [each for name in names for each in deployment.tables if each.name == name]

    def values(functions: Iterable[DeployedFunction]) -> dict[str, DeployedFunction]:
        """Return the deployed values of the variables that hold the local table's name, each with its function."""
        return {
            value: each
            for each in functions
            for name, value in each.variables.items()
            if name in local.variables
        }

    of_runners = values(runners.functions)
    # The function has BOOKS: !Ref Books, and the test sets BOOKS to the name of its table.
    yield Match(named(of_runners), "environment variable", True)
    # Both have the name "books". A variable that names another table would overrule that.
    yield Match(named([local.name]), "name", not of_runners)
    # The function's variable names a table that no template declares.
    undeclared = [
        DeployedTable(name, local.name, each.role.place, each.template) for name, each in of_runners.items()
    ]
    yield Match(undeclared, "environment variable", False)
    # `--init template.yaml` has named the table after its logical ID.
    same_key = [each for each in deployment.tables if _key(each.schema) == _key(local.schema)]
    yield Match([each for each in same_key if each.label == local.name], "name", True)
    # Only other functions have the variable, and they agree on its value.
    if len(of_others := values(deployment.functions)) == 1:
        yield Match(named(of_others), "environment variable", False)
    yield from _guesses(deployment.tables, local, part)
    # Other services of the repository may have similar tables. The key must fit, since a name in tests is often only copied.
    templates = {each.template for each in runners.functions}
    near = [each for each in deployment.tables if each.template in templates]
    yield from _guesses(_fitting(near, local, part), local, part)


def _guesses(tables: Sequence[DeployedTable], local: LocalTable, part: Access) -> Iterator[Match]:
    """Yield the matches that hold only if a single one of the tables fits."""
    # The resource `NotesTable` is the table "notes", even if their keys differ: that may be the bug.
    namesakes = [each for each in tables if _plain(each.label) == _plain(local.name)]
    yield Match(_if_one_table(namesakes), "resource name", False)
    # No other table has this key. A mocked table has only the key or the index of its request.
    fitting = _fitting(tables, local, part)
    if local.schema is None:
        yield Match(_if_one_table(fitting), "index" if part.index else "key schema", False)
    else:
        yield Match(_if_one_table(_with_same_indexes(fitting, local.schema)), "key schema", False)


def _fitting(tables: Sequence[DeployedTable], local: LocalTable, part: Access) -> list[DeployedTable]:
    if local.schema is None:
        return [each for each in tables if each.schema and _fits(part, each.schema)]
    return [each for each in tables if _key(each.schema) == _key(local.schema)]


def _plain(label: str) -> str:
    """Return "notes" for `notes`, `NotesTable`, `storage.notes_table` and the module `notes.this`."""
    last = label.removesuffix(".0").removesuffix(".this").rpartition(".")[2]
    word = re.sub(r"[\W_]", "", last).lower()
    return word.removesuffix("table") or word


def _if_one_table(tables: list[DeployedTable]) -> list[DeployedTable]:
    """Several tables count as one if they have one name, or come from a module that is used for each stage."""
    is_one = len({each.name for each in tables}) == 1 or len({each.place() for each in tables}) == 1
    return tables if is_one else []


def _with_same_indexes(tables: list[DeployedTable], schema: TableSchema) -> list[DeployedTable]:
    """The names of the indexes only break a tie, since a missing index may be the bug."""
    if len({each.label for each in tables}) < 2 or not schema.indexes:
        return tables
    return [each for each in tables if each.schema and each.schema.indexes.keys() == schema.indexes.keys()]


def _fits(part: Access, schema: TableSchema) -> bool:
    """A mocked table has no schema, so only the index or the key in a request can identify it."""
    if part.index:
        return part.index in schema.indexes
    key = part.members.get("Key") or {}
    return {(name, code) for name, value in key.items() for code in value} == set(_key(schema))


def _key(schema: TableSchema | None) -> list[tuple[str, str | None]]:
    return [(name, schema.types.get(name)) for name in schema.key] if schema else []


def index_name(deployment: Deployment, table: DeployedTable, local: LocalTable, name: str) -> str | None:
    """Return the name that the deployed code uses for an index of the tests, or None if that is not known.

    The names can differ if the deployed one is unresolved, or comes from an environment variable.
    The index is then found by its key.
    """
    if table.schema is None or name in table.schema.indexes:
        return name
    local_index = local.schema.indexes.get(name) if local.schema else None
    for deployed in table.schema.indexes.values():
        may_be_it = local_index is None or local_index.key == deployed.key or has_unknown(list(deployed.key))
        if may_be_it and (has_unknown(deployed.name) or deployment.is_configurable(deployed.name)):
            return deployed.name if local_index else None
    return name
