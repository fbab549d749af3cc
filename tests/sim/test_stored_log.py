"""The checker's view of a disk has the term with which a replica would start."""

import random

from lsm.nodes import create
from trinamo.lsm import AppliedState, Store
from trinamo.lsm.layout import applied_key
from trinamo.raft.storage import load
from trinamo.selfcheck.simulator.checks.stored_log import StoredLog
from trinamo.sim.world.machine import SimulatedDisk
from trinamo.sim.world.processor import Processor
from trinamo.world import Durability, Family


def test_a_repaired_log_has_the_term_of_the_entry_behind_which_it_begins():
    """On a full disk, a replica can apply a committed entry, but store neither that entry nor its term."""
    disk = SimulatedDisk(random.Random(1), Durability.FSYNC, Processor())
    store = Store.open(disk)
    create(store, 1)
    batch = store.engine.batch(Family.DATA)
    batch.put(applied_key(store.record(1).keyspace, 1), AppliedState(index=7, term=3).encode())
    store.engine.write(batch)
    store = Store(disk, store.engine)  # as after a reopening
    assert not StoredLog(store, 1).has_term(3)
    assert load(store, 1).hard_state.term == 3
    assert (StoredLog(store, 1).has_term(3), StoredLog(store, 1).has_term(4)) == (True, False)
