"""Tunes the C library's heap."""

import sys
from contextlib import suppress

_M_ARENA_MAX = -8  # from malloc.h


def trim_heap() -> None:
    """Release the free pages in the middle of the heap, which glibc would keep."""
    if sys.platform == "linux":
        with suppress(ImportError, OSError, AttributeError):  # a Python without ctypes, or another C library
            import ctypes

            ctypes.CDLL(None).malloc_trim(0)


def use_one_arena() -> None:
    """Let new threads share the heap. glibc would reserve 64 MiB of address space for each."""
    if sys.platform == "linux":
        with suppress(ImportError, OSError, AttributeError):
            import ctypes

            ctypes.CDLL(None).mallopt(_M_ARENA_MAX, 1)
