"""What the formats have in common: the types of settings, tags, and the settings of triggers."""

import re
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from typing import Any, Final

from trinamo.model.requests.errors import ApiError
from trinamo.model.requests.shapes import read_request
from trinamo.model.settings.policy_documents import canonical_document
from trinamo.model.settings.tags import tags
from trinamo.model.tables.create_table import CREATE_TABLE, table_spec
from trinamo.server.init.source import Source
from trinamo.server.init.tables import LATEST_STREAM
from trinamo.server.init.unknown import Setting
from trinamo.templates.accounting import Path, unknown_members
from trinamo.templates.creatable import creatable
from trinamo.templates.misspellings import Misdeclared
from trinamo.templates.reading import DeclaredTrigger, FindFunction, Reading, Request, text_of

TIME_TO_LIVE: Final = "TimeToLiveSpecification"
RECOVERY: Final = "PointInTimeRecoverySpecification"
INSIGHTS: Final = "ContributorInsightsSpecification"
NO_TAG: Final = object()
REPLICAS: Final = (Setting.REPLICA, Setting.STRONG_REPLICAS)

TRIGGER_SETTINGS: Final = (
    "BatchSize",
    "BisectBatchOnFunctionError",
    "Enabled",
    "FilterCriteria",
    "FunctionResponseTypes",
    "MaximumBatchingWindowInSeconds",
    "MaximumRecordAgeInSeconds",
    "MaximumRetryAttempts",
    "ParallelizationFactor",
    "StartingPosition",
    "TumblingWindowInSeconds",
)

_SETTINGS: Final = {
    "BillingMode": Setting.BILLING_MODE,
    "DeletionProtectionEnabled": Setting.PROTECTION,
    "GlobalSecondaryIndexes": Setting.GSI,
    "KeySchema": Setting.KEY,
    "LocalSecondaryIndexes": Setting.LSI,
    "OnDemandThroughput": Setting.ON_DEMAND_LIMIT,
    "ProvisionedThroughput": Setting.CAPACITY,
    "Replicas": Setting.REPLICA,
    "ResourcePolicy": Setting.POLICY,
    "SSESpecification": Setting.ENCRYPTION,
    "StreamSpecification": Setting.STREAM,
    "TableClass": Setting.TABLE_CLASS,
    "Tags": Setting.TAG,
    "VectorIndexes": Setting.VECTOR_INDEX,
    "WarmThroughput": Setting.WARM_THROUGHPUT,
    INSIGHTS: Setting.INSIGHTS,
    RECOVERY: Setting.RECOVERY,
    TIME_TO_LIVE: Setting.TTL,
}
_MEMBERS: Final = {
    TIME_TO_LIVE: ("Enabled", "AttributeName"),
    RECOVERY: ("PointInTimeRecoveryEnabled", "RecoveryPeriodInDays"),
    INSIGHTS: ("Enabled", "Mode"),
}
_OF_STREAM: Final = {"Tags": ("TagResource", "Tags"), "ResourcePolicy": ("PutResourcePolicy", "Policy")}
_DISPENSABLE: Final = (
    "DeletionProtectionEnabled",
    "OnDemandThroughput",
    "ResourcePolicy",
    "SSESpecification",
    "TableClass",
    "WarmThroughput",
)
_WITH_ARNS: Final = ("ResourcePolicy", "SSESpecification")
"""These may be valid on AWS and invalid here, where a logical ID stands for an ARN."""
_NUMBER: Final = re.compile(r".*(Units|PerSecond|InDays|InSeconds|Attempts)|BatchSize|Dimensions|.*Factor")
_BOOLEAN: Final = re.compile(r".*Enabled|BisectBatchOnFunctionError")
_TRUTH: Final = {"true": True, "yes": True, "on": True, "false": False, "no": False, "off": False}
_TEXT: Final = ("AttributeName", "IndexName", "TableName")
_STREAM_ARN: Final = re.compile(r"arn:[^:]*:dynamodb:[^:]*:[^:]*:table/([^/]+)/stream/")


def typed(value: Any, name: object = "") -> Any:
    """Return settings with the types that the API needs. Parameters are texts, and the tools convert them."""
    if isinstance(value, dict):
        return {member: typed(each, member) for member, each in value.items() if each is not None}
    if isinstance(value, list):
        return [typed(each) for each in value]
    if isinstance(value, str):
        if _NUMBER.fullmatch(str(name)) and re.fullmatch(r"\s*-?[0-9]{1,18}\s*", value):
            return int(value)
        if _BOOLEAN.fullmatch(str(name)) and value.lower() in _TRUTH:
            return _TRUTH[value.lower()]
    if isinstance(value, float):
        value = float(value)  # Terraform's arithmetic has a subclass, which orjson rejects
    return str(value) if name in _TEXT and type(value) in (int, float) else value


def split_request(request: Request) -> tuple[Request, list[tuple[str, Request]]]:
    """Return the CreateTable request of a declared table, and the operations that make its other settings."""
    creation, table = creatable(request), {"TableName": request["TableName"]}
    updates = []
    for member, operation in ((TIME_TO_LIVE, "UpdateTimeToLive"), (RECOVERY, "UpdateContinuousBackups")):
        setting = creation.pop(member, None)
        if setting is not None and not _is_off(member, setting):
            updates.append((operation, {**table, member: setting}))
    if isinstance(stream := creation.get("StreamSpecification"), dict):
        creation["StreamSpecification"] = stream = dict(stream)
        for member, (operation, parameter) in _OF_STREAM.items():
            if member in stream:
                updates.append((operation, {"ResourceArn": LATEST_STREAM, parameter: stream.pop(member)}))
    watched = [(table, creation.pop(INSIGHTS, None))]
    indexes = creation.get("GlobalSecondaryIndexes")
    if isinstance(indexes, list) and all(isinstance(index, dict) for index in indexes):
        creation["GlobalSecondaryIndexes"] = indexes = [dict(index) for index in indexes]
        watched += [
            ({**table, "IndexName": index.get("IndexName")}, index.pop(INSIGHTS, None)) for index in indexes
        ]
    for subject, setting in watched:
        if isinstance(setting, dict) and setting.get("Enabled"):
            mode = {"ContributorInsightsMode": setting["Mode"]} if "Mode" in setting else {}
            updates.append(
                ("UpdateContributorInsights", {**subject, "ContributorInsightsAction": "ENABLE", **mode})
            )
    return creation, updates


def unknown_settings(request: Request, source: Source) -> Iterator[tuple[Source, Path]]:
    """Yield the members of a declared table that none of its operations has."""
    yield from unknown_members(split_request(request)[0], CREATE_TABLE, source)
    for setting, known in _MEMBERS.items():
        if isinstance(written := request.get(setting), dict):
            yield from ((source.at(setting, name), (setting, name)) for name in written if name not in known)


def _is_off(member: str, setting: Any) -> bool:
    if not isinstance(setting, dict):
        return False
    return not (
        setting.get("Enabled", True) if member == TIME_TO_LIVE else setting.get("PointInTimeRecoveryEnabled")
    )


def without_refused(reading: Reading, source: Source, request: Request) -> Request:
    """Return a request without the `_WITH_ARNS` that CreateTable would refuse. Raises `Misdeclared` for other settings."""
    optional = [name for name in _DISPENSABLE if name in request]
    needed = {name: value for name, value in request.items() if name not in optional}
    if not optional or reading.is_survey or refusal(needed) is not None:
        return request
    for name in optional:
        error = refusal({**needed, name: request[name]})
        if error is None and name == "ResourcePolicy":
            error = _policy_refusal(canonical_document(request[name]))
        if error is None:
            needed[name] = request[name]
        elif name not in _WITH_ARNS and request[name] not in ("", {}):
            raise Misdeclared(f"{source}: correct {name} of table {request['TableName']}: {error}")
        else:
            reading.note(f"{source}: {error}; {name} of table {request['TableName']} is left out")
            reading.mark_unknown(*settings_of(name))
    return needed


def refusal(request: Request) -> ApiError | None:
    """Return the error with which CreateTable would reject a request, if any."""
    try:
        table_spec(read_request(CREATE_TABLE, deepcopy(creatable(request))))
    except ApiError as error:
        return error
    return None


def checked_policy(reading: Reading, source: Source, policy: str, *, of_stream: bool) -> str:
    """Return the canonical form of a resource policy. Raises `ValueError` if PutResourcePolicy would reject it."""
    try:
        document = canonical_document(policy)
    except ApiError as error:
        raise ValueError(f"{source}: {error}") from None
    # A survey has stand-ins for unknown values, and must keep what the policy allows.
    if not reading.is_survey and (refused := _policy_refusal(document, of_stream=of_stream)):
        raise ValueError(f"{source}: {refused}")
    return document


def _policy_refusal(document: str, *, of_stream: bool = False) -> ApiError | None:
    from trinamo.permissions.resource_policies import check_resource_policy  # few tables have a policy

    try:
        check_resource_policy(document, of_stream=of_stream)
    except ApiError as error:
        return error
    return None


def key_schema(partition: Iterable[Any], sort: Iterable[Any]) -> list[Request]:
    """Return the KeySchema with these attributes. Empty names stand for none."""
    roles = (("HASH", partition), ("RANGE", sort))
    return [{"AttributeName": name, "KeyType": role} for role, names in roles for name in names if name]


def settings_of(*properties: str) -> list[Setting]:
    """Return the settings that these members of a declared table decide."""
    return [_SETTINGS[each] for each in properties if each in _SETTINGS]


def read_tags(
    reading: Reading,
    source: Source,
    written: Iterable[Any],
    value_of: Callable[[Any], Any],
    key_of: Callable[[Any], Any] = lambda key: key,
    setting: Setting = Setting.TAG,
) -> list[Request]:
    """Return the tags that have a valid value here. A tag is omitted if its key or value is `NO_TAG`."""
    found: dict[str, Request] = {}
    for each in written:
        with reading.optional("this tag"):
            with reading.deciding(setting, only_adds=True):
                if (key := key_of(each)) is NO_TAG:
                    continue
                key = text_of(key, source)
            with reading.deciding(setting, name=key):
                if (value := value_of(each)) is not NO_TAG:
                    found[key] = _checked_tag(key, value, source)
    return list(found.values())


def _checked_tag(key: str, value: Any, source: Source) -> Request:
    tag = {"Key": key, "Value": "" if value is None else text_of(value, source)}
    try:
        tags([tag])
    except ApiError as error:
        raise ValueError(f"{source}: {error}") from None
    return tag


def table_in(reference: object) -> str | None:
    """Return the table in a name, an ARN or the resource ID of a scalable target. None if that is not a string."""
    return reference.split("table/", 1)[-1].partition("/")[0] if isinstance(reference, str) else None


def table_of_stream(arn: Any) -> str | None:
    """Return the name of the table with this stream. None for another source of events, such as a queue."""
    match = _STREAM_ARN.match(arn) if isinstance(arn, str) else None
    return match and match[1]


def function_name(arn: str) -> str:
    """Return the name of a function that is given by its name or ARN, perhaps with an alias."""
    return arn.rpartition(":function:")[2].partition(":")[0]


def add_trigger(
    reading: Reading,
    source: Source,
    table: str,
    names: Iterable[str],
    settings: Request,
    function: FindFunction,
) -> None:
    """Add an event source mapping, unless it is disabled."""
    settings = typed(settings)
    if settings.pop("Enabled", True):
        reading.found.triggers.append(
            DeclaredTrigger(source, table, tuple(dict.fromkeys(names)), settings, function)
        )
