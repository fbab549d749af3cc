"""Records the handlers of `atexit`. Libraries flush their buffers there, so those handlers run before the first repeat."""

import atexit
import functools
import sys
import threading
import traceback
import weakref
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

import attrs
import pytest

from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.patches.pytest_frames import PACKAGE_PREFIX
from trinamo.testing.side_effects.contacts import Contact, Reach, listeners
from trinamo.testing.side_effects.origins import TOOLS, outer_frames
from trinamo.testing.side_effects.processes import END
from trinamo.testing.side_effects.watch import SideEffect

HARNESS: Final = TOOLS | {"pytest", PACKAGE_PREFIX.rstrip("."), "pluggy", "trinamo"}
"""The packages that run the tests."""
_FLUSHING: Final = frozenset({"logging", "queue", "threading"})
"""The other handlers of Python's own library only release something that the tests may still need."""


class Stopped(PermissionError):
    """Raised in place of a contact that the gate does not permit."""


class _Postponed(BaseException):
    """Ends a handler that turns out to clean up."""


@attrs.define(eq=False)
class _Handler:
    function: Callable[..., Any]
    call: Callable[[], Any]
    is_early: bool
    is_trusted: bool
    """Whether it belongs to test code or to a tool, so that it may send at exit."""
    is_disturbed: bool
    is_done: bool = False
    is_running: bool = False

    def __eq__(self, other: object) -> bool:
        return bool(self.function == other)  # for `atexit.unregister`

    def __call__(self) -> None:
        self.is_running = True
        try:
            with suppress(Stopped):  # the gate has said so in one line
                if not self.is_done:
                    self.call()
        finally:
            self.is_running = False


class ExitHandlers:
    """The handlers that are registered after this object is created. `is_disturbed` says whether a repeat or a rerun is running."""

    def __init__(self, sources: ProjectSources, is_disturbed: Callable[[], bool]) -> None:
        self._sources = sources
        self._is_disturbed = is_disturbed
        self._handlers: list[weakref.ref[_Handler]] = []
        """`atexit` has the only strong references, so an unregistered handler is gone."""
        self._older_modules = {
            each for each in sys.modules if each.split(".")[0] not in sys.stdlib_module_names
        }
        original: Callable[..., Any] = atexit.register

        @functools.wraps(original)
        def register(function: Any, /, *arguments: Any, **named: Any) -> Any:
            original(self._record(function, functools.partial(function, *arguments, **named)))
            return function

        vars(atexit)["register"] = register

    def _record(self, function: Any, call: "functools.partial[Any]") -> _Handler:
        lines, code = self._sources.stack().lines, getattr(call.func, "__code__", None)
        package = str(getattr(call.func, "__module__", "")).partition(".")[0]
        definition = code and self._sources.line(code, 0, getattr(call.func, "__globals__", {}))
        if definition:
            is_of_tests = definition.in_test
        else:
            is_of_tests = bool(lines) and lines[0].in_test and lines[0].code is sys._getframe(2).f_code
        is_trusted = is_of_tests or not lines or package in HARNESS
        may_flush = bool(definition) or package in _FLUSHING or package not in sys.stdlib_module_names
        is_early = code is not None and may_flush and not is_trusted
        handler = _Handler(function, call, is_early, is_trusted, self._is_disturbed())
        self._handlers.append(weakref.ref(handler))
        return handler

    @property
    def _registered(self) -> list[_Handler]:
        return [handler for each in self._handlers if (handler := each()) is not None]

    def run_early(self) -> None:
        """Run the handlers of libraries and of the code under test, the latest first."""
        for handler in reversed(self._registered):
            if handler.is_early:
                _run_exit_handler(handler)

    def permits(self, contact: Contact, effect: SideEffect) -> bool:
        """Whether the exiting process may have a contact."""
        handler = next((each for each in self._registered if each.is_running), None)
        if handler is None:  # a finalizer, or a handler that is older than the project
            outermost = [(module, frame.f_code.co_name) for frame, module in outer_frames()][-1:]
            is_trusted = any(
                module in self._older_modules and name != "__del__" for module, name in outermost
            )
        elif handler.is_disturbed:
            return False
        else:
            is_trusted = handler.is_trusted
        return is_trusted or effect.is_allowed or contact.releases


def _run_exit_handler(handler: _Handler) -> None:
    """Run a handler now. If it begins by deleting a file or sending a signal, leave it for the exit."""
    thread, has_flushed = threading.current_thread(), False

    def on_contact(contact: Contact) -> None:
        nonlocal has_flushed
        if threading.current_thread() is not thread:
            return
        if contact == END or (contact.releases and not has_flushed):
            raise _Postponed
        has_flushed |= contact.reach is Reach.OUTSIDE

    listeners.append(on_contact)
    try:
        handler()
    except (_Postponed, pytest.fail.Exception):  # the watchdog ends a handler that waits too long
        return
    except (Exception, SystemExit):  # noqa: BLE001  # Python only prints it too
        traceback.print_exc()
    finally:
        listeners.remove(on_contact)
    handler.is_done = True
