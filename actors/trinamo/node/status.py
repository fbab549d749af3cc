"""The status of a cluster as `GET /_trinamo/cluster` shows it: nodes, tables, partitions and replicas."""

from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from trinamo.base import NodeId
from trinamo.cluster import SYSTEM_EPOCH, SYSTEM_PARTITION, CatalogView, PartitionRecord, TableRecord
from trinamo.node.live_cluster import live_node
from trinamo.node.node_report import NodeReport, report_of

if TYPE_CHECKING:
    from trinamo.node.cluster import Cluster


def cluster_status(cluster: "Cluster", others: Iterable[NodeReport] = ()) -> dict[str, Any]:
    """Return the present status as a tree for JSON. `others` are the reports of other processes."""
    view = live_node(cluster).view if cluster.nodes else None
    reports = {report.node: report for report in (*map(report_of, cluster.slots), *others)}
    known = () if view is None else view.tables.values()
    tables = sorted((record for record in known if record.is_visible), key=lambda record: record.catalog_key)
    system = PartitionRecord(SYSTEM_PARTITION, b"", b"", SYSTEM_EPOCH, ())
    found = [reports[node] for node in cluster.node_ids if node in reports]
    partitions = [_partition(found, system, None, None)]
    for record in tables:
        name = record.spec.name
        partitions += [_partition(found, route, name, None) for route in record.partitions]
        for index in record.indexes:
            partitions += [_partition(found, route, name, index.name) for route in index.partitions]
    return {
        "nodes": [_node(node, view, reports.get(node)) for node in cluster.node_ids],
        "tables": [_table(record) for record in tables],
        "partitions": partitions,
    }


def _node(node: NodeId, view: CatalogView | None, report: NodeReport | None) -> dict[str, Any]:
    """Return the state of a node, also that in the catalog. Its `pid` is null if its process does not answer.

    It has an `address` if it was started by hand.
    """
    record = None if view is None else view.topology.find(node)
    return {
        "id": node,
        "alive": report is not None and report.alive,
        "pid": None if report is None else report.pid,
        "state": None if record is None else record.state.value,
        "address": None if record is None else record.address,
    }


def _table(record: TableRecord) -> dict[str, Any]:
    return {
        "id": record.table_id,
        "account": record.account,
        "region": record.region,
        "name": record.spec.name,
        "status": record.status.value,
    }


def _partition(
    reports: Sequence[NodeReport], route: PartitionRecord, table: str | None, index: str | None
) -> dict[str, Any]:
    partition = route.partition
    replicas = [
        (report.node, report.replicas[partition]) for report in reports if partition in report.replicas
    ]
    leaders = [(replica.term, node) for node, replica in replicas if replica.leads]
    leader = max(leaders)[1] if leaders else None  # a deposed leader may not know it yet
    # A replica that catches up passes old memberships, in which it may be a voter. Only the leader knows if it is one now.
    voters = dict(replicas) if leader is None else (leader, *dict(replicas)[leader].voters)
    return {
        "id": partition,
        "table": table,
        "index": index,
        "range": [route.start.hex(), route.end.hex()],
        "epoch": route.epoch,
        "leader": leader,
        "replicas": [
            {
                "node": node,
                "role": replica.role if node in voters else "learner",
                "term": replica.term,
                "commit": replica.commit,
                "applied": replica.applied,
            }
            for node, replica in replicas
        ],
        "failures": {
            report.node: report.failures[partition] for report in reports if partition in report.failures
        },
    }
