"""Terraform's resources that add to a table which another resource declares: an index, a policy, a tag, Contributor Insights.

Configurations, states and plans are read alike.
"""

import re
from collections.abc import Callable
from typing import Final

from trinamo.server.init.source import Source
from trinamo.server.init.unknown import Setting
from trinamo.templates.misspellings import OF_TERRAFORM_INDEX
from trinamo.templates.reading import DeclaredAddition, Reading, Request, table_arn
from trinamo.templates.settings import INSIGHTS, checked_policy, read_tags, typed
from trinamo.templates.terraform.resources import (
    OF_EVERY_RESOURCE,
    Arguments,
    blocks_of,
    first_block,
    index_request,
    keys_of,
    limits_of,
    needed,
)
from trinamo.templates.terraform.values import known

_Change = Callable[[Request], None]

_INDEXES: Final = "GlobalSecondaryIndexes"
_ARN: Final = re.compile(r"(arn:[^:]*:dynamodb:[^:]*:[^:]*:table/([^/]+))(/stream/.*)?")
_IRRELEVANT: Final = (*OF_EVERY_RESOURCE, "revision_id", "confirm_remove_self_resource_access")


def read_addition(
    reading: Reading,
    source: Source,
    region: str | None,
    kind: str,
    written: Arguments,
    *,
    quiet: bool = False,
) -> None:
    """Read a resource of one of the kinds `ADDITIONS`. A `quiet` one may be for a table that is not read. Raises `ValueError`."""
    what, read = ADDITIONS[kind]
    with reading.accounted(
        written, source, "", _IRRELEVANT, vocabulary=OF_TERRAFORM_INDEX if kind == INDEX else None
    ) as arguments:
        try:
            table, change = read(reading, source, region, arguments)
        except KeyError as error:
            raise ValueError(
                f"{source}: {error.args[0]} is missing, or not known before it is applied"
            ) from None
    reading.found.additions.append(DeclaredAddition(source, table, region, what, change, quiet))


def _index(reading: Reading, source: Source, region: str | None, arguments: Arguments) -> tuple[str, _Change]:
    projection = first_block(arguments, "projection")
    index = index_request(needed(arguments, "index_name"), projection, keys_of(arguments))
    keys = blocks_of(arguments, "key_schema")
    types = {needed(each, "attribute_name"): needed(each, "attribute_type") for each in keys}
    provisioned = first_block(arguments, "provisioned_throughput")
    units = {
        f"{kind}CapacityUnits": known(provisioned.get(f"{kind.lower()}_capacity_units")) or 1
        for kind in ("Read", "Write")
    }
    table = _table_named(needed(arguments, "table_name"))
    with reading.about(table):
        limits = limits_of(reading, arguments, "PAY_PER_REQUEST", f"of an index of table {table}")
    warm = {name: each for name, each in limits.items() if name == "WarmThroughput"}
    by_mode = {"PROVISIONED": {"ProvisionedThroughput": units, **warm}, "PAY_PER_REQUEST": limits}

    def change(request: Request) -> None:
        indexes = request.setdefault(_INDEXES, [])
        if any(each["IndexName"] == index["IndexName"] for each in indexes):
            return  # a state lists it in the table too
        indexes.append(typed(index | by_mode[request.get("BillingMode", "PROVISIONED")]))
        defined = {each["AttributeName"]: each["AttributeType"] for each in request["AttributeDefinitions"]}
        for name, code in types.items():
            if name not in defined:
                request["AttributeDefinitions"].append({"AttributeName": name, "AttributeType": code})
            elif defined[name] != code:
                raise ValueError(
                    f"the attribute {name} has the type {defined[name]} in the table, not {code}"
                )

    return table, change


def _policy(
    reading: Reading, source: Source, region: str | None, arguments: Arguments
) -> tuple[str, _Change]:
    arn = _resource_of(source, arguments)
    policy = str(needed(arguments, "policy")).replace(arn[1], table_arn(region, arn[2]))  # a state has AWS's
    checked_policy(reading, source, policy, of_stream=bool(arn[3]))
    return arn[2], lambda request: _holder(request, arn).update(ResourcePolicy=policy)


def _tag(reading: Reading, source: Source, region: str | None, arguments: Arguments) -> tuple[str, _Change]:
    arn = _resource_of(source, arguments)
    key, setting = needed(arguments, "key"), Setting.STREAM_TAG if arn[3] else Setting.TAG
    with reading.about(arn[2]):
        added = read_tags(reading, source, [key], lambda _: arguments.get("value"), setting=setting)

    def change(request: Request) -> None:
        holder = _holder(request, arn)
        if tags := {each["Key"]: each for each in (*holder.get("Tags", ()), *added)}:
            holder["Tags"] = list(tags.values())

    return arn[2], change


def _insights(
    reading: Reading, source: Source, region: str | None, arguments: Arguments
) -> tuple[str, _Change]:
    index, mode = known(arguments.get("index_name")), known(arguments.get("mode"))

    def change(request: Request) -> None:
        holders = [each for each in request.get(_INDEXES, ()) if each["IndexName"] == index]
        if index and not holders:
            raise ValueError(f"there is no index {index}")
        (holders[0] if index else request)[INSIGHTS] = {"Enabled": True} | ({"Mode": mode} if mode else {})

    table = _table_named(needed(arguments, "table_name"))
    with reading.about(table):  # its index may be left out
        reading.mark_unknown(Setting.INSIGHTS, name=str(index or ""), only_adds=True)
    return table, change


def _table_named(name_or_arn: object) -> str:
    return str(name_or_arn).rpartition(":table/")[2]


def _resource_of(source: Source, arguments: Arguments) -> re.Match[str]:
    arn = _ARN.fullmatch(str(needed(arguments, "resource_arn")))
    if arn is None:
        raise ValueError(f"{source}: resource_arn is not the ARN of a table or stream")
    return arn


def _holder(request: Request, arn: re.Match[str]) -> Request:
    """Return the settings of the table, or of its stream if the ARN names that."""
    if arn[3] and "StreamSpecification" not in request:
        raise ValueError("the table has no stream")
    return request["StreamSpecification"] if arn[3] else request


INDEX: Final = "aws_dynamodb_global_secondary_index"
RESOURCE_POLICY: Final = "aws_dynamodb_resource_policy"
ADDITIONS: Final = {
    INDEX: ("index", _index),
    RESOURCE_POLICY: ("resource policy", _policy),
    "aws_dynamodb_tag": ("tag", _tag),
    "aws_dynamodb_contributor_insights": ("Contributor Insights setting", _insights),
}
"""What each kind adds, and its reader."""
