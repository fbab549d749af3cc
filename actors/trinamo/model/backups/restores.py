"""The table that a restore makes: the settings that it keeps of its source, and the overrides of the request.

Both are put together to a request of CreateTable, so the new table passes all of its checks.
"""

from typing import Any, Final

import attrs

from trinamo.model.backups.backup_description import recorded_settings
from trinamo.model.indexes.vector_indexes import VECTOR_INDEXES
from trinamo.model.requests.errors import invalid_parameters, validation
from trinamo.model.requests.limits import TABLE_NAME_LENGTH_MAX, TABLE_NAME_LENGTH_MIN
from trinamo.model.requests.scalar_shapes import NAME_PATTERN, String
from trinamo.model.requests.shapes import Member, Request
from trinamo.model.settings.encryption import read_encryption
from trinamo.model.tables.create_table import GLOBAL_INDEXES, LOCAL_INDEXES, table_spec
from trinamo.model.tables.request_shapes import BILLING_MODE, ENCRYPTION, ON_DEMAND, PROVISIONED
from trinamo.model.tables.specs import BillingMode, TableAddress, TableSpec

_INDEX_OVERRIDES: Final = {
    "GlobalSecondaryIndexOverride": GLOBAL_INDEXES,
    "LocalSecondaryIndexOverride": LOCAL_INDEXES,
    "VectorIndexOverride": VECTOR_INDEXES,
}
_CAPACITY: Final = PROVISIONED.name, ON_DEMAND.name, "WarmThroughput"
_ENCRYPTION: Final = "SSESpecificationOverride"

TARGET_NAME: Final = Member(
    "TargetTableName", String(TABLE_NAME_LENGTH_MIN, TABLE_NAME_LENGTH_MAX, NAME_PATTERN), required=True
)
OVERRIDES: Final = (
    *(Member(name, member.shape) for name, member in _INDEX_OVERRIDES.items()),
    *(
        Member(f"{each.name}Override", each.shape)
        for each in (BILLING_MODE, PROVISIONED, ON_DEMAND, ENCRYPTION)
    ),
)


def check_encryption_override(request: Request, *, from_other_region: bool) -> None:
    """Check the SSESpecificationOverride of a restore. Raises `ApiError`."""
    given = request.get(_ENCRYPTION)
    if given is None and from_other_region:
        raise validation(
            "Invalid Request: sseSpecificationOverride must be provided for cross-region restores"
        )
    read_encryption(given)


def restored_spec(source: TableSpec, request: Request) -> TableSpec:
    """Return the spec of the table that a restore makes. Raises `ApiError` for an invalid override."""
    recorded = recorded_settings(source, TableAddress("", "", source.name))
    mode = BillingMode(request.get("BillingModeOverride", source.billing_mode))
    table = {
        "TableName": request[TARGET_NAME.name],
        "KeySchema": recorded["KeySchema"],
        "BillingMode": mode.value,
        **_kept_capacity(recorded, source, mode),
        **_overridden_capacity(request, source, mode),
    }
    used = {attribute.name for attribute in source.keys.attributes}
    for override, member in _INDEX_OVERRIDES.items():
        existing = recorded.get(member.name, [])
        given = request.get(override, [_without(index, *_CAPACITY) for index in existing])
        indexes = [_kept_capacity(_original(index, existing), source, mode) | index for index in given]
        for index in indexes:
            used.update(
                each["AttributeName"] for each in index.get("KeySchema", index.get("SearchSchema", ()))
            )
        if indexes:
            table[member.name] = indexes
    table["AttributeDefinitions"] = [
        {"AttributeName": each.name, "AttributeType": each.type}
        for each in source.attributes
        if each.name in used
    ]
    kept = read_encryption(request[_ENCRYPTION]) if _ENCRYPTION in request else source.encryption
    return attrs.evolve(table_spec(table), encryption=kept)


def _kept_capacity(recorded: Request, source: TableSpec, mode: BillingMode) -> Request:
    """Return the capacity that a table or index keeps: none if the billing mode changes."""
    name = PROVISIONED.name if mode is BillingMode.PROVISIONED else ON_DEMAND.name
    return {name: recorded[name]} if mode is source.billing_mode and name in recorded else {}


def _overridden_capacity(request: Request, source: TableSpec, mode: BillingMode) -> Request:
    units, limits = request.get("ProvisionedThroughputOverride"), request.get("OnDemandThroughputOverride")
    if units is not None and mode is not BillingMode.PROVISIONED:
        raise invalid_parameters("Cannot override ProvisionedThroughput unless BillingMode is PROVISIONED")
    if units is None and mode is BillingMode.PROVISIONED and mode is not source.billing_mode:
        raise invalid_parameters(
            "Must override ProvisionedThroughput if BillingMode is overridden to PROVISIONED"
        )
    for name, limit in (limits or {}).items():
        if limit < 1:
            raise invalid_parameters(f"Requested {name} for OnDemandThroughput is outside of valid range")
    return {name: given for name, given in ((PROVISIONED.name, units), (ON_DEMAND.name, limits)) if given}


def _original(index: Request, existing: list[Request]) -> Request:
    """Return the index of the source that has the same definition; of several, the one of the same name."""
    for each in sorted(existing, key=lambda each: each["IndexName"] != index["IndexName"]):
        if _definition(each) == _definition(index):
            return each
    raise validation(
        f"Invalid Request: Index {index['IndexName']} does not match a secondary index that existed in the source table"
        " and cannot be created during the restore operation"
    )


def _definition(index: Request) -> dict[str, Any]:
    projection = index["Projection"]
    projected = projection.get("ProjectionType"), set(projection.get("NonKeyAttributes", ()))
    return _without(index, "IndexName", *_CAPACITY) | {"Projection": projected}


def _without(tree: Request, *names: str) -> Request:
    return {name: value for name, value in tree.items() if name not in names}
