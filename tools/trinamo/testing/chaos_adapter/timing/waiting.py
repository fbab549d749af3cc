"""Measures how long a test has waited, and skips the sleeps that only chaos has caused.

A test that waits after a write gives replicas and GSIs time to catch up, so chaos must not show it stale data. `Waiting.seconds`
is the clock for that decision.

A repeat never sleeps: its clock moves instead (`skipped_time.py`). In a rerun, only back-off is skipped. The first sleep after a
disturbed request, in the thread or task that sent it, is taken for back-off.
"""

import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from typing import Any, Final

from trinamo.testing.callers.causes import current_caller
from trinamo.testing.callers.senders import latest_call
from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.patches.frames import is_called_by_user

WORK_SHARE: Final = 0.1
"""The share of real time that counts as waiting. It is small, so that a busy machine finds the same bugs."""
JUMP_MIN_S: Final = 0.5
"""If the wall clock gains more than this on the monotonic clock, the test has moved it."""

_EVENT_LOOPS: Final = ("asyncio", "trio", "anyio")
_SLEEP: Final = time.sleep


class Waiting:
    """Watches the sleeps of one run. A test's own mock of `sleep` stays."""

    def __init__(self, sources: ProjectSources, *, skips_back_off: bool) -> None:
        self._sources = sources
        self._skips_back_off = skips_back_off
        self._slept_s = self._passed_s = 0.0
        self._clocks: tuple[float, float] | None = None

    def seconds(self, wall: float, monotonic: float) -> float:
        """Take a reading of both clocks, and return how long the test has waited: in sleeps, or by moving the wall clock."""
        last_wall, last_monotonic = self._clocks or (wall, monotonic)
        self._clocks = wall, monotonic
        # A test that freezes the time at an earlier date has not waited.
        moved, real = wall - last_wall, monotonic - last_monotonic
        self._passed_s += moved if moved > real + JUMP_MIN_S else real * WORK_SHARE
        return self._passed_s + self._slept_s

    def resume(self) -> None:
        """Leave out the time since the last reading."""
        self._clocks = None

    @contextmanager
    def watching(self, modules: Iterable[dict[str, Any]]) -> Iterator[None]:
        """Patch `sleep` in `time` and in the event loops. `modules` are the globals of modules that may have imported it."""
        loops = [vars(sys.modules[name]) for name in _EVENT_LOOPS if name in sys.modules]
        originals = [_SLEEP, *(each["sleep"] for each in loops if _is_of_a_loop(each.get("sleep")))]
        # Each entry is a module's globals, its real `sleep`, and the replacement. A module whose `sleep` is a mock gets none.
        replaced = [
            (module, original, self._watched(module["sleep"]))
            for module in {id(each): each for each in (vars(time), *loops, *modules)}.values()
            for original in originals
            if module.get("sleep") is original
        ]
        for module, _, watched in replaced:
            module["sleep"] = watched
        try:
            yield
        finally:
            for module, original, watched in replaced:
                if module.get("sleep") is watched:
                    module["sleep"] = original

    def _watched(self, original: Callable[..., Any]) -> Callable[..., Any]:
        def sleep(*arguments: Any, **named: Any) -> Any:
            return original(*self._on_sleep(arguments), **named)

        async def sleep_async(*arguments: Any, **named: Any) -> Any:
            return await original(*self._on_sleep(arguments), **named)

        return sleep if original is _SLEEP else sleep_async

    def _on_sleep(self, arguments: tuple[Any, ...]) -> tuple[Any, ...]:
        """Count a sleep, and return the arguments for the real function. A skipped sleep gets 0 seconds."""
        if not arguments or not isinstance(arguments[0], int | float) or arguments[0] <= 0:
            return arguments
        # Frame 2 has called `sleep`. `line` is None if that is a library, such as an SDK between its retries. Only the
        # project's own sleeps count as waiting.
        call, frame = latest_call.get(), sys._getframe(2)
        line = self._sources.line(frame.f_code, frame.f_lineno, frame.f_globals)
        if (caller := current_caller.get()) is not None:  # this is a repeat
            caller.stop_if_abandoned()
            caller.waited_s += 0 if line is None else arguments[0]
            if is_called_by_user(frame):
                caller.skip_sleep(arguments[0])
            return (0, *arguments[1:])
        if line is not None:
            self._slept_s += arguments[0]
        # A rerun sets `may_back_off` on a request that it has disturbed. That holds for one sleep, and never skips one of
        # the test.
        if call is None or not call.may_back_off:
            return arguments
        call.may_back_off = False
        return (0, *arguments[1:]) if self._skips_back_off and not (line and line.in_test) else arguments


def _is_of_a_loop(sleep: object) -> bool:
    return str(getattr(sleep, "__module__", "")).partition(".")[0] in _EVENT_LOOPS
