"""Records in the catalog the warm throughput to which on-demand tables and indexes have grown.

So DescribeTable shows it, and it outlasts the node whose rate limiter has seen the peak.
"""

from functools import partial

import attrs

from trinamo.cluster.catalog import CatalogChange, Tables
from trinamo.cluster.records import Counters, TableRecord
from trinamo.model.settings.throughput import warm_units
from trinamo.model.tables.specs import BillingMode, IndexSpec, TableSpec, TableStatus, Throughput
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.throttling.limits import TableLimits


class WarmThroughput(ControlLoop):
    """Compares the rate limiter of this node with the catalog."""

    async def reconcile(self) -> None:
        context = self.context
        assert context.limiter is not None, "the loop runs with throttling"
        for table_id, limits in list(context.limiter.tables.items()):
            for resource in limits.resources.values():
                resource.grow(context.limiter.now())
            if self._grown(table_id, limits) is not None:
                await context.catalog.change(partial(self._decide, table_id, limits))

    def _decide(
        self, table_id: str, limits: TableLimits, _counters: Counters, _: Tables
    ) -> CatalogChange | None:
        grown = self._grown(table_id, limits)
        return None if grown is None else CatalogChange([grown], [])

    def _grown(self, table_id: str, limits: TableLimits) -> TableRecord | None:
        """Return the record with the grown throughput, None if it has that, or must not be changed now."""
        routes = self.context.view.routes.get(table_id)
        if routes is None or routes.record.status is not TableStatus.ACTIVE or not routes.record.is_visible:
            return None
        old = routes.record.spec
        if old.billing_mode is not BillingMode.PAY_PER_REQUEST:
            return None
        indexes = tuple(_with_warm(index, index.name, limits) for index in old.global_indexes)
        new = attrs.evolve(_with_warm(old, None, limits), global_indexes=indexes)
        return None if new == old else attrs.evolve(routes.record, spec=new)


def _with_warm[S: (TableSpec, IndexSpec)](spec: S, index: str | None, limits: TableLimits) -> S:
    if index not in limits.resources:
        return spec
    recorded = warm_units(BillingMode.PAY_PER_REQUEST, Throughput(), spec.warm)
    reached = limits.resources[index].warm
    read, write = max(recorded.read or 0, reached.read or 0), max(recorded.write or 0, reached.write or 0)
    return spec if Throughput(read, write) == recorded else attrs.evolve(spec, warm=Throughput(read, write))
