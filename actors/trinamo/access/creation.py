"""The CreateTable request for a described table."""

from collections.abc import Mapping
from typing import Any, Final

_COPIED: Final = (
    "TableName",
    "AttributeDefinitions",
    "KeySchema",
    "BillingMode",
    "StreamSpecification",
    "DeletionProtectionEnabled",
    "OnDemandThroughput",
    "Tags",  # this and the next are in no description, unless somebody added them
    "TimeToLiveSpecification",
)
_INDEXES: Final = ("LocalSecondaryIndexes", "GlobalSecondaryIndexes", "VectorIndexes")
_COPIED_OF_INDEX: Final = (
    "IndexName",
    "KeySchema",
    "Projection",
    "OnDemandThroughput",
    "VectorAttribute",
    "SearchSchema",
    "Dimensions",
    "DistanceFunction",
)


def request_like(described: Mapping[str, Any]) -> dict[str, Any]:
    """Return the CreateTable request for a table with this description."""
    request = {name: described[name] for name in _COPIED if described.get(name) is not None}
    if mode := (described.get("BillingModeSummary") or {}).get("BillingMode"):
        request["BillingMode"] = mode
    if not _units(described):  # the summary is missing if a table was never changed
        request.setdefault("BillingMode", "PAY_PER_REQUEST")
    provisioned = request.get("BillingMode", "PROVISIONED") == "PROVISIONED"
    request |= _units(described) if provisioned else {}
    for kind in _INDEXES:
        for index in described.get(kind) or ():
            copy = {name: index[name] for name in _COPIED_OF_INDEX if index.get(name) is not None}
            request.setdefault(kind, []).append(copy | (_units(index) if provisioned else {}))
    keyed = [request, *(index for kind in _INDEXES for index in request.get(kind, ()))]
    used = {
        each["AttributeName"]
        for part in keyed
        for kind in ("KeySchema", "SearchSchema")
        for each in part.get(kind, ())
    }
    if "AttributeDefinitions" in request:  # a description may still have those of a deleted index
        request["AttributeDefinitions"] = [
            each for each in request["AttributeDefinitions"] if each["AttributeName"] in used
        ]
    if table_class := (described.get("TableClassSummary") or {}).get("TableClass"):
        request["TableClass"] = table_class
    encryption = described.get("SSEDescription") or {}
    if encryption.get("Status") == "ENABLED":
        key = encryption.get("KMSMasterKeyArn")
        request["SSESpecification"] = {"Enabled": True} | (
            {"SSEType": "KMS", "KMSMasterKeyId": key} if key else {}
        )
    return request


def _units(described: Mapping[str, Any]) -> dict[str, Any]:
    throughput = described.get("ProvisionedThroughput") or {}
    units = {name: throughput.get(name) for name in ("ReadCapacityUnits", "WriteCapacityUnits")}
    return {"ProvisionedThroughput": units} if any(units.values()) else {}
