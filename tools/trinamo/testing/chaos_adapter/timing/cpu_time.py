"""Tells a thread that computes in native code, such as a password hash, from a thread that waits for a lock."""

import sys
import threading
import time
from collections.abc import Collection
from contextlib import suppress
from time import process_time  # a test may replace that of `time`
from typing import Final

WORK_MIN_S: Final = 0.002  # between two readings; idle threads use less


class CpuMeter:
    """The CPU time of a call: that of the process, minus that of the other Python threads.

    So it includes all native threads, because a hash such as Argon2 starts its own.
    """

    def __init__(self) -> None:
        self._used_s = float("inf")  # the first reading shows no work

    def has_worked(self, threads: Collection[threading.Thread | None]) -> bool:
        """Whether the call, which runs in these Python threads, has computed since the last reading."""
        others_s = sum(_cpu_seconds(each) for each in threading.enumerate() if each not in threads)
        previous_s, self._used_s = self._used_s, process_time() - others_s
        return self._used_s - previous_s > WORK_MIN_S


def _cpu_seconds(thread: threading.Thread) -> float:
    """Return the CPU time of a thread, or 0 if it is unknown."""
    if sys.platform == "linux" and (native_id := getattr(thread, "native_id", None)):
        # `pthread_getcpuclockid` can crash if the thread has just ended. So this builds Linux's ID for a thread's clock itself:
        # the inverted thread ID, followed by three bits that mean "of one thread" (4) and "time on the CPU" (2).
        with suppress(OSError):
            return time.clock_gettime(~native_id << 3 | 6)
    return 0.0
