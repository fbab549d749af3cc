"""Splits a partition of a table or of a global index when the user asks for it."""

from collections.abc import Sequence
from functools import partial
from typing import Any, Final

from trinamo.base import Tree
from trinamo.cluster import CatalogView, PartitionRecord, TableRecord
from trinamo.cluster.records import IndexRecord
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.control_routes import ControlRequest, Route, Scope
from trinamo.model.indexes.global_index_keys import partition_prefix_of
from trinamo.model.indexes.indexes import IndexKey, make_partitioned_index
from trinamo.model.requests.errors import ApiError
from trinamo.model.tables.keys import KeySchema, encode_key_parameter, encode_typed, partition_prefix
from trinamo.model.values.validation import read_attributes
from trinamo.node.node import Node
from trinamo.partition.messages.requests import CountItems
from trinamo.server.control.keys import typed_key
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.control.majority import on_majority, wait_for_work
from trinamo.supervisor.splits.split_points import find_split_key

_MEMBERS: Final = ("table", "key", "index", "region", "account")


def split_routes(cluster: LiveCluster, home: str) -> list[Route]:
    return [
        Route(
            "POST",
            "split",
            partial(_split, cluster, home),
            Scope.OWN_ACCOUNT,
            "a split",
            summary="Splits a partition in two.",
        )
    ]


async def _split(cluster: LiveCluster, home: str, request: ControlRequest) -> Tree:
    body = request.parameters
    table, key, index, region, account = map(body.get, _MEMBERS)
    if not isinstance(table, str | None):
        raise BadControlRequest(f'split takes the name of a table, such as "orders", not {table!r:.100}')
    if (
        not isinstance(table, str)
        or not isinstance(key, dict | None)
        or not isinstance(index, str | None)
        or not isinstance(region, str | None)
        or not isinstance(account, str | None)
        or body.keys() - _MEMBERS
    ):
        raise BadControlRequest(
            'split takes {"table": "orders"}, and optionally a "key", an "index", a "region" and an "account"'
        )
    partitions = await split_table(cluster, table, key, index, region, request.confined_to or account, home)
    return {
        "partitions": [
            {"id": each.partition, "range": [each.start.hex(), each.end.hex()], "replicas": each.replicas}
            for each in partitions
        ]
    }


async def split_table(
    cluster: LiveCluster,
    table: str,
    key: dict[str, Any] | None = None,
    index: str | None = None,
    region: str | None = None,
    account: str | None = None,
    home: str | None = None,
) -> list[PartitionRecord]:
    """Split the partition with `key` before that key, or else the largest partition in the middle.

    It is a partition of the table, or of its global index `index`. `region` and `account` choose among tables of that name.
    The table in the Region `home` is preferred. Returns both parts when the split is complete. Raises `BadControlRequest`.
    """
    key = typed_key(key, BadControlRequest)

    async def choose(node: Node) -> tuple[str, bytes]:
        record = _find_table(node, table, region, account, home)
        return record.table_id, await _choose_start(node, record, key, index)

    async def begin(node: Node) -> int:
        await node.catalog.begin_split(table_id, start, index)  # the same key begins no second split
        return node.view.version

    failed = "the partition was not split"
    try:
        table_id, start = await on_majority(cluster, choose, failed=failed)
        version = await on_majority(
            cluster, begin, failed=failed, unknown="the partition may or may not have been split"
        )
    except ApiError as error:
        raise BadControlRequest(f"{failed}: {error.message}") from error
    return await _wait_until_in_force(cluster, table_id, start, index, version)


def _find_table(
    node: Node, table: str, region: str | None, account: str | None, home: str | None
) -> TableRecord:
    account, _ = node.config.namespace.locate_scope(account, region)
    if target := node.database.records.seen_by(account, region).target_of(table):
        region, table = target.region, target.name
    named = (each for each in node.view.tables.values() if each.spec.name == table and each.is_visible)
    named = (each for each in named if (region or not each.is_journal) and account in (None, each.owner))
    named = (each for each in named if node.config.shared or region in (None, each.region))
    is_sandbox = node.config.namespace.is_sandbox
    # Each sandbox has a copy, and us-east-1 may have one.
    record = min(named, key=lambda each: (is_sandbox(each.owner), each.region != home), default=None)
    if record is None:
        raise BadControlRequest(f"there is no table {table!r}" + (f" in {region}" if region else ""))
    return record


async def _choose_start(
    node: Node, record: TableRecord, key: dict[str, Any] | None, index: str | None
) -> bytes:
    """Return the first key of the new partition."""
    owner = record if index is None else record.index(index)
    spec = next((each for each in record.spec.partitioned_indexes if each.name == index), None)
    if owner is None or (index is not None and spec is None):
        raise BadControlRequest(f"the table {record.spec.name!r} has no GSI {index!r}")
    whole_collections = index is None and bool(record.spec.local_indexes)
    if index is not None:  # it may still be collecting the last writes
        await node.database.items.wait_for_index(await node.database.tables.get(record.address), index)
    if key is None:
        route = await _largest(node, owner.partitions)
        start = await find_split_key(node.router, route, within_collections=not whole_collections)
        if start is None:
            raise BadControlRequest("the partition has too few items for a split")
        return start
    if spec is not None:
        return _encode_index_key(make_partitioned_index(record.spec.keys, spec).key, key)
    return _encode(record.spec.keys, key, whole_collections=whole_collections)


async def _wait_until_in_force(
    cluster: LiveCluster, table_id: str, start: bytes, index: str | None, version: int
) -> list[PartitionRecord]:
    """Return the partitions on both sides of the key `start` when the split is complete. Raises `BadControlRequest`.

    The split began in this `version` of the catalog.
    """

    def owner_in(view: CatalogView) -> TableRecord | IndexRecord:
        routes = view.routes.get(table_id)
        if routes is None or not routes.record.is_visible:
            raise BadControlRequest("the table was deleted before the split was complete")
        owner = routes.record if index is None else routes.record.index(index)
        if owner is None:
            raise BadControlRequest("the index was deleted before the split was complete")
        return owner

    def waits_for(view: CatalogView) -> list[PartitionRecord] | None:
        if view.version < version:  # a node that has just started does not know the catalog yet
            return []
        owner = owner_in(view)
        if any(each.start == start for each in owner.partitions):
            return None
        return [
            view.partitions[each.source] for each in owner.splits if each.partition.start == start
        ] or None

    partitions = owner_in(await wait_for_work(cluster, waits_for, "the split")).partitions
    for at, new in enumerate(partitions):
        if new.start == start:
            return list(partitions[max(0, at - 1) : at + 1])
    raise BadControlRequest(
        "the split was canceled: the new partition did not respond, or could not keep up with the writes"
    )


async def _largest(node: Node, partitions: Sequence[PartitionRecord]) -> PartitionRecord:
    """Return the partition with the most bytes of items."""
    sizes: list[tuple[int, PartitionRecord]] = []
    for route in partitions:
        counted = await node.router.call(route, CountItems(route.epoch, route.end))
        sizes.append((counted.counts[1], route))
    return max(sizes, key=lambda each: each[0])[1]


def _encode(keys: KeySchema, key: dict[str, Any], *, whole_collections: bool) -> bytes:
    """Return the encoded key before which a partition is split. A collection with local indexes is never split."""
    attributes = read_attributes(dict(key)).tree
    if list(attributes) == [keys.partition.name] and keys.partition.type in attributes[keys.partition.name]:
        return partition_prefix(keys.partition, attributes[keys.partition.name])
    encoded = encode_key_parameter(keys, attributes)
    return partition_prefix(keys.partition, attributes[keys.partition.name]) if whole_collections else encoded


def _encode_index_key(index: IndexKey, key: dict[str, Any]) -> bytes:
    """Return the encoded key of a global index before which one of its partitions is split. It may lack sort attributes."""
    values = read_attributes(dict(key)).tree
    attributes = (*index.partition, *index.sort)[: len(values)]
    if len(values) < len(index.partition) or any(
        each.type not in values.get(each.name, {}) for each in attributes
    ):
        raise BadControlRequest(
            "the key must include the partition key of the index, and may include its sort key"
        )
    prefix = partition_prefix_of(index.partition, [values[each.name] for each in index.partition])
    return prefix + b"".join([encode_typed(values[each.name]) for each in attributes[len(index.partition) :]])
