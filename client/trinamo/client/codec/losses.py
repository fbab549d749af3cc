"""Reports values that will not be read back as they were written.

Earlier releases stored these values, so an error, or a warning under `-W error`, would break programs that work.
"""

import functools
import sys
from types import FrameType
from typing import Final

_OWN_MODULES: Final = "trinamo.client."
_EVENT_LOOPS: Final = ("asyncio.", "trio.", "anyio.")


@functools.lru_cache(1_024)
def report(message: str) -> None:
    """Log a message once."""
    import logging

    logging.getLogger("trinamo.client").warning(message)


def report_at_caller(message: str) -> None:
    """Log a message once for each line of the program that causes it."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and str(frame.f_globals.get("__name__")).startswith(_OWN_MODULES):
        frame = frame.f_back
    if frame is None or str(frame.f_globals.get("__name__")).startswith(_EVENT_LOOPS):
        report(message)  # the call is a task of its own, as in `asyncio.gather`
    else:
        report(f"{frame.f_code.co_filename}:{frame.f_lineno}: {message}")
