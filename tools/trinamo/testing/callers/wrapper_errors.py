"""Notices the errors that a test's wrapper of a client raises by itself.

A wrapper is written for the requests and responses of its test, so it may fail on those that chaos causes. The code under test
must not be blamed for that. But that code may catch the error, so that it never reaches us. So `sys.monitoring` reports each
error that ends a wrapper's frame.
"""

import traceback
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from types import CodeType, FrameType
from typing import Final

from trinamo.testing.patches.monitoring import watching_ends

_CLIENT_PACKAGES: Final = ("boto3.", "botocore.", "aioboto3.", "aiobotocore.", "pynamodb.", "trinamo.client.")


class WrapperErrors:
    """Watches the known wrappers during the runs of chaos."""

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
            with watching_ends(self._on_end):
                yield errors
        finally:
            self._collections.pop()

    def add_wrappers(self, frames: Iterable[FrameType]) -> None:
        """Remember the functions of the frames that are passing on a request."""
        self._wrappers.update(frame.f_code for frame in frames)

    def _on_end(self, frame: FrameType, _: object, error: BaseException | None) -> None:
        if error is None or not self._wrappers or frame.f_code not in self._wrappers:
            return
        steps = list(traceback.walk_tb(error.__traceback__))
        # If an error has passed through an SDK, the wrapper only passes it on.
        if not any(str(each.f_globals.get("__name__")).startswith(_CLIENT_PACKAGES) for each, _ in steps):
            line = next((number for each, number in steps if each is frame), frame.f_lineno)
            for errors in self._collections[-1:]:  # the innermost block, if one is still open
                errors.add(f"{type(error).__name__} at {frame.f_code.co_filename}:{line}")
