"""One sandbox in one process: its requests in progress, and its adviser."""

from functools import partial
from typing import TYPE_CHECKING, Final, Literal

import attrs
import trio

from trinamo.access.operations import Effect, row_of
from trinamo.gateway.http.keyring import ended_sandbox
from trinamo.gateway.http.protocol import ApiRequest, Handle
from trinamo.model.requests.errors import ApiError, validation
from trinamo.world import Clock

if TYPE_CHECKING:
    from trinamo.server.layers.advice.watcher import Watcher

DRAIN_S: Final = 2.0  # for the requests in progress; only a fault makes one take longer
HOLD_S: Final = 60.0  # a hold ends by itself, since the process that asked for it may have failed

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


class Sandbox:
    """Passes on the requests of a sandbox, and can hold them back while its tables are copied or replaced."""

    def __init__(self, spec: SandboxSpec, clock: Clock, watcher: "Watcher | None") -> None:
        self.spec = spec
        self.watcher = watcher
        self.requests = 0
        self.was_written = False
        """Whether a request may have changed anything since the last checkpoint or reset."""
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
        with trio.CancelScope() as scope:
            self._in_progress[scope] = None
            try:
                return await following(request)
            finally:
                del self._in_progress[scope]
                self.was_written |= row_of(request.operation).effect is not Effect.NONE
                self._notify()
        return self._interruption()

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
