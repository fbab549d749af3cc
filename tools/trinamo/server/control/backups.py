"""`GET /_trinamo/backups`: the backups, and the progress of backups and restores."""

from functools import partial
from typing import Any

from trinamo.base import OperatingError, Tree
from trinamo.cluster import TableRecord
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.node.node import Node
from trinamo.partition.messages.requests import CountItems
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.control.majority import majority_node
from trinamo.server.control.snapshots import tables_of


def backup_routes(cluster: LiveCluster) -> list[Route]:
    return [
        Route(
            "GET",
            "backups",
            partial(_show, cluster),
            Scope.OWN_ACCOUNT,
            "the list of backups",
            summary="Lists the `backups`, and the `copies` in progress with their `items` and `source_items`. `account` and "
            "`region` filter the list.",
        )
    ]


async def _show(cluster: LiveCluster, request: ControlRequest) -> Tree:
    """Return all backups and copies in progress, or those of an `account` and a `region`. Raises `BadControlRequest`.

    The answer names both, because with `--shared` they are others than those of the query.
    """
    query = request.parameters
    if query.keys() - {"account", "region"}:
        raise BadControlRequest("backups takes only an account and a region")
    try:
        node = await majority_node(cluster, will_write=False)
    except OperatingError as error:
        raise BadControlRequest(f"the catalog cannot be read: {error}") from error
    resolved = node.database.backups.namespace(query.get("account", ""), query.get("region", ""))
    account, region = (
        each if name in query else None for name, each in zip(("account", "region"), resolved, strict=True)
    )
    records = [
        each
        for each in filter(tables_of(account, region), node.view.tables.values())
        if not each.is_restoring
    ]
    records.sort(key=lambda each: each.created_at)
    now = node.world.clock.wall()
    return {
        "account": account,
        "region": region,
        "backups": [_backup(each) for each in records if each.backup and not each.backup.has_expired(now)],
        "copies": [await _copy(node, each) for each in records if each.filling and each.filling.source],
    }


def _backup(record: TableRecord) -> dict[str, Any]:
    backup = record.backup
    assert backup is not None
    return {
        "arn": backup.arn,
        "name": backup.name,
        "type": backup.type.value,
        "status": "AVAILABLE" if record.filling is None else "CREATING",
        "account": record.owner,
        "region": record.region,
        "table": backup.spec.name,
        "created_at": backup.created_at,
        "expires_at": backup.expires_at,
        "items": backup.items,
        "bytes": backup.size,
    }


async def _copy(node: Node, target: TableRecord) -> dict[str, Any]:
    assert target.filling is not None
    source = node.view.routes.get(target.filling.source)
    return {
        "kind": "restore" if target.backup is None else "backup",
        "arn": target.address.arn if target.backup is None else target.backup.arn,
        "source": target.filling.source_arn,
        "items": await _count(node, target),
        "source_items": None if source is None else await _count(node, source.record),
    }


async def _count(node: Node, table: TableRecord) -> int | None:
    """Return the number of items that a table has now, None if one of its partitions does not say."""
    count = 0
    for route in table.partitions:
        try:
            count += (await node.router.call(route, CountItems(route.epoch, table.served_end(route)))).counts[
                0
            ]
        except OperatingError:
            return None
    return count
