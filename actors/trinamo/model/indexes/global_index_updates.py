"""Updates of global and vector indexes by UpdateTable: their shape, their checks, and the indexes that result.

One element of the list updates, creates or deletes one index.

Attribute definitions in the request are added to those of the table; a definition that exists keeps its type, and a new
index cannot give it another one. After the update, the table keeps exactly the definitions that some key needs.

While the update is in progress, DescribeTable shows a new index from the start and a deleted one until the end. An
updated index keeps its old settings until the end.
"""

from collections.abc import Iterator, Sequence
from typing import Final, NamedTuple

import attrs

from trinamo.model.indexes.index_specs import (
    check_projected_names,
    global_index,
    with_capacity,
)
from trinamo.model.indexes.vector_indexes import (
    VECTOR_INDEX,
    check_not_defined,
    searched_names,
    vector_indexes,
)
from trinamo.model.requests.errors import (
    indexes_exceeded,
    internal_failure,
    invalid_parameters,
    limit_exceeded,
    updated_index_not_found,
    validation,
)
from trinamo.model.requests.limits import GLOBAL_INDEXES_MAX
from trinamo.model.requests.shapes import List, Member, Request, Structure
from trinamo.model.settings.throughput import (
    check_bounds,
    provisioned,
    stored_warm,
    updated_limits,
    updated_warm,
    warm_units,
    with_throughput_change,
    with_uncounted_decrease,
)
from trinamo.model.tables.key_schemas import definitions_of, first_duplicate
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.tables.request_shapes import GLOBAL_INDEX, INDEX_NAME, ON_DEMAND, PROVISIONED, WARM
from trinamo.model.tables.specs import BillingMode, IndexSpec, TableSpec, Throughput, VectorIndexSpec

INDEX_UPDATES: Final = Member(
    "GlobalSecondaryIndexUpdates",
    List(
        Structure(
            "GlobalSecondaryIndexUpdate",
            Member(
                "Update",
                Structure("UpdateGlobalSecondaryIndexAction", INDEX_NAME, PROVISIONED, ON_DEMAND, WARM),
            ),
            Member("Create", Structure("CreateGlobalSecondaryIndexAction", *GLOBAL_INDEX)),
            Member("Delete", Structure("DeleteGlobalSecondaryIndexAction", INDEX_NAME)),
        )
    ),
)

VECTOR_INDEX_UPDATES: Final = Member(
    "VectorIndexUpdates",
    List(
        Structure(
            "VectorIndexUpdate",
            Member("Create", Structure("CreateVectorIndexAction", *VECTOR_INDEX)),
            Member("Delete", Structure("DeleteVectorIndexAction", INDEX_NAME)),
        )
    ),
)

_ACTIONS: Final = ("Update", "Create", "Delete")
_VECTOR_ACTIONS: Final = ("Create", "Delete")


class UpdatedIndexes(NamedTuple):
    """The indexes and attribute definitions shown during the update, and those in force after it."""

    shown: tuple[IndexSpec, ...]
    target: tuple[IndexSpec, ...]
    shown_vector: tuple[VectorIndexSpec, ...]
    target_vector: tuple[VectorIndexSpec, ...]
    shown_attributes: tuple[KeyAttribute, ...]
    target_attributes: tuple[KeyAttribute, ...]


def global_index_actions(request: Request, kind: str) -> dict[str, Request]:
    """Return the actions of one kind on global indexes, by index name."""
    updates = request.get("GlobalSecondaryIndexUpdates", [])
    return {action["IndexName"]: action for _, action in _actions(updates, kind)}


# --- checks


def check_index_updates(request: Request) -> None:
    """Check updates as far as the service does without the table. Raises `ApiError`."""
    updates = request.get("GlobalSecondaryIndexUpdates", [])
    if request.get("GlobalSecondaryIndexUpdates") == []:
        raise invalid_parameters("List of GlobalSecondaryIndexUpdates is empty")
    _check_one_action("GlobalSecondaryIndexUpdate", "global secondary index", _ACTIONS, updates)
    _check_one_action(
        "VectorIndexUpdate", "vector index", _VECTOR_ACTIONS, request.get("VectorIndexUpdates", [])
    )
    for _, action in _actions(updates, "Update"):
        if action.get("WarmThroughput") == {}:
            raise invalid_parameters(
                "WarmThroughput must have at least one of ReadUnitsPerSecond or WriteUnitsPerSecond specified"
                f" for index: {action['IndexName']}"
            )
    twice = first_duplicate(action["IndexName"] for _, action in _actions(updates))
    if twice is not None:
        raise invalid_parameters(
            f"Only one global secondary index update per index is allowed simultaneously. Index: {twice}"
        )


def _check_one_action(element: str, index: str, actions: Sequence[str], updates: list[Request]) -> None:
    for update in updates:
        if not update:
            listed = ", ".join(f"{element}.{action}" for action in actions)
            raise invalid_parameters(f"One of {listed} must not be null")
        if len(update) > 1:
            raise invalid_parameters(f"Only one {index} action is allowed per {element} object")


def check_index_updates_of_table(spec: TableSpec, request: Request, mode: BillingMode) -> None:
    """Check that a table allows the updates. Raises `ApiError`."""
    updates, vector_updates = (request.get(each.name, []) for each in (INDEX_UPDATES, VECTOR_INDEX_UPDATES))
    if len(list(_actions([*updates, *vector_updates], "Create", "Delete"))) > 1:
        raise indexes_exceeded()
    for kind, action in _actions(updates):
        if kind == "Create":
            _check_new_index(spec, action, request.get("AttributeDefinitions"), mode)
        else:
            _check_exists(spec, kind, action)
        if kind == "Update":
            _check_update(action, mode)
    for kind, action in _actions(vector_updates):
        if kind == "Create":
            _check_name_is_free(spec, action["IndexName"])
        elif all(action["IndexName"] != index.name for index in spec.vector_indexes):
            raise updated_index_not_found(spec.name, action["IndexName"])


def _check_exists(spec: TableSpec, kind: str, action: Request) -> None:
    name = action["IndexName"]
    if any(index.name == name for index in spec.local_indexes):
        raise validation(f"Cannot {kind.lower()} an index that is not a GlobalSecondaryIndex: {name}")
    if all(index.name != name for index in spec.global_indexes):
        is_odd = action.keys() == {"IndexName", "WarmThroughput"}  # observed
        raise internal_failure() if is_odd else updated_index_not_found(spec.name, name)


def _check_update(action: Request, mode: BillingMode) -> None:
    name, units = action["IndexName"], action.get("ProvisionedThroughput")
    check_bounds(units, name)
    is_empty = not any(action.get(each.name) for each in (PROVISIONED, ON_DEMAND, WARM))
    if mode is BillingMode.PAY_PER_REQUEST and (units is not None or is_empty):
        raise invalid_parameters(
            f"The only Updates for index: {name} when TableThroughputMode is PAY_PER_REQUEST can be to"
            " OnDemandThroughput, WarmThroughput"
        )
    if is_empty:
        raise invalid_parameters(f"ProvisionedThroughput must be specified for index: {name}")


def _check_name_is_free(spec: TableSpec, name: str) -> None:
    if any(index.name == name for index in _every_index(spec)):
        raise validation("Attempting to create an index which already exists")


def _every_index(spec: TableSpec) -> list[IndexSpec | VectorIndexSpec]:
    return [*spec.local_indexes, *spec.partitioned_indexes]


def _check_new_index(
    spec: TableSpec, action: Request, given: list[Request] | None, mode: BillingMode
) -> None:
    """The request itself must define the key attributes of a new index, even if the table already does."""
    name, units = action["IndexName"], action.get("ProvisionedThroughput")
    if given is None:
        raise invalid_parameters(f"AttributeDefinitions is not specified for index: {name}")
    definitions = definitions_of(given)
    index = global_index(action, definitions)
    for each in given:  # whether AWS also rejects two equal definitions here is unknown
        if each["AttributeType"] != definitions[each["AttributeName"]]:
            raise validation(f"Attribute Name is duplicated: {each['AttributeName']}")
    _check_name_is_free(spec, name)
    if len(spec.global_indexes) >= GLOBAL_INDEXES_MAX:
        raise limit_exceeded(
            "Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of"
            f" {GLOBAL_INDEXES_MAX}"
        )
    check_bounds(units, name)
    if mode is BillingMode.PROVISIONED and units is None:
        raise invalid_parameters(
            f"Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: {name}"
        )
    if mode is BillingMode.PAY_PER_REQUEST and units is not None:
        raise invalid_parameters(
            f"Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: {name}"
            " when BillingMode is PAY_PER_REQUEST"
        )
    for vector_index in spec.vector_indexes:
        check_not_defined(vector_index.attribute, definitions)
    _check_not_redefined(spec, index)
    check_projected_names([*spec.local_indexes, *spec.global_indexes, index])


def _check_not_redefined(spec: TableSpec, new: IndexSpec) -> None:
    """Check that the key attributes of a new index have the types that the table knows. Raises `ApiError`."""
    keys = ((spec.keys.partition,), spec.keys.attributes[1:])
    schemas = [
        keys,
        *((index.partition, index.sort) for index in (*spec.local_indexes, *spec.global_indexes)),
    ]
    types = {attribute.name: attribute.type for attribute in (*new.partition, *new.sort)}
    for partition, sort in schemas:
        if any(types.get(each.name, each.type) != each.type for each in (*partition, *sort)):
            raise invalid_parameters(
                "Attributes cannot be redefined."
                " Please check that your attribute has the same type as previously defined."
                f" Existing schema: {_shown_schema(partition, sort)}"
                f" New schema: {_shown_schema(new.partition, new.sort)}"
            )


def _shown_schema(partition: Sequence[KeyAttribute], sort: Sequence[KeyAttribute]) -> str:
    elements = [(each, "HASH") for each in partition] + [(each, "RANGE") for each in sort]
    shown = (f"SchemaElement: key{{{each.name}:{each.type}:{kind}}}" for each, kind in elements)
    return f"Schema:[{', '.join(shown)}]"


def _actions(updates: list[Request], *kinds: str) -> Iterator[tuple[str, Request]]:
    """Yield the actions of these kinds (all kinds if none is given), each with its kind."""
    for update in updates:
        for kind in kinds or _ACTIONS:
            if kind in update:
                yield kind, update[kind]


# --- results


def updated_indexes(
    spec: TableSpec, request: Request, mode: BillingMode, now: float, *, limited: bool
) -> UpdatedIndexes:
    """Return the indexes of a table after the checked updates of a request. Raises `ApiError` for invalid settings.

    If they are `limited`, the throughput of each can be decreased only so often.
    """
    defined = {attribute.name: attribute.type for attribute in spec.attributes}
    for name, code in definitions_of(request.get("AttributeDefinitions", [])).items():
        defined.setdefault(name, code)
    actions = global_index_actions(request, "Update")
    target = [
        _updated(index, actions.get(index.name, {}), spec.billing_mode, mode, now, limited=limited)
        for index in spec.global_indexes
    ]
    shown = [
        attrs.evolve(old, changes=with_uncounted_decrease(old.changes, new.changes))
        for old, new in zip(spec.global_indexes, target, strict=True)
    ]
    for update in request.get("GlobalSecondaryIndexUpdates", []):
        if "Create" in update:
            index = with_capacity(global_index(update["Create"], defined), update["Create"], mode)
            shown.append(index)
            target.append(index)
        if "Delete" in update:
            target = [index for index in target if index.name != update["Delete"]["IndexName"]]
    shown_vector = target_vector = spec.vector_indexes
    for name, action in _actions(request.get("VectorIndexUpdates", [])):
        if name == "Create":
            shown_vector += vector_indexes([action], _every_index(spec), defined, mode)
            target_vector = shown_vector
        else:
            target_vector = tuple(index for index in shown_vector if index.name != action["IndexName"])
    return UpdatedIndexes(
        tuple(shown),
        tuple(target),
        shown_vector,
        target_vector,
        _needed(spec, shown, shown_vector, defined),
        _needed(spec, target, target_vector, defined),
    )


def _updated(
    index: IndexSpec, action: Request, old_mode: BillingMode, mode: BillingMode, now: float, *, limited: bool
) -> IndexSpec:
    """Return an index after its Update, which may be empty, and after a switch of its table's billing mode."""
    if not action and mode is old_mode:
        return index
    old, units = index.throughput or Throughput(0, 0), action.get("ProvisionedThroughput")
    new = old if units is None else provisioned(units)
    is_on_demand = mode is BillingMode.PAY_PER_REQUEST
    changes = index.changes
    if old_mode is BillingMode.PROVISIONED:  # observed: a switch to on-demand counts as a decrease
        new = Throughput(0, 0) if is_on_demand else new
        changes = with_throughput_change(changes, old, new, now, limited=limited and not is_on_demand)
    warm = updated_warm(action.get("WarmThroughput"), warm_units(old_mode, old, index.warm), index.name)
    limits = index.on_demand if mode is old_mode else None
    return attrs.evolve(
        index,
        throughput=None if is_on_demand else new,
        on_demand=updated_limits(action.get("OnDemandThroughput"), limits, index.name),
        warm=stored_warm(warm, mode, new, index.warm),
        changes=changes,
    )


def _needed(
    spec: TableSpec,
    global_indexes: list[IndexSpec],
    vector: tuple[VectorIndexSpec, ...],
    defined: dict[str, str],
) -> tuple[KeyAttribute, ...]:
    """Return the definitions that the keys of the table and its indexes need, in the order of their definition."""
    used = {attribute.name for attribute in spec.keys.attributes} | searched_names(vector)
    for index in (*spec.local_indexes, *global_indexes):
        used.update(attribute.name for attribute in (*index.partition, *index.sort))
    return tuple(KeyAttribute(name, code) for name, code in defined.items() if name in used)
