"""Notices the errors that a test's wrapper of a client raises by itself.

A wrapper is written for the requests and responses of its test, so it may fail on those that chaos causes. The code under test
must not be blamed for that. But that code may catch the error, so that it never reaches us. So the wrapper's frame gets a trace
function (`sys.settrace`), which sees each exception there, and how the frame ends.
"""

import dis
import inspect
import sys
import traceback
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from types import CodeType, FrameType, TracebackType
from typing import Any, Final

_CLIENT_PACKAGES: Final = ("boto3.", "botocore.", "aioboto3.", "aiobotocore.", "pynamodb.", "trinamo.client.")


class WrapperErrors:
    """Traces the known wrappers during the runs of chaos. A suite without wrappers is not traced."""

    def __init__(self) -> None:
        self._wrappers: set[CodeType] = set()
        """The functions that were seen to pass on a request."""
        self._collections: list[set[str]] = []
        """The set of each open `collecting` block. The innermost one gets the errors."""

    @contextmanager
    def collecting(self) -> Iterator[set[str]]:
        """Yield a set that gets the class and the line of each error. Blocks may nest, as for the callers of a race."""
        errors: set[str] = set()
        self._collections.append(errors)
        try:
            yield errors
        finally:
            self._collections.pop()

    def add_wrappers(self, frames: Iterable[FrameType]) -> None:
        """Remember the frames that are passing on a request in this thread. While errors are collected, trace them from now on."""
        for frame in frames:
            self._wrappers.add(frame.f_code)
            if self._collections:
                self.trace_thread()
                # The frame is running already, so `_trace_call` will not see it. The "" says that it has had no error yet.
                frame.f_trace = partial(self._trace_wrapper, "")

    def trace_thread(self) -> None:
        """Turn tracing on in this thread, until the collecting ends.

        If another tool is tracing already, it stays, and Python calls the trace functions of our frames too. Only the C tracer
        of coverage.py never calls them, so it is paused. The runs of chaos must not count as coverage anyway.
        """
        other = sys.gettrace()
        if self._wrappers and (other is None or type(other).__name__ == "CTracer"):
            sys.settrace(partial(self._trace_call, other))

    def _trace_call(self, paused: Any, frame: FrameType, event: str, argument: object) -> Any:
        """The thread's trace function. Python calls it for each new frame, and it traces only those of wrappers."""
        if not self._collections:
            sys.settrace(paused)
        elif frame.f_code in self._wrappers:
            is_resuming = isinstance(frame.f_trace, partial)  # as a coroutine does
            return frame.f_trace if is_resuming else partial(self._trace_wrapper, "")
        return None

    def _trace_wrapper(self, error: str, frame: FrameType, event: str, argument: Any) -> Any:
        """The trace function of a wrapper's frame. The wrapper may catch an error, so only one that ends the frame is recorded.

        `error` describes the latest error in the frame. It is "" if there was none, or if that came from the client.
        """
        if event == "exception" and not _ends_await(frame, argument[0]):
            kind, _, origin = argument
            is_own = not _is_from_client(origin)
            error = f"{kind.__name__} at {frame.f_code.co_filename}:{frame.f_lineno}" if is_own else ""
        elif event == "return" and error and _is_raising(frame):
            for errors in self._collections[-1:]:  # the innermost block, if one is still open
                errors.add(error)
        # Python makes the result the frame's next trace function. That carries `error` from one event to the next.
        return partial(self._trace_wrapper, error)


def _ends_await(frame: FrameType, kind: type[BaseException]) -> bool:
    """Whether an exception is only the StopIteration with which an `await` ends."""
    return kind is StopIteration and bool(frame.f_code.co_flags & inspect.CO_COROUTINE)


def _is_from_client(origin: TracebackType | None) -> bool:
    """Whether an error has passed through an SDK. The wrapper then only passes it on."""
    modules = (str(frame.f_globals.get("__name__")) for frame, _ in traceback.walk_tb(origin))
    return any(each.startswith(_CLIENT_PACKAGES) for each in modules)


def _is_raising(frame: FrameType) -> bool:
    """Whether a frame is being left by an error. Python reports that as a return too, so the last instruction tells."""
    instruction = dis.opname[frame.f_code.co_code[frame.f_lasti]]
    return not instruction.startswith(("RETURN_", "YIELD_", "RESUME"))
