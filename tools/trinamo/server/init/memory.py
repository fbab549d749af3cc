"""Stops seeds that do not fit into memory. In a container, Linux would kill the server without a message."""

import mmap
from collections.abc import Iterable
from functools import cache
from typing import Final

from trinamo.world.memory_limits import machine_memory_with_swap, private_memory, process_memory

RESERVE: Final = 16 << 20  # for the growth between two checks

_limit = cache(machine_memory_with_swap)


def check_memory() -> None:
    """Raise `MemoryError` if this process alone has nearly all the memory that the system allows."""
    limit, used = _limit(), private_memory()
    if limit is not None and used is not None and used + RESERVE > limit:
        raise MemoryError
    if process_memory() is not None:  # under `ulimit -v`, fail before RocksDB would abort the process
        try:
            mmap.mmap(-1, RESERVE, access=mmap.ACCESS_COPY).close()
        except OSError:
            bytes(RESERVE)  # slower, but it can use what the allocator has already mapped


def out_of_memory(files: Iterable[object]) -> ValueError:
    """Return the error for the files of seeds that have exhausted the memory."""
    names = ", ".join(dict.fromkeys(map(str, files)))
    return ValueError(
        f"{names}: the initial items do not fit into memory: start with --data, and load them with `trinamo import`"
    )
