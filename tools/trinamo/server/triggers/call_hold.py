"""Holds back the calls of functions while tables are replaced, because a function may use any table of its account."""

from collections.abc import Awaitable, Callable
from contextvars import ContextVar
from typing import Any, Final

import attrs
import trio

from trinamo.base.log import Logger
from trinamo.world import Clock, move_on_at

RUNNING_WAIT_MAX_S: Final = 5.0  # a function may be in a debugger, or may itself wait for the reset
HOLD_MAX_S: Final = 600.0  # with `--processes`, the process that would end the hold may be killed

_log = Logger("trinamo.node")

hold_of_call: ContextVar[CallHold | None] = ContextVar("hold_of_call", default=None)
"""In the task or worker thread that runs a trigger's function: the `CallHold` of its cluster."""


@attrs.frozen(eq=False)
class Caller:
    """The trigger that makes a call. Without an `account`, it has that of the cluster."""

    trigger: str = ""
    account: str | None = None
    has_taken_event: Callable[[], bool] = lambda: True
    """A function that fetches its events runs only after it has taken one."""


Selects = Callable[[Caller], bool]

current_caller: ContextVar[Caller | None] = ContextVar("current_caller", default=None)
"""In the task or worker thread that runs a trigger's function: that trigger."""


async def as_caller[R](caller: Caller | None, work: Callable[[], Awaitable[R]]) -> R:
    """Do some work as a part of a trigger's call, also in another event loop."""
    token = current_caller.set(caller)
    try:
        return await work()
    finally:
        current_caller.reset(token)


def any_caller(_: Caller) -> bool:
    return True


class CallHold:
    """Every call of a trigger's function passes through `call`. Holds have IDs, and may overlap."""

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._holds: dict[object, tuple[Selects, trio.Event]] = {}
        self._running: dict[object, Caller] = {}
        self._call_ended = trio.Event()

    def __repr__(self) -> str:
        return f"<CallHold holds={len(self._holds)} running={len(self._running)}>"

    def holds(self, caller: Caller) -> bool:
        return bool(self._holds_of(caller))

    def is_running(self, selects: Selects) -> bool:
        return bool(self._calls(selects))

    async def begin(self, id_: object = None, selects: Selects = any_caller) -> None:
        """Hold back new calls, and wait for the running ones, which would otherwise write to the new tables."""

        async def wait() -> None:
            while self._calls(selects):
                await self._call_ended.wait()

        self.end(id_)  # a process that has started again repeats its IDs
        self._holds[id_] = selects, trio.Event()
        await self._wait(wait, RUNNING_WAIT_MAX_S)
        for call in self._calls(selects):
            hanging = self._running.pop(call)  # so that it delays only one reset
            _log.warning(
                "stopped waiting for a function; it may write to the new tables",
                trigger=hanging.trigger,
                account=hanging.account,
                limit_s=RUNNING_WAIT_MAX_S,
            )

    def end(self, id_: object = None) -> None:
        """Let the calls proceed, unless another hold selects them."""
        if id_ in self._holds:
            _, released = self._holds.pop(id_)
            released.set()

    async def call(self, function: Callable[[], Awaitable[Any]], caller: Caller = Caller()) -> Any:
        """Call a function once there is no hold, and return its reply."""
        while self.holds(caller):
            id_, released = self._holds_of(caller)[0]
            if not await self._wait(released.wait, HOLD_MAX_S):
                _log.warning("stopped waiting for a reset; functions are called again", limit_s=HOLD_MAX_S)
                self.end(id_)
        await trio.lowlevel.checkpoint_if_cancelled()  # its stream may be gone
        call, token = object(), hold_of_call.set(self)
        self._running[call] = caller
        try:
            return await as_caller(caller, function)
        finally:
            self._running.pop(call, None)
            ended, self._call_ended = self._call_ended, trio.Event()
            ended.set()
            hold_of_call.reset(token)

    def _holds_of(self, caller: Caller) -> list[tuple[object, trio.Event]]:
        return [(id_, released) for id_, (selects, released) in self._holds.items() if selects(caller)]

    def _calls(self, selects: Selects) -> list[object]:
        return [
            call for call, caller in self._running.items() if selects(caller) and caller.has_taken_event()
        ]

    async def _wait(self, wait: Callable[[], Awaitable[None]], seconds: float) -> bool:
        return await move_on_at(self._clock, self._clock.monotonic() + seconds, wait)
