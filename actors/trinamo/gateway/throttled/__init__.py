"""The database with `--throttling`: reads and writes must be admitted first, and are debited afterwards.

Of its sibling packages it may import `clustered`, `database` and `operations`.
"""

from typing import Any, cast

from trinamo.cluster import CatalogView, TransactionCoordinator
from trinamo.gateway.database import Database
from trinamo.gateway.throttled.items import ThrottledItems
from trinamo.gateway.throttled.reservations import Reservations
from trinamo.gateway.throttled.transactions import ThrottledTransactions
from trinamo.throttling.limiter import RateLimiter
from trinamo.world import Clock


class Throttling:
    """Puts the limits of tables in front of the database of one node."""

    def __init__(
        self,
        clock: Clock,
        limiter: RateLimiter,
        view: CatalogView,
        coordinator: TransactionCoordinator,
        *,
        settled: bool,
    ) -> None:
        self._reservations = Reservations(clock, limiter, view, settled=settled)
        self._view = view
        self._coordinator = coordinator

    def around(self, database: Database) -> Database:
        """Return the database for one request."""
        items = ThrottledItems(database.items, self._reservations, self._view)
        transactions = ThrottledTransactions(database.transactions, self._reservations, self._coordinator)
        return cast(Database, _ThrottledDatabase(database, items, transactions))


class _ThrottledDatabase:
    def __init__(
        self, database: Database, items: ThrottledItems, transactions: ThrottledTransactions
    ) -> None:
        self.items = items
        self.transactions = transactions
        self._database = database

    def __getattr__(self, part: str) -> Any:
        return getattr(self._database, part)
