"""Gives some threads another time, in `time` and `datetime`. Simulations and chaos share it (docs/design/simulate.md#virtual-threads).

Within `clocks_from(source)`, each function that reads the time or sleeps has a wrapper. The wrapper asks `source` for the
`ThreadClock` of the present thread. If there is none, it calls the original, so all other threads keep the real time.

The wrappers are installed with `Patches.redirect`, which changes a function in C in place, and passes the original as an argument.

freezegun and time-machine patch the same functions. The end of this file lets them work together with our patches.
"""

import datetime
import functools
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any, Final, Protocol

from trinamo.base.libraries import UnsupportedLibrary
from trinamo.testing.patches.frames import is_called_by_user
from trinamo.testing.patches.interpreter import BuiltinsOf, Function, Patches
from trinamo.testing.patches.private_names import TIME_MACHINE
from trinamo.testing.patches.support import checked, patch_when_imported


class ThreadClock(Protocol):
    """The time of a thread. `real` is the machine's reading, and `reader` the frame that asks, or that of a wrapper."""

    def wall(self, real: float, reader: FrameType) -> float: ...

    def monotonic(self, real: float, reader: FrameType) -> float: ...

    def sleep(self, real_sleep: Callable[[float], None], seconds: float) -> None: ...


ClockSource = Callable[[], ThreadClock | None]

_sources: list[ClockSource] = []


@contextmanager
def clocks_from(source: ClockSource) -> Iterator[None]:
    """`source` returns the clock of the present thread, or None for the real time."""
    _guard_time_machine()
    _sources.append(source)
    try:
        with _PATCHES.applied():
            yield
    finally:
        _sources.remove(source)


def _clock() -> ThreadClock | None:
    """Return the present thread's clock. The latest source takes precedence."""
    for source in _sources[::-1]:
        if (clock := source()) is not None:
            return clock
    return None


def _seconds(kind: str, original: Function) -> Any:
    """Wrap a function such as `time.time`. `kind` is the method of `ThreadClock` to call: "wall" or "monotonic"."""
    __tracebackhide__ = True
    clock = _clock()
    return original() if clock is None else getattr(clock, kind)(original(), sys._getframe(1))


def _nanoseconds(kind: str, original: Function) -> Any:
    """Like `_seconds`, for a function such as `time.time_ns`. The result is rounded to microseconds."""
    __tracebackhide__ = True
    clock = _clock()
    if clock is None:
        return original()
    return round(getattr(clock, kind)(original() / 1e9, sys._getframe(1)) * 1e6) * 1000


def _by_id(scale: int, original: Function, clock_id: int) -> Any:
    """Wrap `clock_gettime`, whose results have `scale` units in a second. The clocks of CPU time stay real."""
    clock, real = _clock(), original(clock_id)
    if clock is None or clock_id in (time.CLOCK_PROCESS_CPUTIME_ID, time.CLOCK_THREAD_CPUTIME_ID):
        return real
    read = clock.wall if clock_id == time.CLOCK_REALTIME else clock.monotonic
    return type(real)(read(real / scale, sys._getframe(1)) * scale)


def _sleep(original: Function, seconds: float) -> None:
    __tracebackhide__ = True
    clock = _clock()
    if clock is None:
        original(seconds)
    else:
        clock.sleep(original, seconds)


def _wall() -> float | None:
    """Return the wall time for the caller of a wrapper, or None if that is the real time."""
    clock = _clock()
    return None if clock is None else clock.wall(_REAL_TIME[0](), sys._getframe(2))


def _converted(original: Function, seconds: float | None = None, /) -> Any:
    """Wrap a function such as `time.gmtime`, which reads the clock if it gets no time."""
    return original(_wall() if seconds is None else seconds)


def _formatted(count: int, original: Function, *arguments: Any) -> Any:
    """Wrap `asctime` or `strftime`, which read the clock if they get no time. `count` is the number of arguments before it."""
    if len(arguments) == count and (seconds := _wall()) is not None:
        return original(*arguments, time.localtime(seconds))
    return original(*arguments)


def _date_reader(name: str) -> Function:
    """Return a replacement of `now`, `utcnow` or `today`. It gets the class and the original method of that class."""

    def read(cls: Any, original: Function, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        clock = _clock()
        if clock is None:
            return original(*arguments, **named)
        seconds = clock.wall(_REAL_TIME[0](), sys._getframe(1))
        if name == "utcnow":
            return cls.fromtimestamp(seconds, datetime.UTC).replace(tzinfo=None)
        return cls.fromtimestamp(seconds, *arguments, **named)

    return read


def _as_class_method(descriptor: Any, read: Function) -> Any:
    """Return a class method that calls `read` in place of the one in `descriptor`."""

    def method(cls: Any, /, *arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        return read(cls, descriptor.__get__(None, cls), *arguments, **named)

    return classmethod(method)


_WRAPPERS: Final[dict[str, Function]] = {
    "time": functools.partial(_seconds, "wall"),
    "time_ns": functools.partial(_nanoseconds, "wall"),
    "monotonic": functools.partial(_seconds, "monotonic"),
    "monotonic_ns": functools.partial(_nanoseconds, "monotonic"),
    "perf_counter": functools.partial(_seconds, "monotonic"),
    "perf_counter_ns": functools.partial(_nanoseconds, "monotonic"),
    "clock_gettime": functools.partial(_by_id, 1),
    "clock_gettime_ns": functools.partial(_by_id, 10**9),
    "sleep": _sleep,
    "gmtime": _converted,
    "localtime": _converted,
    "ctime": _converted,
    "asctime": functools.partial(_formatted, 0),
    "strftime": functools.partial(_formatted, 1),
}
_DATE_READERS: Final = {name: _date_reader(name) for name in ("now", "utcnow", "today")}
# freezegun replaces these classes and `time.time` in the globals of all modules, but not within a tuple or a list.
_DATE_CLASSES: Final = tuple(each for each in datetime.datetime.__mro__ if each.__module__ == "datetime")
_REAL_TIME: Final[list[Function]] = [float]
"""Holds the original `time.time`, once `_install` has run. `float` is only a placeholder."""
_BUILTINS: Final = BuiltinsOf((time, *_DATE_CLASSES), frozenset(_WRAPPERS) | frozenset(_DATE_READERS))


def _install(patches: Patches) -> None:
    """Patch the functions that exist already, such as a stored `datetime.now`, and then the classes, which create new ones."""
    # Each access to `datetime.now` creates a new bound function in C. `find` returns those that the heap has now.
    for owner, name, builtin in _BUILTINS.find():
        if owner is time:
            original = patches.redirect(builtin, _WRAPPERS[name])
            if name == "time":
                _REAL_TIME[0] = original
        elif name in _DATE_READERS:
            patches.redirect(builtin, functools.partial(_DATE_READERS[name], owner))
    for cls in _DATE_CLASSES:
        for name in _DATE_READERS.keys() & vars(cls).keys():
            patches.set(cls, name, _as_class_method(vars(cls)[name], _DATE_READERS[name]))


_PATCHES: Final = Patches(_install)


@functools.cache
def _guard_time_machine() -> None:
    """time-machine writes into the same functions, and would crash the process if it found ours."""

    def guard(module: Any) -> None:
        for name in ("patch", "unpatch"):
            setattr(
                module._time_machine, name, functools.partial(_unpatched, getattr(module._time_machine, name))
            )

    patch_when_imported("time_machine", guard, TIME_MACHINE.effect, UnsupportedLibrary)


def _unpatched(function: Function) -> Any:
    """Call a function of time-machine while our patches are removed."""
    with _PATCHES.lifted():
        return function()


def follow_clock_in_freezegun(patches: Patches) -> None:
    """Let a thread's clock replace a freeze that is already active. A later freeze still holds."""
    freezegun = sys.modules.get("freezegun.api")
    # `depth` is the number of freezes that are active now. A later freeze adds to `freezes`.
    if depth := len(freezes := getattr(freezegun, "freeze_factories", ())):

        def current_time(original: Function) -> Any:
            clock = _clock() if len(freezes) == depth else None
            if clock is None:
                return original()
            seconds = clock.wall(_REAL_TIME[0](), sys._getframe(1))
            return _DATE_CLASSES[0].fromtimestamp(seconds, datetime.UTC).replace(tzinfo=None)  # type: ignore[attr-defined]  # datetime

        patches.wrap(freezegun, "get_current_time", current_time)
        with checked("freezegun", "simulate cannot hold a freeze within another one"):
            _hold_later_freezes(patches, freezegun, depth)


def _hold_later_freezes(patches: Patches, freezegun: Any, depth: int) -> None:
    """Make a later freeze apply to the user's code in a thread that has its own clock.

    freezegun gives the real time to code that is within a few frames of `threading`, and most simulated callers are.
    """
    original = freezegun._should_use_real_time

    def is_exempt() -> bool:
        # This replaces freezegun's test for code that gets the real time. Frame 1 is freezegun's fake function, such as its
        # `time`, and frame 2 has called that. Only this one frame is compared with the modules that the latest freeze ignores.
        reader = sys._getframe(2)
        if len(freezegun.freeze_factories) > depth and _clock() is not None and is_called_by_user(reader):
            return str(reader.f_globals.get("__name__")).startswith(freezegun.ignore_lists[-1])
        return bool(original())

    patches.set(freezegun, "_should_use_real_time", is_exempt)
    if limit := freezegun.call_stack_inspection_limit:
        patches.set(freezegun, "call_stack_inspection_limit", limit + 1)  # for the frame of `is_exempt`


def find_clocks() -> None:
    """Search the heap for clock functions now, so that forked children inherit the result."""
    _BUILTINS.find()
