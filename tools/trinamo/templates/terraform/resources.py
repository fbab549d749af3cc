"""Terraform's tables, items and event source mappings as requests. Configurations, states and plans are read alike."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager
from functools import partial
from typing import Any, Final

import orjson

from trinamo.permissions.unknown_names import has_unknown
from trinamo.server.init.source import Source, Unresolved
from trinamo.server.init.unknown import Setting
from trinamo.templates.api_files import add_items
from trinamo.templates.misspellings import OF_TERRAFORM, OF_TERRAFORM_MODULE
from trinamo.templates.reading import DeclaredFunction, Reading, Request, members
from trinamo.templates.settings import (
    NO_TAG,
    RECOVERY,
    TIME_TO_LIVE,
    add_trigger,
    function_name,
    key_schema,
    read_tags,
    settings_of,
    table_of_stream,
    typed,
    without_refused,
)
from trinamo.templates.terraform.values import flatten, known

Arguments = Mapping[str, Any]

TABLE: Final = "aws_dynamodb_table"
ITEM: Final = "aws_dynamodb_table_item"
MAPPING: Final = "aws_lambda_event_source_mapping"

_THROUGHPUTS: Final = {
    "OnDemandThroughput": ("on_demand_throughput", "max_read_request_units", "max_write_request_units"),
    "WarmThroughput": ("warm_throughput", "read_units_per_second", "write_units_per_second"),
}
OF_EVERY_RESOURCE: Final = (
    *("count", "for_each", "provider", "providers", "depends_on", "lifecycle", "timeouts"),
    *("id", "arn", "region", "tags_all"),
)
"""Arguments that are Terraform's own, or that AWS computes."""
_IRRELEVANT_TO_TABLES: Final = (
    *OF_EVERY_RESOURCE,
    *("stream_arn", "stream_label", "tags"),  # tags_all has them
    *("read_capacity", "write_capacity", "stream_view_type", "ttl.attribute_name"),  # while off
    *("server_side_encryption.kms_key_arn", "point_in_time_recovery.recovery_period_in_days"),  # likewise
    *("hash_key", "range_key"),  # a state repeats key_schema in them
)
_INPUTS_OF_MODULE: Final = (
    *("source", "version", "create", "create_table", "attributes", "replica_regions", "replicas"),
    *("global_secondary_indexes", "local_secondary_indexes", "ttl_enabled", "ttl_attribute_name"),
    *("point_in_time_recovery_enabled", "point_in_time_recovery_period_in_days"),
    *("server_side_encryption_enabled", "server_side_encryption_kms_key_arn"),
    *(f"autoscaling_{each}" for each in ("enabled", "defaults", "read", "write", "indexes")),
    "ignore_changes_global_secondary_index",
)
"""What the registry's module turns into other arguments."""
_IRRELEVANT_TO_MAPPINGS: Final = (
    *OF_EVERY_RESOURCE,
    *("function_arn", "last_*", "state*", "uuid"),
)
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


def accounted_table(
    reading: Reading, source: Source, table: Arguments, *, of_module: bool = False
) -> AbstractContextManager[Arguments]:
    """Return the arguments of a table to read, as `Reading.accounted` does."""
    return reading.accounted(
        table,
        source,
        "",
        _IRRELEVANT_TO_TABLES + _INPUTS_OF_MODULE * of_module,
        vocabulary=OF_TERRAFORM_MODULE if of_module else OF_TERRAFORM,
    )


def table_request(reading: Reading, source: Source, table: Arguments, default_tags: Arguments) -> Request:
    """Return the request for the arguments of an `aws_dynamodb_table`. Raises `ValueError`."""
    try:
        request = _needed(table)
    except KeyError as error:
        raise ValueError(f"{source}: this table has no {error.args[0]}") from None
    if reading.is_survey:  # it needs no other settings, but also the attribute of a disabled TTL
        ttl = first_block(table, "ttl")
        may_be_on = is_on(ttl, "enabled") or has_unknown(_get(ttl, "enabled"))
        return request | {
            TIME_TO_LIVE: {"Enabled": may_be_on, "AttributeName": _get(ttl, "attribute_name") or None}
        }
    with reading.about(str(request["TableName"])):
        _add_optional(reading, source, request, table, default_tags)
        return without_refused(reading, source, typed(request))


def _add_optional(
    reading: Reading, source: Source, request: Request, table: Arguments, default_tags: Arguments
) -> None:
    of_table = f"of table {request['TableName']}"
    for name, read in _OPTIONAL.items():
        with reading.optional(f"{name} {of_table}", *settings_of(name)):
            request[name] = read(table)
    if request.get("SSESpecification"):
        with reading.optional("the encryption key", Setting.ENCRYPTION):
            key = _get(first_block(table, "server_side_encryption"), "kms_key_arn")
            request["SSESpecification"] |= {"SSEType": "KMS", "KMSMasterKeyId": key} if key else {}
    request |= limits_of(reading, table, request["BillingMode"], of_table)
    indexes = blocks_of(table, "global_secondary_index")
    for index, block in zip(request.get("GlobalSecondaryIndexes", ()), indexes, strict=True):
        index |= limits_of(reading, block, request["BillingMode"], f"of an index {of_table}")
    holders = dict.fromkeys(default_tags, default_tags)  # of each tag, which is evaluated by itself
    with reading.optional(f"Tags {of_table}", Setting.TAG):
        for each in blocks_of(table, "tags_all") or blocks_of(table, "tags"):  # a block in Terraform 0.11
            holders |= dict.fromkeys(members(each, source), each)
    tags = read_tags(
        reading, source, holders, lambda key: NO_TAG if holders[key][key] is None else holders[key][key]
    )
    request["Tags"] = tags or None


def _needed(table: Arguments) -> Request:
    mode = _get(table, "billing_mode") or "PROVISIONED"
    request: Request = {"TableName": needed(table, "name"), "KeySchema": keys_of(table), "BillingMode": mode}
    definitions = {needed(each, "name"): needed(each, "type") for each in blocks_of(table, "attribute")}
    request["AttributeDefinitions"] = [
        {"AttributeName": name, "AttributeType": code} for name, code in definitions.items()
    ]
    request |= _capacity(table, mode)
    partition = [request["KeySchema"][0]["AttributeName"]]
    for index in blocks_of(table, "local_secondary_index"):
        keys = key_schema(partition, [needed(index, "range_key")])
        request.setdefault("LocalSecondaryIndexes", []).append(
            index_request(needed(index, "name"), index, keys)
        )
    for index in blocks_of(table, "global_secondary_index"):
        everywhere = index_request(needed(index, "name"), index, keys_of(index))
        everywhere |= _capacity(index, mode)
        request.setdefault("GlobalSecondaryIndexes", []).append(everywhere)
    if is_on(table, "stream_enabled"):
        request["StreamSpecification"] = {
            "StreamEnabled": True,
            "StreamViewType": needed(table, "stream_view_type"),
        }
    ttl = first_block(table, "ttl")
    if is_on(ttl, "enabled"):
        request[TIME_TO_LIVE] = {"Enabled": True, "AttributeName": needed(ttl, "attribute_name")}
    return request


def _recovery(table: Arguments) -> Request | None:
    block = first_block(table, "point_in_time_recovery")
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
        {"Enabled": True} if is_on(first_block(table, "server_side_encryption"), "enabled") else None
    ),
    RECOVERY: _recovery,
}


def _get(block: Arguments, name: str) -> Any:
    return known(block.get(name))


def needed(block: Arguments, name: str) -> Any:
    value = _get(block, name)
    if value in (None, ""):
        raise KeyError(name)
    return value


def is_on(block: Arguments, name: str) -> bool:
    return _get(block, name) in (True, "true", "1")


def blocks_of(block: Arguments, name: str) -> list[Any]:
    """Return the blocks of one kind. In Terraform's JSON a single block is an object, and several are a list.

    Terraform 0.11 flattens lists, and its users write `["${var.indexes}"]` for a list.
    """
    return list(flatten(_get(block, name) or []))


def first_block(block: Arguments, name: str) -> Arguments:
    return next(iter(blocks_of(block, name)), {})


def keys_of(keyed: Arguments) -> list[Request]:
    if elements := blocks_of(keyed, "key_schema"):
        roles = [(needed(each, "key_type"), needed(each, "attribute_name")) for each in elements]
        return key_schema(*([name for role, name in roles if role == wanted] for wanted in ("HASH", "RANGE")))
    return key_schema([needed(keyed, "hash_key")], [_get(keyed, "range_key")])


def index_request(name: str, index: Arguments, keys: list[Request]) -> Request:
    projection = {"ProjectionType": needed(index, "projection_type")}
    if names := blocks_of(index, "non_key_attributes"):
        projection["NonKeyAttributes"] = [known(each) for each in names]
    return {"IndexName": name, "KeySchema": keys, "Projection": projection}


def _capacity(block: Arguments, mode: str) -> Request:
    if mode != "PROVISIONED":
        return {}
    read, write = (_get(block, name) or 1 for name in ("read_capacity", "write_capacity"))
    return {"ProvisionedThroughput": {"ReadCapacityUnits": read, "WriteCapacityUnits": write}}


def limits_of(reading: Reading, block: Arguments, mode: str, of_owner: str) -> Request:
    """Return the on-demand limits and the warm throughput of a table or index, as far as they can be evaluated."""
    found = {}
    for member, (name, *arguments) in _THROUGHPUTS.items():
        with reading.optional(f"{member} {of_owner}", *settings_of(member)):
            units = typed({_camel(each): _get(first_block(block, name), each) or None for each in arguments})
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
        "tags": {**tags, "Name": call.get("name")} if isinstance(tags, Mapping) else tags,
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


def is_of_dynamodb(kind: object) -> bool:
    """Return whether a type of resource is one of DynamoDB's."""
    return str(kind).startswith(("aws_dynamodb_", "awscc_dynamodb_"))


def read_item(reading: Reading, source: Source, arguments: Arguments) -> None:
    """Read an `aws_dynamodb_table_item`. Raises `ValueError`."""
    irrelevant = (*OF_EVERY_RESOURCE, "hash_key*", "range_key*")  # the table has them
    with reading.accounted(arguments, source, "", irrelevant) as watched:
        written, table = watched.get("item"), watched.get("table_name")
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
        _get(function, "environment_variables")
        or _get(first_block(function, "environment"), "variables")
        or {}
    )
    for name in variables:
        yield name, partial(_get, variables, name)


def read_mapping(
    reading: Reading,
    source: Source,
    mapping: Arguments,
    names: Iterable[str] = (),
    find: Callable[[str], DeclaredFunction | None] = lambda _: None,
) -> None:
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
    with reading.accounted(
        mapping, source, "", ("event_source_arn", "destination_config", *_IRRELEVANT_TO_MAPPINGS)
    ) as watched:
        _add_mapping(reading, source, table, watched, names, find)


def _add_mapping(
    reading: Reading,
    source: Source,
    table: str,
    mapping: Arguments,
    names: Iterable[str],
    find: Callable[[str], DeclaredFunction | None],
) -> None:
    settings = {_camel(name): _get(mapping, name) for name in _MAPPING_SETTINGS}
    for name in (
        "BatchSize",
        "MaximumRecordAgeInSeconds",
        "ParallelizationFactor",
        "TumblingWindowInSeconds",
    ):
        settings[name] = settings[name] or None  # a state has 0 for what is not set
    if filters := blocks_of(first_block(mapping, "filter_criteria"), "filter"):
        settings["FilterCriteria"] = {"Filters": [{"Pattern": _get(each, "pattern")} for each in filters]}
    function = function_name(str(_get(mapping, "function_name")))
    add_trigger(reading, source, table, [function, *names], settings, partial(find, function))
