"""Returns freed memory to the operating system."""

import sys
from contextlib import suppress


def trim_heap() -> None:
    """Release the free pages in the middle of the heap, which glibc would keep."""
    if sys.platform == "linux":
        with suppress(ImportError, OSError, AttributeError):  # a Python without ctypes, or another C library
            import ctypes

            ctypes.CDLL(None).malloc_trim(0)
