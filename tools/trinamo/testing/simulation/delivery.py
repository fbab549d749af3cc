"""What happens to requests between the callers and the cluster. Only what can happen on AWS happens here.

1. A request arrives at most once. It still arrives if its sender has timed out, was canceled or was killed.
2. It arrives at most `hold_s` after it was sent.
3. A stale read misses only writes of callers, and only those of the last `STALE_MAX_S`.
4. Requests of the test itself are never disturbed.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any, Final, NamedTuple

import attrs
import trio

from trinamo.access.operations import Trait
from trinamo.findings.text import counted
from trinamo.testing.simulation.choices import Choices
from trinamo.testing.simulation.cluster import STALE_MAX_S, ClusterFault, RunCluster
from trinamo.testing.simulation.options import SimulationOptions
from trinamo.testing.simulation.plans import NODE_KINDS, FaultKind, InjectedFault
from trinamo.testing.simulation.polling import Polls
from trinamo.testing.simulation.records import TEST, Attempt, RunRecord, TimelineEvent
from trinamo.testing.simulation.timers import Timers

LATENCY_S: Final = 0.001
_OUTAGE_AFTER_S: Final = 0.0005  # the leader has sent the write to its followers, and has no response yet

Respond = Callable[[Any], None]
"""Takes the status and the body of a response, or None if the connection has closed without one."""


@attrs.define(eq=False)
class _Journey:
    attempt: Attempt
    respond: Respond
    fault: InjectedFault | None = None
    is_throttled: bool = False
    writes_left: int = 0
    """While it is held: the writes of other callers that it still waits for. 0 means any number."""
    held_at: float | None = None

    def has(self, *kinds: FaultKind) -> bool:
        return self.fault is not None and self.fault.kind in kinds


class _Write(NamedTuple):
    began: float
    began_in_trio: float
    tables: frozenset[str]


class Delivery:
    """`kill` kills a caller. `wake` tells the driver that something has changed."""

    def __init__(
        self,
        cluster: RunCluster,
        nursery: trio.Nursery,
        timers: Timers,
        record: RunRecord,
        options: SimulationOptions,
        choices: Choices,
        kill: Callable[[str], None],
        wake: Callable[[], None],
    ) -> None:
        self.in_progress = 0
        """The tasks that need the cluster's time to pass."""
        self._cluster = cluster
        self._nursery = nursery
        self._timers = timers
        self._record = record
        self._options = options
        self._choices = choices
        self._kill = kill
        self._wake = wake
        self._numbers: Counter[str] = Counter()
        self._unanswered: set[Attempt] = set()
        self._held: list[_Journey] = []
        self._tokens: set[str] = set()  # of the transactions that have reached the cluster
        self._recent: list[_Write] = []
        self._delayed_retries: dict[tuple[str, int], int] = {}  # by caller and thread: the size of the fault
        self._throttles: dict[tuple[str, int], tuple[Attempt, int]] = {}  # and here the attempts that remain
        self._polls: defaultdict[tuple[str, int], Polls] = defaultdict(Polls)

    @property
    def has_unfinished_faults(self) -> bool:
        """Whether a request that may be disturbed has not arrived yet, or the cluster has not recovered."""
        return bool(self._unanswered) or self._cluster.is_in_outage

    def send(self, attempt: Attempt, respond: Respond, *, can_kill: bool) -> None:
        self._numbers[attempt.caller] += 1
        attempt.number = self._numbers[attempt.caller]
        self._record.attempts.append(attempt)
        journey = _Journey(attempt, respond)
        if attempt.may_be_disturbed:
            self._unanswered.add(attempt)
            self._disturb(journey, can_kill=can_kill)
        else:
            self._start(self._deliver, journey, LATENCY_S)

    def release_all(self) -> None:
        """Let the held requests arrive, and end the faults that would affect later ones."""
        self._delayed_retries.clear()
        self._throttles.clear()
        for journey in list(self._held):
            self._release(journey)

    # -- faults -----------------------------------------------------------------------------------------------

    def _disturb(self, journey: _Journey, *, can_kill: bool) -> None:
        attempt = journey.attempt
        sender = attempt.caller, attempt.thread
        if (writes := self._delayed_retries.pop(sender, None)) is not None:
            return self._hold(journey, writes)
        throttled, left = self._throttles.pop(sender, (None, 0))
        if throttled is not None and throttled.operation == attempt.operation and left:
            self._throttle(journey, left)
            return self._start(self._deliver, journey, LATENCY_S)
        fault = self._choices.fault(attempt.caller, attempt.number, self._fitting(attempt, can_kill=can_kill))
        journey.fault = fault
        if fault is not None:
            plan = self._record.plan
            self._record.plan = plan._replace(faults=(*plan.faults, fault))
        match fault:
            case InjectedFault(kind=FaultKind.HOLD):
                return self._hold(journey, fault.size)
            case InjectedFault(kind=FaultKind.DELAY):
                return self._hold(journey, 0, fault.size / 1000)
            case InjectedFault(kind=FaultKind.THROTTLE):
                self._throttle(journey, fault.size)
            case InjectedFault(kind=FaultKind.KILL):
                self._note(attempt, f"KILLED {'after' if fault.size else 'before'} sending it")
                self._kill(attempt.caller)
                if not fault.size:
                    return self._unanswered.remove(attempt)
            case InjectedFault(kind=FaultKind.CRASH | FaultKind.PARTITION):
                self._cluster.is_in_outage = self._cluster.has_had_outage = True
                self._start(self._interrupt_leader, fault.kind)
        return self._start(self._deliver, journey, LATENCY_S)

    def _fitting(self, attempt: Attempt, *, can_kill: bool) -> list[FaultKind]:
        excluded = set() if can_kill else {FaultKind.KILL}
        if self._cluster.is_in_outage or self._options.nodes == 1:
            excluded.update(NODE_KINDS)
        # A node that has applied its log again would take old writes for recent ones.
        if self._cluster.has_had_outage or not self._missable(attempt):
            excluded.add(FaultKind.STALE_READS)
        return [each for each in FaultKind if each not in excluded and attempt.fits(each)]

    def _throttle(self, journey: _Journey, attempts: int) -> None:
        attempt, journey.is_throttled = journey.attempt, True
        if attempts > 1:
            self._throttles[attempt.caller, attempt.thread] = attempt, attempts - 1

    def _hold(self, journey: _Journey, writes: int, seconds: float | None = None) -> None:
        journey.writes_left, journey.held_at = writes, self._cluster.now()
        self._held.append(journey)
        self._note(journey.attempt, "HELD BACK")
        seconds = self._options.hold_s if seconds is None else min(seconds, self._options.hold_s)
        self._timers.add(journey, self._cluster.now() + seconds, lambda: self._release(journey))

    def _release(self, journey: _Journey) -> None:
        self._held.remove(journey)
        self._timers.remove(journey)
        self._start(self._deliver, journey, 0.0)

    async def _interrupt_leader(self, kind: FaultKind) -> None:
        await trio.sleep(LATENCY_S + _OUTAGE_AFTER_S)
        text = (
            "THE LEADER CRASHES" if kind is FaultKind.CRASH else "THE LEADER IS CUT OFF from the other nodes"
        )
        self._record.events.append(TimelineEvent(self._cluster.now(), "", text, is_fault=True))
        await self._cluster.interrupt_leader(crashes=kind is FaultKind.CRASH)
        self._cluster.is_in_outage = False

    def _missable(self, attempt: Attempt) -> Sequence[_Write]:
        oldest = self._cluster.now() - STALE_MAX_S
        self._recent = [each for each in self._recent if each.began > oldest]
        return [each for each in self._recent if each.tables & attempt.tables] if attempt.is_eventual else ()

    # -- arrival ----------------------------------------------------------------------------------------------

    def _start(self, work: Callable[..., Any], *arguments: Any) -> None:
        async def run() -> None:
            await work(*arguments)
            self.in_progress -= 1
            self._wake()

        self.in_progress += 1
        self._nursery.start_soon(run)

    async def _deliver(self, journey: _Journey, latency_s: float) -> None:
        attempt, remarks = journey.attempt, []
        missable = self._missable(attempt)
        attempt.missable = len(missable)
        await trio.sleep(latency_s)
        write = _Write(self._cluster.now(), trio.current_time(), attempt.tables)
        if journey.held_at is not None:
            late = ", after its sender has stopped waiting" * attempt.is_abandoned
            remarks.append(f"ARRIVES {write.began - journey.held_at:.3f} s LATE{late}")
        token = attempt.parameters.get("ClientRequestToken")
        # To cancel a repeated transaction would say that it had no effect, although its first attempt may have committed.
        is_throttled = journey.is_throttled and not (token and str(token) in self._tokens)
        if token and not is_throttled:
            self._tokens.add(str(token))
        if is_throttled:
            remarks.append("THROTTLED")
            await self._cluster.perform(attempt, lambda: _throttling(attempt))
        elif journey.fault is not None and journey.has(FaultKind.STALE_READS) and missable:
            missed = sorted(missable)[-journey.fault.size :]
            remarks.append(f"STALE: misses {counted(len(missed), 'write')}")
            await self._cluster.perform(attempt, lambda: _lag_behind(missed[0]))
        else:
            await self._cluster.perform(attempt)
        if attempt.wrote:
            self._after_write(attempt, write)
        is_lost = journey.has(FaultKind.LOST_ANSWER, FaultKind.DELAYED_RETRY)
        if journey.fault is not None and journey.has(FaultKind.DELAYED_RETRY):
            self._delayed_retries[attempt.caller, attempt.thread] = journey.fault.size
        remarks += ["THE RESPONSE IS LOST"] * is_lost
        text = "; ".join(remarks)
        self._record.events.append(
            TimelineEvent(self._cluster.now(), attempt.caller, text, attempt, True, bool(remarks))
        )
        self._unanswered.discard(attempt)
        self._respond(journey, None if is_lost else (attempt.status, attempt.response))

    def _respond(self, journey: _Journey, response: tuple[int, bytes] | None) -> None:
        attempt, now = journey.attempt, self._cluster.now()
        if delay_s := self._polls[attempt.caller, attempt.thread].delay_of(attempt, now):
            self._timers.add(journey, now + delay_s, partial(journey.respond, response))
        else:
            journey.respond(response)

    def _after_write(self, attempt: Attempt, write: _Write) -> None:
        if attempt.caller == TEST:
            self._recent.clear()
        else:
            self._recent.append(write)
        for journey in list(self._held):
            if journey.writes_left and journey.attempt.caller != attempt.caller:
                journey.writes_left -= 1
                if not journey.writes_left:
                    self._record.was_overtaken = True
                    self._release(journey)

    def _note(self, attempt: Attempt, text: str) -> None:
        event = TimelineEvent(self._cluster.now(), attempt.caller, text, attempt, is_fault=True)
        self._record.events.append(event)


def _throttling(attempt: Attempt) -> ClusterFault:
    """A throttled batch succeeds, and returns its last item as unprocessed."""
    is_batch = Trait.BATCH in attempt.traits and Trait.STATEMENTS not in attempt.traits
    return ("unprocessed", {"items": 1}) if is_batch else ("throttle", {})


def _lag_behind(write: _Write) -> ClusterFault:
    lag_s = trio.current_time() - write.began_in_trio + LATENCY_S / 2
    return "stale_reads", {"lag_ms": 1000 * min(lag_s, 2 * STALE_MAX_S)}
