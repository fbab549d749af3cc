"""The transactions in doubt, as `GET /_trinamo/transactions` shows them.

A transaction is in doubt while items are locked for it (docs/design/transactions.md, rule 2). That usually takes some
milliseconds. If it takes seconds, the coordinator has failed, or partitions cannot be reached.
"""

from collections import Counter
from typing import Final

import attrs

from trinamo.base import OperatingError, PartitionId, Tree
from trinamo.cluster.tasks import for_each
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.server.control.live_cluster import LiveCluster, best_informed_node, everywhere, live_node
from trinamo.server.control.majority import while_running

SHOWN_MAX: Final = 100

Locked = list[tuple[bytes, bytes, int]]
"""The transactions with locks in a partition: their ids, their keys in the ledger, and how many items are locked."""


@attrs.frozen
class _InDoubt:
    """A transaction that has locks. `tables` has the number of locked items in each table."""

    id: bytes
    ledger_key: bytes
    tables: Counter[str] = attrs.Factory(Counter)

    @property
    def began(self) -> float:
        """The wall clock when the transaction began: an id starts with it, in microseconds."""
        return int.from_bytes(self.id[:8]) / 1e6


def transaction_routes(cluster: LiveCluster) -> list[Route]:
    async def show(request: ControlRequest) -> Tree:
        return await transactions_in_doubt(cluster, request.confined_to)

    return [
        Route(
            "GET",
            "transactions",
            show,
            Scope.OWN_ACCOUNT,
            "the list of locks",
            summary="Lists the transactions that hold locks.",
        )
    ]


async def transactions_in_doubt(cluster: LiveCluster, account: str | None = None) -> Tree:
    """Return the number of transactions in doubt, and the oldest `SHOWN_MAX`. `account` selects the tables."""
    if not cluster.nodes:
        return {"count": 0, "transactions": []}
    node = live_node(cluster)
    found: dict[bytes, _InDoubt] = {}
    newest: dict[PartitionId, tuple[int, Locked]] = {}  # usually those of the leader, if there is one
    for locks in await everywhere(cluster, "locks"):
        for partition, (applied, locked) in locks.items():
            if partition not in newest or applied > newest[partition][0]:
                newest[partition] = applied, locked
    for partition, (_, locked) in newest.items():
        table = best_informed_node(cluster).view.tables_of.get(partition)
        if table is None or account not in (None, table.owner):
            continue  # it was deleted, or is not to be shown
        for id_, ledger_key, count in locked:
            transaction = found.setdefault(id_, _InDoubt(id_, ledger_key))
            transaction.tables[table.spec.name] += count
    shown = sorted(found.values(), key=lambda transaction: transaction.id)[:SHOWN_MAX]
    states: dict[bytes, str] = {}

    async def read_state(transaction: _InDoubt) -> None:
        key = transaction.ledger_key
        try:
            record = (
                await while_running(cluster, node, lambda node: node.transactions.ledger.read(key))
            ).record
        except OperatingError:
            states[transaction.id] = "unknown"
            return
        if record is None or record.transaction != transaction.id:
            states[transaction.id] = "aborted"
        else:
            states[transaction.id] = "committed" if record.committed else "pending"

    await for_each(shown, read_state)
    now = node.world.clock.wall()
    return {
        "count": len(found),
        "transactions": [
            {
                "id": transaction.id.hex(),
                "age_s": round(max(0.0, now - transaction.began), 3),
                "state": states[transaction.id],
                "locked": dict(transaction.tables),
            }
            for transaction in shown
        ],
    }
