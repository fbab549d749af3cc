"""The settings of a declared table that another engine rejects or ignores. Pure."""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from trinamo.access.schemas import TableSchema

OPTIONAL: Final = ("SSESpecification", "Tags", "VectorIndexes")
"""The fields of CreateTable that are left out if another engine rejects the table. Nothing that guards a table is among them."""

KMS_KEY: Final = "the KMS key"

_DESCRIBED: Final = ("DeletionProtectionEnabled", "OnDemandThroughput", "WarmThroughput", "VectorIndexes")


def omissions(present: Sequence[str]) -> Iterator[Sequence[str]]:
    """Yield the settings to leave out of each attempt: none, then each one alone, then more and more of them."""
    yield ()
    yield from ([name] for name in present)
    yield from (present[:end] for end in range(2, len(present) + 1))


def with_other_key(request: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield a CreateTable request, and the same with the AWS managed key if it names a KMS key."""
    yield request
    if (request.get("SSESpecification") or {}).get("KMSMasterKeyId"):
        yield request | {"SSESpecification": {"Enabled": True}}


def is_about_key(message: str | None) -> bool:
    """Whether an error rejects a KMS key. DynamoDB calls another Region's key invalid, and denies another account's."""
    return (message or "").startswith(("KMS key access denied", "KMS validation error"))


def ignored_settings(request: Mapping[str, Any], described: Mapping[str, Any]) -> list[str]:
    """Return the settings of a CreateTable request that the description of its table does not show."""
    ignored = [name for name in _DESCRIBED if request.get(name) and not described.get(name)]
    table_class = (described.get("TableClassSummary") or {}).get("TableClass", "STANDARD")
    if (request.get("TableClass") or "STANDARD") != table_class:
        ignored.append("TableClass")
    if _has_stream(request) and not _has_stream(described):
        ignored.append("the stream")
    found = TableSchema.of(described).indexes
    for name, index in TableSchema.of(request).indexes.items():
        if name not in found:
            ignored.append(f"the index {name}")
        elif found[name].projection != index.projection:
            ignored.append(f"the projection of the index {name}")
    return ignored


def _has_stream(table: Mapping[str, Any]) -> bool:
    return bool((table.get("StreamSpecification") or {}).get("StreamEnabled") or table.get("LatestStreamArn"))
