"""Members without time: events happen in any order that is possible.

`simulation.py` has clocks, so most of its runs are orderly. Here each member's clock jumps at random: no vote is withheld for
long, and leases have no meaning. Every message, write, crash and election can happen at any moment, with the weights of the
run. A few hundred steps reach situations that would otherwise take hours: two candidates of one term, or figure 8 of the
Raft paper.
"""

import random
from collections.abc import Callable

import attrs

from raft.host import Disk, Host, Packet, SnapshotStream, Watcher
from raft.simulation import Checker
from trinamo.base import Index, NodeId, ProposalDropped
from trinamo.raft import Membership, RaftConfig, RaftCore

ELECTION_TIMEOUT_MIN = 0.3


@attrs.define(eq=False)
class Chaos:
    """One run, determined by its seed."""

    seed: int
    checker: Checker = attrs.Factory(Checker)
    rng: random.Random = attrs.field(init=False)
    hosts: list[Host] = attrs.Factory(list)
    _by_name: dict[NodeId, Host] = attrs.Factory(dict)
    _now: float = 0.0
    _flying: list[tuple[NodeId, NodeId, Packet]] = attrs.Factory(list)
    _reads: list[Index] = attrs.Factory(list)
    _proposals: int = 0
    _double: float = 0.0
    _flying_max: int = 0
    """Messages in transit; beyond it some are lost."""

    def __attrs_post_init__(self) -> None:
        rng = self.rng = random.Random(self.seed)
        nodes = [NodeId(f"n{i + 1}") for i in range(rng.choice([3, 3, 3, 5]))]
        spare = [NodeId("n9")] if rng.random() < 0.3 else []
        watcher = Watcher(self.checker.led, self.checker.took, self.checker.wrote, self._index_given)
        append_bytes_max, inflight_max = rng.choice([1, 10_000]), rng.choice([1, 8])
        self._flying_max = rng.choice([8, 16, 60])
        self._double = rng.choice([0.0, 0.1, 0.3])
        for node in nodes + spare:
            config = RaftConfig(
                node=node,
                election_timeout_min=ELECTION_TIMEOUT_MIN,
                append_bytes_max=append_bytes_max,
                inflight_max=inflight_max,
                deferred_bytes_max=append_bytes_max,
            )
            host = Host(config, Disk(Membership(tuple(nodes))), rng, self._send, watcher)
            self.hosts.append(host)
            self._by_name[node] = host
            host.start(0.0)

    def run(self, steps: int) -> None:
        rng = self.rng
        weights = {
            self._deliver: 40.0,
            self._persist: rng.choice([5, 10, 40]),
            self._lose: rng.choice([0, 0, 2]),
            self._propose: 2,
            self._campaign: rng.choice([0, 1]),
            self._duel: rng.choice([0, 0.5, 1]),
            self._tick: rng.choice([0.2, 2]),
            self._crash: rng.choice([0, 1, 2]),
            self._read: 1,
            self._transfer: rng.choice([0, 0.3]),
            self._truncate: rng.choice([0, 0.5]),
            self._change_membership: rng.choice([0, 0.5]),
        }
        for step in rng.choices(list(weights), list(weights.values()), k=steps):
            step(rng.choice(self.hosts))

    def _send(self, sender: NodeId, to: NodeId, packet: Packet) -> None:
        self._flying.append((sender, to, packet))
        if len(self._flying) > self._flying_max:
            self._take_flying()

    def _take_flying(self) -> tuple[NodeId, NodeId, Packet]:
        # Mostly the oldest, for else nothing ever succeeds.
        rng, flying = self.rng, self._flying
        position = 0 if rng.random() < 0.5 else rng.randrange(len(flying))
        return flying[position] if rng.random() < self._double else flying.pop(position)

    def _leap(self) -> float:
        """Return a time at which no member withholds its vote."""
        self._now += 2 * ELECTION_TIMEOUT_MIN
        return self._now

    def _deliver(self, host: Host) -> None:
        if self._flying:
            sender, to, packet = self._take_flying()
            receiver = self._by_name[to]
            receiver.receive(sender, packet, self._leap())
            self.checker.saw(receiver)

    def _lose(self, host: Host) -> None:
        if self._flying:
            _, to, packet = self._flying.pop(self.rng.randrange(len(self._flying)))
            if isinstance(packet, SnapshotStream):
                for other in self.hosts:
                    self._tell(other, lambda core: core.report_snapshot(to, False, packet.index))

    def _persist(self, host: Host) -> None:
        if host.core is not None:
            host.persist()
            self.checker.saw(host)

    def _tell(self, host: Host, tell: Callable[[RaftCore], None]) -> None:
        """Pass something to a running member, then do what its core wants done."""
        if host.core is not None:
            tell(host.core)
            host.handle_ready()
            self.checker.saw(host)

    def _propose(self, host: Host) -> None:
        leaders = [host for host in self.hosts if host.core is not None and host.core.accepts_proposals]
        if leaders:
            self._proposals += 1
            self._tell(self.rng.choice(leaders), lambda core: void(core.propose(b"%d" % self._proposals)))

    def _campaign(self, host: Host) -> None:
        self._tell(host, lambda core: core.campaign(self._leap()))

    def _duel(self, host: Host) -> None:
        """Let several members ask for votes in the same term."""
        for other in self.hosts:
            if self.rng.random() < 0.7:
                self._campaign(other)

    def _tick(self, host: Host) -> None:
        def tick(core: RaftCore) -> None:
            assert core.tick(self._leap()) or not core.has_ready, "a tick that says it brought nothing"

        self._tell(host, tick)

    def _crash(self, host: Host) -> None:
        if host.core is None:
            host.start(self._leap())
        else:
            host.crash(self.rng.randint(0, len(host.disk.history)))
            if self.rng.random() < 0.7:
                host.start(self._leap())

    def _read(self, host: Host) -> None:
        if host.core is not None and host.core.leads:
            self._reads.append(self.checker.committed)
            self._tell(host, lambda core: core.read_index(len(self._reads) - 1, self._leap()))

    def _index_given(self, host: Host, context: int, index: Index) -> None:
        self.checker.index_read(host, self._reads[context], index)

    def _transfer(self, host: Host) -> None:
        for other in self.hosts:
            if other.core is not None and other.core.leads:
                self._tell(other, lambda core: core.transfer(host.node, self._leap()))

    def _truncate(self, host: Host) -> None:
        if host.core is not None:
            host.flush()
            host.truncate(self.rng.randint(0, 3))

    def _change_membership(self, host: Host) -> None:
        leaders = [host for host in self.hosts if host.core is not None and host.core.committed_in_term]
        if leaders:
            self._tell(self.rng.choice(leaders), lambda core: toggle(core, host.node))


def toggle(core: RaftCore, node: NodeId) -> None:
    """Propose to add a learner, to promote one, or to remove a voter."""
    membership = core.membership
    voters, learners = set(membership.voters), set(membership.learners)
    if node in learners:
        learners.remove(node)
        voters.add(node)
    elif node not in voters:
        learners.add(node)
    elif len(voters) > 2:
        voters.remove(node)
    try:
        core.propose_membership(Membership(tuple(sorted(voters)), tuple(sorted(learners))))
    except ProposalDropped:
        return


def void(_: object) -> None:
    """Forget a result."""
