"""Shares one tool ID of `sys.monitoring` among all that watch calls.

Its events come from every thread, also from those that are running already. Debuggers, profilers and coverage.py have
other IDs, or use `sys.settrace`, so they go on undisturbed.
"""

import functools
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from sys import monitoring
from types import CodeType, FrameType
from typing import Any, Final

type OnEnd = Callable[[FrameType, Any, BaseException | None], None]

_callbacks: Final[dict[int, Callable[..., object]]] = {}
"""The callback of each event that is turned on for all code."""
_end_listeners: Final[list[OnEnd]] = []


class NoToolId(RuntimeError):
    """Other tools have taken all IDs."""


@functools.cache
def tool_id() -> int:
    """Take an ID for the life of the process. Raises `NoToolId`."""
    # Other tools insist on the lower ones: debuggers on 0, cProfile on 2, and Hypothesis on 3.
    owners = {each: monitoring.get_tool(each) for each in (5, 4, 3, 2, 1, 0)}
    tool = next((each for each, owner in owners.items() if owner is None), None)
    if tool is None:
        names = ", ".join(sorted(set(map(str, owners.values()))))
        raise NoToolId(f"all tool IDs of sys.monitoring are taken, by {names}; turn off one of these tools")
    monitoring.use_tool_id(tool, "trinamo")
    monitoring.register_callback(tool, monitoring.events.PY_RETURN, _on_return)
    return tool


def set_callback(event: int, callback: Callable[..., object] | None) -> None:
    """Turn an event on for all code, or off with None."""
    tool = tool_id()
    if callback is None:
        _callbacks.pop(event, None)
    else:
        _callbacks[event] = callback
    monitoring.register_callback(tool, event, callback)
    # Another thread may change them meanwhile. A lock would be a point at which a simulation switches threads.
    while monitoring.get_events(tool) != (events := sum(_callbacks)):
        monitoring.set_events(tool, events)


@contextmanager
def watching_ends(listener: OnEnd, returns_of: CodeType | None = None) -> Iterator[None]:
    """In this block, call `listener` with each frame that ends, its result and its error. A `yield` is no end.

    It gets the errors of all code, and the returns of the code `returns_of`. Blocks may overlap.
    """
    _end_listeners.append(listener)
    set_callback(monitoring.events.PY_UNWIND, _on_unwind)
    if returns_of is not None:
        monitoring.set_local_events(tool_id(), returns_of, monitoring.events.PY_RETURN)
    try:
        yield
    finally:
        if returns_of is not None:
            monitoring.set_local_events(tool_id(), returns_of, 0)
        _end_listeners.remove(listener)
        if not _end_listeners:
            set_callback(monitoring.events.PY_UNWIND, None)


def _on_return(_code: CodeType, _offset: int, value: object) -> None:
    for listener in _end_listeners[:]:
        listener(sys._getframe(1), value, None)


def _on_unwind(_code: CodeType, _offset: int, error: BaseException) -> None:
    for listener in _end_listeners[:]:
        listener(sys._getframe(1), None, error)
