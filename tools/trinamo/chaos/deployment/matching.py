"""Finds the deployed table that a table of the tests stands for: by an environment variable, by name, or by key schema."""

from collections.abc import Iterable, Iterator
from typing import NamedTuple

from trinamo.access.accesses import Access
from trinamo.access.schemas import TableSchema
from trinamo.chaos.deployment.model import DeployedFunction, DeployedTable, Deployment, Runners
from trinamo.chaos.deployment.names import has_unknown


class LocalTable(NamedTuple):
    """A table of the tests. `variables` are the environment variables that hold its name."""

    name: str
    schema: TableSchema | None = None
    expiry: str | None = None
    variables: frozenset[str] = frozenset()


class Match(NamedTuple):
    """With several `tables`, such as one for each stage, a finding must hold for all."""

    tables: list[DeployedTable]
    by: str
    is_certain: bool


def match_of(deployment: Deployment, local: LocalTable, part: Access, runners: Runners) -> Match | None:
    templates = {each.template for each in runners.functions}
    for found in _matches(deployment, local, part, runners):
        if found.tables:
            near = [each for each in found.tables if each.template in templates]
            return found._replace(tables=near or found.tables)
    return None


def _matches(deployment: Deployment, local: LocalTable, part: Access, runners: Runners) -> Iterator[Match]:
    """Yield the best evidence first."""

    def named(names: Iterable[str]) -> list[DeployedTable]:
        return [each for name in names for each in deployment.tables if each.name == name]

    def values(functions: Iterable[DeployedFunction]) -> dict[str, DeployedFunction]:
        return {
            value: each
            for each in functions
            for name, value in each.variables.items()
            if name in local.variables
        }

    own = values(runners.functions)
    yield Match(named(own), "environment variable", True)
    yield Match(named([local.name]), "name", not own)
    undeclared = [
        DeployedTable(name, local.name, each.role.place, each.template) for name, each in own.items()
    ]
    yield Match(undeclared, "environment variable", False)
    alike = [each for each in deployment.tables if _key(each.schema) == _key(local.schema)]
    yield Match([each for each in alike if each.label == local.name], "name", True)
    if len(of_others := values(deployment.functions)) == 1:
        yield Match(named(of_others), "environment variable", False)
    if local.schema is None:
        alike = [each for each in deployment.tables if each.schema and _fits(part, each.schema)]
    if len({each.label for each in alike}) > 1 and local.schema and (indexes := local.schema.indexes):
        alike = [each for each in alike if each.schema and each.schema.indexes.keys() == indexes.keys()]
    is_one_table = len({each.name for each in alike}) == 1
    if is_one_table or len({each.place() for each in alike}) == 1:  # a module may be used for each stage
        yield Match(alike, "index" if part.index and not local.schema else "key schema", False)


def _fits(part: Access, schema: TableSchema) -> bool:
    """A mocked table has no schema, so only the index or the key in a request can identify it."""
    if part.index:
        return part.index in schema.indexes
    key = part.members.get("Key") or {}
    return {(name, code) for name, value in key.items() for code in value} == set(_key(schema))


def _key(schema: TableSchema | None) -> list[tuple[str, str | None]]:
    return [(name, schema.types.get(name)) for name in schema.key] if schema else []


def index_name(deployment: Deployment, table: DeployedTable, local: LocalTable, name: str) -> str | None:
    """Return the name that the deployed code uses for an index of the tests, or None if that is not known."""
    if table.schema is None or name in table.schema.indexes:
        return name
    own = local.schema.indexes.get(name) if local.schema else None
    for each in table.schema.indexes.values():
        may_be_it = own is None or own.key == each.key or has_unknown(list(each.key))
        if may_be_it and (has_unknown(each.name) or deployment.is_configurable(each.name)):
            return each.name if own else None
    return name
