"""The interface for changes to the replicas of global tables."""

from collections.abc import Sequence
from typing import Protocol

from trinamo.gateway.database.tables import Table
from trinamo.model.regions.strong_updates import MemberUpdates
from trinamo.model.requests.shapes import Request
from trinamo.model.tables.specs import TableAddress


class Regions(Protocol):
    """Changes the replicas of the table at an address. Each method returns that table, and raises `ApiError`.

    An `action` is a checked member of ReplicaUpdates. In settled mode the change is complete when the method returns.
    """

    async def create_replica(
        self, address: TableAddress, action: Request, source_overrides: Request | None = None
    ) -> Table:
        """Begin to add a replica, and give its source the overrides in the same change. The result lacks the replica."""
        ...

    async def update_replicas(self, address: TableAddress, actions: Sequence[Request]) -> Table:
        """Begin to change the overrides of replicas in different Regions."""
        ...

    async def delete_replica(self, address: TableAddress, region: str) -> Table:
        """Begin to delete the replica in another Region, with its items."""
        ...

    async def protect(self, address: TableAddress, *, protected: bool) -> Table:
        """Set whether the table is protected against `disassociate`."""
        ...

    async def disassociate(self, address: TableAddress) -> Table:
        """Begin to make a replica a table of its own."""
        ...

    async def make_strong(self, address: TableAddress, updates: MemberUpdates) -> Table:
        """Begin to make an empty table strong, with two replicas, or one and a witness. The result does not have them yet."""
        ...

    async def end_strong(self, address: TableAddress, updates: MemberUpdates) -> Table:
        """Begin to delete all other replicas of a strong table, and its witness."""
        ...
