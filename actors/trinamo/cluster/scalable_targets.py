"""The scalable targets of an account and a Region as a whole, for resets and snapshots. None means any account or Region."""

from collections.abc import Sequence

import attrs

from trinamo.cluster.catalog import Catalog, CatalogChange, Tables
from trinamo.cluster.records import Counters, target_key
from trinamo.cluster.view import CatalogView
from trinamo.model.scaling.targets import ScalableTarget


def copy_targets(view: CatalogView, account: str | None, region: str | None) -> list[ScalableTarget]:
    """Return targets for `replace_targets`. Those that act on no table have an empty `table_id`."""
    return [
        each if each.table_id in view.routes else attrs.evolve(each, table_id="")
        for each in view.targets.values()
        if account in (None, each.account) and region in (None, each.region)
    ]


async def replace_targets(
    catalog: Catalog,
    account: str | None,
    region: str | None,
    copies: Sequence[ScalableTarget] = (),
    now: float = 0.0,
) -> None:
    """Replace targets by copies, which act on the tables that have their names now. Raises operating errors."""

    def decide(_: Counters, tables: Tables) -> CatalogChange | None:
        new = {
            each.key: attrs.evolve(
                _not_after(each, now), table_id=table.table_id if table and each.table_id else ""
            )
            for each in copies
            for table in [tables.get(each.key.table)]
        }
        old = copy_targets(catalog.view, account, region)
        removed = [target_key(each.key) for each in old if each.key not in new]
        return CatalogChange([], removed, targets=list(new.values())) if new or removed else None

    if copies or catalog.view.targets:  # the caller has just read the catalog
        await catalog.change(decide)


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
