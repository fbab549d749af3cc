"""Makes one call again, in a thread of its own, so that a call which blocks cannot hang the test run.

Only one caller runs at a time. A second caller runs from start to end while the first is about to send a request.
"""

import functools
import inspect
import sys
import threading
from collections.abc import Callable
from itertools import islice
from typing import Any, Final

import attrs

from trinamo.testing.chaos.invocations import Invocation
from trinamo.testing.chaos.outcomes import Ending, ending_of
from trinamo.testing.chaos.waiting import Waiting
from trinamo.testing.senders import current_caller
from trinamo.testing.stacks import Stack

POLL_S: Final = 0.25
STILL_POLLS_MAX: Final = 4  # at one instruction outside the SDK: the caller waits for a lock
LOOP_POLLS_MAX: Final = 20  # an event loop is also still while it waits for the cluster
POLLS_MAX: Final = 120
YIELDS_MAX: Final = 10_000

_THIS_MACHINE: Final = (None, "", "localhost", "127.0.0.1", "::1", "0.0.0.0")


class Abandoned(BaseException):
    """Ends a repeat that can give no verdict. Its argument is a key of `SKIPS`. `except Exception` does not catch it."""


class Caller:
    """Makes a call, with at most `requests_max` requests. `pause` is called before the request with the index `pause_at`."""

    def __init__(self, name: str, invocation: Invocation, waiting: Waiting, requests_max: int) -> None:
        self.name = name
        self.invocation = invocation
        self.pause_at: int | None = None
        self.pause: Callable[[], None] = lambda: None
        self.abandoned: str | None = None
        self._waiting = waiting
        self._requests_max = requests_max
        self._requests = 0
        self._is_paused = False
        self._ending: Ending | None = None

    def run(self) -> Ending:
        """Raises `Abandoned`."""
        _guard_network()
        self.invocation.objects.restore()
        context = self.invocation.context.copy()
        thread = threading.Thread(target=context.run, args=[self._work], name="trinamo-caller", daemon=True)
        thread.start()
        places: list[object] = []
        still = LOOP_POLLS_MAX if self.invocation.code.co_flags & inspect.CO_COROUTINE else STILL_POLLS_MAX
        thread.join(POLL_S)
        while thread.is_alive():
            places.append(object() if self._is_paused else _place_of(thread))
            if len(places) > POLLS_MAX or places[-still:].count(places[-1]) == still:
                self.abandoned = "blocked"
                break
            thread.join(POLL_S)
        if self.abandoned is not None or self._ending is None:
            raise Abandoned(self.abandoned or "different")
        return self._ending

    def _work(self) -> None:
        current_caller.set(self)
        try:
            value = self.invocation()
            if inspect.iscoroutine(value):
                import asyncio

                value = asyncio.run(value)
            elif inspect.isgenerator(value):
                value = list(islice(value, YIELDS_MAX))
        except BaseException as error:  # noqa: BLE001  # an exception is a result like any other
            self._ending = ending_of(error, raised=True)
        else:
            self._ending = ending_of(value, raised=False)

    def before_request(self, stack: Stack) -> Stack:
        if self._requests == self.pause_at:
            self._is_paused = True
            try:
                self.pause()
            except Abandoned as reason:
                self.abandoned = str(reason)
            self._is_paused = False
        self._requests += 1
        if self._requests > self._requests_max:
            self.abandoned = "blocked"
        if self.abandoned is not None:
            raise Abandoned(self.abandoned)
        return attrs.evolve(stack, lines=stack.lines + self.invocation.outer)

    def sleep(self, seconds: float) -> None:
        self._waiting.add(seconds)


def _place_of(thread: threading.Thread) -> object:
    """Return what stays equal while a thread is blocked. A wait for the cluster ends by itself."""
    frame = sys._current_frames().get(thread.ident or 0)
    if frame is None or str(frame.f_globals.get("__name__")).startswith("trinamo."):
        return object()
    return frame, frame.f_lasti


@functools.cache
def _guard_network() -> None:
    """Keep repeats from reaching other hosts. The call of another test is repeated without the mocks of that test."""

    def audit(event: str, arguments: tuple[Any, ...]) -> None:
        if event not in ("socket.connect", "socket.getaddrinfo"):
            return
        caller, address = current_caller.get(), arguments[1] if event == "socket.connect" else arguments
        if isinstance(caller, Caller) and isinstance(address, tuple) and address[0] not in _THIS_MACHINE:
            caller.abandoned = "network"
            raise Abandoned(caller.abandoned)

    sys.addaudithook(audit)
