"""Sending a request, and what is known of its outcome (docs/design/routing.md).

1. A result, and a failed condition, are answers: what they say must be true.
2. After an InternalServerError, or without an answer in time, the outcome is unknown.
3. Any other error means that nothing was done, and must be true as well.
"""

import json
import re
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final

import attrs
import trio

from trinamo.base import NodeId
from trinamo.model.requests.errors import ApiError
from trinamo.selfcheck.simulator.workloads.metrics import Latencies, Metrics, latency_class
from trinamo.server.triggers.trigger import Trigger
from trinamo.sim.names import REGION
from trinamo.sim.world.clock import SharedWall
from trinamo.sim.world.rng import TaskRandom

Perform = Callable[[NodeId, str, dict[str, Any]], Awaitable[dict[str, Any]]]
"""Performs an operation of the API by the gateway of a node, with JSON trees. Raises `ApiError`."""

Control = Callable[[str, dict[str, Any]], Awaitable[dict[str, Any]]]
"""Does what `POST /_trinamo/<name>` does with a body. Raises `ApiError`."""

PATIENCES_S: Final = (0.5, 8.0, 8.0, 8.0)
"""How long clients wait. The router gives up after 5 s. If all clients waited longer, they would soon all wait for a
partitioned node, and none would see the answers of a deposed leader."""
POLL_S: Final = 0.1
_ID: Final = re.compile(r"/r?\d+x*")  # of a sandbox or a test run, in the path of a control request
_UNKNOWN: Final = "InternalServerError"
_CONDITION_FAILED: Final = ("ConditionalCheckFailedException", "DuplicateItemException")


def _only_one_region(region: str) -> Perform:
    raise AssertionError(f"this database has no Region {region}")


@attrs.frozen
class WorkloadContext:
    """The context of a workload: a database, clocks, random numbers, and its size."""

    perform: Perform
    live: Callable[[], Sequence[NodeId]]
    """The nodes that accept requests now."""
    rng: TaskRandom
    now: Callable[[], float]
    """Seconds; never goes back."""
    sleep: Callable[[float], Awaitable[None]]
    wall: Callable[[], float]
    """Seconds since 1970. The wall clocks of nodes differ from it by at most `wall_error_s`."""
    note: Callable[[str], None]
    """Adds an event to the trace."""
    clients: int = 6
    keys: int = 3
    operations_max: int = 2_000
    think_mean_s: float = 0.07
    wall_error_s: float = 1.0
    delivered: Callable[[str], Sequence[bytes]] = lambda _: ()
    """The records that the data stream of an ARN received."""
    control: Control | None = None
    """None where the control plane cannot be reached."""
    muted: frozenset[int] = frozenset()
    """Numbers of the clients that do nothing."""
    settled: bool = True
    """False in realistic mode, where eventually consistent reads may be stale (docs/design/routing.md)."""
    waves: bool = False
    """True if all clients act at the same moments, and through the same node."""
    clock_may_jump: bool = True
    """False if a workload beside this one needs a steady wall clock."""
    shared_wall: SharedWall | None = None
    """The wall clock of all nodes, for a workload that steers it."""
    histories_overflow: bool = False
    """True if the histories of a node are so small that copies in progress may lose their versions."""
    peers_detach_early: bool = False
    """True if another Region is detached after a few entries, so that it gets merged writes."""
    leaders_and_partitions: Callable[[str], tuple[int, int]] = lambda _: (0, 0)
    """For the name of a table: how many leaders its first partition has had, and the number of its partitions."""
    index_wait_timeouts: Callable[[], int] = lambda: 0
    """How many reads have stopped waiting for a GSI."""
    units_used: Callable[[], float] = lambda: 0.0
    """The read and write units that the cluster has counted for requests that succeeded."""
    power_failed_at: Callable[[], float | None] = lambda: None
    """When a node lost the unsynced end of its log, None if no node has."""
    perform_in: Callable[[str], Perform] = _only_one_region
    """Returns `perform` for another Region."""
    skew_s: Callable[[], float] = lambda: 1.0
    """By how much the wall clock of a node can differ from `wall` by now, at most."""
    add_trigger: Callable[[str, Callable[..., Any]], Trigger] | None = None
    """Starts a trigger of the server, for a table and a handler. None without a whole cluster."""
    read_object: Callable[[str], bytes] | None = None
    """Returns the content of a key in the bucket for exports. None without a whole cluster."""


@attrs.frozen
class Done:
    """The operation was carried out."""

    answer: dict[str, Any]


@attrs.frozen
class ConditionFailed:
    """The condition of the write did not hold."""

    item: dict[str, Any] | None = None
    """The item that it was evaluated on, if the request asked for it."""


@attrs.frozen
class Refused:
    """The operation was certainly not carried out."""

    code: str
    reasons: Sequence[dict[str, Any]] = ()
    """The reason for each action of a transaction that was cancelled."""


@attrs.frozen
class Unknown:
    """The outcome is unknown: the operation may have been performed, may still be, or never."""


Outcome = Done | ConditionFailed | Refused | Unknown


@attrs.define(eq=False)
class RequestSender:
    """Sends the requests of all clients, and counts them."""

    context: WorkloadContext
    sent: int = 0
    _moments: int = 0
    _done: int = 0
    _unmet: int = 0
    _unknown: int = 0
    _refusals: dict[str, int] = attrs.Factory(dict)
    _latencies: dict[str, dict[int, int]] = attrs.Factory(dict)

    def next_moment(self) -> int:
        """Return a number for this moment. Later moments have greater numbers, also within an instant."""
        self._moments += 1
        return self._moments

    async def ask(
        self,
        client: str,
        node: NodeId,
        operation: str,
        parameters: dict[str, Any],
        patience_s: float = PATIENCES_S[-1],
    ) -> Outcome:
        """Send one request to the API, and record its outcome."""
        return await self._send(
            f"{node} {client}",
            operation,
            parameters,
            lambda: self._outcome(node, operation, parameters),
            patience_s,
        )

    async def control(self, client: str, name: str, body: dict[str, Any], patience_s: float) -> Outcome:
        """Send one request to the control plane, and record its outcome."""
        control = self.context.control
        assert control is not None, "this workload needs a control plane"
        return await self._send(client, name, body, lambda: _outcome_of(control(name, body)), patience_s)

    async def _send(
        self,
        sender: str,
        operation: str,
        parameters: dict[str, Any],
        send: Callable[[], Awaitable[Outcome]],
        patience_s: float,
    ) -> Outcome:
        begin = self.context.now()
        self.sent += 1
        outcome: Outcome = Unknown()
        with trio.move_on_after(patience_s):
            outcome = await send()
        self._count(outcome)
        now = self.context.now()
        if isinstance(outcome, Done | ConditionFailed):
            classes = self._latencies.setdefault(_ID.sub("/ID", operation), {})
            number = latency_class(now - begin)
            classes[number] = classes.get(number, 0) + 1
        self.context.note(f"{now:.6f} {sender} {operation} {json.dumps(parameters)}: {outcome}")
        return outcome

    async def send_until_done(self, operation: str, parameters: dict[str, Any]) -> dict[str, Any]:
        """Send a request to one node after the other until it is done. Only for requests that may be carried out twice."""
        while True:
            for node in self.context.live():
                outcome = await self.ask("recovery", node, operation, parameters)
                if isinstance(outcome, Done):
                    return outcome.answer
            await self.context.sleep(POLL_S)

    async def _outcome(self, node: NodeId, operation: str, parameters: dict[str, Any]) -> Outcome:
        if node not in self.context.live():
            return Refused("node is down")
        return await _outcome_of(self.context.perform(node, operation, parameters))

    def _count(self, outcome: Outcome) -> None:
        match outcome:
            case Done():
                self._done += 1
            case ConditionFailed():
                self._unmet += 1
            case Unknown():
                self._unknown += 1
            case Refused(code, _):
                self._refusals[code] = self._refusals.get(code, 0) + 1

    def metrics(self) -> Metrics:
        """Return the counts so far."""
        return Metrics(
            sent=self.sent,
            done=self._done,
            unmet=self._unmet,
            unknown=self._unknown,
            refusals=dict(sorted(self._refusals.items())),
            latencies={name: Latencies(classes) for name, classes in sorted(self._latencies.items())},
        )


class RegionSenders(dict[str, RequestSender]):
    """The sender of each Region, for one table. `home` is that of `REGION`."""

    def __init__(self, home: RequestSender, others: Sequence[str], table: str) -> None:
        context = self._context = home.context
        self._table = table
        self[REGION] = home
        for region in others:
            self[region] = RequestSender(attrs.evolve(context, perform=context.perform_in(region)))

    def metrics(self) -> Metrics:
        return sum((sender.metrics() for sender in self.values()), Metrics())

    async def send(self, region: str, operation: str, **parameters: Any) -> Outcome:
        """Send a request about the table through any node."""
        nodes = self._context.live()
        if not nodes:
            return Unknown()
        node = self._context.rng.choice(nodes)
        return await self[region].ask(region, node, operation, {"TableName": self._table, **parameters})


async def _outcome_of(answer: Awaitable[dict[str, Any]]) -> Outcome:
    try:
        return Done(await answer)
    except ApiError as error:
        return _of_error(error)


def _of_error(error: ApiError) -> Outcome:
    if error.code in _CONDITION_FAILED:
        return ConditionFailed((error.members or {}).get("Item"))
    if error.code == _UNKNOWN:
        return Unknown()
    return Refused(error.code, (error.members or {}).get("CancellationReasons", ()))
