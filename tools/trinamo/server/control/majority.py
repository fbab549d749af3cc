"""How a control request reaches the majority of the nodes (docs/design/routing.md, rule 9).

1. A step begins on a node that has just read the catalog from its leader. A leader that has just lost its majority still answers
   reads under its lease, and would commit a step's entry after the caller was told of a failure. So a step that writes first
   commits a probe, unless all replicas of the catalog are seen to work.
2. A step that fails for lack of a leader or a response is repeated, perhaps on another node. So it must recognize the effect of
   an earlier attempt.
3. If any attempt may have had an effect, the error says that the outcome is unknown.
"""

import math
from collections.abc import Awaitable, Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import Any, Final

import outcome
import trio

from trinamo.base import OperatingError, OutcomeUnknown, StorageError, WrongEpoch
from trinamo.cluster import SYSTEM_PARTITION, CatalogView, PartitionRecord
from trinamo.cluster.router import LEADERLESS_MAX_S, Unroutable
from trinamo.cluster.tasks import for_each
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, internal_server_error
from trinamo.node.node import Node
from trinamo.partition.messages.transactions import ReadPrepared
from trinamo.server.control.live_cluster import LiveCluster, everywhere, live_node

type Step[T] = Callable[[Node], Awaitable[T]]

REPEAT_MAX_S: Final = 10.0  # from the first failure of a step
STALLED_MAX_S: Final = 15.0  # for work that has begun, and continues by itself when the majority returns
_PROBE_AFTER_S: Final = 2.0
PAUSE_S: Final = 0.05
WATCH_S: Final = 0.5


async def on_majority[T](
    cluster: LiveCluster, step: Step[T], *, failed: str, unknown: str | None = None
) -> T:
    """Return the result of a step on a node of the majority. Raises `BadControlRequest`.

    The error begins with `failed` if the step had no effect, and otherwise with `unknown`. A step that only reads has no `unknown`.
    """
    clock, deadline, verdict = cluster.clock, math.inf, failed
    while True:
        try:
            node = await majority_node(cluster, will_write=unknown is not None)
        except (OperatingError, BadControlRequest) as error:
            if deadline == math.inf and isinstance(error, BadControlRequest):
                raise
            raise BadControlRequest(f"{verdict}: {error}") from error
        try:
            return await while_running(cluster, node, step)
        except OperatingError as error:
            if unknown is not None and not error.outcome_known:
                verdict = unknown
            deadline = min(deadline, clock.monotonic() + REPEAT_MAX_S)
            may_pass = error.retryable or isinstance(error, OutcomeUnknown)
            if not may_pass or clock.monotonic() >= deadline:
                raise BadControlRequest(f"{verdict}: {error}{_failed_replicas(cluster)}") from error
        await clock.sleep_until(clock.monotonic() + PAUSE_S)


async def majority_node(cluster: LiveCluster, *, will_write: bool = True) -> Node:
    """Return `live_node` as soon as it has read the catalog. Raises `Unroutable`, or `BadControlRequest` if no node is alive."""
    clock, deadline = cluster.clock, math.inf
    while True:
        node = live_node(cluster)
        cause: BaseException | None = None
        try:
            if await _is_in_majority(cluster, node, will_write=will_write):
                return node
        except OperatingError as error:
            cause = error.__cause__ if isinstance(error, Unroutable) else error
        deadline = min(deadline, clock.monotonic() + LEADERLESS_MAX_S)
        if clock.monotonic() >= deadline:
            if isinstance(cause, StorageError):
                raise Unroutable(f"the catalog is unavailable: {cause}") from cause
            subject = "no node reaches" if cluster.processes is None else f"{node.id} does not reach"
            raise Unroutable(f"{subject} a majority of the catalog's replicas{_failed_replicas(cluster)}")
        await clock.sleep_until(clock.monotonic() + PAUSE_S)


def _failed_replicas(cluster: LiveCluster) -> str:
    """Return the end of an error. A replica with a failed store gives no answer, so only its node knows the cause."""
    return "".join(
        f"; on {node.id}, {failure}"
        for node in cluster.nodes
        if (failure := node.host.failure(SYSTEM_PARTITION))
    )


async def _is_in_majority(cluster: LiveCluster, node: Node, *, will_write: bool) -> bool:
    """Return whether the node has read the catalog from its leader. Raises operating errors."""

    async def read_catalog(node: Node) -> None:
        if will_write and not _has_all_replicas(cluster, node):
            await node.catalog.probe()
        await node.catalog.refresh()

    if not node.world.network_faults.active:
        await while_running(cluster, node, read_catalog)
        return True
    if node.has_quorum_contact:  # the others would keep the caller waiting
        leader = partial(node.router.leader, SYSTEM_PARTITION)
        asked = leader()  # if it sends but cannot receive, an election ends long before a timeout
        await while_running(cluster, node, read_catalog, lambda: leader() == asked)
        return node is live_node(cluster)
    return False


def _has_all_replicas(cluster: LiveCluster, node: Node) -> bool:
    """Return whether every replica of the catalog works in this process, with no fault between them."""
    working = {each.id for each in cluster.nodes if not each.host.failure(SYSTEM_PARTITION)}
    return not node.world.network_faults.active and working.issuperset(node.router.system_route.replicas)


async def report_majority(cluster: LiveCluster, _: dict[str, Any]) -> bool:
    """Return whether a node of this process can commit a change now."""
    with suppress(OperatingError):
        return bool(cluster.nodes) and await _is_in_majority(cluster, live_node(cluster), will_write=True)
    return False


async def wait_for_process(cluster: LiveCluster) -> None:
    """Wait until each process knows whether its node is in the majority, and some node is. It gives up without an error."""
    clock = cluster.clock
    deadline = clock.monotonic() + LEADERLESS_MAX_S
    while not any(await everywhere(cluster, "majority")) and clock.monotonic() < deadline:
        await clock.sleep_until(clock.monotonic() + PAUSE_S)


async def while_running[T](
    cluster: LiveCluster, node: Node, step: Step[T], may_succeed: Callable[[], bool] = lambda: True
) -> T:
    """Return the result of a step. Raises `OutcomeUnknown` if the node crashes or stays paused, which stops its timers."""
    clock = cluster.clock

    async def watch(scope: trio.CancelScope) -> None:
        while node.alive and not node.clock.in_long_pause and may_succeed():
            await clock.sleep_until(clock.monotonic() + WATCH_S)
        scope.cancel()

    result: outcome.Outcome[T] = outcome.Error(OutcomeUnknown(f"{node.id} has crashed or is paused"))
    async with trio.open_nursery() as nursery:
        nursery.start_soon(watch, nursery.cancel_scope)
        try:
            result = outcome.Value(await step(node))
        except Exception as error:  # noqa: BLE001 - the nursery would put it into a group
            result = outcome.Error(error)
        nursery.cancel_scope.cancel()
    return result.unwrap()


async def wait_for_work(
    cluster: LiveCluster, waits_for: Callable[[CatalogView], Iterable[PartitionRecord] | None], work: str
) -> CatalogView:
    """Return the first view in which `work` is complete. Raises `BadControlRequest` if it lacks a majority for too long.

    `waits_for` returns the partitions that the work needs besides the catalog, or None if it is complete.
    """
    clock = cluster.clock
    healthy_at = clock.monotonic()
    while (routes := waits_for((node := live_node(cluster)).view)) is not None:
        now = clock.monotonic()
        if now >= healthy_at + _PROBE_AFTER_S and await _have_leaders(cluster, node, routes):
            healthy_at = clock.monotonic()
        elif now >= healthy_at + STALLED_MAX_S:
            raise BadControlRequest(
                f"{work} has begun, but its outcome is unknown: {node.id} has not reached a majority of the replicas "
                f"for {STALLED_MAX_S:.0f} seconds{_failed_replicas(cluster)}"
            )
        await node.view.wait_change_until(clock, now + WATCH_S)
    return node.view


async def _have_leaders(cluster: LiveCluster, node: Node, routes: Iterable[PartitionRecord]) -> bool:
    async def ask(route: PartitionRecord) -> None:
        with suppress(WrongEpoch):  # the work has changed the partition
            await node.router.call(route, ReadPrepared(route.epoch))

    with suppress(OperatingError):
        await while_running(cluster, node, lambda _: for_each([node.router.system_route, *routes], ask))
        return True
    return False


async def answer_on_majority(cluster: LiveCluster, answer: Handle, request: ApiRequest) -> bytes | ApiError:
    """Answer a request that a control sends. Unlike a client's request, it does not wait in a paused node."""
    if not cluster.nodes:
        return await answer(request)
    try:
        return await while_running(cluster, await majority_node(cluster), lambda _: answer(request))
    except OperatingError as error:
        # A paused node may still send its items later, and so undo a newer write. So a loader must not go on.
        if error.outcome_known or request.operation == "BatchWriteItem":
            raise ValueError(f"the load stopped, and may be incomplete: {error}") from error
        return internal_server_error()
