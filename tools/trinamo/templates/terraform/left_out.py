"""The settings of tables that are unknown if a resource or an argument of Terraform is left out."""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from typing import Any, Final

from trinamo.server.init.source import Unbounded, Unresolved
from trinamo.server.init.unknown import Setting
from trinamo.templates.accounting import Path
from trinamo.templates.misspellings import Misdeclared
from trinamo.templates.reading import Reading
from trinamo.templates.settings import REPLICAS, table_in
from trinamo.templates.survey import UNREADABLE
from trinamo.templates.terraform.values import MissingVariable

OF_RESOURCE: Final[dict[str, tuple[Setting, ...]]] = {
    "aws_dynamodb_global_secondary_index": (Setting.GSI,),
    "aws_dynamodb_resource_policy": (Setting.POLICY, Setting.STREAM_POLICY),
    "aws_dynamodb_tag": (Setting.TAG, Setting.STREAM_TAG),
    "aws_dynamodb_contributor_insights": (Setting.INSIGHTS,),
    "aws_dynamodb_table_replica": REPLICAS,
    "aws_appautoscaling_target": (Setting.SCALING,),
    "aws_appautoscaling_policy": (Setting.SCALING,),
    "aws_appautoscaling_scheduled_action": (Setting.SCALING,),
}
OF_ANY_RESOURCE: Final = frozenset(each for settings in OF_RESOURCE.values() for each in settings)

_OF_ARGUMENT: Final[dict[str | int, tuple[Setting, ...]]] = {
    "billing_mode": (Setting.BILLING_MODE, Setting.CAPACITY),
    "deletion_protection_enabled": (Setting.PROTECTION,),
    "global_secondary_index": (Setting.GSI,),
    "global_table_witness": (Setting.STRONG_REPLICAS,),
    "kms_key_arn": (Setting.ENCRYPTION,),
    "local_secondary_index": (Setting.LSI,),
    "on_demand_throughput": (Setting.ON_DEMAND_LIMIT,),
    "point_in_time_recovery": (Setting.RECOVERY,),
    "propagate_tags": (Setting.TAG,),
    "provisioned_throughput": (Setting.CAPACITY,),
    "read_capacity": (Setting.CAPACITY,),
    "replica": REPLICAS,
    "server_side_encryption": (Setting.ENCRYPTION,),
    "stream_enabled": (Setting.STREAM,),
    "table_class": (Setting.TABLE_CLASS,),
    "table_class_override": (Setting.TABLE_CLASS,),
    "ttl": (Setting.TTL,),
    "warm_throughput": (Setting.WARM_THROUGHPUT,),
    "write_capacity": (Setting.CAPACITY,),
}
_NAMING_TABLE: Final = ("table_name", "resource_arn", "resource_id", "global_table_arn")


def table_of(reading: Reading, arguments: Mapping[str, Any]) -> str | None:
    """Return the table to which a resource adds something. None if that is not known."""
    for name in () if reading.is_survey else _NAMING_TABLE:
        with suppress(*UNREADABLE):
            if name in arguments:
                return table_in(arguments[name])
    return None


@contextmanager
def optional_resource(reading: Reading, what: str, kind: str, arguments: Mapping[str, Any]) -> Iterator[None]:
    """Surround the reading of a resource that adds to a table, as `Reading.optional` does."""
    with reading.optional(what):
        try:
            yield
        except ValueError:
            with reading.about(table_of(reading, arguments)):
                reading.mark_unknown(*OF_RESOURCE[kind], only_adds=True)
            raise


@contextmanager
def required(reading: Reading, what: str, *, if_known: bool = False) -> Iterator[None]:
    """Surround what a table cannot do without. With `if_known`, a value that only a deployment has is just a note."""
    with reading.optional(what):
        try:
            yield
        except ValueError as error:
            is_unknown = isinstance(error, Unresolved) and not isinstance(error, MissingVariable)
            if isinstance(error, Unbounded) or (if_known and is_unknown):
                raise
            raise Misdeclared(str(error)) from None


def mark_argument(reading: Reading, kind: str, path: Path, *, only_adds: bool = False) -> None:
    """Mark the settings that an argument of a resource decides."""
    if path[0] in ("tags", "default_tags"):
        if kind.startswith("aws_dynamodb_"):
            reading.mark_unknown(Setting.TAG, name=str(path[1]) if path[1:] else None, only_adds=only_adds)
        return
    whole = (Setting.KEY,) if path == ("range_key",) else OF_RESOURCE.get(kind, ())
    settings = next((_OF_ARGUMENT[step] for step in reversed(path) if step in _OF_ARGUMENT), whole)
    reading.mark_unknown(*settings, only_adds=only_adds)
