"""How the only node of a process returns after its process was started again.

1. If its data is lost, it must not vote in groups where it may have voted before (`trinamo.partition.host.rejoining`). So it
   asks another process which partitions there are. Only a quorum knows this for certain. If the system partition needs the lost
   vote for a quorum, its other voter takes over (`trinamo.partition.host.takeover`). So the loss is reported meanwhile.
2. Injected faults outlast the process. They are copied from any other one.
"""

from contextlib import suppress
from typing import Any, Final

import trio

from trinamo.base import NodeId, OperatingError, PartitionId, StorageDamaged
from trinamo.base.log import Logger
from trinamo.cluster.records import Topology
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.lsm import DirectoryStorage, MemoryStorage, Store
from trinamo.node.node import Node
from trinamo.partition.host.rejoining import REQUEST_PAUSE_S
from trinamo.server.control.live_cluster import LiveCluster
from trinamo.server.nodes.fault_injector import FaultInjector
from trinamo.server.nodes.identity import foreign_data, names_differ
from trinamo.server.rpc import Processes
from trinamo.supervisor.placement.replica_assignment import known_topology
from trinamo.wire import from_wire
from trinamo.world import Clock, move_on_at

QUORUM_MAX_S: Final = 20.0  # an election takes a second; a busy machine needs more
FAULTS_MAX_S: Final = 2.0  # if no other process runs, there are no faults
RETRY_INTERVAL_S: Final = 0.05
REJOINED_S: Final = 10.0  # several elections; a group accepts a replica before it copies any data
TABLES_SHOWN_MAX: Final = 10

_log = Logger("trinamo.node")


async def recover(
    processes: Processes,
    clock: Clock,
    injector: FaultInjector,
    storage: MemoryStorage | DirectoryStorage,
    topology: Topology,
) -> Topology:
    """Prepare the store of a restarted node and copy the faults. Returns the latest topology that is known.

    Raises `StorageDamaged` if most nodes have lost their data, and `StorageError` for the store of another cluster.
    """
    if _is_lost(storage):
        async with trio.open_nursery() as nursery:
            for other in processes.others:
                nursery.start_soon(_report_loss, processes, clock, other)
            state = await _ask_until_answered(processes, clock, QUORUM_MAX_S, "state")
            nursery.cancel_scope.cancel()
        if state is None:
            raise StorageDamaged("the data of this node is lost, and no majority of copies is left")
        found = from_wire(state["topology"])
        assert isinstance(found, Topology)
        topology = found
        Store.open(storage).record_older_partitions(PartitionId(state["last_partition"]))
    elif (known := known_topology(Store.open(storage))) is not None and names_differ(
        known.cluster, topology.cluster
    ):
        raise foreign_data([processes.node], list(processes.others))  # it was exchanged while the others ran
    if len(topology.nodes) > 1:
        injector.adopt(await _ask_until_answered(processes, clock, FAULTS_MAX_S, "faults") or [])
    return topology


async def report_lost_replicas(cluster: LiveCluster) -> None:
    """Warn if lost replicas still wait for their groups. They wait forever if most voters are lost (docs/design/raft.md, rule 6)."""
    await cluster.clock.sleep_until(cluster.clock.monotonic() + REJOINED_S)
    for node in cluster.nodes:
        if waiting := [each for each in node.host.assigned if _waits_to_rejoin(node, each)]:
            tables = {table.spec.name for each in waiting if (table := node.view.tables_of.get(each))}
            _log.warning(
                "lost replicas cannot rejoin; their partitions may accept no writes",
                node=node.id,
                partitions=len(waiting),
                tables=", ".join(sorted(tables)[:TABLES_SHOWN_MAX]),
                fix="start any stopped nodes; if most copies are lost, delete the tables and create them again",
            )


def _waits_to_rejoin(node: Node, partition: PartitionId) -> bool:
    record = node.store.find_record(partition)
    return record is not None and bool(record.rejoining) and not node.host.is_added(partition)


async def _report_loss(processes: Processes, clock: Clock, other: NodeId) -> None:
    """Tell another process again and again that the data of this node is lost."""
    number = 0
    while True:
        await clock.sleep_until(clock.monotonic() + REQUEST_PAUSE_S)
        with suppress(OperatingError, BadControlRequest):  # it may be down, or starting as well
            number = await processes.call(other, "report loss", node=processes.node, number=number)


def _is_lost(storage: MemoryStorage | DirectoryStorage) -> bool:
    try:
        return Store.open(storage).is_new
    except StorageDamaged as error:
        _log.warning("damaged data replaced; it is copied from the other nodes", reason=str(error))
        storage.replace()
        return True


async def _ask_until_answered(processes: Processes, clock: Clock, seconds: float, function: str) -> Any:
    """Return the result of a function in any other process, None if none answers in time."""
    result = None

    async def ask() -> None:
        nonlocal result
        while True:
            try:
                result = await processes.call_first(processes.others, function, repeatable=True)
            except OperatingError:
                await clock.sleep_until(clock.monotonic() + RETRY_INTERVAL_S)
            else:
                return

    await move_on_at(clock, clock.monotonic() + seconds, ask)
    return result
