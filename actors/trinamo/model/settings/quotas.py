"""The default quotas of capacity: of a table or index, and of an account in a Region.

They are checked only with throttling, since AWS raises them on request and many tests declare huge capacities. Only numbers
that rise are checked, so a table that exceeds a quota can still be changed in other respects.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

from trinamo.model.requests.errors import limit_exceeded
from trinamo.model.requests.limits import (
    ACCOUNT_READ_UNITS,
    ACCOUNT_WRITE_UNITS,
    TABLE_READ_UNITS,
    TABLE_WRITE_UNITS,
)
from trinamo.model.settings.throughput import REFER_TO_GUIDE
from trinamo.model.tables.specs import IndexSpec, TableSpec, Throughput


class _Quota(NamedTuple):
    kind: str
    of_table: int
    of_account: int

    def units(self, throughput: Throughput | None) -> int:
        if throughput is None:
            return 0
        return (throughput.read if self.kind == "Read" else throughput.write) or 0

    def reserved(self, spec: TableSpec) -> int:
        return self.units(spec.throughput) + sum(self.units(each.throughput) for each in spec.global_indexes)


_QUOTAS: Final = (
    _Quota("Read", TABLE_READ_UNITS, ACCOUNT_READ_UNITS),
    _Quota("Write", TABLE_WRITE_UNITS, ACCOUNT_WRITE_UNITS),
)


def check_quotas(old: TableSpec | None, new: TableSpec, others: Iterable[TableSpec], region: str) -> None:
    """Check a new or changed table. `others` are the other tables of its account and Region. Raises `ApiError`."""
    former = {} if old is None else {index.name: index for index in old.global_indexes}
    others = list(others)
    for quota in _QUOTAS:
        _check_units(quota, old, new, region)
        for index in new.global_indexes:
            _check_units(quota, former.get(index.name), index, region)
    for quota in _QUOTAS:
        before = 0 if old is None else quota.reserved(old)
        requested = quota.reserved(new) - before
        reserved = before + sum(map(quota.reserved, others))
        if requested > 0 and reserved + requested > quota.of_account:
            name = f"{quota.kind}CapacityUnits"
            raise limit_exceeded(
                f"This request would have caused the {name} limit to be exceeded for the account in {region}."
                f" Current {name} reserved by the account: {reserved}. Limit: {quota.of_account}."
                f" Requested: {requested}. {REFER_TO_GUIDE}"
            )


def _check_units(
    quota: _Quota, old: TableSpec | IndexSpec | None, new: TableSpec | IndexSpec, region: str
) -> None:
    def exceeds(setting: str) -> bool:
        before = quota.units(getattr(old, setting, None))
        if setting == "warm":  # it keeps the highest provisioned throughput
            before = max(before, quota.units(getattr(old, "throughput", None)))
        return quota.units(getattr(new, setting)) > max(quota.of_table, before)

    kind = "index" if isinstance(new, IndexSpec) else "table"
    resource = f"index {new.name}" if kind == "index" else kind
    if exceeds("throughput"):
        subject = f"{quota.kind}CapacityUnits" + (f" for {resource}" if kind == "index" else "")
        raise limit_exceeded(
            f"The requested {subject}, {quota.units(new.throughput)}, is above the per {kind} maximum for the"
            f" account in {region}. Per {kind} maximum: {quota.of_table}. {REFER_TO_GUIDE}"
        )
    for setting, subject in (
        ("on_demand", f"Max{quota.kind}RequestUnits for OnDemandThroughput"),
        ("warm", f"{quota.kind}UnitsPerSecond for WarmThroughput"),
    ):
        if exceeds(setting):
            raise limit_exceeded(
                f"Subscriber limit exceeded: Requested {subject} for {resource} exceeds"
                f" TableMax{quota.kind}CapacityUnits of the account in region {region}"
            )
