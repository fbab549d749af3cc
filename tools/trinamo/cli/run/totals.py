"""The usage and the IAM actions of a whole run.

A reset, and the end of a sandbox, make the cluster forget both. So each class here gets a callback just before that, and
adds the cluster's figures to its own.
"""

from typing import TYPE_CHECKING, Any

from trinamo.gateway.seen_actions import ACTIONS_MAX
from trinamo.model.tables.specs import TableAddress
from trinamo.usage.snapshot import Snapshot, widen
from trinamo.usage.tally import OTHERS, SUMS_MAX

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster


class UsageTotals:
    """Adds up usage from now on. The usage of a sandbox counts for the account whose tables it copies."""

    def __init__(self, cluster: "Cluster") -> None:
        self._cluster = cluster
        self._sums = Snapshot()
        cluster.meter.clear()  # the items of --init
        cluster.meter.on_clear = self._add

    async def close(self) -> dict[str, Any]:
        """Stop counting, and return the report."""
        cluster = self._cluster
        await cluster.usage.wait_for_replication()
        cluster.meter.on_clear = None
        self._add(cluster.meter.snapshot(("counts", "minutes")))
        return cluster.usage.report(self._sums)

    def _add(self, part: Snapshot) -> None:
        whole = self._sums
        # Both map a key to an amount. A key begins with the resource, such as a table or an index. Its `rest` is the
        # operation, measure and detail in `counts`, and the minute and the column in `minutes`.
        for sums, more in (whole.counts, part.counts), (whole.minutes, part.minutes):
            for (resource, *rest), amount in more.items():
                key = resource._replace(table=self._original(resource.table)), *rest
                if key not in sums and len(sums) >= SUMS_MAX:  # each test may have tables with new names
                    key = OTHERS, *rest  # one resource stands for all further ones
                sums[key] = sums.get(key, 0.0) + amount
        # A span is the first and the last second with traffic for a table or its stream. `widen` extends the known span.
        for (table, is_stream), span in part.spans.items():
            name = self._original(table), is_stream
            if name not in whole.spans and len(whole.spans) >= SUMS_MAX:
                name = OTHERS.table, is_stream
            widen(whole.spans, name, *span)

    def _original(self, table: TableAddress) -> TableAddress:
        """Return the table of which a sandbox's table is a copy. Any other table stands for itself."""
        is_copy = self._cluster.node_config.namespace.is_sandbox(table.account)
        return table._replace(account=self._cluster.account) if is_copy else table


class ActionTotals:
    """Collects the pairs of an IAM action and a resource that requests have needed."""

    def __init__(self, cluster: "Cluster") -> None:
        self.actions: set[tuple[str, str]] = set()
        self.is_complete = True
        """False if some pairs were dropped at a limit. A policy from the rest would deny requests."""
        self._seen = cluster.permissions.entrance.seen
        """The cluster's own record of the actions since the last reset."""
        self._seen.before_clear = self._add

    def close(self) -> None:
        self._seen.before_clear = None
        self._add()

    def _add(self) -> None:
        self.is_complete &= self._seen.is_complete and len(self.actions) < ACTIONS_MAX
        # An incomplete set gives no policy, and so need not grow. It must not stay empty, because the summary takes that to
        # mean that no request has arrived.
        if self.is_complete or not self.actions:
            self.actions.update((action, resource) for _, action, resource in list(self._seen.actions))
