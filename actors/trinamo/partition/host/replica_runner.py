"""The runner of one replica: starts the replica, and restarts it after each failure while it is assigned to this node.

1. A failure stops only one replica. `failure` describes it until the replica has run for `STABLE_S`.
2. The pause before the next start grows (`Backoff`).
3. No replica starts while the node's log writer has failed: it acknowledges what it finds in its log, so that must be
   durable. The host then opens the store again, and starts all replicas.
4. A replica that lost its log starts only after its group has accepted it as a new member (`rejoining.py`). So does a replica
   whose committed entries the leader lacks.
5. A stopped runner does nothing more. Trio still resumes a task whose wait ended before it was cancelled, so each step checks.
"""

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Any, Final

import trio

from trinamo.actor import Backoff
from trinamo.base import PartitionId, StorageDamaged, StorageError
from trinamo.base.log import Logger
from trinamo.partition.host.interface import RunnerHost
from trinamo.partition.host.rejoining import RejoinClient
from trinamo.partition.host.takeover import Takeover
from trinamo.partition.replica.replica import Replica
from trinamo.raft import EntriesLost, LogDiverged
from trinamo.raft.storage import ReplicaDamaged

STABLE_S: Final = 1.0
CATALOG_WAIT_S: Final = 5.0  # for the name of a table, on a node that has just started
POLL_S: Final = 0.05

_log = Logger("trinamo.partition")


class ReplicaRunner:
    """Runs one partition's replica on this node."""

    def __init__(
        self, host: RunnerHost, partition: PartitionId, campaign: bool, first_election_ticks: int
    ) -> None:
        """With `campaign` the replica campaigns at its first start, because it is the preferred leader of a new group.

        `first_election_ticks` is for `RaftCore.begin_first_election`, also at the first start only.
        """
        self.partition = partition
        self.replica: Replica | None = None
        self.rejoin = RejoinClient(host, partition)
        self.takeover = Takeover(host)
        self._host = host
        self._campaign = campaign
        self._first_election_ticks = first_election_ticks
        self.incarnation = 0
        """The incarnation of the latest replica."""
        self._failure: str | None = None
        self._entries_lost: EntriesLost | None = None
        self._backoff = Backoff(host.clock)
        self._assigned = trio.CancelScope()
        self._running = trio.CancelScope()

    def __repr__(self) -> str:
        return f"<ReplicaRunner p{self.partition} {self.replica!r} failure={self.failure!r}>"

    @property
    def failure(self) -> str | None:
        """A description of the replica's last failure, None if it runs well."""
        if self.replica is None:
            return self._failure or self.rejoin.problem
        stable = self._host.clock.monotonic() >= self._backoff.started_at + STABLE_S
        return self.replica.failure or (None if stable else self._failure)

    @property
    def is_stopped(self) -> bool:
        """Whether `stop` was called. `replica` stays set until the runner's task resumes, but its record may be gone."""
        return self._assigned.cancel_called

    async def run(self) -> None:
        """Run the replica until `stop`, and restart it after failures."""
        with self._assigned:
            while True:
                try:
                    await trio.lowlevel.checkpoint_if_cancelled()
                    await self.rejoin.wait_accepted()
                    await trio.lowlevel.checkpoint_if_cancelled()
                    self._backoff.on_start()
                    await self._run_replica()
                except Exception as error:  # noqa: BLE001  # as in the actor loop: a failure ends this replica only
                    self._record_failure(error)
                await self._backoff.wait()

    def stop(self) -> None:
        """Stop the replica, and do not start it again."""
        self._assigned.cancel()

    def guard(self, work: Callable[..., None], *arguments: Any) -> None:
        """Run code of the replica in the caller's task. An exception stops the replica, not the caller."""
        try:
            work(*arguments)
        except Exception as error:  # noqa: BLE001  # as in the actor loop
            self._stop_failed(error)

    async def guard_task(self, work: Callable[[], Awaitable[None]]) -> None:
        """Run a task of the replica. An exception stops the replica."""
        try:
            await work()
        except Exception as error:  # noqa: BLE001  # as in the actor loop
            self._stop_failed(error)

    def _stop_failed(self, error: Exception) -> None:
        self._record_failure(error)
        self._running.cancel()
        if self.replica is not None:
            self._host.remove(self.replica)

    async def _run_replica(self) -> None:
        host, incarnation = self._host, self._host.next_incarnation()
        host.commit.check()
        self.incarnation = incarnation
        campaign, self._campaign = self._campaign, False
        first_election_ticks, self._first_election_ticks = self._first_election_ticks, 0
        try:
            replica = self.replica = Replica(host, self.partition, incarnation)
        except ReplicaDamaged as error:
            self._record_failure(error)
            await self.rejoin.begin()
            return
        try:
            with trio.CancelScope() as self._running:
                replica.core.begin_first_election(first_election_ticks)
                if campaign:
                    replica.core.campaign(host.clock.monotonic())
                replica.mailbox.handle_directly(host.outbox, partial(self.guard, replica.receive))
                host.add(replica)
                if not self._running.cancel_called:
                    await replica.run()
        except Exception as error:  # noqa: BLE001  # the actor loop
            self._record_failure(error)
        finally:
            host.remove(replica)
            self.replica = None
            replica.stopped()
            replica.fail_unanswered()
        await host.commit.retire(self.partition, incarnation)  # its writes end before the log is read again
        lost, self._entries_lost = self._entries_lost, None
        if isinstance(lost, LogDiverged):
            await self._report_lost_writes(lost)
        if lost is not None:
            await self.rejoin.begin()

    async def _report_lost_writes(self, error: LogDiverged) -> None:
        host, clock = self._host, self._host.clock
        deadline = clock.monotonic() + CATALOG_WAIT_S
        while host.name_table(self.partition) is None and clock.monotonic() < deadline:
            await clock.sleep_until(clock.monotonic() + POLL_S)
        _log.error(
            "acknowledged writes are lost, because another node has lost the end of its log",
            node=host.node,
            table=host.name_table(self.partition) or "unknown",
            partition=self.partition,
            reason=str(error),
            remedy="Check the table's latest writes, and recreate its GSIs. --durability fsync prevents this.",
        )

    def _record_failure(self, error: Exception) -> None:
        if isinstance(error, StorageDamaged):
            self._host.report_damage(error)
        elif isinstance(error, EntriesLost):
            self._entries_lost = error
        elif isinstance(error, StorageError):
            self._host.commit.probe()
        self._failure = f"{type(error).__name__}: {error}"
        if isinstance(error, LogDiverged):
            return  # it is logged with the name of its table
        _log.error(
            "replica failed",
            node=self._host.node,
            partition=self.partition,
            replica=repr(self.replica),
            # The replica is copied again, so a traceback would only alarm.
            **({"reason": str(error)} if isinstance(error, EntriesLost) else {"exc_info": error}),
        )
