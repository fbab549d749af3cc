"""The properties of CloudFormation's and SAM's tables, as CreateTable requests."""

from collections.abc import Collection
from functools import partial
from typing import Any, Final

import orjson

from trinamo.server.init.unknown import Setting
from trinamo.templates.cloudformation.template import SIMPLE_TABLE, TABLE, Node
from trinamo.templates.misspellings import Misdeclared
from trinamo.templates.reading import Request
from trinamo.templates.settings import (
    INSIGHTS,
    NO_TAG,
    RECOVERY,
    TIME_TO_LIVE,
    checked_policy,
    key_schema,
    read_tags,
    settings_of,
    typed,
    without_refused,
)

_NEEDED: Final = (
    "AttributeDefinitions",
    "KeySchema",
    "LocalSecondaryIndexes",
    "GlobalSecondaryIndexes",
    "VectorIndexes",
    "BillingMode",
    "ProvisionedThroughput",
    TIME_TO_LIVE,
)
_OPTIONAL_IN_INDEX: Final = ("OnDemandThroughput", "WarmThroughput", INSIGHTS)
_OPTIONAL: Final = (*_OPTIONAL_IN_INDEX, "DeletionProtectionEnabled", "TableClass", RECOVERY)


def table_request(name: str, kind: str, properties: Node) -> Request:
    """Return the request for a table. Raises `ValueError`."""
    request = common_request(name, properties)
    if kind == SIMPLE_TABLE:
        _add_simple_key(request, properties)
    return completed(request, properties)


def common_request(name: str, properties: Node, deferred: Collection[str] = ()) -> Request:
    """Return what all types of tables have. A `deferred` member of a GSI is a function that returns its node. Raises `ValueError`."""
    reading = properties.template.reading
    request: Request = {"TableName": name}
    for member in _NEEDED:
        with reading.deciding(*settings_of(member), only_adds=member.endswith("Indexes")):
            written = properties[member]
            is_global = member == "GlobalSecondaryIndexes"
            value = global_indexes(name, written, deferred) if is_global else written.setting()
            if value not in (None, []):
                request[member] = value
    with reading.deciding(Setting.STREAM):
        view = properties["StreamSpecification"]["StreamViewType"].setting()
    if view is not None:
        request["StreamSpecification"] = {"StreamEnabled": True, "StreamViewType": view}
        add_stream_settings(request, properties["StreamSpecification"])
    elif typed(properties["StreamSpecification"]["StreamEnabled"].setting(), "Enabled"):
        raise Misdeclared(
            f"{properties['StreamSpecification'].source}: this stream has no StreamViewType: add one"
        )
    if isinstance(keys := request.get("KeySchema"), dict) and "HashKeyElement" in keys:
        _convert_old_key(request, keys)
    add_optional(request, properties)
    return request


def global_indexes(table: str, written: Node, deferred: Collection[str] = ()) -> list[Request]:
    """Return GSIs without the optional settings that cannot be evaluated. Raises `ValueError`."""
    reading, indexes = written.template.reading, []
    for element in written.elements():
        index: Request = {}
        for name, member in element.entries():
            if name in deferred:
                index[name] = member
            elif name in _OPTIONAL_IN_INDEX:
                with reading.optional(f"{name} of an index of table {table}", *settings_of(name)):
                    index[name] = member().setting()
            else:
                index[name] = member().evaluate() if name == "IndexName" else member().setting()
        indexes.append({name: value for name, value in index.items() if value is not None})
    return indexes


def completed(request: Request, properties: Node) -> Request:
    """Return a request with the types that CreateTable needs, and without what it would refuse."""
    request = typed(request)
    for index in (*request.get("LocalSecondaryIndexes", ()), *request.get("GlobalSecondaryIndexes", ())):
        if index.get("Projection", {}).get("NonKeyAttributes") == []:
            del index["Projection"]["NonKeyAttributes"]
    if request.get("BillingMode") == "PAY_PER_REQUEST":
        _drop_zero_capacity(request)
    return without_refused(properties.template.reading, properties.source, request)


def add_stream_settings(request: Request, written: Node) -> None:
    """Add the tags and the policy of the stream, which CloudFormation sets by its ARN."""
    reading, stream = written.template.reading, request["StreamSpecification"]
    with reading.optional(f"Tags of the stream of table {request['TableName']}", Setting.STREAM_TAG):
        stream["Tags"] = _tags(written["Tags"], Setting.STREAM_TAG) or None
    with reading.optional(
        f"ResourcePolicy of the stream of table {request['TableName']}", Setting.STREAM_POLICY
    ):
        if (policy := _policy(written["ResourcePolicy"])) is not None:
            stream["ResourcePolicy"] = checked_policy(reading, written.source, policy, of_stream=True)


def _convert_old_key(request: Request, keys: Request) -> None:
    """Convert a key in the form of the API of 2011, which CloudFormation takes and Elastic Beanstalk's samples have."""
    elements = [keys["HashKeyElement"], *filter(None, [keys.get("RangeKeyElement")])]
    names = [each["AttributeName"] for each in elements]
    request["KeySchema"] = key_schema(names[:1], names[1:])
    request.setdefault("AttributeDefinitions", elements)


def add_optional(request: Request, properties: Node) -> None:
    """Add the settings that a table can do without."""
    reading = properties.template.reading
    for name, member in properties.entries():
        with reading.optional(f"{name} of table {request['TableName']}", *settings_of(name)):
            if name in _OPTIONAL:
                request[name] = member().setting()
            elif name == "Tags":
                request[name] = _tags(member()) or None
            elif name == "SSESpecification":
                request[name] = _encryption(member())
            elif name == "ResourcePolicy":
                request[name] = _policy(member())


def _tags(written: Node, setting: Setting = Setting.TAG) -> list[Request]:
    def member(name: str, number: int) -> Any:
        tag = tags.child(number, tags.value[number]).chosen()
        return NO_TAG if tag.value is None else tag[name].evaluate()

    tags = written.chosen()
    read = partial(read_tags, tags.template.reading, tags.source, setting=setting)
    if hasattr(tags.value, "keys"):  # SAM's tags are an object
        return read([str(key) for key in tags.value], lambda key: tags[key].evaluate())
    return read(range(len(tags.value or ())), partial(member, "Value"), partial(member, "Key"))


def _encryption(written: Node) -> Request | None:
    if not typed(written["SSEEnabled"].setting(), "Enabled"):
        return None
    encryption = {"Enabled": True, "SSEType": written["SSEType"].evaluate()}
    with written.template.reading.optional("the encryption key", Setting.ENCRYPTION):
        if key := written["KMSMasterKeyId"].evaluate():
            encryption |= {"SSEType": encryption["SSEType"] or "KMS", "KMSMasterKeyId": key}
    return encryption


def _policy(written: Node) -> str | None:
    document = written["PolicyDocument"].evaluate()
    if document is None:
        return None
    return document if isinstance(document, str) else orjson.dumps(document).decode()


def _add_simple_key(request: Request, properties: Node) -> None:
    """Complete SAM's table, which has a partition key only."""
    key = properties["PrimaryKey"]
    name, kind = key["Name"].evaluate() or "id", key["Type"].setting() or "String"
    implied = {
        "KeySchema": key_schema([name], []),
        "AttributeDefinitions": [{"AttributeName": name, "AttributeType": kind[:1]}],
    }
    for member, value in implied.items():
        if request.setdefault(member, value) != value:
            raise Misdeclared(
                f"{properties[member].source}: a SimpleTable has no {member}: write PrimaryKey, or use the type {TABLE}"
            )
    if "ProvisionedThroughput" not in request:
        request["BillingMode"] = "PAY_PER_REQUEST"
    if "SSESpecification" not in request:
        with properties.template.reading.optional("SSESpecification", Setting.ENCRYPTION):
            shared = properties.template.root["Globals"]["SimpleTable"]
            request["SSESpecification"] = _encryption(shared["SSESpecification"])


def _drop_zero_capacity(request: Request) -> None:
    """Remove capacities of 0, by which templates say that a table or index is on demand."""
    for each in (request, *request.get("GlobalSecondaryIndexes", ())):
        if not any(each.get("ProvisionedThroughput", {}).values()):
            each.pop("ProvisionedThroughput", None)
