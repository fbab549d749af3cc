"""Inside a simulation, the real clock, random numbers, threads, sockets and processes raise an error.

A run that used any of them could not be replayed. Ruff finds most uses in our source; the guards also find those in
libraries. They are installed while any simulation runs, and act only in threads that run one.
"""

import functools
import inspect
import os
import random
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any, Final

import trio

_EVENTS: Final = {
    "socket.__new__": "a socket",
    "subprocess.Popen": "a process",
    "os.fork": "a process",
}
_FUNCTIONS: Final[tuple[tuple[Any, str], ...]] = (
    *(
        (time, name)
        for name in (
            "time",
            "time_ns",
            "monotonic",
            "monotonic_ns",
            "perf_counter",
            "perf_counter_ns",
            "sleep",
        )
    ),
    *(
        (random, name)
        for name in ("random", "randrange", "randint", "choice", "shuffle", "getrandbits", "uniform")
    ),
    *((random, name) for name in ("randbytes", "sample", "_urandom")),
    (os, "urandom"),
    (threading.Thread, "start"),
    (trio.to_thread, "run_sync"),
)

_inside = threading.local()
_originals: dict[tuple[Any, str], Callable[..., Any]] = {}
_guards: dict[tuple[Any, str], Callable[..., Any]] = {}
_simulations = 0
_changing = threading.Lock()


class NotSimulated(RuntimeError):
    """Code in a simulation used something real."""


@contextmanager
def forbid_real_world() -> Iterator[None]:
    """Have everything real raise `NotSimulated` in this thread."""
    _install()
    before = getattr(_inside, "now", False)
    _inside.now = True
    try:
        yield
    finally:
        _inside.now = before
        _remove()


def _install() -> None:
    global _simulations
    with _changing:
        _simulations += 1
        if not _originals:
            sys.addaudithook(_hear)
        for module, name in _FUNCTIONS:
            function = getattr(module, name)
            # A test's replacement gets no guard.
            if function is _originals.setdefault((module, name), function) or inspect.isbuiltin(function):
                _guards[module, name] = _guarded(f"{module.__name__}.{name}", function)
                setattr(module, name, _guards[module, name])


def _remove() -> None:
    """Restore the functions after the last simulation. Other code would take a guard for a test's mock."""
    global _simulations
    with _changing:
        _simulations -= 1
        while _guards and not _simulations:
            (module, name), guard = _guards.popitem()
            if getattr(module, name) is guard:
                setattr(module, name, guard.__wrapped__)


def _hear(event: str, _: tuple[Any, ...]) -> None:
    if event in _EVENTS and getattr(_inside, "now", False):
        raise NotSimulated(f"{_EVENTS[event]} ({event}) inside a simulation")


def _guarded(shown: str, function: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(function)
    def guarded(*arguments: Any, **named: Any) -> Any:
        if getattr(_inside, "now", False):
            raise NotSimulated(f"{shown} inside a simulation")
        return function(*arguments, **named)

    return guarded
