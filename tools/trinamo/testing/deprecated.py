"""The deprecated names of test clusters, and of the objects that they hand out (docs/reference/upgrading.md)."""

from trinamo.base.aliases import alias_method, alias_parameters
from trinamo.model.requests.errors import ApiError
from trinamo.server.nodes.cluster_faults import ClusterFaults
from trinamo.server.triggers.trigger import Trigger


def add_deprecated_names(trio_cluster: type) -> None:
    """Add the old names. The module of `TrioCluster` calls this, so it passes the class."""
    alias_parameters(trio_cluster, "__init__", desk="dispatcher", door="listener", tcp_door="tcp_listener")
    alias_method(Trigger, "wait_placed", "wait_positioned")
    alias_method(ClusterFaults, "ask", "request")
    ApiError.worded_newer_in = property(lambda error: frozenset(error.newer))  # type: ignore[attr-defined]
