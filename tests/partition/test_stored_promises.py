"""Whatever the order of appends and syncs, a log releases a message only when the disk has all that was appended before it."""

import random

import pytest
import trio

from lsm.nodes import create
from trinamo.lsm import GroupCommit, Store
from trinamo.lsm.layout import entry_key, hard_state_key
from trinamo.partition.replica.bounds import Bounds
from trinamo.partition.replica.log_budget import LogBudget
from trinamo.partition.replica.replica_log import ReplicaLog
from trinamo.raft import Entry, EntryKind, HardState
from trinamo.raft.storage import load
from trinamo.sim.world.machine import SimulatedDisk
from trinamo.sim.world.processor import Processor
from trinamo.world import NO_FAILPOINTS, Durability, Family

pytestmark = pytest.mark.slow

STEPS = 120


class Writer:
    """Appends to a log. Its messages are the numbers of the log's states, and each is compared with the disk when it is released."""

    def __init__(self, disk):
        self.engine, self.store = disk.open(), Store.open(disk)
        create(self.store, 1)
        self.commit = GroupCommit(disk, self.store)
        parts = self.store, self.commit, Bounds(), LogBudget(1 << 20), NO_FAILPOINTS
        self.log = ReplicaLog(*parts, 1, load(self.store, 1), self.on_durable, pytest.fail)
        self.term, self.entries, self.states, self.sent = 0, [], [], []

    def step(self, kind):
        """Append an entry, replace the last two in a new term, vote, or only send a message."""
        entries, state = [], None
        if kind in ("replace", "vote"):
            self.term += 1
            state = HardState(self.term, "n2")
        if kind == "replace":
            del self.entries[-2:]
        if kind in ("replace", "append"):
            entries = [Entry(len(self.entries) + 1, self.term, EntryKind.DATA, b"%d" % len(self.states))]
        self.entries += entries
        message = len(self.states), kind
        self.states.append((self.term, [each.payload for each in self.entries]))
        if kind != "send":
            self.log.append(entries, state, [message])
        elif not self.log.hold([message]):
            self.send(*message)

    def on_durable(self):
        for message in self.log.pop_durable_write()[1]:
            self.send(*message)

    def send(self, number, kind):
        is_synced = self.store.durability is Durability.FSYNC or kind in ("replace", "vote")
        get = self.engine.get_durable if is_synced else self.engine.get_written
        term = int.from_bytes((get(Family.LOG, hard_state_key(1)) or b"")[:8])
        stored = [get(Family.LOG, entry_key(1, index)) for index in range(1, len(self.states) + 1)]
        assert (term, [each[9:] for each in stored if each]) in self.states[number:]
        self.sent.append(number)


@pytest.mark.parametrize("may_stall", [False, True])
@pytest.mark.parametrize("durability", [Durability.FSYNC, Durability.OS])
async def test_a_message_is_released_only_when_the_log_is_stored(autojump_clock, durability, may_stall):
    rng = random.Random(1)
    disk = SimulatedDisk(rng, durability, Processor())
    disk._delay_max = 0.01
    writer = Writer(disk)
    async with trio.open_nursery() as nursery:
        nursery.start_soon(writer.commit.run)
        for _ in range(STEPS):
            disk.faults.stalled = may_stall and rng.random() < 0.3
            writer.step(rng.choice(["append", "append", "append", "send", "send", "replace", "vote"]))
            await trio.sleep(rng.choice([0, 0.001, 0.002, 0.01]))
        await trio.sleep(1)
        nursery.cancel_scope.cancel()
    assert writer.sent == list(range(STEPS))
    loaded = load(writer.store, 1)
    assert (loaded.entries, loaded.hard_state) == (writer.entries, HardState(writer.term, "n2"))
