"""Encryption at rest: the setting of a table, and how often it may change. Nothing is encrypted here.

There is no KMS, so every key exists and can be used. An alias stands for a key whose id follows from the alias.
"""

import hashlib
from typing import Final

import attrs

from trinamo.model.requests.arns import make_arn
from trinamo.model.requests.errors import invalid_parameters, iso_time, limit_exceeded
from trinamo.model.requests.shapes import Request
from trinamo.model.settings.throughput import DAY_S, HOUR_S
from trinamo.model.tables.specs import Encryption, TableAddress, TableSpec

CHANGES_ANY_TIME_MAX: Final = 4  # observed: in the 24 hours from the first
CHANGE_INTERVAL_S: Final = 6 * HOUR_S  # observed: between further ones

_MANAGED_KEY: Final = "alias/aws/dynamodb"


def read_encryption(given: Request | None) -> Encryption | None:
    """Return the setting of an SSESpecification, None for the default key. Raises `ApiError`."""
    if not given:
        return None
    kind, key = given.get("SSEType"), given.get("KMSMasterKeyId")
    if given.get("Enabled") is False:
        if kind is not None or key is not None:
            member = "KMSMasterKeyId" if kind is None else "SSEType"
            raise invalid_parameters(f"{member} can not be specified if Enabled is false")
        return None
    if kind == "AES256":
        raise invalid_parameters("SSEType AES256 is not supported")
    if kind is None and key is not None:
        raise invalid_parameters("SSEType KMS is required if KMSMasterKeyId is specified")
    return Encryption(True, "KMS", key)


def uses_kms(encryption: Encryption | None) -> bool:
    """Whether a table has another key than the default one. Earlier releases stored that in several ways."""
    return encryption is not None and encryption.enabled and encryption.type == "KMS"


def key_arn(encryption: Encryption | None, address: TableAddress) -> str | None:
    """Return the ARN of a table's key, None for the default key."""
    if encryption is None or not uses_kms(encryption):
        return None
    arn = encryption.key or _MANAGED_KEY
    if not arn.startswith("arn:"):
        resource = arn if arn.startswith("alias/") else f"key/{arn}"
        arn = make_arn("kms", address.region, address.account, resource)
    owner, is_alias, _ = arn.partition(":alias/")
    if not is_alias:
        return arn
    digits = hashlib.sha256(arn.encode()).hexdigest()
    return f"{owner}:key/{digits[:8]}-{digits[8:12]}-4{digits[13:16]}-8{digits[17:20]}-{digits[20:32]}"


def uses_managed_key(encryption: Encryption | None, address: TableAddress) -> bool:
    """Whether a table has the key that AWS manages, by whichever name."""
    return key_arn(encryption, address) == key_arn(Encryption(True, "KMS", None), address)


def with_encryption(
    spec: TableSpec, given: Request, address: TableAddress, now: float, *, limited: bool
) -> TableSpec:
    """Return the spec with another key. Raises `ApiError`, if it is `limited` also after too many changes."""
    new = read_encryption(given)
    window = spec.changes.encryption_changes
    if window and now >= window[0] + DAY_S:
        window = ()
    if limited and len(window) >= CHANGES_ANY_TIME_MAX and now < window[-1] + CHANGE_INTERVAL_S:
        end = window[0] + DAY_S
        raise limit_exceeded(
            "Subscriber limit exceeded: Encryption mode changes are limited in the 24h window ending at"
            f" {iso_time(end)}. After the first {CHANGES_ANY_TIME_MAX} change, each subsequent change in the same"
            f" window can be performed at most once every {CHANGE_INTERVAL_S} seconds."
            f" Number of updates today: {len(window)}. Last change at {iso_time(window[-1])}."
            f" Next changes can be made at {iso_time(min(end, window[-1] + CHANGE_INTERVAL_S))}."
        )
    present = key_arn(spec.encryption, address)
    if new is None and present is None:
        raise invalid_parameters("Table is already encrypted by default")
    if new is not None and present is not None and new.key == present:
        raise invalid_parameters(
            "Table is already encrypted with given KMSMasterKeyId."
            " Use KMSMasterKeyId parameter if you want to change Master Key"
        )
    # Without the limit only the last change is kept, which shows that one is in progress.
    changes = attrs.evolve(spec.changes, encryption_changes=(*window, now) if limited else (now,))
    return attrs.evolve(spec, encryption=new, changes=changes)
