"""How much memory the operating system allows. Each function returns None if it knows no limit."""

import os
import re
import sys
from contextlib import suppress
from pathlib import Path, PurePosixPath

_CGROUPS = Path("/sys/fs/cgroup")
_PROC = Path("/proc")


def machine_memory() -> int | None:
    """Return the bytes that all processes of this machine or container share, without swap."""
    return min([*_physical_memory(), *_cgroup_limits()], default=None)


def machine_memory_with_swap() -> int | None:
    """Return the bytes beyond which Linux kills a process. Other systems enlarge their swap as needed."""
    memory = machine_memory()
    with suppress(OSError):
        swap = re.search(rb"SwapTotal: +([0-9]+) kB", (_PROC / "meminfo").read_bytes())
        if swap is not None and memory is not None:
            return memory + (int(swap[1]) << 10)
    return None


def process_memory() -> int | None:
    """Return the bytes that this process may allocate, as set by `ulimit -v` or `ulimit -d`."""
    if sys.platform != "linux":  # other systems do not enforce these limits
        return None
    import resource

    limits = [resource.getrlimit(kind)[0] for kind in (resource.RLIMIT_AS, resource.RLIMIT_DATA)]
    return min((limit for limit in limits if limit != resource.RLIM_INFINITY), default=None)


def private_memory() -> int | None:
    """Return the resident bytes of this process that no file backs. Only Linux reports them."""
    if sys.platform == "linux":
        with suppress(OSError, ValueError):
            _, resident, shared, *_ = map(int, (_PROC / "self/statm").read_bytes().split())
            return (resident - shared) * os.sysconf("SC_PAGE_SIZE")
    return None


def _physical_memory() -> list[int]:
    with suppress(ImportError, OSError, ValueError):
        if sys.platform == "win32":
            import ctypes

            status = (ctypes.c_uint64 * 8)(64)  # a MEMORYSTATUSEX, which begins with its size
            return [status[1]] if ctypes.windll.kernel32.GlobalMemoryStatusEx(status) else []
        pages = os.sysconf("SC_PHYS_PAGES")
        return [pages * os.sysconf("SC_PAGE_SIZE")] if pages > 0 else []
    return []


def _cgroup_limits() -> list[int]:
    """Return the limits of this process's control group and its parents, in versions 1 and 2."""
    try:
        groups = os.fsdecode((_PROC / "self/cgroup").read_bytes())
    except OSError:
        return []
    limits = []
    for controller, path in re.findall(r"^[0-9]+:(memory|):/(.*)$", groups, re.MULTILINE):
        name = "memory.limit_in_bytes" if controller else "memory.max"
        for group in (PurePosixPath(path), *PurePosixPath(path).parents):
            with suppress(OSError, ValueError):  # a container does not see all groups, and "max" is no limit
                limits.append(int((_CGROUPS / controller / group / name).read_bytes()))
    return limits
