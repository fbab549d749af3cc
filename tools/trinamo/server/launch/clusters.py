"""Chooses the engine of a cluster for a configuration. Those with another endpoint are imported on first use."""

from trinamo.partition.replica.bounds import PROCESS_BOUNDS, Bounds
from trinamo.server.config import Config
from trinamo.server.nodes.single_node import SingleNode
from trinamo.server.service.cluster import Cluster
from trinamo.world import Clock


def open_cluster(config: Config, *, single: SingleNode | None = None, clock: Clock | None = None) -> Cluster:
    if config.upstream is not None:
        from trinamo.server.upstream.upstream import Upstream

        return Cluster(config, clock=clock, engine=Upstream)
    if config.compare is not None:
        from trinamo.server.compare.compared import Compared

        return Cluster(config, clock=clock, engine=Compared)
    return Cluster(config, bounds=Bounds() if single is None else PROCESS_BOUNDS, single=single, clock=clock)
