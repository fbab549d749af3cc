"""Terraform's tables, items and event source mappings as requests. Configurations, states and plans are read alike."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import partial
from typing import Any, Final

import orjson

from trinamo.server.init.source import Source, Unresolved
from trinamo.templates.api_files import add_items
from trinamo.templates.reading import Reading, Request, members
from trinamo.templates.settings import (
    RECOVERY,
    TIME_TO_LIVE,
    add_trigger,
    function_name,
    key_schema,
    read_tags,
    table_of_stream,
    typed,
    without_refused,
)
from trinamo.templates.terraform.values import known

Arguments = Mapping[str, Any]

TABLE: Final = "aws_dynamodb_table"
ITEM: Final = "aws_dynamodb_table_item"
MAPPING: Final = "aws_lambda_event_source_mapping"

_THROUGHPUTS: Final = {
    "OnDemandThroughput": ("on_demand_throughput", "max_read_request_units", "max_write_request_units"),
    "WarmThroughput": ("warm_throughput", "read_units_per_second", "write_units_per_second"),
}
_WITHOUT_EFFECT: Final = (
    "import_table",
    "restore_source_name",
    "restore_source_table_arn",
    "resource_policy",
    "resource_policy_statements",
)
TABLE_ARGUMENTS: Final = {
    *_WITHOUT_EFFECT,
    *("replica", "global_table_witness"),
    *(
        "name",
        "region",
        "hash_key",
        "range_key",
        "attribute",
        "global_secondary_index",
        "local_secondary_index",
    ),
    *(
        "billing_mode",
        "read_capacity",
        "write_capacity",
        "on_demand_throughput",
        "warm_throughput",
        "table_class",
    ),
    *(
        "stream_enabled",
        "stream_view_type",
        "ttl",
        "point_in_time_recovery",
        "server_side_encryption",
        "tags",
        "tags_all",
    ),
    *("deletion_protection_enabled", "count", "for_each", "provider", "depends_on", "lifecycle", "timeouts"),
}
_MAPPING_SETTINGS: Final = (
    "batch_size",
    "bisect_batch_on_function_error",
    "enabled",
    "function_response_types",
    "maximum_batching_window_in_seconds",
    "maximum_record_age_in_seconds",
    "maximum_retry_attempts",
    "parallelization_factor",
    "starting_position",
    "tumbling_window_in_seconds",
)


def table_request(reading: Reading, source: Source, table: Arguments, default_tags: Arguments) -> Request:
    """Return the request for the arguments of an `aws_dynamodb_table`. Raises `ValueError`."""
    try:
        request = _needed(table)
    except KeyError as error:
        raise ValueError(f"{source}: this table has no {error.args[0]}") from None
    of_table = f"of table {request['TableName']}"
    for name, read in _OPTIONAL.items():
        with reading.optional(f"{name} {of_table}"):
            request[name] = read(table)
    if request.get("SSESpecification"):
        with reading.optional("the key of the encryption"):
            key = _get(_first(table, "server_side_encryption"), "kms_key_arn")
            request["SSESpecification"] |= {"SSEType": "KMS", "KMSMasterKeyId": key} if key else {}
    with reading.optional(f"the limit of the throughput {of_table}"):
        request |= _limits(table, request["BillingMode"])
    holders = dict.fromkeys(default_tags, default_tags)  # of each tag, which is evaluated by itself
    with reading.optional(f"Tags {of_table}"):
        for each in blocks_of(table, "tags_all") or blocks_of(table, "tags"):  # a block in Terraform 0.11
            holders |= dict.fromkeys(members(each, source), each)
    tags = read_tags(
        reading, source, holders, lambda key: None if holders[key][key] is None else (key, holders[key][key])
    )
    request["Tags"] = tags or None
    for name in _WITHOUT_EFFECT:
        with reading.optional(f"{name} {of_table}"):
            if _get(table, name):
                raise ValueError(f"{source}: this has no effect here")
    return without_refused(reading, source, typed(request))


def _needed(table: Arguments) -> Request:
    mode = _get(table, "billing_mode") or "PROVISIONED"
    request: Request = {"TableName": _need(table, "name"), "KeySchema": _keys(table), "BillingMode": mode}
    definitions = {_need(each, "name"): _need(each, "type") for each in blocks_of(table, "attribute")}
    request["AttributeDefinitions"] = [
        {"AttributeName": name, "AttributeType": code} for name, code in definitions.items()
    ]
    request |= _capacity(table, mode)
    partition = [request["KeySchema"][0]["AttributeName"]]
    for index in blocks_of(table, "local_secondary_index"):
        keys = key_schema(partition, [_need(index, "range_key")])
        request.setdefault("LocalSecondaryIndexes", []).append(_index(index, keys))
    for index in blocks_of(table, "global_secondary_index"):
        everywhere = _index(index, _keys(index)) | _capacity(index, mode) | _limits(index, mode)
        request.setdefault("GlobalSecondaryIndexes", []).append(everywhere)
    if is_on(table, "stream_enabled"):
        request["StreamSpecification"] = {
            "StreamEnabled": True,
            "StreamViewType": _need(table, "stream_view_type"),
        }
    ttl = _first(table, "ttl")
    if is_on(ttl, "enabled") and _get(ttl, "attribute_name"):
        request[TIME_TO_LIVE] = {"Enabled": True, "AttributeName": _get(ttl, "attribute_name")}
    return request


def _recovery(table: Arguments) -> Request | None:
    block = _first(table, "point_in_time_recovery")
    if not is_on(block, "enabled"):
        return None
    return {
        "PointInTimeRecoveryEnabled": True,
        "RecoveryPeriodInDays": _get(block, "recovery_period_in_days") or None,
    }


_OPTIONAL: Final[dict[str, Any]] = {
    "DeletionProtectionEnabled": lambda table: is_on(table, "deletion_protection_enabled") or None,
    "TableClass": lambda table: _get(table, "table_class") or None,
    "SSESpecification": lambda table: (
        {"Enabled": True} if is_on(_first(table, "server_side_encryption"), "enabled") else None
    ),
    RECOVERY: _recovery,
}


def _get(block: Arguments, name: str) -> Any:
    return known(block.get(name))


def _need(block: Arguments, name: str) -> Any:
    value = _get(block, name)
    if value in (None, ""):
        raise KeyError(name)
    return value


def is_on(block: Arguments, name: str) -> bool:
    return _get(block, name) in (True, "true", "1")


def blocks_of(block: Arguments, name: str) -> list[Any]:
    """Return the blocks of one kind. In Terraform's JSON a single block is an object, and several are a list."""
    found = _get(block, name) or []
    return [known(each) for each in found] if isinstance(found, list) else [found]


def _first(block: Arguments, name: str) -> Arguments:
    return next(iter(blocks_of(block, name)), {})


def _keys(keyed: Arguments) -> list[Request]:
    if elements := blocks_of(keyed, "key_schema"):
        roles = [(_need(each, "key_type"), _need(each, "attribute_name")) for each in elements]
        return key_schema(*([name for role, name in roles if role == wanted] for wanted in ("HASH", "RANGE")))
    return key_schema([_need(keyed, "hash_key")], [_get(keyed, "range_key")])


def _index(index: Arguments, keys: list[Request]) -> Request:
    projection = {"ProjectionType": _need(index, "projection_type")}
    if names := _get(index, "non_key_attributes"):
        projection["NonKeyAttributes"] = [known(name) for name in names]
    return {"IndexName": _need(index, "name"), "KeySchema": keys, "Projection": projection}


def _capacity(block: Arguments, mode: str) -> Request:
    if mode != "PROVISIONED":
        return {}
    read, write = (_get(block, name) or 1 for name in ("read_capacity", "write_capacity"))
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def _limits(block: Arguments, mode: str) -> Request:
    found = {}
    for member, (name, *arguments) in _THROUGHPUTS.items():
        units = typed({_camel(each): _get(_first(block, name), each) or None for each in arguments})
        if units and (mode != "PROVISIONED" or member == "WarmThroughput"):
            found[member] = units
    return found


def _camel(name: str) -> str:
    return name.title().replace("_", "")


def table_of_module(call: Arguments) -> Arguments:
    """Return the arguments of the table that the registry's usual module makes of these inputs."""

    def later(name: str) -> Any:
        try:
            return call.get(name)
        except Unresolved as error:
            return error

    def indexes(name: str) -> list[Any]:
        found = call.get(name) or []
        if isinstance(found, Mapping):
            return [{**known(index), "name": known(index).get("name") or key} for key, index in found.items()]
        return list(found)

    tags = later("tags") or {}
    return {
        name: later(name) for name in call if name not in ("providers", "depends_on", "count", "for_each")
    } | {
        "attribute": call.get("attributes"),
        "billing_mode": call.get("billing_mode") or "PAY_PER_REQUEST",
        "global_secondary_index": indexes("global_secondary_indexes"),
        "local_secondary_index": indexes("local_secondary_indexes"),
        "replica": later("replica_regions") or later("replicas"),
        "tags": tags if isinstance(tags, Unresolved) else {**tags, "Name": call.get("name")},
        "ttl": later("ttl")
        or {"enabled": later("ttl_enabled"), "attribute_name": later("ttl_attribute_name")},
        "point_in_time_recovery": later("point_in_time_recovery")
        or {
            "enabled": later("point_in_time_recovery_enabled"),
            "recovery_period_in_days": later("point_in_time_recovery_period_in_days"),
        },
        "server_side_encryption": later("server_side_encryption")
        or {
            "enabled": later("server_side_encryption_enabled"),
            "kms_key_arn": later("server_side_encryption_kms_key_arn"),
        },
    }


def is_without_effect(kind: object) -> bool:
    """Return whether a type of resource is one of DynamoDB's that is not read."""
    return str(kind).startswith(("aws_dynamodb_", "awscc_dynamodb_")) and kind not in (TABLE, ITEM)


def read_item(reading: Reading, source: Source, arguments: Arguments) -> None:
    """Read an `aws_dynamodb_table_item`. Raises `ValueError`."""
    written, table = arguments.get("item"), arguments.get("table_name")
    try:
        item = orjson.loads(written or "")
    except orjson.JSONDecodeError as error:
        raise ValueError(f"{source}: this item is not JSON: {error}") from None
    if not isinstance(table, str):
        raise ValueError(f"{source}: this item has no table_name")
    add_items(reading, source, table, [item], optional=True)


def variables_of(function: Arguments) -> Iterator[tuple[str, Callable[[], Any]]]:
    """Yield the environment variables of an `aws_lambda_function`, or of the registry's usual module for functions."""
    variables = (
        _get(function, "environment_variables") or _get(_first(function, "environment"), "variables") or {}
    )
    for name in variables:
        yield name, partial(_get, variables, name)


def read_mapping(reading: Reading, source: Source, mapping: Arguments, names: Iterable[str] = ()) -> None:
    """Read an `aws_lambda_event_source_mapping`, if its source is the stream of a table. Raises `ValueError`."""
    if not _get(mapping, "starting_position"):  # a queue has none
        return
    if _get(mapping, "event_source_arn") is None:
        raise ValueError(
            f"{source}: the source of this event source mapping is not known before it is applied"
        )
    table = table_of_stream(_get(mapping, "event_source_arn"))
    if table is None:
        return
    settings = {_camel(name): _get(mapping, name) for name in _MAPPING_SETTINGS}
    for name in (
        "BatchSize",
        "MaximumRecordAgeInSeconds",
        "ParallelizationFactor",
        "TumblingWindowInSeconds",
    ):
        settings[name] = settings[name] or None  # a state has 0 for what is not set
    if filters := blocks_of(_first(mapping, "filter_criteria"), "filter"):
        settings["FilterCriteria"] = {"Filters": [{"Pattern": _get(each, "pattern")} for each in filters]}
    if blocks_of(mapping, "destination_config"):
        reading.note(f"{source}: a trigger sends nothing to this destination")
    add_trigger(
        reading, source, table, [function_name(str(_get(mapping, "function_name"))), *names], settings
    )
