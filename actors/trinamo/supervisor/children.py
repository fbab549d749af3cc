"""The children of a supervisor. Add a new control loop here, or in `feed_consumers` if it reads the change feed."""

from typing import Final

from trinamo.supervisor.feed.feed_consumers import CONSUMER_KINDS
from trinamo.supervisor.feed.retention import Retention
from trinamo.supervisor.jobs.job_workers import JobWorkers
from trinamo.supervisor.loop.control_loop import ControlLoop
from trinamo.supervisor.placement.preferred_leaders import PreferredLeaders
from trinamo.supervisor.placement.rebalancer import Rebalancer
from trinamo.supervisor.placement.replica_assignment import ReplicaAssignment
from trinamo.supervisor.placement.replica_moves import ReplicaMoves
from trinamo.supervisor.regions.stable_time import StampCleanup
from trinamo.supervisor.splits.split_by_heat import SplitByHeat
from trinamo.supervisor.splits.split_by_size import SplitBySize
from trinamo.supervisor.splits.split_planner import SplitPlanner
from trinamo.supervisor.splits.splitting import SplitWorkers
from trinamo.supervisor.tables.auto_scaler import AutoScaler
from trinamo.supervisor.tables.catalog_cleanup import CatalogCleanup
from trinamo.supervisor.tables.history_retention import HistoryRetention
from trinamo.supervisor.tables.table_lifecycle import TableLifecycle
from trinamo.supervisor.tables.ttl_worker import TtlWorkers
from trinamo.supervisor.transaction_recovery import LedgerCleanup, TransactionRecovery

CONTROL_LOOPS: Final[tuple[type[ControlLoop], ...]] = (
    # On every node
    ReplicaAssignment,
    # On the node that leads the system partition: decisions for the cluster
    Rebalancer,
    SplitPlanner,
    TableLifecycle,
    JobWorkers,
    CatalogCleanup,
    LedgerCleanup,
    AutoScaler,
    # For the partitions that the node leads
    PreferredLeaders,
    ReplicaMoves,
    SplitBySize,
    SplitByHeat,
    SplitWorkers,
    TtlWorkers,
    Retention,
    HistoryRetention,
    StampCleanup,
    TransactionRecovery,
    *(kind for kind in CONSUMER_KINDS if issubclass(kind, ControlLoop)),
)


def throttling_loops() -> tuple[type[ControlLoop], ...]:
    """Return the loops that only a node with a rate limiter runs."""
    from trinamo.supervisor.splits.split_by_throttling import SplitByThrottling
    from trinamo.supervisor.tables.warm_throughput import WarmThroughput

    return SplitByThrottling, WarmThroughput
