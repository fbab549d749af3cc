"""A user puts a store of another cluster into the data directory. The start must be refused, and change no store."""

import random

import attrs

from trinamo.base import NodeId, StorageError
from trinamo.cluster.records import encode_record
from trinamo.lsm import Store
from trinamo.lsm.layout import TOPOLOGY_KEY
from trinamo.server.nodes.identity import draw_name
from trinamo.sim.cluster import SimulatedCluster
from trinamo.sim.world.storage import SimulatedStorage
from trinamo.world import Family


async def try_foreign_store(cluster: SimulatedCluster, node: NodeId, rng: random.Random) -> str | None:
    """Try to start a stopped cluster with a foreign store for `node`, and undo the slip. Returns what is wrong."""
    own = cluster.disk(node)
    others = [cluster.disk(each).open() for each in cluster.names if each != node]
    if not any(engine.get_written(Family.LOG, TOPOLOGY_KEY) for engine in others):
        return None  # nothing says which cluster this is
    foreign, topology = SimulatedStorage(rng, own.durability), cluster.catalog.topology
    topology = attrs.evolve(topology, cluster=draw_name(rng), version=topology.version + rng.choice((0, 1)))
    store = Store.open(foreign)
    batch = store.engine.batch(Family.LOG)
    store.put_topology(batch, encode_record(topology))
    store.write_log(batch)
    engines = [*others, foreign.open()]
    before = [engine.size for engine in engines]
    kept = own.exchange(foreign.open())
    try:
        await cluster.check_disks()
    except StorageError as error:
        if "another cluster" not in str(error):
            return f"a foreign store was refused for a wrong reason: {error}"
    else:
        return f"the server accepts a foreign store for {node}"
    finally:
        own.exchange(kept)
    return None if before == [engine.size for engine in engines] else "a refused start has changed a store"
