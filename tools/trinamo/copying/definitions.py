"""Gives the target a table like the source's, and names the settings that it lacks."""

from collections.abc import Callable, Iterator
from typing import Any, Final

import attrs
import orjson

from trinamo.client.calls.caller import Caller, with_retries
from trinamo.client.errors import DynamoError, OutcomeUnknown, ResourceInUse, ResourceNotFound
from trinamo.client.retries import Policy
from trinamo.copying.progress import CopyFailed
from trinamo.templates.api_files import request_like

Warn = Callable[[str], None]

POLL_S: Final = 0.25
WAIT_MAX_S: Final = 600.0  # only a restore or an import takes longer to create a table
_INDEXES: Final = ("GlobalSecondaryIndexes", "LocalSecondaryIndexes", "VectorIndexes")
_OPTIONAL: Final = (
    "SSEDescription",  # first, since a key belongs to one account and Region
    "VectorIndexes",
    "OnDemandThroughput",
    "TableClassSummary",
    "DeletionProtectionEnabled",
    "StreamSpecification",
)
"""A table that the target refuses is tried again without these members of its description."""
_REFUSALS: Final = ("ValidationException", "SerializationException")
_BRIEFLY: Final = Policy(tries_max=5)  # some servers answer 500 to an operation that they lack
_ABSENT: Final = ("UnknownOperationException", "PolicyNotFoundException")


@attrs.frozen
class Table:
    """A table at an endpoint, as DescribeTable gave it."""

    caller: Caller
    described: dict[str, Any]

    @property
    def name(self) -> str:
        return str(self.described["TableName"])

    @property
    def identity(self) -> str:
        """What differs for a later table of this name. Some servers give no id."""
        return str(self.described.get("TableId") or self.described.get("CreationDateTime"))

    def is_same(self, other: "Table") -> bool:
        """Whether both are one table, perhaps by two addresses, or in two Regions of a server that has none."""
        members = "TableName", "TableId", "CreationDateTime"
        return "CreationDateTime" in self.described and all(
            self.described.get(each) == other.described.get(each) for each in members
        )

    @property
    def key(self) -> dict[str, str]:
        """The type of each key attribute, the partition key first."""
        types = {
            each["AttributeName"]: each["AttributeType"] for each in self.described["AttributeDefinitions"]
        }
        schema = sorted(self.described["KeySchema"], key=lambda each: each["KeyType"])
        return {each["AttributeName"]: types[each["AttributeName"]] for each in schema}

    @property
    def has_stream(self) -> bool:
        return bool((self.described.get("StreamSpecification") or {}).get("StreamEnabled"))


async def find_table(caller: Caller, name: str) -> Table | None:
    """Return a table when it can be read and written, None if there is none. Raises `CopyFailed`."""
    until = caller.environment.monotonic() + WAIT_MAX_S
    while True:
        try:
            described = (await caller.call("DescribeTable", {"TableName": name}))["Table"]
        except ResourceNotFound:
            return None
        if described["TableStatus"] not in ("CREATING", "DELETING"):
            return Table(caller, described)
        if caller.environment.monotonic() > until:
            raise CopyFailed(
                f"{name} is still {described['TableStatus']} after {WAIT_MAX_S / 60:.0f} minutes"
            )
        await caller.environment.sleep(POLL_S)


async def create_like(source: Table, target: Caller, name: str) -> Table:
    """Create a table with as many of the source's settings as the target takes. Raises `CopyFailed`."""
    first: DynamoError | None = None
    for request in _with_fewer_settings(source.described | {"TableName": name}):
        try:
            await target.call("CreateTable", request)
        except (OutcomeUnknown, ResourceInUse):
            pass  # the caller looks at what is there
        except DynamoError as error:
            if error.code not in _REFUSALS:
                raise
            first = first or error
            continue
        for _ in range(20):  # DescribeTable is eventually consistent
            if (created := await find_table(target, name)) is not None:
                return created
            await target.environment.sleep(POLL_S)
        raise CopyFailed(f"the target has not created {name}")
    raise CopyFailed(f"the target refuses the table {name}: {first}")


def _with_fewer_settings(described: dict[str, Any]) -> Iterator[dict[str, Any]]:
    """Yield the request for a table, then the same without each optional setting, then without more and more of them."""
    present = [name for name in _OPTIONAL if described.get(name)]
    left_out = [[], *([name] for name in present), *(present[:end] for end in range(2, len(present) + 1))]
    for names in left_out:
        yield request_like({name: value for name, value in described.items() if name not in names})


def lacking_settings(source: Table, target: Table) -> list[str]:
    """Return the settings and indexes of the source's definition that the target does not have alike."""
    wanted, found = _settings(source), _settings(target)
    return [name for name, value in wanted.items() if value and found.get(name) != value]


def _settings(table: Table) -> dict[str, Any]:
    request = request_like(table.described)
    compared_elsewhere = "TableName", "KeySchema", "AttributeDefinitions", *_INDEXES
    settings = {name: value for name, value in request.items() if name not in compared_elsewhere}
    settings.setdefault("TableClass", "STANDARD")
    settings.setdefault("BillingMode", "PROVISIONED")
    for kind in _INDEXES:
        for index in request.get(kind, ()):
            projection = index.get("Projection", {})
            projected = projection.get("ProjectionType"), sorted(projection.get("NonKeyAttributes", ()))
            settings[f"the index {index['IndexName']}"] = index | {"Projection": projected}
    return settings


async def expiry_attribute(source: Table, warn: Warn) -> str | None:
    """Return the attribute of the source's time to live, if that is on."""
    answer = await _ask(source, "DescribeTimeToLive", {"TableName": source.name}, warn)
    described = answer.get("TimeToLiveDescription", {})
    is_on = described.get("TimeToLiveStatus") in ("ENABLED", "ENABLING")
    return described["AttributeName"] if is_on else None


async def copy_settings(source: Table, target: Table, expiry: str | None, warn: Warn) -> None:
    """Copy time to live and tags, and warn of everything else that the target lacks. It may be repeated."""
    lacking = lacking_settings(source, target)
    if expiry is not None and await expiry_attribute(target, lambda _: None) != expiry:
        setting = {"Enabled": True, "AttributeName": expiry}
        request: dict[str, Any] = {"TableName": target.name, "TimeToLiveSpecification": setting}
        lacking += await _try(target, "UpdateTimeToLive", request, "time to live")
    if tags := await _tags(source, warn):
        request = {"ResourceArn": target.described.get("TableArn"), "Tags": tags}
        if failed := await _try(target, "TagResource", request, "tags"):
            found = await _tags(target, lambda _: None)  # dynalite takes them, and answers no object
            lacking += [] if all(tag in found for tag in tags) else failed
    for setting_name in lacking:
        warn(f"{target.name} in the target lacks a setting of the source: {setting_name}")
    if others := await _other_settings(source, warn):
        warn(f"of {source.name}, these are not copied: {', '.join(others)}")


async def _try(target: Table, operation: str, request: dict[str, Any], setting: str) -> list[str]:
    try:
        await with_retries(target.caller, _BRIEFLY).call(operation, request)
    except (DynamoError, OutcomeUnknown) as error:
        return [f"{setting} ({error})"]
    return []


async def _tags(table: Table, warn: Warn) -> list[dict[str, str]]:
    tags: list[dict[str, str]] = []
    request = {"ResourceArn": table.described.get("TableArn")}
    while True:
        answer = await _ask(table, "ListTagsOfResource", request, warn)
        tags += [tag for tag in answer.get("Tags", ()) if not tag["Key"].startswith("aws:")]  # AWS's own
        if not answer.get("NextToken"):
            return tags
        request["NextToken"] = answer["NextToken"]


async def _other_settings(source: Table, warn: Warn) -> list[str]:
    """Return the settings that the source has and a copy leaves out, since they cost money or name other resources."""
    by_name, by_arn = {"TableName": source.name}, {"ResourceArn": source.described.get("TableArn")}
    backups = await _ask(source, "DescribeContinuousBackups", by_name, warn)
    kinesis = await _ask(source, "DescribeKinesisStreamingDestination", by_name, warn)
    found = {
        "replicas": source.described.get("Replicas"),
        "point-in-time recovery": b'"PointInTimeRecoveryStatus":"ENABLED"' in orjson.dumps(backups),
        "the Kinesis destination": b'"DestinationStatus":"ACTIVE"' in orjson.dumps(kinesis),
        "the resource policy": (await _ask(source, "GetResourcePolicy", by_arn, warn)).get("Policy"),
    }
    return [name for name, value in found.items() if value]


async def _ask(table: Table, operation: str, request: dict[str, Any], warn: Warn) -> dict[str, Any]:
    """Return the answer about a setting, which is empty if the server has no such setting or does not tell."""
    try:
        return await with_retries(table.caller, _BRIEFLY).call(operation, request)
    except DynamoError as error:
        if error.code not in _ABSENT:
            warn(f"a setting of {table.name} may be lost, since {operation} failed: {error}")
        return {}
