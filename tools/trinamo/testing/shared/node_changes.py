"""Undoes a test's `add_node` and `remove_node`, so that the next test finds the nodes that it expects.

There are two ways:

1. Start a new cluster. Only that restores exactly the first nodes, because a cluster never reuses a node's name. The new
   cluster gets the data of fixtures, but not their added nodes, snapshots, keys or TCP connections.
2. Add and remove nodes in the running cluster until their number is right. This is for a running server, and for a
   cluster whose fixtures may need what a new one would lack.
"""

from typing import TYPE_CHECKING

from trinamo.testing.shared.backends import Backend, OwnCluster

if TYPE_CHECKING:
    from trinamo.testing.control_methods import NodeChange


class NodeChanges:
    """The changes of a backend's nodes."""

    def __init__(self, backend: Backend) -> None:
        self._backend = backend
        self._kept = 0  # so many of the first changes belong to fixtures
        self._has_undone = False
        """Whether the second way was used. The number of nodes is then right, but their names may differ."""

    @property
    def _changes(self) -> list["NodeChange"]:
        return self._backend.cluster._node_changes if self._backend.is_started else []

    def keep(self) -> None:
        """Let the changes so far outlast the test."""
        self._kept = len(self._changes)

    def end_all(self) -> None:
        """If the nodes have ever changed, ask for a new cluster. Call this while no test or fixture uses the cluster."""
        if isinstance(self._backend, OwnCluster) and (self._has_undone or self._changes):
            self._backend.must_restart, self._has_undone = True, False

    def end_test(self, *, has_fixtures: bool, in_mock: bool) -> None:
        """Undo the changes since `keep`. `in_mock` says that a mock around the test goes on using the cluster."""
        backend, of_test = self._backend, self._changes[self._kept :]
        if not of_test:
            return
        present = {each["id"] for each in backend.cluster.describe()["nodes"]}
        # `added` are the test's nodes that still exist. `removed` are the nodes from before the test that it has removed.
        added = [each.node for each in of_test if each.is_added and each.node in present]
        removed = {each.node for each in of_test} - {each.node for each in of_test if each.is_added}
        # A test may remove a fixture's node to clean up, so that node needs no replacement.
        lost_count = len(removed - {each.node for each in self._changes if each.is_added})
        # The first way is possible only if no fixture has changed the nodes, and no mock goes on using the cluster.
        if isinstance(backend, OwnCluster) and not (self._kept or in_mock):
            # With fixtures, restart only to get a lost node back, and only if they hold no snapshot, key or TCP connection.
            backend.must_restart = not has_fixtures or (lost_count > 0 and not backend.cluster._has_handles())
            if backend.must_restart:
                return
        self._has_undone = True
        for node in added[len(removed) :]:  # the others take the places of the removed nodes
            backend.cluster.remove_node(node)
        for _ in range(lost_count - len(added)):
            backend.cluster.add_node()
        del self._changes[self._kept :]
