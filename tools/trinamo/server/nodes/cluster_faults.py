"""Fault injection: each kind of fault is a method.

    fault = cluster.faults.throttle(table="orders", probability=0.3, seed=1)
    ...
    print(fault.fired, "of", fault.matched)
    cluster.faults.remove(fault)

`POST /_trinamo/faults {"verb": "throttle", "table": "orders", ...}` does the same over HTTP, with the same fields.

Fields that select requests or frames: `table`, `index`, `operation` ("PutItem"), `key` (plain, or DynamoDB JSON), `node`, `from_`
(in JSON `from`), `to`, `groups`. Fields for the frequency: `probability` with a `seed`, or `count`. Fields for the
effect: `ms`, `lag_ms`, `items` or `bytes`, `error`, `reason`. `seconds` removes the fault after that time. The same
requests in the same order meet the same faults.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Protocol

from trinamo.base import NodeId
from trinamo.base.collector import collect_if_cheap
from trinamo.faults import Fault, InvalidFault, Kind
from trinamo.faults.misses import miss_of, watch
from trinamo.faults.selection import split_table_arn, within
from trinamo.faults.steps import STEPS, recently_added
from trinamo.faults.verbs import Verb, VerbMethods, read_verb, reject_act
from trinamo.server.control.keys import typed_key
from trinamo.server.control.leader_transfer import transfer_leaders
from trinamo.server.control.live_cluster import elsewhere
from trinamo.server.nodes.contacts import wait_connected, wait_disconnected
from trinamo.server.nodes.deployment import NodeOwner
from trinamo.server.nodes.engine import Nodes
from trinamo.server.nodes.fault_injector import FaultInjector


class ClusterNodes(NodeOwner, Protocol):
    """The part of `Cluster` that faults use."""

    def require_nodes(self, what: str = "this") -> Nodes: ...


def _read_verb(body: dict[str, Any]) -> tuple[Verb, dict[str, Any]]:
    return read_verb({**body, "key": typed_key(body.get("key"), InvalidFault)})


class ClusterFaults(VerbMethods[Fault]):
    """Injects faults into a cluster in this process."""

    def __init__(
        self, cluster: ClusterNodes, injector: FaultInjector, has_sandbox: Callable[[str], bool]
    ) -> None:
        self._has_sandbox = has_sandbox
        self._cluster = cluster
        self._injector = injector

    def __repr__(self) -> str:
        return f"<ClusterFaults {self._injector!r}>"

    async def request(self, body: dict[str, Any]) -> dict[str, Any]:
        """Perform a request `POST /_trinamo/faults` with this body. Raises `InvalidFault`."""
        verb, fields = _read_verb(body)
        if verb.kind is not Kind.ACT:
            return {"id": self.add(body["verb"], **fields).id}
        match verb.name:
            case "crash":
                return await self.crash(fields["node"])
            case "restart":
                return await self.restart(fields["node"])
            case "transfer":
                return await self.transfer(**fields)
            case _:
                return {"removed": self.repair()}

    def add(self, verb: str, **fields: Any) -> Fault:
        """Add a fault by the name of its verb. Raises `InvalidFault`."""
        reject_act(verb)
        given = {name.rstrip("_"): value for name, value in fields.items() if value is not None}
        known, checked = _read_verb({"verb": verb, **given})
        if known.kind is not Kind.REQUEST or "lag_ms" in checked:
            self._cluster.require_nodes(f"the fault {verb}")
        if known.kind in (Kind.NETWORK, Kind.STEP):
            self._cluster.config.require_several_nodes(f"the fault {verb}", InvalidFault)
        if known.kind is Kind.STEP:
            return self._add_crash(known, checked)
        if known.kind is not Kind.REGION:
            nodes = [checked[name] for name in ("node", "from", "to") if name in checked]
            for name in [*nodes, *(node for group in checked.get("groups", ()) for node in group)]:
                self._check_node(name)
        elif self._cluster.node_config.shared and "region" not in checked:
            raise InvalidFault(
                f"{verb} has no effect while all Regions share their tables: see regions=True and --shared"
            )
        checked = split_table_arn(checked, self._cluster.node_config.namespace)
        if (sandbox := checked.get("sandbox")) is not None:
            if not self._has_sandbox(sandbox):
                raise InvalidFault(f"there is no sandbox {sandbox!r}")
            checked = within(sandbox, checked)
        fault = self._injector.add(known, checked)
        watch(verb, given, partial(miss_of, fault), self._indexes)
        return fault

    def _indexes(self, _: str | None) -> dict[str, set[str]] | None:
        """Return the indexes of each table that any node knows. The pytest plugin calls this in its own thread."""
        found: dict[str, set[str]] = {}
        nodes = self._cluster.nodes
        for spec in (record.spec for node in nodes for record in node.view.tables.values()):
            indexes = *spec.local_indexes, *spec.partitioned_indexes
            found.setdefault(spec.name, set()).update(each.name for each in indexes)
        return found if nodes else None

    def _add_crash(self, verb: Verb, fields: dict[str, Any]) -> Fault:
        if self._cluster.processes is not None:
            # It would fire once in each process, so a client's retry would crash the majority.
            raise InvalidFault("crash_at needs all nodes in one process: use trinamo dev without --processes")
        if self._injector.has_sandboxes():
            raise InvalidFault(
                "crash_at could fire for another test's sandbox: use a server without sandboxes"
            )
        fault = self._injector.add(verb, fields)
        fault.needs = STEPS[fields["step"]].needs
        recently_added.append((fields["step"], fault))
        return fault

    @property
    def active(self) -> list[Fault]:
        """The active faults, in the order in which they were added."""
        return list(self._injector.faults)

    def show(self) -> list[dict[str, Any]]:
        """Return every active fault, with how often it has fired."""
        return [fault.show() for fault in self.active]

    def remove(self, id_: str | Fault) -> str:
        """Remove a fault, or the fault with this id. Raises `InvalidFault` if it is not active."""
        return self._injector.remove(id_.id if isinstance(id_, Fault) else id_).id

    def clear(self) -> list[str]:
        """Remove all faults. Crashed nodes stay crashed."""
        return [fault.id for fault in self._injector.clear()]

    def repair(self) -> list[str]:
        """Remove all faults between nodes."""
        return [fault.id for fault in self._injector.clear(Kind.NETWORK)]

    # -- other processes --------------------------------------------------------------------------------------

    @property
    def count_requests(self) -> bool:
        """Whether there are faults of requests. They count the requests that they affect."""
        return self._injector.affects_operations

    def export(self) -> list[Any]:
        """Return all faults for `adopt` in another process."""
        return self._injector.faults.export()

    def adopt(self, exported: list[Any]) -> None:
        """Have the same faults as another process."""
        self._injector.adopt(exported)

    async def share(self) -> None:
        """Let all other processes have the faults of this one."""
        await elsewhere(self._cluster, "adopt faults", faults=self.export())

    # -- acts -------------------------------------------------------------------------------------------------

    async def crash(self, node: str) -> dict[str, Any]:
        """Stop a node at once. Its storage stays, and other nodes answer its requests."""
        if (elsewhere := self._process_of(node)) is not None:
            return await elsewhere("crash", node=node)
        slot = self._cluster.require_nodes(f"a fault of {node}").slot(node)
        if slot.node is None or not slot.alive:
            raise InvalidFault(f"{slot.id} is not alive")
        slot.node.crash()
        await slot.node.ended.wait()  # its last task has ended, so the store is no longer in use
        await wait_disconnected(self._cluster, slot.id)
        return {"node": slot.id, "alive": slot.alive}

    async def restart(self, node: str) -> dict[str, Any]:
        """Start a crashed node again with its storage. Returns when it counts for a quorum again."""
        if (elsewhere := self._process_of(node)) is not None:
            return await elsewhere("restart", node=node)
        slot = self._cluster.require_nodes(f"a fault of {node}").slot(node)
        while slot.node is not None and slot.is_stopping:
            await slot.node.ended.wait()
        if slot.is_starting:
            raise InvalidFault(f"{slot.id} is starting")
        if slot.alive:
            raise InvalidFault(f"{slot.id} is alive")
        with self._cluster.barrier.control():
            await self._cluster.require_nodes().start_node(slot)
            await wait_connected(self._cluster, slot.id)
        collect_if_cheap()  # the crashed node has reference cycles, and a server rarely collects old objects
        return {"node": slot.id, "alive": slot.alive}

    async def transfer(self, table: str, to: str, key: dict[str, Any] | None = None) -> dict[str, Any]:
        """Make the node `to` the leader of a table's partitions, or only of the partition with `key`. Returns when it leads them.

        After a while leadership returns to the preferred node.
        """
        target = self._check_node(to)
        with self._cluster.barrier.control():
            partitions = await transfer_leaders(self._cluster, table, target, typed_key(key, InvalidFault))
        return {"partitions": partitions, "leader": target}

    def _check_node(self, name: str) -> NodeId:
        self._cluster.config.require_several_nodes(f"a fault of {name}", InvalidFault)
        return self._cluster.require_nodes(f"a fault of {name}").check_node(name)

    def _process_of(self, node: str) -> Callable[..., Awaitable[dict[str, Any]]] | None:
        """Return how to call functions in the process of a node, None if the node is in this one."""
        self._cluster.config.require_several_nodes(f"a fault of {node}", InvalidFault)
        processes = self._cluster.processes
        if processes is None or self._check_node(node) == processes.node:
            return None
        return partial(processes.call, NodeId(node))
