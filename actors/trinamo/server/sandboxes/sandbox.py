"""One sandbox in one process: its requests in progress, and its adviser."""

import hashlib
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import attrs
import trio

from trinamo.access.operations import Effect, Trait, row_of
from trinamo.gateway.http.keyring import ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, validation
from trinamo.world import Clock

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher

DRAIN_S: Final = 2.0  # for the requests in progress; only a fault makes one take longer
HOLD_S: Final = 60.0  # a hold ends by itself, since the process that asked for it may have failed
TOKEN_SIZE_MAX: Final = 36  # DynamoDB: of a ClientRequestToken
WRITTEN_MAX: Final = 100  # requests may name any number of tables that do not exist

ANYTHING: Final = "*"
"""Among the names of written tables, it stands for a change that is not just one of items."""

Purpose = Literal["create", "checkpoint", "reset", "end"]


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
    resets: int = 0


class Sandbox:
    """Passes on the requests of a sandbox, and can hold them back while its tables are copied or replaced."""

    def __init__(self, spec: SandboxSpec, clock: Clock, watcher: "Watcher | None") -> None:
        self.spec = spec
        self.watcher = watcher
        self.requests = 0
        self.written: set[str] = set()
        """The names of the tables that requests may have changed since the last checkpoint or reset."""
        self.has_ended = False
        self._clock = clock
        self._used = clock.monotonic()
        self._in_progress: dict[
            trio.CancelScope, None
        ] = {}  # ordered, so that the simulator can repeat a run
        self._held_until = 0.0
        self._changed = trio.Event()

    def __repr__(self) -> str:
        return f"<Sandbox {self.spec.id} in_progress={len(self._in_progress)}>"

    @property
    def idle_s(self) -> float:
        now = self._clock.monotonic()
        return 0.0 if self._in_progress or now < self._held_until else now - self._used

    async def answer(self, following: Handle, request: ApiRequest) -> bytes | ApiError:
        while self._clock.monotonic() < self._held_until:
            with self._clock.cancel_scope(self._held_until):
                await self._changed.wait()
        if self.has_ended:
            return self._interruption()
        if self.watcher is not None:
            following = partial(self.watcher.layer, following)
        request.sandbox_name = self.spec.name
        self.requests += not request.background
        self._renew_token(request)
        written, is_over = _written_by(request), False
        with trio.CancelScope() as scope:
            self._in_progress[scope] = None
            try:
                answer = await following(request)
                is_over = _has_known_outcome(request, answer)
                return answer
            finally:
                del self._in_progress[scope]
                # A write that may still be on its way must find its table replaced.
                is_simple = not written or (is_over and len(self.written) < WRITTEN_MAX)
                self.written |= written if is_simple else {ANYTHING}
                self._notify()
        return self._interruption()

    def _renew_token(self, request: ApiRequest) -> None:
        """A test may use the idempotency token of an earlier one. A reset that keeps the tables does not free that."""
        token = request.parameters.get("ClientRequestToken")
        if self.spec.resets and isinstance(token, str) and 0 < len(token) <= TOKEN_SIZE_MAX:
            digest = hashlib.sha256(f"{self.spec.resets}/{token}".encode()).hexdigest()
            request.parameters["ClientRequestToken"] = digest[:TOKEN_SIZE_MAX]

    def _interruption(self) -> ApiError:
        """SDKs retry neither error. A retry would write into the tables of the next test."""
        return ended_sandbox() if self.has_ended else validation("The sandbox was reset during this request")

    async def hold(self, purpose: Purpose) -> None:
        """Hold back new requests until `release`, and wait for those in progress. A reset or the end cancels those that take long."""
        self._held_until = self._clock.monotonic() + HOLD_S
        self.has_ended |= purpose == "end"
        await self._drain()
        if purpose in ("reset", "end"):
            for scope in self._in_progress:
                scope.cancel()
            await self._drain()

    def release(self) -> None:
        self._held_until = 0.0
        self._notify()

    async def _drain(self) -> None:
        with self._clock.cancel_scope(self._clock.monotonic() + DRAIN_S):
            while self._in_progress:
                await self._changed.wait()

    def _notify(self) -> None:
        self._used = self._clock.monotonic()
        changed, self._changed = self._changed, trio.Event()
        changed.set()


def _written_by(request: ApiRequest) -> set[str]:
    row = row_of(request.operation)
    if row.effect is Effect.NONE:
        return set()
    if Trait.ITEMS not in row.traits or request.large:  # reading a large request would hold up other clients
        return {ANYTHING}
    return {part.table.name for part in request.accesses if part.table is not None}


def _has_known_outcome(request: ApiRequest, answer: bytes | ApiError) -> bool:
    if isinstance(answer, ApiError):
        return answer.status < 500
    return request.operation != "BatchExecuteStatement" or b'"InternalServerError"' not in answer
