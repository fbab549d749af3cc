"""Performs the requests under `/_trinamo/` (`trinamo.gateway.control_routes.Control`): checks their JSON and calls the cluster."""

from collections import Counter
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any

from trinamo.base import OperatingError, Stopped
from trinamo.faults import InvalidFault
from trinamo.gateway.connections import ServerStatistics
from trinamo.gateway.control_routes import BadControlRequest, ControlPolicy, ControlRouter
from trinamo.gateway.http.durations import Histograms
from trinamo.gateway.http.request_log import RequestLog
from trinamo.server.control.backups import show_backups
from trinamo.server.control.live_cluster import elsewhere, everywhere
from trinamo.server.control.past_items import show_changes, show_past
from trinamo.server.control.splits import split_table
from trinamo.server.control.transactions_in_doubt import transactions_in_doubt
from trinamo.server.control.wall_clock import parse_duration
from trinamo.server.nodes.merged_requests import MergedRequests
from trinamo.server.nodes.node_report import NodeReport
from trinamo.server.rpc import CONTROL, Processes
from trinamo.server.service.health import HealthCheck
from trinamo.server.service.status import cluster_status

if TYPE_CHECKING:
    from trinamo.server.service.cluster import Cluster


class ControlDelegation:
    """Lets the first process that can perform a control request do it (`trinamo.gateway.control_routes.Delegation`)."""

    def __init__(self, cluster: "Cluster", processes: Processes) -> None:
        self._cluster = cluster
        self._processes = processes

    def __repr__(self) -> str:
        return f"<ControlDelegation {self._processes!r}>"

    async def perform(self, method: str, name: str, body: dict[str, Any]) -> dict[str, Any] | None:
        processes = self._processes
        nodes = processes.before if self._cluster.router.can_perform else processes.others
        repeatable = method == "GET" or name.startswith(
            "nodes/"
        )  # a node that is removed may have been asked
        try:
            result: dict[str, Any] = await processes.call_first(
                nodes, CONTROL, repeatable=repeatable, method=method, name=name, body=body
            )
        except OperatingError as error:
            if error.outcome_known:
                return None
            raise BadControlRequest(f"it is not certain that this was done: {error}") from error
        return result

    async def read_servers(self) -> Sequence[dict[str, int]]:
        return await self._processes.call_others("server")

    async def read_durations(self) -> Sequence[Histograms]:
        return await self._processes.call_others("durations")


class ClusterControl:
    """Performs the control requests of a cluster."""

    def __init__(self, cluster: "Cluster") -> None:
        self._cluster = cluster

    def __repr__(self) -> str:
        return f"<ClusterControl {self._cluster!r}>"

    async def health(self) -> dict[str, Any]:
        """Return whether every partition has a leader that commits, and what is wrong otherwise."""
        return await HealthCheck(self._cluster, self._read_reports).run()

    async def cluster(self) -> dict[str, Any]:
        return cluster_status(self._cluster, await self._read_reports())

    async def _read_reports(self) -> list[NodeReport]:
        """Return the reports of the nodes in other processes."""
        return [
            NodeReport.from_tree(tree)
            for shown in await elsewhere(self._cluster, "show")
            for tree in shown["nodes"]
        ]

    async def reset(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{}`, or the `account` and `region` whose tables are to be removed, or the `snapshot` to begin with."""
        if list(body) == ["snapshot"] and isinstance(body["snapshot"], str):
            await self._cluster.reset(snapshot=body["snapshot"])
        else:
            await self._cluster.reset(*_namespace("reset", body))
            if not body:  # of a test run that was killed
                await self._cluster.permissions.stop_acting({})
        return {}

    async def take_snapshot(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{}`, or the `account` and `region` whose tables are to be copied."""
        return {"id": await self._cluster.snapshots.take(*_namespace("snapshot", body))}

    async def remove_snapshot(self, id_: str) -> dict[str, Any]:
        self._cluster.snapshots.remove(id_)
        return {}

    async def restore_snapshot(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{"id": "s1"}`."""
        if list(body) != ["id"] or not isinstance(body["id"], str):
            raise BadControlRequest('restore takes {"id": "s1"}, the id that snapshot answered')
        await self._cluster.snapshots.restore(body["id"])
        return {}

    async def split(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{"table": "orders"}`, and perhaps the `key` before which a partition is split, a global `index`, and the `region`."""
        table, key, index = body.get("table"), body.get("key"), body.get("index")
        if (
            not isinstance(table, str)
            or not isinstance(key, dict | None)
            or not isinstance(index, str | None)
            or not isinstance(body.get("region"), str | None)
            or body.keys() - {"table", "key", "index", "region"}
        ):
            raise BadControlRequest(
                'split takes {"table": "orders"}, and optionally a "key", an "index" and a "region"'
            )
        partitions = await split_table(self._cluster, table, key, index, body.get("region"))
        return {
            "partitions": [
                {"id": each.partition, "range": [each.start.hex(), each.end.hex()], "replicas": each.replicas}
                for each in partitions
            ]
        }

    async def add_node(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{}`."""
        if body:
            raise BadControlRequest(f"nodes takes {{}}, not {next(iter(body))!r}")
        return {"node": await self._cluster.add_node()}

    async def remove_node(self, name: str) -> dict[str, Any]:
        """Answers when nothing is left on the node."""
        await self._cluster.remove_node(name)
        return {"removed": name}

    async def clock_view(self) -> dict[str, Any]:
        return {"offset_s": self._cluster.wall_clock.offset_s}

    async def advance_clock(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{"advance": "3d"}`."""
        if list(body) != ["advance"]:
            raise BadControlRequest('the clock takes {"advance": "3d"}, or a number of seconds')
        return {"offset_s": await self._cluster.wall_clock.advance(parse_duration(body["advance"]))}

    async def trigger_view(self) -> dict[str, Any]:
        return {
            "triggers": [
                each for shown in await everywhere(self._cluster, "show") for each in shown["triggers"]
            ]
        }

    async def transaction_view(self) -> dict[str, Any]:
        return await transactions_in_doubt(self._cluster)

    async def backup_view(self, query: dict[str, Any]) -> dict[str, Any]:
        return await show_backups(self._cluster, query)

    async def past_view(self, query: dict[str, Any]) -> dict[str, Any]:
        return await show_past(self._cluster, self._cluster.config.region, query)

    async def change_view(self, query: dict[str, Any]) -> dict[str, Any]:
        return await show_changes(self._cluster, self._cluster.config.region, query)

    async def fault_view(self) -> dict[str, Any]:
        """Return the active faults. Each process counts what they affect there."""
        here, *others = await everywhere(self._cluster, "show")
        counts: Counter[tuple[str, str]] = Counter()
        for shown in others:
            for fault in shown["faults"]:
                counts.update({(fault["id"], name): fault[name] for name in ("matched", "fired")})
        return {
            "faults": [
                fault | {name: fault[name] + counts[fault["id"], name] for name in ("matched", "fired")}
                for fault in here["faults"]
            ]
        }

    async def fault(self, body: dict[str, Any]) -> dict[str, Any]:
        """`{"verb": "throttle", "table": "orders", "probability": 0.3, "seed": 1}`: see `trinamo.faults.verbs`."""
        try:
            answer = await self._cluster.faults.request(body)
        except (InvalidFault, OperatingError) as error:
            raise BadControlRequest(str(error)) from None
        await self._cluster.faults.share()
        return answer

    async def remove_fault(self, id_: str | None) -> dict[str, Any]:
        """Remove one fault, or all."""
        faults = self._cluster.faults
        try:
            removed = faults.clear() if id_ is None else [faults.remove(id_)]
        except InvalidFault as error:
            raise BadControlRequest(str(error)) from None
        await faults.share()
        return {"removed": removed}


def _namespace(operation: str, body: dict[str, Any]) -> tuple[str | None, str | None]:
    unknown = [name for name in body if name not in ("account", "region")]
    if unknown:
        raise BadControlRequest(f"{operation} takes account and region, not {unknown[0]!r}")
    return body.get("account"), body.get("region")


def make_router(
    cluster: "Cluster",
    policy: ControlPolicy,
    statistics: Callable[[], ServerStatistics],
    request_log: RequestLog | None = None,
) -> ControlRouter:
    """Return the router for the control requests of a process, which also performs those that others have received."""
    processes = cluster.processes
    delegation = None if processes is None else ControlDelegation(cluster, processes)
    if processes is not None and request_log is not None:
        cluster.routes["GET", "requests"] = MergedRequests(request_log, processes).show
    router = ControlRouter(
        ClusterControl(cluster), policy, statistics, request_log, delegation, cluster.routes
    )

    async def perform(parameters: dict[str, Any]) -> dict[str, Any]:
        if not cluster.router.can_perform:
            raise Stopped("the node of this process has no contact to a quorum")
        return await router.perform(parameters["method"], parameters["name"], parameters["body"])

    async def server(_: dict[str, Any]) -> dict[str, int]:
        return router.server()

    async def durations(_: dict[str, Any]) -> Histograms:
        return router.durations()

    if processes is not None:
        processes.functions |= {CONTROL: perform, "server": server, "durations": durations}
    return router
