"""UpdateTable: its shape, its checks in the service's order, and the table that results.

`check_update` checks the request alone, `updated_table` the request against the table. They accept every update that
the service accepts. The operation refuses features that this version does not have.

An update has a spec that is in force meanwhile, and a target. Some changes are in the first already: deletion protection,
the table's on-demand limits, the times of throughput changes, and new indexes. `settings` says which of the others users see
as UPDATING, and `changes_in_progress` what is refused meanwhile.
"""

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

import attrs

from trinamo.model.indexes.global_index_updates import (
    INDEX_UPDATES,
    VECTOR_INDEX_UPDATES,
    check_index_updates,
    check_index_updates_of_table,
    global_index_actions,
    updated_indexes,
)
from trinamo.model.indexes.vector_indexes import check_billing_mode
from trinamo.model.regions.replica_updates import REPLICA_UPDATES, WITNESS_UPDATES
from trinamo.model.requests.errors import (
    changed_too_soon,
    internal_failure,
    invalid_parameters,
    limit_exceeded,
    validation,
)
from trinamo.model.requests.limits import TABLE_CLASS_CHANGES_MAX
from trinamo.model.requests.scalar_shapes import Boolean, String
from trinamo.model.requests.shapes import Member, Request, Structure
from trinamo.model.settings.encryption import with_encryption
from trinamo.model.settings.throughput import (
    DAY_S,
    check_bounds,
    check_may_have_limits,
    check_throughput_change,
    provisioned,
    refuse_on_demand,
    stored_warm,
    updated_limits,
    updated_warm,
    warm_units,
    with_switch_to_on_demand,
    with_throughput_change,
    with_uncounted_decrease,
)
from trinamo.model.tables.request_shapes import (
    BILLING_MODE,
    DEFINITIONS,
    DELETION_PROTECTION,
    ENCRYPTION,
    ON_DEMAND,
    PROVISIONED,
    REPLICATION_MODE,
    STREAM,
    TABLE_CLASS,
    WARM,
)
from trinamo.model.tables.settings import INDEXES, Setting, requested_settings
from trinamo.model.tables.specs import (
    AutoScaling,
    BillingMode,
    ContributorInsights,
    IndexSpec,
    TableAddress,
    TableSpec,
    Throughput,
    stream_label,
)

TABLE_CLASS_INTERVAL_S: Final = 30 * DAY_S  # DynamoDB: at most two changes of the class in 30 days

PROTECTION_INTERVAL_S: Final = 15  # observed: deletion protection can be changed once in 15 seconds

_DEFAULT_CLASS: Final = "STANDARD"
_CONSISTENCY: Final = Member("MultiRegionConsistency", String(one_of=("EVENTUAL", "STRONG")))
_CHANGES: Final = (
    PROVISIONED,
    INDEX_UPDATES,
    BILLING_MODE,
    TABLE_CLASS,
    STREAM,
    ENCRYPTION,
    REPLICA_UPDATES,
    DELETION_PROTECTION,
    _CONSISTENCY,
    WITNESS_UPDATES,
    ON_DEMAND,
    WARM,
    REPLICATION_MODE,
    Member("DisassociationProtectionEnabled", Boolean()),
    VECTOR_INDEX_UPDATES,
)


def update_table_shape(table_name: Member) -> Structure:
    """Return the shape of an UpdateTable request; `table_name` is the member that names the table."""
    return Structure("UpdateTableInput", table_name, *_CHANGES, Member("AttributeDefinitions", DEFINITIONS))


class TableUpdate(NamedTuple):
    """The result of UpdateTable: the spec in force meanwhile, and the target, None if the change is already complete."""

    spec: TableSpec
    target: TableSpec | None


UpdateSpec = Callable[[TableSpec, float], TableUpdate]
"""Takes a table and the current time; raises the `ApiError` of an update that the table does not allow."""


class TimeLimits(NamedTuple):
    """The limits over time that apply, besides those of the table's own throughput, billing mode and class."""

    of_settings: bool = False
    """Deletion protection, encryption, and sending the present class."""
    of_indexes: bool = False
    """Decreases of the throughput of each global index."""


_NO_MORE_LIMITS: Final = TimeLimits()


# --- checks of the request alone


def check_update(request: Request) -> None:
    """Check a request of valid shape, as far as possible without its table. Raises `ApiError`."""
    given = request.get("ProvisionedThroughput")
    if request.get("BillingMode") == BillingMode.PAY_PER_REQUEST and given is not None:
        raise invalid_parameters(
            "ProvisionedThroughput cannot be specified when BillingMode is PAY_PER_REQUEST"
        )
    check_bounds(given)
    changes = (each for each in _CHANGES if each is not _CONSISTENCY and each is not WITNESS_UPDATES)
    if not any(request.get(each.name) not in (None, []) for each in changes):
        consistency = "" if _CONSISTENCY.name in request else f" {_CONSISTENCY.name},"
        raise validation(
            "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates,"
            f" SSESpecification, ReplicaUpdates, MultiAccountReplicaReady, ReplicaTransitRoleArn,{consistency}"
            " DeletionProtectionEnabled, OnDemandThroughput, WarmThroughput or TableClass is required"
        )
    check_index_updates(request)
    reason = next(_conflicts(requested_settings(request), request.get("BillingMode")), None)
    if reason is not None:
        raise invalid_parameters(reason)


def _conflicts(wanted: set[Setting], mode: str | None) -> Iterator[str]:
    """Yield the reasons why one request cannot make all these changes, in the service's order."""
    if len(wanted) < 2:
        return
    alone = "must be the only operation in the request"
    for setting, name in (
        (Setting.ENCRYPTION, "Server-Side Encryption"),
        (Setting.CLASS, "TableClass"),
        (Setting.PROTECTION, "DeletionProtection"),
    ):
        if setting in wanted:
            yield f"{name} modification {alone}"
    if Setting.LIMITS in wanted and wanted & {Setting.STREAM, Setting.WARM}:
        yield "OnDemandThroughput can only be combined with BillingMode in an UpdateTable request"
    if wanted >= {Setting.WARM, Setting.NEW_INDEX}:
        yield "Create global secondary index cannot be specified when updating WarmThroughput"
    if Setting.WARM in wanted:
        yield f"WarmThroughput {alone}"
    if Setting.STREAM in wanted and (Setting.THROUGHPUT in wanted or mode == BillingMode.PROVISIONED):
        yield "You cannot modify stream status while updating table IOPS"
    if wanted & INDEXES and Setting.THROUGHPUT in wanted:
        yield "You cannot create or delete index while updating table IOPS"
    if wanted & INDEXES and Setting.STREAM in wanted:
        yield "You cannot create or delete index while changing stream status"
    if Setting.REPLICAS in wanted:
        yield f"Replica modification {alone}"


# --- the updated table


def updated_table(
    spec: TableSpec,
    request: Request,
    now: float,
    limits: TimeLimits = _NO_MORE_LIMITS,
    address: TableAddress | None = None,
) -> TableUpdate:
    """Return the table after a checked update. Raises `ApiError` if the table does not allow it.

    A change of encryption needs the table's `address`.
    """
    wanted = requested_settings(request)
    if not wanted and request.keys() & {ON_DEMAND.name, WARM.name}:
        raise internal_failure()  # observed
    if Setting.PROTECTION in wanted:
        protected = request[DELETION_PROTECTION.name]
        return TableUpdate(_with_protection(spec, now, protected=protected, limited=limits.of_settings), None)
    if Setting.ENCRYPTION in wanted:
        assert address is not None
        given = request[ENCRYPTION.name]
        shown, new = spec, with_encryption(spec, given, address, now, limited=limits.of_settings)
    elif Setting.CLASS in wanted:
        shown, new = spec, _with_class(spec, request[TABLE_CLASS.name], now, limited=limits.of_settings)
    else:
        shown, new = _with_capacity_and_indexes(spec, request, now, limits)
        new = _with_stream(new, request.get(STREAM.name), now)
    is_complete = new == shown and Setting.NEW_INDEX not in wanted
    return TableUpdate(shown, None if is_complete else new)


def _with_capacity_and_indexes(
    spec: TableSpec, request: Request, now: float, limits: TimeLimits
) -> tuple[TableSpec, TableSpec]:
    """Return the spec during the update, and after it."""
    mode = BillingMode(request.get("BillingMode", spec.billing_mode))
    switches = mode is not spec.billing_mode
    _check_capacity(spec, request, mode)
    check_index_updates_of_table(spec, request, mode)
    indexes = updated_indexes(spec, request, mode, now, limited=limits.of_indexes)
    on_demand = updated_limits(request.get(ON_DEMAND.name), None if switches else spec.on_demand)
    warm = updated_warm(request.get(WARM.name), warm_units(spec.billing_mode, spec.throughput, spec.warm))
    throughput = provisioned(request[PROVISIONED.name]) if PROVISIONED.name in request else spec.throughput
    changes, on_demand_since = spec.changes, spec.on_demand_since
    if not switches:
        changes = with_throughput_change(changes, spec.throughput, throughput, now)
    elif mode is BillingMode.PAY_PER_REQUEST:
        throughput, changes, on_demand_since = Throughput(0, 0), with_switch_to_on_demand(changes, now), now
    shown = attrs.evolve(
        spec,
        on_demand=spec.on_demand if switches else on_demand,
        changes=with_uncounted_decrease(spec.changes, changes),
        global_indexes=indexes.shown,
        vector_indexes=indexes.shown_vector,
        attributes=indexes.shown_attributes,
    )
    return shown, attrs.evolve(
        spec,
        billing_mode=mode,
        throughput=throughput,
        on_demand=on_demand,
        on_demand_since=on_demand_since,
        warm=stored_warm(warm, mode, throughput, spec.warm),
        changes=changes,
        global_indexes=indexes.target,
        vector_indexes=indexes.target_vector,
        insights=_of_indexes(spec.insights, indexes.target),
        auto_scaling=_of_indexes(spec.auto_scaling, indexes.target),
        attributes=indexes.target_attributes,
    )


def _of_indexes[Setting: (ContributorInsights, AutoScaling)](
    settings: tuple[Setting, ...], indexes: tuple[IndexSpec, ...]
) -> tuple[Setting, ...]:
    """Return the settings of a table without those of deleted indexes."""
    names = (None, *(index.name for index in indexes))
    return tuple(each for each in settings if each.index in names)


def _check_capacity(spec: TableSpec, request: Request, mode: BillingMode) -> None:
    """Check that the capacity of the table and its indexes fits the billing mode, and changes. Raises `ApiError`."""
    given, updates = request.get(PROVISIONED.name), global_index_actions(request, "Update")
    if mode is BillingMode.PAY_PER_REQUEST:
        refuse_on_demand(given)
        return
    if spec.vector_indexes:
        check_billing_mode(mode)
    if "BillingMode" in request and given is None:
        raise invalid_parameters("ProvisionedThroughput must be specified when BillingMode is PROVISIONED")
    units = {
        name: provisioned(each[PROVISIONED.name])
        for name, each in updates.items()
        if PROVISIONED.name in each
    }
    for index in spec.global_indexes:
        if spec.billing_mode is not mode and index.name not in units:
            raise invalid_parameters(f"ProvisionedThroughput must be specified for index: {index.name}")
    check_may_have_limits(request.get(ON_DEMAND.name), mode)
    for name, action in updates.items():
        check_may_have_limits(action.get(ON_DEMAND.name), mode, name)
    if given is not None:
        check_throughput_change(spec.throughput, provisioned(given))
    for index in spec.global_indexes:
        if index.name in units and index.throughput is not None:
            check_throughput_change(index.throughput, units[index.name], index.name)


def _with_protection(spec: TableSpec, now: float, *, protected: bool, limited: bool) -> TableSpec:
    last = spec.changes.deletion_protection_at
    if limited and last is not None and abs(now - last) < PROTECTION_INTERVAL_S:  # clocks may differ
        raise changed_too_soon("Deletion protection setting", spec.name, last, PROTECTION_INTERVAL_S)
    if protected == spec.deletion_protection:
        return spec
    changes = attrs.evolve(spec.changes, deletion_protection_at=now)
    return attrs.evolve(spec, deletion_protection=protected, changes=changes)


def _with_stream(spec: TableSpec, given: Request | None, now: float) -> TableSpec:
    if given is None:
        return spec
    view = given.get("StreamViewType")
    if given["StreamEnabled"]:
        if view is None:
            raise invalid_parameters("If stream is being enabled then UpdateViewType is required")
        if spec.stream_view is not None:
            raise validation(f"Table already has an enabled stream: TableName: {spec.name}")
        return attrs.evolve(spec, stream_view=view, stream_label=stream_label(now, spec.stream_label))
    if view is not None:
        raise invalid_parameters("If stream is being disabled, then UpdateViewType must not be specified")
    if spec.stream_view is None:
        raise validation(f"Table has no stream to disable: TableName: {spec.name}")
    return attrs.evolve(spec, stream_view=None)


def _with_class(spec: TableSpec, requested: str, now: float, *, limited: bool) -> TableSpec:
    is_present = requested == (spec.table_class or _DEFAULT_CLASS)
    recent = tuple(each for each in spec.changes.table_class_changes if each > now - TABLE_CLASS_INTERVAL_S)
    if len(recent) >= TABLE_CLASS_CHANGES_MAX and (limited or not is_present):
        raise limit_exceeded(
            f"Subscriber limit exceeded: Updates to TableClass are limited to {TABLE_CLASS_CHANGES_MAX} times in"
            " 30 day(s)."
        )
    if is_present:
        return spec
    changes = attrs.evolve(spec.changes, table_class_changes=(*recent, now))
    return attrs.evolve(spec, table_class=requested, changes=changes)
