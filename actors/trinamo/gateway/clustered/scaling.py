"""Scalable targets in the catalog. The control loop `trinamo.supervisor.tables.auto_scaler` acts on them."""

from collections.abc import Sequence
from typing import Final

import attrs

from trinamo.cluster import Catalog, Tables
from trinamo.cluster.catalog import CatalogChange
from trinamo.cluster.global_tables import peers_of
from trinamo.cluster.records import Counters, target_key
from trinamo.cluster.replica_scaling import copy_of
from trinamo.gateway.caller import Caller
from trinamo.gateway.clustered.errors import translate_errors
from trinamo.gateway.clustered.records import DESCRIBE_WAIT_MAX_S, TableRecords
from trinamo.gateway.database.scaling import Edit
from trinamo.model.requests.errors import limit_exceeded
from trinamo.model.scaling.history import as_listed, is_remnant, kept_remnants, remnant_of
from trinamo.model.scaling.targets import ScalableTarget, TargetKey, units_of
from trinamo.model.tables.specs import TableAddress, TableStatus
from trinamo.world import Clock

TARGETS_MAX: Final = 5_000  # AWS: for DynamoDB in one account and Region


class ClusterScaling:
    """Implements `trinamo.gateway.database.Scaling` with the catalog."""

    def __init__(self, clock: Clock, catalog: Catalog, records: TableRecords) -> None:
        self._clock = clock
        self._catalog = catalog
        self._view = catalog.view
        self._records = records

    async def targets(self, caller: Caller) -> Sequence[ScalableTarget]:
        await self._records.refresh()
        return [each for each in self._of_caller(caller) if not is_remnant(each)]

    async def history(self, caller: Caller) -> Sequence[ScalableTarget]:
        await self._records.refresh()
        return [as_listed(each, self._clock.wall()) for each in self._of_caller(caller)]

    def _of_caller(self, caller: Caller) -> list[ScalableTarget]:
        seen = self._records.seen_by(*caller)
        return [
            attrs.evolve(target, table=seen.as_seen(key.table).name)
            for key, target in self._view.targets.items()
            if key.table in seen
        ]

    def _known(self, owner: TableAddress) -> list[ScalableTarget]:
        return [each for each in self._stored(owner) if not is_remnant(each)]

    def _stored(self, owner: TableAddress) -> list[ScalableTarget]:
        return [target for key, target in self._view.targets.items() if key.table[:2] == owner[:2]]

    def is_scaling(self, target: ScalableTarget) -> bool:
        routes = self._view.routes.get(target.table_id)
        if routes is None:
            return False
        return units_of(routes.record.spec, target.key) != units_of(routes.record.target_spec, target.key)

    async def change(self, caller: Caller, edits: Sequence[Edit]) -> Sequence[ScalableTarget | None]:
        results: list[ScalableTarget | None] = []

        def decide(_counters: Counters, _tables: Tables) -> CatalogChange | None:
            old = self._view.targets
            new: dict[TargetKey, ScalableTarget | None] = {}
            results[:] = [self._edit(caller, edit, new) for edit in edits]
            for key in [key for key, target in new.items() if target is None and key in old]:
                self._keep_activities(old[key], new)
            written = [target for key, target in new.items() if target is not None and target != old.get(key)]
            removed = [target_key(key) for key, target in new.items() if target is None and key in old]
            return CatalogChange([], removed, targets=written) if written or removed else None

        change = await translate_errors(self._catalog.change(decide))
        if change is not None and self._records.settled:
            keys = [target.key for target in change.targets if target.limits_are_new]
            await self._records.wait_for(lambda: all(map(self._is_within_limits, keys)), DESCRIBE_WAIT_MAX_S)
        return results

    def _edit(
        self, caller: Caller, edit: Edit, new: dict[TargetKey, ScalableTarget | None]
    ) -> ScalableTarget | None:
        """Return the result of an edit, and add it to `new`, with the targets of other Regions that follow it."""
        from trinamo.model.scaling.changes import Found

        view, draw_id, now = self._view, self._catalog.placement.draw_id, round(self._clock.wall(), 3)
        address = self._records.resolve(
            TableAddress(caller.account, edit.region or caller.region, edit.table)
        )
        key = TargetKey(address, edit.index_name, edit.capacity)
        old, table = new.get(key, view.targets.get(key)), view.tables.get(address)
        found = Found(key, old, None, "", now, draw_id())
        if table is not None and table.status is not TableStatus.DELETING:
            found = found._replace(spec=table.target_spec, table_id=table.table_id)
        target = new[key] = edit.alter(found)
        if old is None and target is not None and len(self._known(address)) >= TARGETS_MAX:
            raise limit_exceeded(f"An account can have at most {TARGETS_MAX} scalable targets in a Region")
        is_local = old and target and target == attrs.evolve(old, tags=target.tags, actions=target.actions)
        if table is not None and found.table_id and edit.region is None and not is_local:
            for peer in peers_of(table, view.tables):
                new[key._replace(table=peer.address)] = target and copy_of(target, peer, view, draw_id, now)
        return target

    def _keep_activities(self, removed: ScalableTarget, new: dict[TargetKey, ScalableTarget | None]) -> None:
        """Add the remnant of a target to `new`, and the removal of the remnants that are too old or too many."""
        owner, added = removed.key.table, remnant_of(removed)
        present = {each.key: each for each in self._stored(owner)} | new | {added.key: added}
        remnants = [
            each for key, each in present.items() if each and is_remnant(each) and key.table[:2] == owner[:2]
        ]
        new |= {each.key: None for each in remnants}
        new |= {each.key: each for each in kept_remnants(remnants, self._clock.wall())}

    def _is_within_limits(self, key: TargetKey) -> bool:
        target = self._view.targets.get(key)
        if target is None or target.table_id not in self._view.routes:
            return True
        return not target.limits_are_new and not self.is_scaling(target)
