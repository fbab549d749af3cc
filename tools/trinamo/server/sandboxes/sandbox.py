"""One sandbox in one process: its requests in progress, and its adviser.

A client's request enters at `answer`, which waits while the sandbox is held. `perform` then creates the pending tables
that the request needs, and notes its writes in the generation. A request on the fast path passes only `begin_fast`.

A reset must keep the requests of one test out of the next test. So `hold` waits for those in progress, and ends slow
writes with an error that no SDK retries.
"""

from collections.abc import Collection, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import attrs
import orjson
import trio

from trinamo.access.operations import OperationEffect, row_of
from trinamo.base import Tree
from trinamo.base.log import Logger
from trinamo.gateway.control_errors import BadControlRequest
from trinamo.gateway.http.keyring import ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Done, Handle
from trinamo.gateway.large_requests import run_in_turn
from trinamo.model.requests.errors import ApiError, service_unavailable, validation
from trinamo.server.checkpoints.contents import Contents
from trinamo.server.control.open_requests import DRAIN_S, OpenRequests, is_write
from trinamo.server.sandboxes.first_use import named_by, needed_by, with_pending
from trinamo.server.sandboxes.generation import Generation
from trinamo.server.sandboxes.known_tables import DeletedTables
from trinamo.server.sandboxes.running_triggers import RunningTriggers
from trinamo.server.sandboxes.template_arns import TemplateArns
from trinamo.world import Clock

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher

HOLD_S: Final = 60.0  # a hold ends by itself, since the process that asked for it may have failed

_log = Logger("trinamo.sandboxes")

Purpose = Literal["create", "checkpoint", "reset", "end"]
"""Why a sandbox is held."""


@attrs.frozen(kw_only=True)
class SandboxSpec:
    """What all processes know about a sandbox. Its `id` is its account."""

    id: str
    key: str
    secret: str = attrs.field(repr=False)
    name: str
    ttl_s: float
    advice: bool
    region: str
    """The Region of the initial tables that name none."""
    checkpoint: int = 0
    """The number of its last checkpoint."""
    generation: int = 0
    copies_triggers: bool = False
    """Whether the triggers of the command line also get the changes in this sandbox."""
    triggers: Sequence[Tree] = ()
    """Those that were added: the `name`, the request's `members`, and the last `checkpoint` at that time."""
    triggers_added: int = 0
    """How many triggers were ever added. It numbers their names."""

    @property
    def has_triggers(self) -> bool:
        return self.copies_triggers or bool(self.triggers)


class Sandbox:
    """Passes on the requests of a sandbox, and can hold them back while its tables are copied or replaced."""

    def __init__(
        self,
        spec: SandboxSpec,
        contents: Contents,
        clock: Clock,
        watcher: "Watcher | None",
        arns: TemplateArns,
        triggers: RunningTriggers,
    ) -> None:
        self.arns = arns
        self.triggers = triggers
        self.spec = spec
        self.watcher = watcher
        self.requests = 0
        self.deleted_tables = DeletedTables()
        self.contents = contents
        self.generation = Generation(spec.generation)
        self.checkpoints_of = 0
        """The last generation that this process has begun. If another process has begun a later one, the checkpoints here are
        out of date.
        """
        self.control_lock = trio.Lock()
        """Held during each control request for the sandbox."""
        self.has_ended = False
        self._clock = clock
        self._used = clock.monotonic()
        self._in_progress = OpenRequests(clock, self._interruption)
        self._held_until = 0.0
        self._endings = 0  # how often a reset or the end has begun
        self._changed = trio.Event()

    def __repr__(self) -> str:
        return f"<Sandbox {self.spec.id} in_progress={len(self._in_progress)}>"

    @property
    def idle_s(self) -> float:
        """The seconds since the sandbox was last used. It expires when they reach its `ttl_s`."""
        now = self._clock.monotonic()
        return 0.0 if self._in_progress or now < self._held_until else now - self._used

    async def answer(self, engine: Handle, following: Handle, request: ApiRequest) -> bytes | ApiError:
        """Answer a client's request. `engine` answers past the layers.

        `following` is the next layer. Before it, the request passes the record of open requests, the translation of
        ARNs, `perform`, and the adviser (`watcher`), in this order.
        """
        while self._clock.monotonic() < self._held_until:
            with self._clock.cancel_scope(self._held_until):
                await self._changed.wait()
        if self.has_ended:
            return self._interruption()
        if self.watcher is not None:
            following = partial(self.watcher.layer, following)
        request.sandbox_name = self.spec.name
        # The server's own requests, such as those of the console, are in the `background` and do not count.
        self.requests += not request.background
        self.generation.renew_token(request)
        try:
            return await self._in_progress.answer(
                partial(self.arns.answer, engine, partial(self.perform, following)), request
            )
        finally:
            self._notify()

    async def perform(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        """Perform any request for tables of the sandbox, also that of a layer or of another account. It is never held back."""
        contents = self.contents
        if request.large:  # parsing its statements would hold up other clients
            await run_in_turn(lambda: request.accesses)
        try:
            await contents.provide(needed_by(request, contents.pending) if contents.pending else ())
        except BadControlRequest as error:
            _log.warning("request failed", sandbox=self.spec.id, reason=str(error))
            return ApiError(service_unavailable().code, str(error), status=503)
        # The catalog lacks the pending tables, so their names are added to the response.
        unlisted = contents.pending_in(request.region) if request.operation == "ListTables" else ()
        generation, is_known = self.generation, False
        ticket = generation.begin(_written_by(request))
        try:
            answer = await following(request)
            is_known = _has_known_outcome(request, answer)
        finally:
            generation.end(ticket, is_known=is_known)
            # A trigger that polls its stream must not keep the sandbox alive.
            self._notify(is_use=not request.background)
        if request.operation == "DeleteTable" and isinstance(answer, bytes):
            self.deleted_tables.add(named_by(request))
        return with_pending(request, answer, unlisted) if unlisted and isinstance(answer, bytes) else answer

    def begin_fast(self, request: ApiRequest, table: str, done: Done) -> Done | None:
        """Return the `Done` with which a request takes the fast path, or None if it needs `answer`."""
        is_arn = ":" in table  # only the general path isolates accounts
        # The adviser, the wait during a hold, and the creation of a pending table all need `answer`.
        if self.watcher is not None or self._held_until or is_arn or table in self.contents.pending:
            return None
        request.sandbox_name = self.spec.name
        ticket = self.generation.begin(() if request.operation in ("GetItem", "Query") else (table,))
        return partial(self._end_fast, self.generation, ticket, self._endings, done)

    def _end_fast(
        self,
        generation: Generation,
        ticket: object,
        endings: int,
        done: Done,
        result: bytes | ApiError | None,
    ) -> None:
        """End a request of the fast path.

        `generation` and `endings` are from its start. A None result asks for the general path.
        """
        has_failed = isinstance(result, ApiError) and result.status >= 500
        generation.end(ticket, is_known=not has_failed)
        if endings != self._endings and (result is None or has_failed):
            result = self._interruption()  # the general path or the SDK would repeat it in the next test
        # `answer` counts a request that goes on to the general path. One from an earlier generation no longer counts.
        self.requests += result is not None and generation is self.generation
        self._notify()
        done(result)

    def _interruption(self) -> ApiError:
        """Return the error for a request that a reset or the end cuts off.

        SDKs do not retry it, so it cannot reach the next test.
        """
        return ended_sandbox() if self.has_ended else validation("The sandbox was reset during this request")

    async def hold(self, purpose: Purpose) -> None:
        """Hold back new requests until `release`, and wait for those in progress.

        If they take longer than `DRAIN_S`, a reset cancels the writes among them, and the end of the sandbox cancels all.
        """
        self._held_until = self._clock.monotonic() + HOLD_S
        self.has_ended |= purpose == "end"
        self._endings += purpose in ("reset", "end")
        await self._drain()
        if purpose in ("reset", "end"):
            await self._in_progress.cancel(lambda request: self.has_ended or is_write(request))
            await self._drain()

    def release(self) -> None:
        self._held_until = 0.0
        self._notify()

    async def _drain(self) -> None:
        with self._clock.cancel_scope(self._clock.monotonic() + DRAIN_S):
            while self._in_progress or self.generation.in_progress:
                await self._changed.wait()

    def _notify(self, *, is_use: bool = True) -> None:
        """Wake the tasks that wait for a release or for the end of a request. With `is_use`, also restart the idle time."""
        if is_use:
            self._used = self._clock.monotonic()
        changed, self._changed = self._changed, trio.Event()
        changed.set()


def _written_by(request: ApiRequest) -> Collection[str]:
    return () if row_of(request.operation).effect is OperationEffect.NONE else named_by(request)


def _has_known_outcome(request: ApiRequest, answer: bytes | ApiError) -> bool:
    """Whether a request can no longer change a table. After a server error, its write may still commit."""
    if isinstance(answer, ApiError):
        return answer.status < 500
    if request.operation != "BatchExecuteStatement":
        return True
    responses = orjson.loads(answer).get("Responses", ())
    return all(each["Error"].get("Code") != "InternalServerError" for each in responses if "Error" in each)
