"""Secondary indexes that a request defines: their checks in the service's order, and the `IndexSpec` of each."""

from collections.abc import Iterable, Sequence

import attrs

from trinamo.model.requests.errors import invalid_parameters
from trinamo.model.requests.limits import GLOBAL_INDEXES_MAX, LOCAL_INDEXES_MAX, PROJECTED_NAMES_TABLE_MAX
from trinamo.model.requests.shapes import Request
from trinamo.model.settings.throughput import (
    check_index_throughput,
    initial_warm,
    on_demand_limits,
    provisioned,
)
from trinamo.model.tables.key_schemas import (
    Definitions,
    first_duplicate,
    read_global_index_key,
    read_local_index_key,
)
from trinamo.model.tables.keys import KeySchema
from trinamo.model.tables.specs import BillingMode, IndexSpec, Projection, Throughput


def local_indexes(given: list[Request], keys: KeySchema, definitions: Definitions) -> tuple[IndexSpec, ...]:
    """Return the local indexes of a new table with this key. Raises `ApiError` for an invalid one."""
    indexes: list[IndexSpec] = []
    for index in given:
        if keys.sort is None:
            raise invalid_parameters(
                "Table KeySchema does not have a range key, which is required when specifying a LocalSecondaryIndex"
            )
        index_keys = _local_index_key(index, keys, definitions)
        projected = projection(index["Projection"])
        _refuse_duplicate_name(index["IndexName"], indexes)
        assert index_keys.sort is not None
        indexes.append(IndexSpec(index["IndexName"], (index_keys.partition,), (index_keys.sort,), projected))
    if len(indexes) > LOCAL_INDEXES_MAX:
        raise invalid_parameters(
            f"Number of LocalSecondaryIndexes exceeds per-table limit of {LOCAL_INDEXES_MAX}"
        )
    return tuple(indexes)


def _local_index_key(index: Request, keys: KeySchema, definitions: Definitions) -> KeySchema:
    name, index_keys = index["IndexName"], read_local_index_key(index["KeySchema"], definitions)
    if index_keys.sort is None:
        raise invalid_parameters(f"Index KeySchema does not have a range key for index: {name}")
    if index_keys.partition != keys.partition:
        raise invalid_parameters(
            f"Index KeySchema does not have the same leading hash key as table KeySchema for index: {name}."
            f" index hash key: {index_keys.partition.name}, table hash key: {keys.partition.name}"
        )
    return index_keys


def global_indexes(
    given: list[Request], local: Sequence[IndexSpec], definitions: Definitions, mode: BillingMode
) -> tuple[IndexSpec, ...]:
    """Return the global indexes of a new table that has these local ones."""
    indexes: list[IndexSpec] = []
    for each in given:
        index = global_index(each, definitions)
        _refuse_duplicate_name(index.name, [*local, *indexes])
        indexes.append(index)
    if len(indexes) > GLOBAL_INDEXES_MAX:
        raise invalid_parameters(
            f"GlobalSecondaryIndex count exceeds the per-table limit of {GLOBAL_INDEXES_MAX}"
        )
    return tuple(with_capacity(index, each, mode) for index, each in zip(indexes, given, strict=True))


def global_index(given: Request, definitions: Definitions) -> IndexSpec:
    """Return a global index without its capacity, which depends on the table's billing mode."""
    partition, sort = read_global_index_key(given["KeySchema"], definitions)
    return IndexSpec(given["IndexName"], partition, sort, projection(given["Projection"]))


def with_capacity(index: IndexSpec, given: Request, mode: BillingMode) -> IndexSpec:
    """Return a global index with the capacity that the request gives it, as the billing mode allows."""
    units = given.get("ProvisionedThroughput")
    throughput = None if units is None else provisioned(units)
    check_index_throughput(index.name, throughput, mode)
    return attrs.evolve(
        index,
        throughput=throughput,
        on_demand=on_demand_limits(given.get("OnDemandThroughput"), mode, index.name),
        warm=initial_warm(given.get("WarmThroughput"), mode, throughput or Throughput(0, 0), index.name),
    )


def check_projected_names(indexes: Iterable[IndexSpec]) -> None:
    """Check the number of projected names of a table. A name in two indexes counts twice. Raises `ApiError`."""
    count = sum(len(index.projection.names) for index in indexes)
    if count > PROJECTED_NAMES_TABLE_MAX:
        raise invalid_parameters(
            "Number of projected attributes in all indexes exceeds limit of"
            f" {PROJECTED_NAMES_TABLE_MAX}, number of projected attributes:{count}"
        )


def _refuse_duplicate_name(name: str, others: Iterable[IndexSpec]) -> None:
    if any(index.name == name for index in others):
        raise invalid_parameters(f"Duplicate index name: {name}")


def projection(given: Request) -> Projection:
    """Return the projection of an index. Raises `ApiError` for an invalid one."""
    kind, names = given.get("ProjectionType"), given.get("NonKeyAttributes")
    if kind is None:
        raise invalid_parameters("Unknown ProjectionType: null")
    if kind != "INCLUDE" and names is not None:
        raise invalid_parameters(f"ProjectionType is {kind}, but NonKeyAttributes is specified")
    if kind == "INCLUDE" and names is None:
        raise invalid_parameters("ProjectionType is INCLUDE, but NonKeyAttributes is not specified")
    twice = first_duplicate(names or ())
    if twice is not None:
        raise invalid_parameters(f"Duplicate element in NonKeyAttributes: {twice}")
    return Projection(kind, tuple(names or ()))
