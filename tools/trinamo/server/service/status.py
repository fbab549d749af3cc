"""The status of a cluster as `GET /_trinamo/cluster` shows it: nodes, tables, partitions and replicas.

The catalog also has records that users do not see as tables: backups, unfinished restores, deleted tables whose streams
are still readable, and the journals of global tables with strong consistency. Their partitions are listed as
`hidden_partitions`, and so are the new partitions of a split in progress.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from trinamo.base import NodeId
from trinamo.cluster import SYSTEM_EPOCH, SYSTEM_PARTITION, CatalogView, PartitionRecord, TableRecord
from trinamo.cluster.records import IndexRecord
from trinamo.model.tables.specs import TableAddress
from trinamo.server.control.live_cluster import best_informed_node
from trinamo.server.control.snapshots import tables_of
from trinamo.server.nodes.node_report import NodeReport, find_leader, report_of

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster


def cluster_status(
    cluster: "Cluster",
    others: Iterable[NodeReport] = (),
    account: str | None = None,
    signer: str | None = None,
) -> dict[str, Any]:
    """Return the present status as a tree for JSON. `others` are the reports of other processes. `account` selects tables.

    The member `namespace` has the account and the Region that a caller cannot choose. With `--shared`, they are the
    shared ones. Otherwise the account is the `signer`, if there is one.
    """
    namespace = cluster.node_config.namespace
    view = best_informed_node(cluster).view if cluster.nodes else None
    reports = {report.node: report for report in (*map(report_of, cluster.slots), *others)}
    known = [] if view is None else list(filter(tables_of(account, None), view.tables.values()))
    tables = sorted((record for record in known if _is_listed(record)), key=lambda record: record.catalog_key)
    # The partition that stores the catalog has no record in it, so make one up.
    system = PartitionRecord(SYSTEM_PARTITION, b"", b"", SYSTEM_EPOCH, ())
    node_reports = [reports[node] for node in cluster.node_ids if node in reports]
    partitions = [_partition(node_reports, system, None, None)]
    for record in tables:
        partitions += [_partition(node_reports, route, record, None) for route in record.partitions]
        for index in record.indexes:
            partitions += [_partition(node_reports, route, record, index.name) for route in index.partitions]
    aliases = {} if view is None else namespace.aliases.in_force(view.tables)
    # A view has no `counters` until its node has read the catalog once.
    lacks_catalog = view is None or view.counters is None
    return {
        **(
            {"problems": ["no live node has read the catalog, so the tables are unknown"]}
            if lacks_catalog
            else {}
        ),
        "nodes": [_node(node, view, reports.get(node)) for node in cluster.node_ids],
        "namespace": {"account": account or namespace.account or signer, "region": namespace.region},
        "tables": [_table(node_reports, record, aliases.get(record.address)) for record in tables],
        "partitions": partitions,
        **({"transaction_conflicts": True} if cluster.config.transaction_conflicts else {}),
        "ledger": {"partitions": [SYSTEM_PARTITION]},
        "hidden_partitions": [
            _partition(node_reports, route, record, index) | {"purpose": purpose}
            for record in sorted(known, key=lambda record: record.catalog_key)
            for route, index, purpose in _hidden(record)
        ],
    }


def _is_listed(record: TableRecord) -> bool:
    return record.is_visible and not record.is_journal


def _hidden(record: TableRecord) -> Iterator[tuple[PartitionRecord, str | None, str]]:
    """Iterate over the partitions of a table that users do not see as such, each with its index and its purpose."""
    owners: list[tuple[TableRecord | IndexRecord, str | None]] = [(record, None)]
    owners += [(index, index.name) for index in record.indexes]
    for owner, name in owners:
        for route in () if _is_listed(record) else owner.partitions:
            purpose = "backup" if record.backup else "journal" if record.is_journal else "stream"
            yield route, name, "restore" if record.is_restoring else purpose
        for split in owner.splits:
            yield split.partition, name, "split"


def _node(node: NodeId, view: CatalogView | None, report: NodeReport | None) -> dict[str, Any]:
    """Return the state of a node, also that in the catalog. Its `pid` is null if its process does not answer.

    It has an `address` if it was started by hand, and `problems` if it has some, such as a full disk.
    """
    record = None if view is None else view.topology.find(node)
    problems = {"problems": report.problems} if report is not None and report.problems else {}
    return {
        "id": node,
        "alive": report is not None and report.alive,
        "pid": None if report is None else report.pid,
        "state": None if record is None else record.state.value,
        "address": None if record is None else record.address,
        "history_bytes": 0
        if report is None
        else sum(replica.history_bytes for replica in report.replicas.values()),
        "history_bytes_max": None if report is None else report.history_bytes_max,
        "storage_engine": _storage_engine(report),
        **problems,
    }


def _storage_engine(report: NodeReport | None) -> str | None:
    if report is None or not report.alive:
        return None
    return "portable" if report.is_portable else "rocksdb"


def _table(reports: Sequence[NodeReport], record: TableRecord, alias: TableAddress | None) -> dict[str, Any]:
    """Return the state of a table. Its `history_bytes` count one replica of each partition."""
    leaders = [find_leader(reports, route.partition) for route in record.partitions]
    return {
        "id": record.table_id,
        "account": record.account,
        "region": record.region,
        "name": record.spec.name,
        "status": record.status.value,
        "history_bytes": sum(leader[1].history_bytes for leader in leaders if leader is not None),
        **({} if alias is None else {"alias": {"region": alias.region, "name": alias.name}}),
    }


def _partition(
    reports: Sequence[NodeReport], route: PartitionRecord, table: TableRecord | None, index: str | None
) -> dict[str, Any]:
    """Return the state of a partition and its replicas. `table` is None for the partition of the catalog."""
    partition = route.partition
    replicas = [
        (report.node, report.replicas[partition]) for report in reports if partition in report.replicas
    ]
    leader, leading = find_leader(reports, partition) or (None, None)
    # A replica that catches up passes old memberships, in which it may be a voter. Only the leader knows if it is one now.
    voters = () if leading is None else leading.voters
    learners = {node for node, _ in replicas if voters and node != leader and node not in voters}
    return {
        "id": partition,
        "table": None if table is None else table.spec.name,
        "account": None if table is None else table.owner,
        "region": None if table is None else table.region,
        "index": index,
        "range": [route.start.hex(), route.end.hex()],
        "epoch": route.epoch,
        "leader": leader,
        "replicas": [
            {
                "node": node,
                "role": "learner" if node in learners else replica.role,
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
