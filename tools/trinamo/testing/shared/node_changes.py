"""Keeps the nodes that a test has added or removed from reaching the next test.

A cluster never reuses a node's name. So only a new cluster has exactly the first nodes. It gets the data of fixtures, but not
their nodes, snapshots, keys or TCP connections. While a fixture may need these, the changes are undone in the running cluster.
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

    @property
    def _changes(self) -> list["NodeChange"]:
        return self._backend.cluster._node_changes if self._backend.is_started else []

    def keep(self) -> None:
        """Let the changes so far outlast the test."""
        self._kept = len(self._changes)

    def end_all(self) -> None:
        """Call this while no test or fixture uses the cluster."""
        if isinstance(self._backend, OwnCluster) and (self._has_undone or self._changes):
            self._backend.must_restart, self._has_undone = True, False

    def end_test(self, *, has_fixtures: bool, in_mock: bool) -> None:
        """End the changes since `keep`."""
        backend, own = self._backend, self._changes[self._kept :]
        if not own:
            return
        present = {each["id"] for each in backend.cluster.describe()["nodes"]}
        added = [each.node for each in own if each.is_added and each.node in present]
        removed = {each.node for each in own} - {each.node for each in own if each.is_added}
        # A test may remove a fixture's node to clean up, so that node needs no replacement.
        lost = len(removed - {each.node for each in self._changes if each.is_added})
        if isinstance(backend, OwnCluster) and not (self._kept or in_mock):
            backend.must_restart = not has_fixtures or (lost > 0 and not backend.cluster._has_handles())
            if backend.must_restart:
                return
        self._has_undone = True
        for node in added[len(removed) :]:  # the others take the places of the removed nodes
            backend.cluster.remove_node(node)
        for _ in range(lost - len(added)):
            backend.cluster.add_node()
        del self._changes[self._kept :]
