"""Notices the errors that a test's wrapper of a client raises by itself.

A wrapper is written for the requests and responses of its test, so it may fail on those that chaos causes. The code under test
must not be blamed for that. It may catch the error, so only a trace of the wrapper's frame is sure to show it.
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
        self._collections: list[set[str]] = []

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
        """Take the frames that are passing on a request in this thread."""
        for frame in frames:
            self._wrappers.add(frame.f_code)
            if self._collections:
                self.trace_thread()
                frame.f_trace = partial(self._trace_wrapper, "")

    def trace_thread(self) -> None:
        """Trace this thread until the collecting ends. Any other trace function also calls those of frames."""
        if self._wrappers and sys.gettrace() is None:
            sys.settrace(self._trace_call)

    def _trace_call(self, frame: FrameType, event: str, argument: object) -> Any:
        if not self._collections:
            sys.settrace(None)
        elif frame.f_code in self._wrappers:
            return frame.f_trace or partial(self._trace_wrapper, "")  # a coroutine may be resuming
        return None

    def _trace_wrapper(self, error: str, frame: FrameType, event: str, argument: Any) -> Any:
        """`error` is the latest error in the frame, or "" if that came from the client. The wrapper may still catch it."""
        if event == "exception" and not _ends_await(frame, argument[0]):
            kind, _, origin = argument
            is_own = not _is_from_client(origin)
            error = f"{kind.__name__} at {frame.f_code.co_filename}:{frame.f_lineno}" if is_own else ""
        elif event == "return" and error and _is_raising(frame):
            for errors in self._collections[-1:]:
                errors.add(error)
        return partial(self._trace_wrapper, error)


def _ends_await(frame: FrameType, kind: type[BaseException]) -> bool:
    return kind is StopIteration and bool(frame.f_code.co_flags & inspect.CO_COROUTINE)


def _is_from_client(origin: TracebackType | None) -> bool:
    modules = (str(frame.f_globals.get("__name__")) for frame, _ in traceback.walk_tb(origin))
    return any(each.startswith(_CLIENT_PACKAGES) for each in modules)


def _is_raising(frame: FrameType) -> bool:
    """Whether a frame is being left by an error."""
    instruction = dis.opname[frame.f_code.co_code[frame.f_lasti]]
    return not instruction.startswith(("RETURN_", "YIELD_", "RESUME"))
