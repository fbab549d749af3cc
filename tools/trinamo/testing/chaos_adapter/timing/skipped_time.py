"""The clocks of repeated calls, which are ahead of real time by the sleeps that were skipped.

A *run* has one caller, or the two callers of a race. `clocks_from` patches Python's clocks, so that each reading asks
`_clock_of_caller` for the lead of the present thread or task. The rules are:

1. Each thread and task counts its own sleeps. A heartbeat, whose sleeps take no time, must not expire its caller's lease.
2. A caller starts at the time at which the earlier caller of its run ended.
3. The clock of a caller that runs during another's request gains nothing, because no request takes that long.
4. Only the user's code sees the lead. Timeouts of event loops and SDKs keep real time.
"""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from contextvars import ContextVar
from types import FrameType

import attrs

from trinamo.testing.callers.causes import current_caller
from trinamo.testing.clusters.frozen_time import frozen_time
from trinamo.testing.patches.clocks import clocks_from
from trinamo.testing.patches.frames import is_called_by_user
from trinamo.testing.patches.interpreter import is_patchable


@attrs.frozen
class _Lead:
    """A clock for `clocks_from` that is some seconds ahead. `reader` is the frame that asks for the time."""

    seconds: float

    def wall(self, real: float, reader: FrameType) -> float:
        return real + self.seconds if is_called_by_user(reader) else real

    monotonic = wall

    def sleep(self, real_sleep: Callable[[float], None], seconds: float) -> None:
        real_sleep(seconds)


_own: ContextVar[tuple[object, _Lead | None]] = ContextVar("lead", default=(None, None))
"""The lead of this thread or task, and its run. The thread of a pool outlives a run."""


def _clock_of_caller() -> _Lead | None:
    caller = current_caller.get()
    return None if caller is None else caller.time.lead_here()


class SkippedTime:
    """The time of one run, which its callers share. Python's clocks are patched only from the first skipped sleep on.

    With `late_s`, the run's clock is that far ahead from the start. Such a run shows the engine which values are times.
    """

    def __init__(self, late_s: float = 0.0) -> None:
        self.lead = _Lead(late_s)
        """The lead of the thread or task that makes the call. The others have at least this lead."""
        self.longest_s = late_s
        """The largest lead of any thread or task, which the run's result reports to the engine."""
        self._callers = 0
        """The callers in progress. It is 2 while B runs during a request of A."""
        self._patches: ExitStack | None = None

    @contextmanager
    def calling(self) -> Iterator[None]:
        """Run one caller in this block."""
        self._callers += 1
        try:
            if self.lead.seconds:
                self._patch()
            yield
        finally:
            self._callers -= 1
            if not self._callers and self._patches is not None:
                self._patches.close()
                self._patches = None

    def lead_here(self) -> _Lead:
        """Return the lead of this thread or task."""
        run, lead = _own.get()
        return lead if run is self and lead is not None and lead.seconds > self.lead.seconds else self.lead

    def skip(self, seconds: float, *, is_main: bool) -> None:
        """Count a sleep of this thread or task. `is_main` says whether it is the one that makes the call."""
        # Rule 3 leaves out a second caller. A clock that the test has frozen stays as it is.
        if self._callers == 1 and frozen_time() is None:
            lead = _Lead(self.lead_here().seconds + seconds)
            _own.set((self, lead))
            self.longest_s = max(self.longest_s, lead.seconds)
            if is_main:
                self.lead = lead
            self._patch()

    def _patch(self) -> None:
        if self._patches is None and is_patchable():
            self._patches = ExitStack()
            self._patches.enter_context(clocks_from(_clock_of_caller))
