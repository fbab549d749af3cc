"""Terraform's replicas: the blocks of a table, and `aws_dynamodb_table_replica`. Configurations, states and plans are read alike."""

import re
from typing import Any, Final

from trinamo.server.init.source import Source
from trinamo.server.init.unknown import Setting
from trinamo.templates.reading import DeclaredReplica, Reading, Request, members, text_of
from trinamo.templates.settings import RECOVERY, REPLICAS, read_tags
from trinamo.templates.terraform.resources import OF_EVERY_RESOURCE, Arguments, blocks_of, is_on
from trinamo.templates.terraform.values import known

REPLICA: Final = "aws_dynamodb_table_replica"

_TABLE_ARN: Final = re.compile(r"arn:[^:]*:dynamodb:([^:]+):[^:]*:table/([^/]+)")


def read_replica_blocks(
    reading: Reading, source: Source, table: Arguments, request: Request, region: str | None
) -> None:
    """Read the replicas and the witness among the arguments of a table, whose request is given."""
    name = request["TableName"]
    for kind in ("replica", "global_table_witness"):
        with reading.about(str(name)), reading.optional(f"{kind} of table {name}", *REPLICAS):
            for block in blocks_of(table, kind):
                other = text_of(members(block, source).get("region_name"), source)
                with reading.about(str(name), other):
                    settings = _settings(reading, block) if kind == "replica" else None
                if settings is not None and is_on(block, "propagate_tags") and "Tags" in request:
                    settings["Tags"] = request["Tags"]
                strong = known(block.get("consistency_mode")) == "STRONG"
                reading.found.replicas.append(DeclaredReplica(source, name, region, other, settings, strong))


def read_replica(
    reading: Reading, source: Source, region: Any, arguments: Arguments, default_tags: Arguments
) -> None:
    """Read an `aws_dynamodb_table_replica` of a Region. Raises `ValueError`."""
    arn = _TABLE_ARN.fullmatch(str(known(arguments.get("global_table_arn"))))
    if arn is None:
        raise ValueError(
            f"{source}: global_table_arn is not the ARN of a table, or not known before it is applied"
        )
    if not isinstance(region, str) or not region:
        raise ValueError(f"{source}: nothing names the Region of this replica")
    with (
        reading.about(arn[2], region),
        reading.accounted(arguments, source, "", (*OF_EVERY_RESOURCE, "global_table_arn", "tags")) as watched,
    ):
        settings = _settings(reading, watched)
    with reading.about(arn[2], region), reading.optional("the tags of this replica", Setting.TAG):
        own = members(known(arguments.get("tags_all") or arguments.get("tags")), source)
        holders = dict.fromkeys(default_tags, default_tags) | dict.fromkeys(own, own)
        if tags := read_tags(reading, source, holders, lambda key: known(holders[key][key])):
            settings["Tags"] = tags
    reading.found.replicas.append(DeclaredReplica(source, arn[2], arn[1], region, settings))


def _settings(reading: Reading, replica: Arguments) -> Request:
    settings: Request = {}
    with reading.optional("the key of this replica", Setting.ENCRYPTION):
        if key := known(replica.get("kms_key_arn")):
            settings["SSESpecification"] = {"KMSMasterKeyId": key}
    with reading.optional("a setting of this replica", Setting.RECOVERY):
        if is_on(replica, "point_in_time_recovery"):
            settings[RECOVERY] = {"PointInTimeRecoveryEnabled": True}
    with reading.optional("a setting of this replica", Setting.PROTECTION):
        if is_on(replica, "deletion_protection_enabled"):
            settings["DeletionProtectionEnabled"] = True
    with reading.optional("a setting of this replica", Setting.TABLE_CLASS):
        if table_class := known(replica.get("table_class_override")):
            settings["TableClass"] = table_class
    return settings
