"""A member with a driver, and a disk that loses in a crash what was not durable.

The driver is the honest one of ready.py: writes are handed to the disk in order and become durable one by one,
when the test says so; promises wait for them; a crash loses the rest.
"""

from collections import deque
from collections.abc import Callable, Sequence

import attrs

from trinamo.base import Index, NodeId, PartitionId, Term
from trinamo.raft import (
    Entry,
    EntryKind,
    HardState,
    Leadership,
    Membership,
    NodeContacts,
    NodeSupport,
    Outgoing,
    RaftConfig,
    RaftCore,
    RaftLog,
    RaftMessage,
    Ready,
    Rng,
)

GROUP = PartitionId(1)


@attrs.frozen
class SnapshotStream:
    """What a driver sends to a member that needs a snapshot: here, the whole history."""

    term: Term
    index: Index
    snapshot_term: Term
    membership: Membership
    history: tuple[Entry, ...]


@attrs.frozen
class SnapshotDone:
    """The receiver's answer to a stream."""

    ok: bool
    index: Index


@attrs.frozen
class NodeHeartbeat:
    """What a node sends to the others even if its group hibernates."""

    number: int


@attrs.frozen
class NodeAnswer:
    """The answer to the heartbeat of a node."""

    number: int
    epoch: int


Packet = RaftMessage | SnapshotStream | SnapshotDone | NodeHeartbeat | NodeAnswer


@attrs.define
class Disk:
    """The durable state. `history` is the applied state; a crash may lose what is above `flushed`."""

    initial: Membership
    hard_state: HardState = HardState()
    truncated_index: Index = Index(0)
    truncated_term: Term = Term(0)
    membership: Membership = attrs.field(init=False)
    entries: list[Entry] = attrs.Factory(list)
    history: list[Entry] = attrs.Factory(list)
    flushed: int = 0

    def __attrs_post_init__(self) -> None:
        self.membership = self.initial

    def write(self, ready: Ready) -> None:
        if ready.hard_state is not None:
            self.hard_state = ready.hard_state
        if ready.entries:
            del self.entries[max(0, ready.entries[0].index - self.truncated_index - 1) :]
        for entry in ready.entries:
            if entry.index > self.truncated_index:
                assert entry.index == self.truncated_index + len(self.entries) + 1
                self.entries.append(entry)

    def truncate(self, index: Index, term: Term, membership: Membership) -> None:
        del self.entries[: index - self.truncated_index]
        self.truncated_index, self.truncated_term, self.membership = index, term, membership

    def reset(self, index: Index, term: Term, membership: Membership) -> None:
        self.entries.clear()
        self.truncated_index, self.truncated_term, self.membership = index, term, membership

    def applied_membership(self) -> Membership:
        """The membership that the applied state implies."""
        for entry in reversed(self.history):
            if entry.kind is EntryKind.CONFIG:
                return Membership.decode(entry.payload)
        return self.initial


@attrs.define(eq=False)
class Watcher:
    """The events that a host reports to a checker."""

    led: Callable[["Host"], None] = lambda host: None
    applied: Callable[["Host", Entry], None] = lambda host, entry: None
    wrote: Callable[["Host", Sequence[Entry]], None] = lambda host, entries: None
    read: Callable[["Host", int, Index], None] = lambda host, context, index: None


@attrs.define(eq=False)
class Host:
    """One node: its disk, and its core while it is up."""

    config: RaftConfig
    disk: Disk
    rng: Rng
    send: Callable[[NodeId, NodeId, Packet], None]
    watcher: Watcher = attrs.Factory(Watcher)
    core: RaftCore | None = None
    writes: deque[Ready] = attrs.Factory(deque)
    dropped_reads: list[int] = attrs.Factory(list)
    leaderships: list[Leadership] = attrs.Factory(list)
    contacts: NodeContacts = attrs.Factory(lambda: NodeContacts(0))
    support: NodeSupport = attrs.Factory(NodeSupport)
    starts: int = 0

    @property
    def node(self) -> NodeId:
        return self.config.node

    def start(self, now: float, *, whole_node: bool = True) -> None:
        disk = self.disk
        applied = disk.history[-1] if disk.history else None
        applied_index, applied_term = (applied.index, applied.term) if applied else (Index(0), Term(0))
        log = RaftLog.recovered(
            disk.truncated_index,
            disk.truncated_term,
            disk.entries,
            applied_index,
            applied_term,
            disk.hard_state.commit,
        )
        if log.truncated_index > disk.truncated_index:
            self.flush()
            disk.reset(log.truncated_index, log.truncated_term, disk.applied_membership())
        if whole_node:
            self.starts += 1
            self.contacts = NodeContacts(self.config.election_ticks)
            self.support = NodeSupport(self.starts * 1_000_000)
        self.core = RaftCore(
            self.config, GROUP, log, disk.hard_state, disk.membership, self.rng, now, self.support
        )
        self.handle_ready()

    def wake(self, now: float, briefly: bool = False) -> None:
        """End hibernation, before the core gets anything else."""
        if self.core is not None:
            self.core.wake(now, *self.contacts.last(self.core.leader), briefly=briefly)

    def tick(self, now: float) -> None:
        """Count a tick, which a hibernating member does not see unless a node has fallen silent."""
        assert self.core is not None
        if self.contacts.falling_silent():
            self.wake(now)
        self.contacts.tick()
        if not self.core.hibernating:
            self.core.tick(now)

    def crash(self, history_kept: int | None = None) -> None:
        """Lose what is not durable; of the applied state keep `history_kept` entries, at least what was flushed."""
        self.core = None
        self.writes.clear()
        if history_kept is not None:
            del self.disk.history[max(history_kept, self.disk.flushed) :]

    def handle_ready(self) -> None:
        core = self.core
        assert core is not None
        while core.has_ready:
            ready = core.ready()
            if ready.leadership is not None:
                self.leaderships.append(ready.leadership)
                if ready.leadership.leads:
                    self.watcher.led(self)
            if ready.entries:
                self.watcher.wrote(self, ready.entries)
            self._transmit(ready.messages)
            if ready.hard_state or ready.entries or self.writes:
                self.writes.append(ready)
            else:
                self._transmit(ready.messages_after_sync)
            self._apply(core, ready.committed)
            for peer in ready.snapshots:
                self._stream(core, peer)
            for context, index in ready.reads:
                self.watcher.read(self, context, index)
            self.dropped_reads.extend(ready.dropped_reads)

    def persist(self) -> bool:
        """Make the oldest write durable and keep its promises. Returns whether there was one."""
        if not self.writes:
            return False
        ready = self.writes.popleft()
        self.disk.write(ready)
        self._transmit(ready.messages_after_sync)
        if ready.entries:
            assert self.core is not None
            self.core.persisted(ready.entries[-1].index, ready.entries[-1].term)
            self.handle_ready()
        return True

    def receive(self, sender: NodeId, packet: Packet, now: float) -> None:
        core = self.core
        if core is None:
            return
        if isinstance(packet, NodeAnswer):
            self.support.on_answer(sender, packet.number, packet.epoch, now)
            return
        if isinstance(packet, NodeHeartbeat):
            self.send(self.node, sender, NodeAnswer(packet.number, self.support.on_heartbeat(sender, now)))
            if self.contacts.heard(sender, now) and core.leads:
                self.wake(now)
                self.handle_ready()
            return
        self.wake(now, isinstance(packet, RaftMessage) and core.wakes_briefly(sender, packet))
        if isinstance(packet, RaftMessage):
            core.step(sender, packet, now)
        elif isinstance(packet, SnapshotDone):
            core.report_snapshot(sender, packet.ok, packet.index)
        else:
            self._install(core, sender, packet, now)
        self.handle_ready()

    def flush(self) -> None:
        self.disk.flushed = len(self.disk.history)

    def truncate(self, keep: int) -> None:
        """Truncate the log on disk and in memory, and keep `keep` entries before the flushed index. Does nothing while writes
        are pending: they may overwrite entries that are still on disk."""
        core = self.core
        assert core is not None
        if self.writes:
            return
        index = Index(self.disk.flushed - keep)
        if self.disk.truncated_index < index <= self.disk.truncated_index + len(self.disk.entries):
            self.disk.truncate(index, self.disk.history[index - 1].term, core.membership_at(index))
            core.truncate(index)

    def _transmit(self, outgoing: Sequence[Outgoing]) -> None:
        for to, message in outgoing:
            self.send(self.node, to, message)

    def _apply(self, core: RaftCore, committed: Sequence[Entry]) -> None:
        for entry in committed:
            assert entry.index == len(self.disk.history) + 1
            self.disk.history.append(entry)
            self.watcher.applied(self, entry)
        if committed:
            core.applied_to(committed[-1].index)

    def _stream(self, core: RaftCore, peer: NodeId) -> None:
        history = self.disk.history
        index = history[-1].index
        stream = SnapshotStream(core.term, index, history[-1].term, core.membership_at(index), tuple(history))
        self.send(self.node, peer, stream)

    def _install(self, core: RaftCore, sender: NodeId, stream: SnapshotStream, now: float) -> None:
        where = (sender, stream.term, stream.index, stream.snapshot_term, now)
        if core.accepts_snapshot(*where):
            self.handle_ready()
            while self.persist():
                pass
            if core.accepts_snapshot(*where):
                self.disk.history[:] = stream.history
                self.flush()
                self.disk.reset(stream.index, stream.snapshot_term, stream.membership)
                core.restore(stream.index, stream.snapshot_term, stream.membership)
        ok = core.term == stream.term
        self.send(self.node, sender, SnapshotDone(ok, stream.index))
