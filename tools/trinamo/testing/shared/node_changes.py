"""Keeps the nodes that a test has added or removed from reaching the next test.

A cluster never reuses a node's name. So only a new cluster has exactly the first nodes. It gets the data of fixtures, but not
their nodes, snapshots, keys or TCP port. While a fixture may need these, the changes are undone in the running cluster.
"""

from collections.abc import Sequence
from typing import TYPE_CHECKING

from trinamo.testing.shared.backends import Backend, OwnCluster

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster
    from trinamo.testing.control_methods import NodeChange


class NodeChanges:
    """The changes of a backend's nodes."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self._has_undone = False

    def count(self) -> int:
        """Return the number of changes that are in effect."""
        return len(self._backend.cluster._node_changes) if self._backend.is_started else 0

    def end_all(self) -> None:
        """Call this while no test or fixture uses the cluster."""
        if isinstance(self._backend, OwnCluster) and (self._has_undone or self.count()):
            self._backend.must_restart, self._has_undone = True, False

    def end_test(self, earlier: int, *, has_fixtures: bool, in_mock: bool) -> None:
        """End all changes but the `earlier` ones, which belong to fixtures."""
        if self.count() <= earlier:
            return
        backend = self._backend
        changes = backend.cluster._node_changes[earlier:]
        if isinstance(backend, OwnCluster) and not (earlier or in_mock):
            from trinamo.testing.threaded import call_with_cluster

            only_adds = all(each.is_added for each in changes)
            if not (
                has_fixtures and (only_adds or call_with_cluster(backend.cluster, _has_snapshots_or_keys))
            ):
                backend.must_restart = True
                return
        self._undo(changes)
        del backend.cluster._node_changes[earlier:]

    def _undo(self, changes: Sequence["NodeChange"]) -> None:
        """Restore the number of nodes. New nodes take the places of removed nodes."""
        cluster, self._has_undone = self._backend.cluster, True
        present = {each["id"] for each in cluster.describe()["nodes"]}
        added = [each.node for each in changes if each.is_added]
        lost = len({each.node for each in changes}.difference(added))
        staying = [node for node in added if node in present]
        for node in staying[lost:]:
            cluster.remove_node(node)
        for _ in range(lost - len(staying)):
            cluster.add_node()


def _has_snapshots_or_keys(cluster: "Cluster") -> bool:
    return not cluster.require_nodes().snapshots.is_empty or bool(
        cluster.permissions.entrance.keyring.secrets
    )
