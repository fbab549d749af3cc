"""The auto scaling that the replicas of a global table share: pure functions. Each Region has targets of its own.

1. Limits, suspensions and the policy are copied to a new replica, and to all replicas when they are set. Tags and scheduled
   actions stay in their Region.
2. Write capacity is the same everywhere, so its targets also share their activities: no Region repeats the decision of another.
"""

from collections.abc import Callable, Iterator, Sequence
from typing import Final

import attrs

from trinamo.cluster.global_tables import peers_of, spread_settings
from trinamo.cluster.records import TableRecord
from trinamo.cluster.view import CatalogView
from trinamo.model.scaling.targets import WRITE, ScalableTarget, ScalingPolicy, TargetKey
from trinamo.model.tables.specs import BillingMode, TableSpec, TableStatus, Throughput

NEW_INDEX_LIMITS: Final = 1, 10  # observed
NEW_INDEX_PERCENT: Final = 70.0

DrawId = Callable[[], str]


def copy_of(
    target: ScalableTarget, replica: TableRecord, view: CatalogView, draw_id: DrawId, now: float
) -> ScalableTarget:
    """Return the target of a replica that has the shared settings of `target`."""
    key = target.key._replace(table=replica.address)
    own = view.targets.get(key) or ScalableTarget(
        *key.table, key.index_name, key.capacity, draw_id(), "", now, 0, 0
    )
    names = "minimum", "maximum", "limits_are_new", "scale_in_suspended", "scale_out_suspended", "policy"
    history = ("activities", "scaled_in_at", "scaled_out_at") if key.capacity == WRITE else ()
    shared = {name: getattr(target, name) for name in (*names, *history)}
    return attrs.evolve(own, table_id=replica.table_id, **shared)


def targets_of_new_replica(
    source: TableRecord, replica: TableRecord, view: CatalogView, draw_id: DrawId
) -> list[ScalableTarget]:
    """Return copies of all targets of the table from which a replica is made."""
    targets = view.targets_of.get(source.table_id, ())
    return [copy_of(each, replica, view, draw_id, replica.created_at) for each in targets]


def targets_of_new_indexes(
    changed: Sequence[TableRecord], view: CatalogView, draw_id: DrawId, now: float
) -> Iterator[ScalableTarget]:
    """Yield the write targets of indexes that a change adds to provisioned global tables, which must have one."""
    for table in changed:
        if (
            not (table.peers or table.shared_replicas)
            or table.target_spec.billing_mode is not BillingMode.PROVISIONED
        ):
            continue
        for index in table.target_spec.global_indexes:
            if view.tables[table.address].index(index.name) is None:
                key = TargetKey(table.address, index.name, WRITE)
                policy = ScalingPolicy(key.default_policy_name, draw_id(), now, NEW_INDEX_PERCENT)
                yield ScalableTarget(
                    *key.table,
                    key.index_name,
                    WRITE,
                    draw_id(),
                    table.table_id,
                    now,
                    *NEW_INDEX_LIMITS,
                    False,
                    policy=policy,
                )


def scaled_replicas(table: TableRecord, spec: TableSpec, view: CatalogView) -> list[TableRecord]:
    """Return a table that begins to change to the capacity of `spec`, and its peers if the write capacity changes."""
    if spec == table.spec:
        return []
    new = attrs.evolve(table, status=TableStatus.UPDATING, next_spec=spec)
    if table.shared_replicas:  # they are one table
        return spread_settings(table, new, view.tables)
    if not peers_of(table, view.tables):
        return [new]
    return spread_settings(attrs.evolve(table, next_spec=_with_writes_of(table.spec, spec)), new, view.tables)


def _with_writes_of(old: TableSpec, new: TableSpec) -> TableSpec:
    def mixed(before: Throughput | None, after: Throughput | None) -> Throughput:
        assert before is not None, "it is provisioned"
        assert after is not None
        return Throughput(after.read, before.write)

    indexes = tuple(
        attrs.evolve(after, throughput=mixed(before.throughput, after.throughput))
        for before, after in zip(old.global_indexes, new.global_indexes, strict=True)
    )
    return attrs.evolve(new, throughput=mixed(old.throughput, new.throughput), global_indexes=indexes)
