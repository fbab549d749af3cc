"""Compares how a test's own call ends with how its control run has ended.

The repeats come first, so their findings are provisional. They are taken back if the endings differ, as when only the repeats
fail because they run in another thread.

`Endings.provisionally` surrounds the repeats of a call, and keeps the suite's function that takes back their findings. It
then gives the call's frame a trace function, which sees how the real call ends. After the test, `settle` compares the two
endings.
"""

import dis
import inspect
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, contextmanager
from types import FrameType
from typing import Any, Final

import attrs

from trinamo.bugs.chaos.records.reasons import Reason
from trinamo.bugs.chaos.records.results import Result
from trinamo.bugs.chaos.records.runs import Request
from trinamo.bugs.chaos.suite import Suite
from trinamo.testing.chaos_adapter.calls.outcomes import result_of

_NO_ERRORS: Final = (StopIteration, StopAsyncIteration)  # they pass through a frame that iterates or awaits


@attrs.define(eq=False)
class Ending:
    """Traces the frame of the test's own call, which runs after its repeats, to learn how it ends."""

    requests: Sequence[Request]
    control: Result | None = None
    """The result of the undisturbed repeat, if the call was examined."""
    retractions: list[Callable[[], None]] = attrs.Factory(list)
    """The functions that take back what the examination has found."""
    _returned: Result | None = None
    _errors: set[str] = attrs.Factory(set)
    """The classes of the errors that have reached the frame. The call may have caught some of them."""

    def trace(self, frame: FrameType, event: str, value: Any) -> Any:
        # For this event, `value` has the class, the error and the traceback.
        if event == "exception" and issubclass(value[0], Exception) and value[0] not in _NO_ERRORS:
            self._errors.add(value[0].__name__)
        # Python also reports a yield and an error as "return". Only the instruction tells a real return.
        elif event == "return" and dis.opname[frame.f_code.co_code[frame.f_lasti]].startswith("RETURN_"):
            self._errors.clear()
            # A repeat runs such a value to its end, but here its result is still unknown. So the two cannot be compared.
            is_pending = inspect.iscoroutine(value) or inspect.isgenerator(value) or type(value) is Future
            self._returned = None if is_pending else result_of(value)
        return self.trace

    @property
    def differs(self) -> bool:
        """Whether the call ended unlike its repeat. False if the ending is unknown, as for a generator that the test has not exhausted."""
        assert self.control is not None
        if self._returned is not None:
            return not self.control.ends_like(self._returned)
        return bool(self._errors) and self.control.error not in self._errors


class Endings:
    """The endings of the examined calls in one run of a test.

    A mocked call adds to two `suites`: that of mocks, and the real one. The first lists the calls that were taken back.
    """

    def __init__(self, *suites: Suite) -> None:
        self._suites = suites
        self._endings: list[Ending] = []

    @contextmanager
    def provisionally(self, frame: FrameType, requests: Sequence[Request]) -> Iterator[Ending]:
        """Examine a call in this block, and set `control` if that succeeds. `frame` is its entry, which is being traced."""
        ending = Ending(requests)
        with ExitStack() as stack:
            ending.retractions = [stack.enter_context(each.provisionally()) for each in self._suites]
            yield ending
        if ending.control is not None:
            frame.f_trace, frame.f_trace_lines = ending.trace, False
            self._endings.append(ending)

    def settle(self) -> None:
        """Take back the findings of each call that ended unlike its control run. Call this when the test has ended."""
        while self._endings:
            if (ending := self._endings.pop()).differs:
                for retract in ending.retractions:
                    retract()
                self._suites[0].coverage.skip(
                    (each.site for each in ending.requests if each.accesses), Reason.ENDING
                )
