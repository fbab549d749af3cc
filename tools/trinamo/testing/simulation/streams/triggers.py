"""The triggers of one run. The driver starts their pollers after each change, and performs the pollers' requests."""

from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, Final

import attrs
import orjson
import trio

from trinamo.model.requests.errors import ApiError
from trinamo.testing.simulation.cluster import RunCluster
from trinamo.testing.simulation.records import Attempt, RunRecord
from trinamo.testing.simulation.requests.delivery import TTL_DELAY_S
from trinamo.testing.simulation.sim import SimulatedTrigger, TriggerDeclaration
from trinamo.testing.simulation.stream_order import random_of
from trinamo.testing.simulation.streams.poller import LAG_S, NoteEnding, Poller
from trinamo.testing.simulation.streams.reader import StreamCursor
from trinamo.testing.simulation.verdicts.unread_errors import RaisedError
from trinamo.testing.simulation.virtual import Promise, SimulationStopped, Strand, VirtualWorld
from trinamo.triggers import StartingPosition

READS_MAX: Final = 40  # attempts of one request; they outlast the outage of a node
_LAMBDA: Final = "Lambda"  # the owner of the pollers' threads


@attrs.define(eq=False)
class RunTriggers:
    """Has one `Poller` for each trigger, by the trigger's letter. A poller has a thread only while it has work.

    A poller's thread puts each request into `_sent`, and waits. The driver's next `advance` performs it. `_wake` tells
    the driver that there is more to do before time may pass.
    """

    _cluster: RunCluster
    _nursery: trio.Nursery
    _world: VirtualWorld
    _record: RunRecord
    _note: NoteEnding
    _wake: Callable[[], None]
    pollers: dict[str, Poller] = attrs.Factory(dict)
    in_progress: int = 0
    """The requests that need the cluster's time to pass."""
    _strands: dict[Poller, Strand] = attrs.Factory(dict)
    _sent: deque[tuple[Attempt, Promise]] = attrs.Factory(deque)
    _events_seen: int = 0
    """How many events of the timeline have been searched for writes."""
    _background: object = None
    """The last state of TTL and outages. If that changes, a stream may have records that no request explains."""
    _is_ttl_late: bool = True

    @property
    def is_busy(self) -> bool:
        return any(each.is_busy for each in self.pollers.values())

    def open_stream(self, declared: TriggerDeclaration, default_region: str) -> StreamCursor:
        """Runs in the test's thread. Raises `BadMapping`."""
        __tracebackhide__ = True
        cursor = StreamCursor(partial(self._ask, declared.region or default_region), declared.table)
        if declared.mapping.starting_position is StartingPosition.LATEST:
            cursor.read()  # skips the records so far
        return cursor

    def add(
        self, name: str, declared: TriggerDeclaration, cursor: StreamCursor, late_s: float
    ) -> SimulatedTrigger:
        trigger, seed = SimulatedTrigger(name), self._record.plan.seed
        random = random_of(seed, name)
        poller = self.pollers[name] = Poller(
            trigger, declared, cursor, self._world, self._note, late_s, random
        )
        poller.has_news = declared.mapping.starting_position is StartingPosition.TRIM_HORIZON
        return trigger

    async def set_ttl(self, *, is_late: bool) -> None:
        """In a run with the fault `late_ttl`, delay TTL only while callers are running.

        The test never sees late TTL, so the handlers must get the deletions before the test continues.
        """
        if is_late != self._is_ttl_late:
            self._is_ttl_late = is_late
            await self._cluster.catch_up_ttl()
            self._cluster.delay_ttl(TTL_DELAY_S if is_late else 0.0)
            self._wake()

    def advance(self) -> None:
        """Perform the pollers' requests, and start each idle poller whose table may have changed. Raises `SimulationStopped`."""
        while self._sent:
            self.in_progress += 1
            self._nursery.start_soon(self._perform, *self._sent.popleft())
        self._notice_changes()
        for poller, strand in self._strands.items():
            if isinstance(strand.error, ApiError):
                raise SimulationStopped(f"{poller} cannot read its stream: {strand.error}")
            if strand.error is not None:
                raise strand.error
        for poller in self.pollers.values():
            if poller.has_news and not poller.is_busy:
                poller.is_busy = True
                self._strands[poller] = self._world.spawn(_LAMBDA, poller.run, is_hidden=True)
                self._wake()

    def errors(self) -> Iterator[RaisedError]:
        for poller in self.pollers.values():
            trigger = poller.trigger
            remark = f"The handler of {poller} has raised this error, and the test does not read its .errors."
            for error in trigger._errors:
                # Lambda goes on after a handler's error, so it is *contained*: only a programming error fails the run.
                yield RaisedError(trigger.name, error, remark, trigger._are_errors_seen, is_contained=True)

    def notices(self) -> Iterator[str]:
        for poller in self.pollers.values():
            if poller.declared.is_of_settings:
                continue
            if poller.is_busy:
                yield f"the test has ended before {poller} caught up; only sim.together waits for it"
            elif not poller.trigger.calls:
                yield f"without faults, {poller} got no record"

    def _notice_changes(self) -> None:
        """Set `has_news` for each poller whose table has had a write since the last call. A failed write counts too."""
        events = self._record.events
        if not self.pollers:
            self._events_seen = len(events)
            return
        for poller in self.pollers.values():
            for event in events[self._events_seen :]:
                if event.is_answer and event.attempt is not None and event.attempt.writes:
                    poller.has_news |= poller.cursor.table in event.attempt.tables
        self._events_seen = len(events)
        # TTL deletes without a request, and a write that has failed in an outage may commit afterward.
        background = self._cluster.next_expiries(), self._cluster.is_in_outage
        if self._background not in (None, background):
            for poller in self.pollers.values():
                poller.has_news = True
        self._background = background

    def _ask(self, region: str, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """Send a poller's own request, and wait for the response. It gets no faults, and is not in the timeline."""
        attempt = Attempt(_LAMBDA, operation, orjson.dumps(parameters), region, ())
        promise = Promise("reads a stream")
        self._sent.append((attempt, promise))
        promise.wait()
        tree: dict[str, Any] = orjson.loads(attempt.response)
        if attempt.status != 200:
            raise ApiError(tree["__type"].rpartition("#")[2], tree.get("message") or tree.get("Message", ""))
        return tree

    async def _perform(self, attempt: Attempt, promise: Promise) -> None:
        for _ in range(READS_MAX):
            await self._cluster.perform(attempt)
            if attempt.status < 500:
                break
            await trio.sleep(LAG_S)
        self.in_progress -= 1
        promise.resolve(None)
        self._wake()
