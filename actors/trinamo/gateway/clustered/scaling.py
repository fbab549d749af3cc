"""Scalable targets in the catalog. The control loop `trinamo.supervisor.tables.auto_scaler` acts on them."""

from collections.abc import Sequence
from typing import Final

from trinamo.cluster import Catalog, Tables
from trinamo.cluster.catalog import Change
from trinamo.cluster.records import Counters, target_key
from trinamo.gateway.caller import Caller
from trinamo.gateway.clustered.errors import translate_errors
from trinamo.gateway.clustered.records import DESCRIBE_WAIT_MAX_S, TableRecords
from trinamo.gateway.database.scaling import Edit
from trinamo.model.requests.errors import limit_exceeded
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
        return self._known(self._records.resolve(TableAddress(*caller, "")))

    def _known(self, owner: TableAddress) -> list[ScalableTarget]:
        return [target for key, target in self._view.targets.items() if key.table[:2] == owner[:2]]

    def is_scaling(self, target: ScalableTarget) -> bool:
        routes = self._view.routes.get(target.table_id)
        if routes is None:
            return False
        return units_of(routes.record.spec, target.key) != units_of(routes.record.target_spec, target.key)

    async def change(self, caller: Caller, edits: Sequence[Edit]) -> Sequence[ScalableTarget | None]:
        from trinamo.model.scaling.changes import Found

        results: list[ScalableTarget | None] = []

        def decide(_: Counters, tables: Tables) -> Change | None:
            now, old = round(self._clock.wall(), 3), self._view.targets
            new: dict[TargetKey, ScalableTarget | None] = {}
            results.clear()
            for edit in edits:
                key = TargetKey(
                    self._records.resolve(TableAddress(*caller, edit.table)), edit.index, edit.capacity
                )
                found = Found(
                    key, new.get(key, old.get(key)), None, "", now, self._catalog.placement.draw_id()
                )
                record = tables.get(key.table)
                if record is not None and record.status is not TableStatus.DELETING:
                    found = found._replace(spec=record.target_spec, table_id=record.table_id)
                new[key] = edit.alter(found)
                results.append(new[key])
                if key not in old and len(self._known(key.table)) >= TARGETS_MAX:
                    raise limit_exceeded(
                        f"An account can have at most {TARGETS_MAX} scalable targets in a Region"
                    )
            written = [target for key, target in new.items() if target is not None and target != old.get(key)]
            removed = [target_key(key) for key, target in new.items() if target is None and key in old]
            return Change([], removed, targets=written) if written or removed else None

        change = await translate_errors(self._catalog.change(decide))
        if change is not None and self._records.settled:
            keys = [target.key for target in change.targets if target.limits_are_new]
            await self._records.wait_for(lambda: all(map(self._is_within_limits, keys)), DESCRIBE_WAIT_MAX_S)
        return results

    def _is_within_limits(self, key: TargetKey) -> bool:
        target = self._view.targets.get(key)
        if target is None or target.table_id not in self._view.routes:
            return True
        return not target.limits_are_new and not self.is_scaling(target)
