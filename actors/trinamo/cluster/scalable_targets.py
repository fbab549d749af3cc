"""Copies and replaces scalable targets, for resets and snapshots."""

from collections.abc import Callable, Iterable, Sequence

import attrs

from trinamo.cluster.catalog import Catalog, CatalogChange, Tables
from trinamo.cluster.records import Counters, target_key
from trinamo.cluster.view import CatalogView
from trinamo.model.scaling.targets import ScalableTarget
from trinamo.model.tables.specs import TableAddress


def copy_targets(view: CatalogView, targets: Iterable[ScalableTarget]) -> list[ScalableTarget]:
    """Return targets for `replace_targets`. Those that act on no table have an empty `table_id`."""
    return [each if each.table_id in view.routes else attrs.evolve(each, table_id="") for each in targets]


async def replace_targets(
    catalog: Catalog,
    chosen: Callable[[TableAddress], bool],
    copies: Sequence[ScalableTarget] = (),
    now: float = 0.0,
) -> None:
    """Replace the targets of the chosen tables by copies, which act on the tables that have their names now. Raises operating errors."""

    def decide(_: Counters, tables: Tables) -> CatalogChange | None:
        change = targets_replaced(catalog.view, chosen, copies, now, tables)
        return change if change.targets or change.removed else None

    if copies or catalog.view.targets:  # the caller has just read the catalog
        await catalog.change(decide)


def targets_replaced(
    view: CatalogView,
    chosen: Callable[[TableAddress], bool],
    copies: Sequence[ScalableTarget],
    now: float,
    tables: Tables,
) -> CatalogChange:
    """Return the change of `replace_targets`, for a catalog with these tables."""
    new = {
        each.key: attrs.evolve(
            _not_after(each, now), table_id=table.table_id if table and each.table_id else ""
        )
        for each in copies
        for table in [tables.get(each.key.table)]
    }
    removed = [target_key(key) for key in view.targets if chosen(key.table) and key not in new]
    return CatalogChange([], removed, targets=list(new.values()))


def _not_after(target: ScalableTarget, now: float) -> ScalableTarget:
    """Return a target without a past that is later than now: a reset sets the clock back."""
    return attrs.evolve(
        target,
        actions=tuple(
            attrs.evolve(each, done_until=now, created_at=min(each.created_at, now))
            for each in target.actions
        ),
        activities=tuple(attrs.evolve(each, at=min(each.at, now)) for each in target.activities),
        scaled_in_at=target.scaled_in_at and min(target.scaled_in_at, now),
        scaled_out_at=target.scaled_out_at and min(target.scaled_out_at, now),
    )
