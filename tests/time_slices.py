"""Lets the tests' processes run longer between two context switches.

The tests have more busy processes than cores. With Linux's time slices of 1 to 3 ms, these processes keep evicting each other's
data from the CPU caches. Four processes on two cores need a quarter more CPU time than two do. Longer slices save about half of that.
"""

import ctypes
import os
import platform
import struct
import sys

SLICE_NS = 25_000_000
_SCHED_SETATTR = {"x86_64": 314, "aarch64": 274}  # Python has no function for this system call
# size, policy, flags, nice, priority, runtime, deadline and period
_SCHED_ATTR = struct.Struct("IIQiIQQQ")


def lengthen_time_slices():
    """New threads and processes inherit the slice. If Linux rejects it, or is older than 6.12, the tests are only slower."""
    if sys.platform == "linux" and (number := _SCHED_SETATTR.get(platform.machine())):
        attributes = _SCHED_ATTR.pack(
            _SCHED_ATTR.size, os.sched_getscheduler(0), 0, os.nice(0), 0, SLICE_NS, 0, 0
        )
        ctypes.CDLL(None).syscall(number, 0, attributes, 0)
