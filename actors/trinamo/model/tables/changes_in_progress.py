"""What a table refuses while it is being changed, and how an accepted update joins the one in progress.

UPDATING does not mean locked, and ACTIVE does not mean idle: the answer depends on the running change and on the new one.
The pairs with a text of their own were observed. Of the others, those are refused that change the same thing, or that
meet a table which users see UPDATING.
"""

from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from typing import Any, Final, NamedTuple

import attrs

from trinamo.model.requests.errors import ApiError, in_use, indexes_exceeded
from trinamo.model.requests.shapes import Request
from trinamo.model.settings import resource_policies, tags
from trinamo.model.settings.encryption import read_encryption
from trinamo.model.tables.settings import (
    CAPACITY,
    INDEXES,
    Setting,
    changing_settings,
    deleted_indexes,
    index_actions,
    is_warming,
    requested_settings,
    shows_as_updating,
    updated_indexes,
)
from trinamo.model.tables.specs import BillingMode, ChangeHistory, IndexSpec, TableSpec

_IOPS: Final = "Table IOPS are currently being updated. Table: {table}"
_OF_STREAM: Final = "when stream status is being updated. {stream}"
_OF_CLASS: Final = (
    "when a table class update is in progress. Table: {table} TableClassUpdateInProgress: {table_class}"
)
_LIMITS: Final = "OnDemandThroughput cannot be updated while"
_STREAM, _CLASS, _ON_DEMAND = {Setting.STREAM}, {Setting.CLASS}, {Setting.LIMITS}

# The running changes, the requested ones, and the reason of the refusal. The first that fits decides.
_REFUSED: Final[tuple[tuple[AbstractSet[Setting], AbstractSet[Setting], str], ...]] = (
    (CAPACITY, CAPACITY, _IOPS),
    (CAPACITY, _STREAM, "Can't enable or disable stream while table IOPS are being updated. Table: {table}"),
    (CAPACITY, INDEXES, "Can't create or delete indexes while table IOPS are being updated. Table: {table}"),
    ({Setting.MODE}, _ON_DEMAND, f"{_LIMITS} BillingMode update is in progress"),
    (_STREAM, _STREAM, "A stream status change is currently in progress. {stream}"),
    (_STREAM, CAPACITY, f"Can't change table IOPS {_OF_STREAM}"),
    (_STREAM, _CLASS, f"Can't update table class {_OF_STREAM}"),
    (_STREAM, INDEXES, f"Can't create or delete an index {_OF_STREAM}"),
    (_STREAM, _ON_DEMAND, f"{_LIMITS} stream status update is in progress. {{stream}}"),
    (_CLASS, _CLASS, f"Can't update table class {_OF_CLASS}"),
    (_CLASS, _STREAM, f"Can't change stream status {_OF_CLASS}"),
    (_CLASS, INDEXES, f"Can't create or delete an index {_OF_CLASS}"),
    (
        _CLASS,
        _ON_DEMAND,
        f"{_LIMITS} TableClass update is in progress. TableClassUpdateInProgress: {{table_class}}",
    ),
    ({Setting.ENCRYPTION}, {Setting.ENCRYPTION}, "Server-Side Encryption is still being updated"),
    ({Setting.NEW_INDEX}, CAPACITY, "Can't change table IOPS when an index is being created. {indexes}"),
    ({Setting.NEW_INDEX}, _STREAM, "Can't change stream status when an index is being created. {indexes}"),
    ({Setting.NEW_INDEX}, _ON_DEMAND, f"{_LIMITS} index creation is in progress for indexes: [{{index}}]"),
    ({Setting.DELETED_INDEX}, CAPACITY, "Can't change table IOPS when an index is being deleted. {indexes}"),
    (
        {Setting.DELETED_INDEX},
        _ON_DEMAND,
        f"{_LIMITS} index deletion is in progress for indexes: [{{index}}]",
    ),
    ({Setting.WARM}, CAPACITY, _IOPS),
    ({Setting.UPDATED_INDEX}, {Setting.MODE}, _IOPS),
)
_ALWAYS_ACCEPTED: Final = {Setting.PROTECTION, Setting.ENCRYPTION, Setting.WARM, Setting.UPDATED_INDEX}
_OF_THE_TABLE: Final = CAPACITY | {Setting.CLASS, Setting.ENCRYPTION, Setting.WARM}


class Progress(NamedTuple):
    """A table that may be changing: the spec in force, its target, and whether each new index is being backfilled."""

    spec: TableSpec
    target: TableSpec
    new_indexes: Mapping[str, bool]

    @property
    def is_allocating(self) -> bool:
        """Whether an index was added whose backfill has not begun."""
        return not all(self.new_indexes.values())

    @property
    def is_updating(self) -> bool:
        """Whether users see the table UPDATING."""
        return self.is_allocating or shows_as_updating(self.spec, self.target)


# --- refusals


def refusal_of_update(table: Progress, request: Request) -> ApiError | None:
    """Return the error of an UpdateTable that the changes in progress do not allow."""
    return next(_refusals_of_indexes(table, request), None) or _refusal_of_settings(table, request)


def _refusals_of_indexes(table: Progress, request: Request) -> Iterator[ApiError]:
    spec, target, new_indexes = table
    deleted = deleted_indexes(spec, target)
    for kind, action in index_actions(request):
        name = action["IndexName"]
        which = f"Table: {spec.name} Index: {name}"
        if name in deleted:
            yield in_use(f"Index is being deleted. {which}")
        elif kind is Setting.DELETED_INDEX and new_indexes.get(name) is False:
            yield in_use(
                "Index creation is in resource allocation phase."
                f" Retry deletion during backfilling phase or when the index is active. {which}"
            )
        elif kind is Setting.UPDATED_INDEX and new_indexes.get(name) is False:
            yield in_use(
                f"Index is being created but is not backfilling yet.  {which}"
            )  # two blanks: observed
        elif kind in INDEXES and {*deleted, *new_indexes} - {name}:
            yield indexes_exceeded()
        elif kind is not Setting.NEW_INDEX and (
            name in updated_indexes(spec, target)
            or ("ProvisionedThroughput" in action and is_warming(spec, target, name))
        ):
            yield in_use(f"Index is being updated.  {which}")


def _refusal_of_settings(table: Progress, request: Request) -> ApiError | None:
    spec, target, new_indexes = table
    running = changing_settings(spec, target) | ({Setting.NEW_INDEX} if new_indexes else set())
    wanted = requested_settings(request)
    if request.get("BillingMode") == spec.billing_mode is BillingMode.PAY_PER_REQUEST:
        wanted.discard(Setting.MODE)  # it has no effect, not even during a switch to provisioned capacity
    if Setting.ENCRYPTION in wanted and read_encryption(request["SSESpecification"]) == target.encryption:
        wanted.discard(Setting.ENCRYPTION)
    if table.is_allocating and Setting.WARM in wanted:
        text = "Table is under system maintenance, please try again later"
        return ApiError("InternalServerError", text, status=500)
    if not table.is_allocating and Setting.MODE not in wanted and Setting.THROUGHPUT in wanted:
        running.discard(Setting.NEW_INDEX)
    for first, second, reason in _REFUSED:
        if running & first and wanted & second:
            return in_use(reason.format_map(_names(table)))
    if table.is_updating and wanted - _ALWAYS_ACCEPTED:
        return in_use(f"Table is being updated: {spec.name}")
    return None


def _names(table: Progress) -> dict[str, str | None]:
    spec, target, new_indexes = table
    index = ", ".join((*new_indexes, *deleted_indexes(spec, target)))
    operation = "DISABLE" if target.stream_view is None else "ENABLE"
    return {
        "table": spec.name,
        "stream": f"Table: {spec.name} Stream: {target.stream_label} Operation: {operation}",
        "table_class": target.table_class,
        "index": index,
        "indexes": f"Table: {spec.name} Indexes: [{index}]",
    }


def refusal_of_deletion(table: Progress) -> ApiError | None:
    """Return the error of a DeleteTable that the updates in progress do not allow."""
    running = changing_settings(table.spec, table.target)
    if running & _OF_THE_TABLE:
        return in_use(f"Table: {table.spec.name} is in the process of being updated.")
    if Setting.STREAM in running:
        return in_use("Cannot delete table while stream is being enabled/disabled.")
    if running or table.new_indexes:
        return in_use("Cannot delete table while indexes are being created, updated, or deleted.")
    return None


def check_recent_changes(spec: TableSpec, now: float) -> None:
    """Check that a table to delete has no change of its tags or policy in progress. Raises `ApiError`."""
    if tags.change_in_progress(spec, now) is not None:
        raise in_use(f"Table tags are being updated: {spec.name}")
    if resource_policies.is_changing(spec, now):
        raise in_use(f"Table {spec.name} has a pending resource-based policy update.")


# --- accepted updates


def joined_targets(spec: TableSpec, running: TableSpec, new: TableSpec) -> TableSpec:
    """Return the target with the changes of two targets of one spec. Where both change a value, `new` wins."""
    joined: TableSpec = _joined(spec, running, new)
    return joined


def _joined(base: Any, running: Any, new: Any) -> Any:
    if new == base:
        return running
    if running == base or not isinstance(base, TableSpec | IndexSpec | ChangeHistory):
        return new
    values: dict[str, Any] = {}
    for field in attrs.fields(type(base)):
        join = _joined_indexes if field.name == "global_indexes" else _joined
        values[field.name] = join(*(getattr(each, field.name) for each in (base, running, new)))
    return type(base)(**values)


def _joined_indexes(*versions: tuple[IndexSpec, ...]) -> tuple[IndexSpec, ...]:
    base, running, new = ({index.name: index for index in each} for each in versions)
    deleted = base.keys() - (running.keys() & new.keys())
    return tuple(
        _joined(base[name], running[name], new[name]) if name in base else index
        for name, index in (running | new).items()
        if name not in deleted
    )
