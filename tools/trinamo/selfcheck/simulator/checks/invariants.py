"""Invariants of Raft replicas, checked during the whole run (Raft paper, figure 3; docs/design/raft.md).

`InvariantChecker` reads the state of all replicas whenever no task runs, and the messages that they send. It sends no
request and draws no random number, so a run is the same with and without it.

1. A term has one leader, and a node votes for one candidate in a term.
2. A committed entry stays: every log that has its index holds the same term and payload, and every later leader has it.
3. A leader commits by counting replicas only for entries of its own term.
4. Only committed entries are applied.
5. While a lease is valid, no other node leads in a later term, or was told to campaign at once: it would be voted for.
6. After a crash a node still has its term, its vote, and the entries that it acknowledged.
7. The terms in a log never decrease.
8. Only a leader has writes in flight.
9. Entries that a new leader replaced are gone from the disk too.
10. At the end, the state of each replica is the result of applying the committed log to an empty state.
11. When a move is complete, a group keeps the replicas that the catalog names, and gives no other one a vote. Nodes delete
    the others, so the group would survive fewer failures than it should (docs/design/membership.md, rule 7).
12. A log is truncated only up to an entry whose effects survive every crash.
13. A leader evaluates clients' writes in their order of arrival (`write_order.py`).
14. A replica that counts as current for reads has the entries that were committed well before its start.
15. A vote or an acknowledgement is on the sender's disk when it is sent. A write is on a quorum's disks when it is answered.
16. A follower with a backlog gets its turns. Work takes no virtual time, so no time passes before its next slice.

A power failure without fsync may take the ordinary entries in a node's log. Invariants 2, 6 and 10 then leave them out.
"""

import zlib
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import Final, Protocol

import attrs
import trio

from trinamo.base import Index, NodeId, PartitionId, StorageError
from trinamo.lsm import AppliedState, Kind
from trinamo.lsm.store import Store
from trinamo.partition import Replica
from trinamo.partition.evaluation.key_range import PurgeItem
from trinamo.partition.evaluation.registry import decode_payload
from trinamo.partition.evaluation.renewal import Erase
from trinamo.partition.host.host import Host
from trinamo.partition.state.command import Command
from trinamo.partition.state.item_commands import (
    DeleteIndexEntry,
    DeleteItem,
    ExpireItem,
    PutIndexEntry,
    PutItem,
    SetCollectionSize,
)
from trinamo.partition.state.stored import encode_value
from trinamo.raft import Entry, EntryKind, Membership
from trinamo.raft.messages import AppendAck, RaftMessage, TimeoutNow, Vote, VoteReply
from trinamo.raft.storage import read_entries
from trinamo.selfcheck.simulator.checks.stored_log import StoredLog
from trinamo.selfcheck.simulator.checks.write_order import WriteOrder
from trinamo.sim.member import Member
from trinamo.sim.world.crashable import CrashableEngine
from trinamo.world import Family

CHECK_INTERVAL_S: Final = 0.01  # virtual
LAG_MAX_S: Final = 3.0  # a deposed leader with an old commit index steps down sooner
_REPLAYED: Final = (*(Kind(number) for number in range(Kind.ITEM, Kind.LSI_5 + 1)), Kind.COLLECTION)


class ObservedCluster(Protocol):
    """A cluster whose replicas can be read directly."""

    def present(self) -> list[int]:
        """Return a value that changes when a node or replica starts or ends. It is called very often."""

    def members(self) -> Iterable[Member]:
        """The nodes that run now."""


class Observer(Protocol):
    """Is shown the committed entries in the order of their log, and the leaders. It yields what is wrong with them."""

    def on_gap(self, partition: PartitionId) -> None:
        """Some committed entries cannot be shown, because all logs were truncated before the checker saw them."""

    def on_commands(self, partition: PartitionId, index: int, commands: Sequence[Command]) -> Iterable[str]:
        """An entry with these commands is committed."""

    def on_membership(self, partition: PartitionId, before: Membership, after: Membership) -> Iterable[str]:
        """A change of a group's members is committed."""

    def on_leader(self, replica: Replica) -> Iterable[str]:
        """A replica leads. This is called at every check, but only once while it hibernates."""


@attrs.frozen
class Committed:
    """An entry as it was when it was first seen committed."""

    term: int
    checksum: int
    entry: Entry
    seen_at: float = attrs.Factory(trio.current_time)


@attrs.define(eq=False)
class Group:
    """The observations of one partition's group."""

    partition: PartitionId
    leaders: dict[int, NodeId] = attrs.Factory(dict)
    """By term."""
    votes: dict[tuple[NodeId, int], NodeId] = attrs.Factory(dict)
    """By voter and term."""
    committed: dict[int, Committed] = attrs.Factory(dict)
    """By index."""
    promised: dict[NodeId, int] = attrs.Factory(dict)
    """The highest term in which a node voted or acknowledged, by node."""
    acknowledged: dict[NodeId, tuple[int, int]] = attrs.Factory(dict)
    """The term and index of the last entry that a node acknowledged."""
    transferred: set[int] = attrs.Factory(set)
    """The terms whose leaders have told another node to campaign."""
    shown: int = 0
    """The last entry that the observers were shown."""
    cut: tuple[int, int] = (0, 0)
    """The term and the index of the last entry of a log that a power failure has cut."""

    def may_be_lost(self, term: int, index: int) -> bool:
        return term <= self.cut[0] and index <= self.cut[1]


@attrs.define(eq=False)
class _Seen:
    """The progress of the checks of a replica since its start."""

    commit: int
    began: float = attrs.Factory(trio.current_time)
    last: int = 0
    truncated: int = 0
    hibernating: bool = False
    backlog: tuple[int, float] | None = None
    """The first entry of a follower's backlog, and when it was first seen."""
    shrunk: bool = False
    """True if the log was truncated at its end, and the copy on disk was not compared since."""
    led: tuple[int, int] | None = None
    """For a leader: its term, and its commit index when it was first seen to lead."""


class InvariantChecker(trio.abc.Instrument):
    """Checks the replicas of a cluster, and records violations."""

    def __init__(
        self,
        cluster: ObservedCluster,
        observers: Sequence[Observer] = (),
        on_violation: Callable[[], None] = lambda: None,
    ) -> None:
        self._cluster = cluster
        self._observers = observers
        self._on_violation = on_violation
        self._promising: dict[
            NodeId, set[PartitionId]
        ] = {}  # the groups in which a node has promised something
        self.groups: dict[PartitionId, Group] = {}
        self.violations: list[str] = []
        self._seen: dict[int, tuple[Replica, _Seen]] = {}  # by the replica's identity
        self._observed_hosts: dict[int, Host] = {}
        self._disks: dict[NodeId, int] = {}
        self._due = 0.0
        self._present: list[int] = []
        self._unshown: dict[tuple[PartitionId, int], Callable[[Observer], Iterable[str]]] = {}

    def __repr__(self) -> str:
        return f"<InvariantChecker {len(self.groups)} groups, {len(self.violations)} violations>"

    @property
    def elections(self) -> int:
        """How many leaders there were, over all partitions."""
        return sum(len(group.leaders) for group in self.groups.values())

    def before_io_wait(self, timeout: float) -> None:
        now = trio.current_time()
        present = self._cluster.present()
        if now >= self._due or present != self._present:
            self._due, self._present = now + CHECK_INTERVAL_S, present
            try:
                self.check_now()
            except Exception as error:  # noqa: BLE001  # Trio would only log it, and remove this instrument
                self._wrong(f"the invariants could not be checked: {error!r}")

    def _wrong(self, fault: str) -> None:
        if len(self.violations) < 20:  # later ones follow from these
            self.violations.append(f"{trio.current_time():.3f} {fault}")
        self._on_violation()

    def _observe(self, show: Callable[[Observer], Iterable[str]]) -> None:
        for observer in self._observers:
            for fault in show(observer):
                self._wrong(fault)

    def _group(self, partition: PartitionId) -> Group:
        if partition not in self.groups:
            self.groups[partition] = Group(partition)
        return self.groups[partition]

    def expect_lost_entries(self, node: NodeId) -> None:
        """Allow a running node to lose the ordinary entries of its logs. It must keep its votes and its memberships."""
        self.check_now()
        [member] = [each for each in self._cluster.members() if each.node == node]
        for record in member.store.records():
            group = self._group(record.partition)
            replica = member.host.replica_actors.get(record.partition)
            acknowledged = group.acknowledged.pop(node, (0, 0))
            held = (0, 0) if replica is None else (replica.core.log.last_term, replica.core.log.last_index)
            terms, indexes = zip(group.cut, acknowledged, held, strict=True)
            group.cut = max(terms), max(indexes)
            for index, known in list(group.committed.items()):
                if known.entry.kind is EntryKind.DATA and group.may_be_lost(known.term, index):
                    del group.committed[index]

    # -- messages ---------------------------------------------------------------------------------------------

    def observe_messages(self, node: NodeId, host: Host) -> None:
        """Observe the messages that a node sends to others, from its start on."""
        send = host.send

        def heard(peer: NodeId, partition: PartitionId, message: RaftMessage) -> None:
            self.on_message(node, peer, partition, message)
            if isinstance(message, Vote | AppendAck) or (isinstance(message, VoteReply) and message.granted):
                self._check_stored(host, peer, partition, message)
            send(peer, partition, message)

        host.send = heard

    def _check_stored(self, host: Host, peer: NodeId, partition: PartitionId, promise: RaftMessage) -> None:
        stored, replica = StoredLog(host.store, partition), host.replica_actors.get(partition)
        if replica is None or not stored.is_readable:
            return
        if isinstance(promise, AppendAck):
            log = replica.core.log
            is_stored = stored.has_term(promise.term)
            # A later leader may have replaced the entry. Invariant 12 covers the entries that are truncated.
            if replica.core.term == promise.term and promise.match > log.truncated_index:
                is_stored = is_stored and stored.has_entry(promise.match, log.term(promise.match))
        else:
            is_stored = stored.has_vote(promise.term, host.node if isinstance(promise, Vote) else peer)
        if not is_stored:
            self._wrong(f"{host.node} sends {promise} in p{partition} before it is on its disk")

    def _observe_answers(self, replica: Replica) -> None:
        """Count the copies of an entry at the moment at which its writes are answered. A sync may end before the next check."""
        answer, group = replica.proposer.answer, self._group(replica.partition)

        def counted(entries: Sequence[Entry]) -> None:
            last = entries[-1]
            is_own = replica.core.leads and last.term == replica.core.term
            if is_own and not group.may_be_lost(last.term, last.index):
                self._count(replica.host.node, replica, group, last)
            answer(entries)

        replica.proposer.answer = counted  # type: ignore[method-assign]  # of this replica only

    def _forget_promises(self, member: Member) -> None:
        """Remove the votes and acknowledgements of a node with a new disk. Its replicas return as new members."""
        self._disks[member.node] = member.disk
        for group in self.groups.values():
            group.promised.pop(member.node, None)
            group.acknowledged.pop(member.node, None)
            group.votes = {key: vote for key, vote in group.votes.items() if key[0] != member.node}

    def _forget_removed(self, member: Member) -> None:
        """Remove the votes and acknowledgements of replicas that were deleted or lost. They can only return as new members."""
        promising = self._promising.get(member.node, set())
        for partition in promising.difference(member.host.replica_actors):
            record = member.store.find_record(partition)
            if record is None or record.rejoining:
                promising.remove(partition)
                group = self.groups[partition]
                group.promised.pop(member.node, None)
                group.acknowledged.pop(member.node, None)
                group.votes = {key: vote for key, vote in group.votes.items() if key[0] != member.node}

    def on_message(self, node: NodeId, peer: NodeId, partition: PartitionId, message: RaftMessage) -> None:
        """Record a vote or an acknowledgement."""
        match message:
            case Vote():
                self._vote(node, partition, message.term, node)
            case VoteReply() if message.granted:
                self._vote(node, partition, message.term, peer)
            case AppendAck():
                self._group(partition).acknowledged[node] = (message.term, message.match)
            case TimeoutNow():
                self._group(partition).transferred.add(message.term)
                return
            case _:
                return
        promised = self._group(partition).promised
        before = promised.get(node, 0)
        if message.term < before:
            self._wrong(f"{node} speaks of term {message.term} in p{partition}, after it was in {before}")
        promised[node] = max(before, message.term)
        self._promising.setdefault(node, set()).add(partition)

    def _vote(self, node: NodeId, partition: PartitionId, term: int, candidate: NodeId) -> None:
        before = self._group(partition).votes.setdefault((node, term), candidate)
        if before != candidate:
            self._wrong(f"{node} votes for {before} and {candidate} in term {term} of p{partition}")

    # -- states -----------------------------------------------------------------------------------------------

    def check_now(self) -> None:
        """Check all replicas. No task may be running."""
        leading: dict[PartitionId, list[tuple[Replica, Member]]] = {}
        seen: dict[int, tuple[Replica, _Seen]] = {}
        for member in self._cluster.members():
            if self._disks.setdefault(member.node, member.disk) != member.disk:
                self._forget_promises(member)
            self._forget_removed(member)
            if self._observed_hosts.get(id(member.host)) is not member.host:
                self._observed_hosts[id(member.host)] = member.host
                self.observe_messages(member.node, member.host)
            for partition, replica in member.host.replica_actors.items():
                known = self._seen.get(id(replica))
                if known is None or known[0] is not replica:
                    known = replica, _Seen(commit=replica.core.log.truncated_index)
                    self._begin(member.node, replica)
                    WriteOrder(replica, self._wrong)
                    self._observe_answers(replica)
                seen[id(replica)] = known
                core, progress = replica.core, known[1]
                if core.leads:
                    leading.setdefault(partition, []).append((replica, member))
                was_hibernating, progress.hibernating = progress.hibernating, core.hibernating
                if was_hibernating and progress.hibernating and core.log.commit == progress.commit:
                    continue
                self._check_replica(member.node, replica, progress)
                self._check_backlog(member.node, replica, progress)
                self._check_disk(member, replica, progress)
                if core.log.truncated_index > progress.truncated:
                    self._check_truncation(member, replica, progress)
        self._seen = seen
        self._show_entries()
        for partition, leaders in leading.items():
            if len(leaders) > 1:
                self._compare_leases(partition, leaders)

    def _show_entries(self) -> None:
        """Show the new entries in order. The replica that was read first may have truncated the earliest of them."""
        unshown, self._unshown = self._unshown, {}
        for partition, index in sorted(unshown):
            group = self.groups[partition]
            if index <= group.shown:
                continue  # it was in a gap
            if index > group.shown + 1:
                for observer in self._observers:
                    observer.on_gap(partition)
            group.shown = index
            self._observe(unshown[partition, index])

    def _begin(self, node: NodeId, replica: Replica) -> None:
        """Check that a replica that has started still has its votes and acknowledged entries."""
        group, core = self._group(replica.partition), replica.core
        log = core.log
        terms = [entry.term for entry in log.slice(log.truncated_index + 1, log.last_index + 1)]
        if terms != sorted(terms):
            self._wrong(f"terms fall in the log of {node} for p{group.partition}: {terms}")
        term, match = group.acknowledged.get(node, (0, 0))
        if log.last_term <= term and log.last_index < match:
            self._wrong(f"{node} acknowledged {match} of p{group.partition} in term {term}, and has {log!r}")
        vote = group.votes.get((node, core.term))
        if vote is not None and core.vote != vote:
            self._wrong(
                f"{node} voted for {vote} in {core.term} of p{group.partition}, and remembers {core.vote}"
            )
        if core.term < group.promised.get(node, 0):
            self._wrong(
                f"{node} is in term {core.term} of p{group.partition}, and was in {group.promised[node]}"
            )

    def _check_replica(self, node: NodeId, replica: Replica, seen: _Seen) -> None:
        core, group = replica.core, self._group(replica.partition)
        log = core.log
        if core.leads:
            self._check_leader(node, replica, group, seen)
        else:
            seen.led = None
            if replica.proposer.pending:
                self._wrong(
                    f"{node} does not lead p{group.partition}, and has {len(replica.proposer.pending)} in flight"
                )
        first = max(seen.commit, log.truncated_index) + 1
        if log.commit >= first:
            for entry in log.slice(first, log.commit + 1):
                self._committed(node, replica, group, entry)
            seen.commit = log.commit
        if core.leads:
            self._observe(lambda observer: observer.on_leader(replica))
        missing = group.committed.get(log.commit + 1)
        if missing is not None and missing.seen_at < seen.began - LAG_MAX_S and core.is_current_since(0.0):
            self._wrong(f"{node} counts as current without {missing.entry.index} of p{group.partition}")
        applied = replica.state.applied
        known = group.committed.get(applied.index)
        if (
            known is not None
            and known.term != applied.term
            and not group.may_be_lost(applied.term, applied.index)
        ):
            self._wrong(
                f"{node} applied {applied.index} of p{group.partition} in {applied.term}, not {known.term}"
            )
        if applied.index > log.commit:
            self._wrong(
                f"{node} applied {applied.index} of p{group.partition}, and knows {log.commit} committed"
            )

    def _check_backlog(self, node: NodeId, replica: Replica, seen: _Seen) -> None:
        backlog, now = replica._backlog, trio.current_time()
        if not backlog:
            seen.backlog = None
        elif seen.backlog is None or seen.backlog[0] != backlog[0].index:
            seen.backlog = backlog[0].index, now
        elif now > seen.backlog[1]:
            self._wrong(f"the backlog of {node} for p{replica.partition} starves at {backlog[0].index}")

    def _check_disk(self, member: Member, replica: Replica, seen: _Seen) -> None:
        log = replica.core.log
        seen.shrunk = seen.shrunk or log.last_index < seen.last
        seen.last = log.last_index
        if seen.shrunk and not replica.writing:
            seen.shrunk = False
            try:
                held = [(entry.index, entry.term) for entry in read_entries(member.store, replica.record)]
            except StorageError as error:
                self._wrong(f"{member.node} cannot read its log of p{replica.partition}: {error}")
                return
            known = [
                (entry.index, entry.term) for entry in log.slice(log.truncated_index + 1, log.last_index + 1)
            ]
            if held != known:
                self._wrong(
                    f"{member.node} has {held} of p{replica.partition} on disk, and believes that it has {known}"
                )

    def _check_truncation(self, member: Member, replica: Replica, seen: _Seen) -> None:
        engine, seen.truncated = member.store.engine, replica.core.log.truncated_index
        assert isinstance(engine, CrashableEngine)
        stored = engine.get_durable(Family.DATA, replica.state.keyspace.prefix(Kind.APPLIED))
        durable = AppliedState.decode(stored).index
        if durable < seen.truncated:
            self._wrong(
                f"{member.node} truncated the log of p{replica.partition} up to {seen.truncated}, and flushed up to {durable}"
            )

    def _committed(self, node: NodeId, replica: Replica, group: Group, entry: Entry) -> None:
        if entry.kind is EntryKind.DATA and group.may_be_lost(entry.term, entry.index):
            return
        checksum = zlib.crc32(entry.payload, entry.kind)
        if entry.index not in group.committed:
            self._count(node, replica, group, entry)
            if entry.kind is EntryKind.CONFIG:
                self._check_members(node, group.partition, replica.core.membership_at(replica.core.commit))
            if self._observers:
                self._unshown[group.partition, entry.index] = _showing(replica, entry)
        known = group.committed.setdefault(entry.index, Committed(entry.term, checksum, entry))
        if (known.term, known.checksum) != (entry.term, checksum):
            self._wrong(
                f"{node} commits {entry.index} of p{group.partition} in term {entry.term}, which was another in {known.term}"
            )

    def _check_members(self, node: NodeId, partition: PartitionId, membership: Membership) -> None:
        """Compare a membership that was just committed with the newest copy of the catalog."""
        views = [member.view for member in self._cluster.members() if member.view is not None]
        known = [found for view in views if (found := view.find_partition(partition)) is not None]
        if not known:
            return
        route, version = max(known, key=lambda found: found[1])
        if route.move is not None or version < membership.version:  # the nodes that know more may be down
            return
        if not set(membership.voters) <= set(route.replicas) <= set(membership.members):
            self._wrong(
                f"{node} commits {membership} for p{partition}, and the catalog names {route.replicas}"
            )

    def _count(self, node: NodeId, replica: Replica, group: Group, entry: Entry) -> None:
        """Check that a quorum holds a committed entry durably. Nodes that are down may hold it.

        The current membership may have been appended after the entry was committed. Then the one at the entry counts.
        """
        core = replica.core
        memberships = dict.fromkeys((core.membership.voters, core.membership_at(entry.index).voters))
        found = [self._holders(voters, group, entry) for voters in memberships]
        if not any(holders + absent > count // 2 for holders, absent, count in found):
            holders, _, count = found[0]
            self._wrong(
                f"{node} commits {entry.index} of p{group.partition}, which {holders} of {count} have"
            )

    def _holders(self, voters: Sequence[NodeId], group: Group, entry: Entry) -> tuple[int, int, int]:
        """Return how many voters hold an entry durably, how many are down, and how many there are."""
        holders, absent = 0, len(voters)
        for member in self._cluster.members():
            if member.node in voters and group.partition in member.host.replica_actors:
                stored = StoredLog(member.store, group.partition)
                if stored.is_readable:
                    absent -= 1
                    holders += stored.has_entry(entry.index, entry.term)
        return holders, absent, len(voters)

    def _check_leader(self, node: NodeId, replica: Replica, group: Group, seen: _Seen) -> None:
        core = replica.core
        log = core.log
        if group.leaders.setdefault(core.term, node) != node:
            self._wrong(
                f"{node} leads p{group.partition} in term {core.term}, as does {group.leaders[core.term]}"
            )
        if core.term in group.transferred and core.lease_valid(replica.host.clock.monotonic()):
            self._wrong(
                f"{node} has a lease of p{group.partition} in {core.term}, after it told another to campaign"
            )
        if seen.led is None or seen.led[0] != core.term:
            seen.led = core.term, log.commit
            self._complete(node, replica, group)
        elif log.commit > max(seen.led[1], log.truncated_index) and log.term(log.commit) != core.term:
            self._wrong(
                f"{node} commits {log.commit} of p{group.partition}, of term {log.term(log.commit)}, in {core.term}"
            )

    def _complete(self, node: NodeId, replica: Replica, group: Group) -> None:
        """Check that a new leader has every entry that was committed in earlier terms."""
        log = replica.core.log
        for index in reversed(group.committed):
            known = group.committed[index]
            if index <= log.truncated_index:
                break
            if known.term < replica.core.term and not log.holds(index, known.term):  # type: ignore[arg-type]
                self._wrong(
                    f"{node} leads p{group.partition} without {index}, committed in {known.term}: {log!r}"
                )
                break

    def _compare_leases(self, partition: PartitionId, leaders: list[tuple[Replica, Member]]) -> None:
        newest = max(replica.core.term for replica, _ in leaders)
        for replica, member in leaders:
            if replica.core.term < newest and replica.core.lease_valid(member.clock.monotonic()):
                self._wrong(
                    f"{member.node} has a lease of p{partition} in {replica.core.term}; one leads in {newest}"
                )

    # -- at the end -------------------------------------------------------------------------------------------

    def check_at_end(self) -> list[str]:
        """Check once more, compare all states with their logs, and return all violations."""
        self.check_now()
        for member in self._cluster.members():
            for partition, replica in member.host.replica_actors.items():
                fault = self._unlike_log(member, self._group(partition), replica)
                if fault is not None:
                    self._wrong(fault)
        return self.violations

    def _unlike_log(self, member: Member, group: Group, replica: Replica) -> str | None:
        last = replica.state.applied.index
        if any(index not in group.committed for index in range(1, last + 1)):
            return None  # some were cut from all logs between two looks
        expected = replay(group.committed[index].entry for index in range(1, last + 1))
        held = dict(rows(member.store, replica.partition))
        if held == expected:
            return None
        keys = sorted(key for key in held.keys() | expected.keys() if held.get(key) != expected.get(key))
        shown = ", ".join(f"{key!r}: {held.get(key)!r}, not {expected.get(key)!r}" for key in keys[:3])
        return f"{member.node} holds for p{replica.partition} what the log does not make: {shown}"


def _showing(replica: Replica, entry: Entry) -> Callable[[Observer], Iterable[str]]:
    """Return the call that shows a committed entry to an observer."""
    partition = replica.partition
    if entry.kind is EntryKind.CONFIG:
        before, after = map(replica.core.membership_at, (Index(entry.index - 1), entry.index))
        return lambda observer: observer.on_membership(partition, before, after)
    if entry.kind is EntryKind.DATA:
        _, commands = decode_payload(entry.payload)
        return lambda observer: observer.on_commands(partition, entry.index, commands)
    return lambda _observer: ()


Row = tuple[Kind, bytes]


def replay(entries: Iterable[Entry]) -> dict[Row, bytes]:
    """Apply a log to an empty state. Returns the items, local index entries and collection sizes."""
    held: dict[Row, bytes] = {}
    for entry in entries:
        if entry.kind is not EntryKind.DATA:
            continue
        timestamp, commands = decode_payload(entry.payload)
        for command in commands:
            match command:
                case Erase():
                    held.clear()  # whatever rows the leader has listed
                case PutItem():
                    row = Kind.ITEM, command.key
                    held[row] = encode_value(timestamp, entry.index, command.size, command.item)
                case PutIndexEntry():
                    row = Kind(command.kind), command.key
                    held[row] = encode_value(timestamp, entry.index, command.size, command.entry)
                case SetCollectionSize(total=total) if total:
                    row = Kind.COLLECTION, command.collection
                    held[row] = encode_value(timestamp, entry.index, 0, total.to_bytes(8))
                case SetCollectionSize():
                    held.pop((Kind.COLLECTION, command.collection), None)
                case DeleteItem() | ExpireItem() | PurgeItem():
                    held.pop((Kind.ITEM, command.key), None)
                case DeleteIndexEntry():
                    held.pop((Kind(command.kind), command.key), None)
                case _:
                    pass  # of the change feed, shards and settings
    return held


def rows(store: Store, partition: PartitionId) -> Iterator[tuple[Row, bytes]]:
    """Yield the same kinds of rows from a store."""
    keyspace = store.keyspace(partition)
    for kind in _REPLAYED:
        prefix = len(keyspace.prefix(kind))
        for key, value in keyspace.scan(kind, b"", b""):
            yield (kind, key[prefix:]), value
