"""The declared replicas of an initial table, as requests: those that add them, and those for each one's own settings."""

from collections.abc import Sequence
from typing import Final

from trinamo.gateway.http.protocol import DEFAULT_REGION
from trinamo.server.init.tables import TABLE_ARN, InitialReplica, InitialReplicas
from trinamo.templates.reading import DeclaredReplica, Request
from trinamo.templates.settings import TIME_TO_LIVE, split_request

_ANY_KEY: Final = "alias/aws/dynamodb"
_OVERRIDES: Final = (
    ("ProvisionedThroughput", "ReadCapacityUnits"),
    ("OnDemandThroughput", "MaxReadRequestUnits"),
)


def replicas_of(
    creation: Request, region: str | None, declared: Sequence[DeclaredReplica], notes: list[str]
) -> InitialReplicas:
    """Return the replicas of a table in a Region. A state names some twice, with a part of their settings each time."""
    settings: dict[str, Request] = {}
    for each in declared:
        if each.settings is not None and each.region != (region or DEFAULT_REGION):
            settings.setdefault(each.region, {}).update(each.settings)
    others = []
    for name, own in settings.items():
        of_region = [each for each in declared if each.region == name]
        action = _action(creation, name, own)
        if _key(creation) and not _key(own):
            notes.append(
                f"{of_region[0].source}: the replica in {name} has no known KMS key, so {_ANY_KEY} is used instead"
            )
        updates = [
            *_updates(creation["TableName"], own),
            *(u for each in of_region for u in each.updates),
        ]
        others.append(InitialReplica(name, action, updates))
    witnesses = list(dict.fromkeys(each.region for each in declared if each.settings is None))
    return InitialReplicas(others, any(each.strong for each in declared), witnesses)


def _key(settings: Request) -> str | None:
    return (settings.get("SSESpecification") or {}).get("KMSMasterKeyId")


def _action(creation: Request, region: str, settings: Request) -> Request:
    action = {"RegionName": region, **_overrides(settings)}
    if "TableClass" in settings:
        action["TableClassOverride"] = settings["TableClass"]
    if _key(creation):  # the ARN that stands for a key of a template has the Region of its stack
        action["KMSMasterKeyId"] = _in_region(_key(settings) or _ANY_KEY, region)
    indexes = [
        {"IndexName": index.get("IndexName"), **overrides}
        for index in settings.get("GlobalSecondaryIndexes", ())
        if (overrides := _overrides(index))
    ]
    return action | ({"GlobalSecondaryIndexes": indexes} if indexes else {})


def _in_region(key: str, region: str) -> str:
    parts = str(key).split(":")
    return ":".join([*parts[:3], region, *parts[4:]]) if len(parts) > 5 else key


def _overrides(settings: Request) -> Request:
    return {
        f"{member}Override": {units: settings[member][units]}
        for member, units in _OVERRIDES
        if units in settings.get(member, ())
    }


def _updates(name: str, settings: Request) -> list[tuple[str, Request]]:
    """Return the operations for the settings that are never copied."""
    arn = {"ResourceArn": TABLE_ARN}
    own, updates = split_request({**settings, "TableName": name, TIME_TO_LIVE: None})
    if own.get("Tags"):
        updates.append(("TagResource", {**arn, "Tags": own["Tags"]}))
    if own.get("DeletionProtectionEnabled"):
        updates.append(("UpdateTable", {"TableName": name, "DeletionProtectionEnabled": True}))
    if own.get("ResourcePolicy"):
        updates.append(("PutResourcePolicy", {**arn, "Policy": own["ResourcePolicy"]}))
    return updates
