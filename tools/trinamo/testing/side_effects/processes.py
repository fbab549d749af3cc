"""Senses the start of a process, a signal, work for a process that is already running, and the end of this process."""

import os
from os import fsdecode, getpid
from os.path import basename
from typing import Any, Final

from trinamo.testing.side_effects.contacts import Contact, before_call, before_library_call, on_audit_event
from trinamo.testing.side_effects.origins import outer_frames

_STARTS: Final = ("subprocess.Popen", "os.exec", "os.posix_spawn", "os.startfile", "webbrowser.open")
"""The audit events whose first argument names the program."""
_HANDOFFS: Final = (
    "concurrent.futures.process:ProcessPoolExecutor.submit",
    "multiprocessing.queues:Queue.put",
    "multiprocessing.queues:JoinableQueue.put",
    "multiprocessing.queues:SimpleQueue.put",
    "multiprocessing.managers:BaseProxy._callmethod",
)
"""The methods that hand work to a process that is already running."""
# The methods of a pool that take work. `ThreadPool` inherits them, but its work stays in this process.
_POOL: Final = "multiprocessing.pool:Pool.apply_async,_map_async,imap,imap_unordered"
_HANDOFF: Final = Contact("hands work to another process", may_lock=True)
END: Final = Contact("ends the process", releases=True)
"""The contact of `os._exit` and `os.abort`. An exit handler that makes it must not run early."""


def install() -> None:
    """Register the sensors. `multiprocessing` and uvloop can start a process without an audit event, so they are patched."""
    for name in _STARTS:
        on_audit_event(name, lambda program, *_: _start_of(basename(fsdecode(program or "a process"))))
    on_audit_event("os.system", lambda _: _start_of("a shell"))
    for name in "os.fork", "os.forkpty", "os.spawn":
        on_audit_event(name, lambda *_: _start_of("a process"))
    before_library_call("multiprocessing.process:BaseProcess.start", lambda *_: _start_of("a process"))
    before_library_call("uvloop:Loop.subprocess_exec,subprocess_shell", lambda *_: _start_of("a process"))
    # Signal 0 only asks whether a process exists.
    for name in "os.kill", "os.killpg":
        on_audit_event(
            name, lambda _, number: Contact(f"sends signal {number:d}", releases=True) if number else None
        )
    for path in _HANDOFFS:
        before_library_call(path, _on_handoff)
    before_library_call(_POOL, lambda pool, *_: None if _has_threads(pool) else _HANDOFF)
    own = getpid()
    for name in "_exit", "abort":  # a forked child must be able to end
        before_call(os, name, lambda *_: END if getpid() == own else None)


def _start_of(program: str) -> Contact:
    return Contact(f"starts {program}", starts_process=True)


def _on_handoff(*_: Any) -> Contact | None:
    """Sense a handoff, unless a pool makes it. A pool only passes on work that was sensed before, or ends its workers."""
    caller = next((module for _, module in outer_frames() if module != "multiprocessing.queues"), "")
    return None if caller in ("multiprocessing.pool", "concurrent.futures.process") else _HANDOFF


def _has_threads(pool: Any) -> bool:
    return any(each.__name__ == "ThreadPool" for each in type(pool).__mro__)
