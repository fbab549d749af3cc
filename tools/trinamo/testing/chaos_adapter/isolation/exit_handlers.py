"""Records the handlers of `atexit` and `weakref.finalize`, and runs some of them early.

Libraries such as OpenTelemetry flush their buffers at exit. By then the gate is closed, so the data of the ordinary run would be
lost. Chaos therefore runs these handlers before the first repeat, and not again at exit.

A handler that cleans up must not run early, because the tests still need what it removes. So the handlers of test code, of
plugins and of most of Python's library stay for the exit. Another handler is *postponed* to the exit if it begins by deleting
a file or sending a signal.

Python cannot list its exit handlers. So `ExitHandlers` patches `atexit.register` and `weakref.finalize`, and registers a
`_Handler` in place of each function. That object can be run early, and tells the gate at exit whose code is running.

No handler runs twice, so a program that goes on after `pytest.main` finds those libraries stopped. A `__del__` method cannot
run early, so what it would send at exit is stopped too.
"""

import atexit
import functools
import itertools
import sys
import threading
import traceback
import weakref
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from queue import Queue
from typing import Any, Final

import attrs
import pytest

from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos_adapter.isolation.gate_rules import ContactMaker
from trinamo.testing.patches.interpreter import Patches
from trinamo.testing.patches.lookup import is_real
from trinamo.testing.patches.pools import reopen
from trinamo.testing.patches.pytest_frames import PACKAGE_PREFIX
from trinamo.testing.side_effects.contacts import Contact, ContactReach, listeners
from trinamo.testing.side_effects.objects import Snapshot
from trinamo.testing.side_effects.origins import TOOLS, outer_frames
from trinamo.testing.side_effects.processes import END

HARNESS: Final = TOOLS | {"pytest", PACKAGE_PREFIX.rstrip("."), "pluggy", "trinamo"}
"""The packages that run the tests."""
OBJECTS_MAX: Final = 500  # the nearest ones of a handler

_WITHOUT_BUFFERS: Final = sys.stdlib_module_names | HARNESS
_ONLY_RELEASING: Final = _WITHOUT_BUFFERS | {"urllib3"}
"""The finalizers of these packages send nothing. That of urllib3 would empty a pool of connections for good."""
_FLUSHING: Final = frozenset({"logging", "queue", "threading"})
"""The standard modules whose handlers may flush. The others only release something that the tests may still need."""


class Stopped(PermissionError):
    """Raised in place of a contact that the gate does not permit."""


class _Postponed(BaseException):
    """Ends a handler that turns out to clean up."""


@attrs.define(eq=False)
class _Handler:
    """Is registered in place of `function`. At exit it does nothing if it has run early."""

    function: Callable[..., Any]
    call: Any  # a `functools.partial`, which mypy takes for a descriptor
    is_early: bool
    """Whether it is to run before the first repeat."""
    sender: ContactMaker
    """How the gate treats its contacts at exit."""
    is_done: bool = False
    is_running: bool = False
    finalizer: Any = None
    """Its `weakref.finalize`, unless it is a handler of `atexit`."""

    @property
    def is_due_early(self) -> bool:
        """Python would not run a finalizer at exit if its `atexit` is false, as it is once the finalizer has run."""
        return self.is_early and (self.finalizer is None or self.finalizer.atexit)

    def __eq__(self, other: object) -> bool:
        return bool(self.function == other)  # for `atexit.unregister`

    def __call__(self, /, *_: Any, **__: Any) -> Any:
        """A finalizer passes the arguments that `call` already has."""
        self.is_running = True
        try:
            with suppress(Stopped):  # the gate has said so in one line
                return None if self.is_done else self.call()
        finally:
            self.is_running = False


class ExitHandlers:
    """The handlers that are registered after this object is created. `is_disturbed` says whether a repeat or a rerun is running."""

    def __init__(self, sources: ProjectSources, is_disturbed: Callable[[], bool]) -> None:
        self.finished: set[str] = set()
        """The names of the handlers that have run early."""
        self.unserved_queues: list[Queue[Any]] = []
        """The queues of those handlers that have ended a thread."""
        self._sources = sources
        self._is_disturbed = is_disturbed
        self._handlers = weakref.WeakValueDictionary[int, _Handler]()
        """`atexit` and `weakref` have the only strong references, so an unregistered handler is gone."""
        self._numbers = itertools.count()
        self._older_modules = {
            each for each in sys.modules if each.split(".")[0] not in sys.stdlib_module_names
        }
        """The modules that were imported before the recording began. Their handlers count as those of plugins."""
        original: Callable[..., Any] = atexit.register

        @functools.wraps(original)
        def register(function: Any, /, *arguments: Any, **named: Any) -> Any:
            call = functools.partial(function, *arguments, **named)
            # The handler of `weakref` runs all finalizers. It is not recorded, because each finalizer is judged alone.
            original(call if _package_of(call) == "weakref" else self._record(function, call))
            return function

        vars(atexit)["register"] = register
        self._record_finalizers(weakref.finalize)

    def _record_finalizers(self, finalize: Any) -> None:
        """Patch the constructor of `weakref.finalize`, to record each function in Python that may send something."""
        original = finalize.__init__

        @functools.wraps(original)
        def create(finalizer: Any, owner: Any, function: Any, /, *arguments: Any, **named: Any) -> None:
            if callable(function):
                call = functools.partial(function, *arguments, **named)
                if hasattr(call.func, "__code__") and _package_of(call) not in _ONLY_RELEASING:
                    function = self._record(function, call)
                    function.finalizer = finalizer
            original(finalizer, owner, function, *arguments, **named)

        finalize.__init__ = create

    def _record(self, function: Any, call: functools.partial[Any]) -> _Handler:
        """Wrap a handler that is being registered. Decide whether it runs early, and who its sender is at exit."""
        lines, code = self._sources.stack().lines, getattr(call.func, "__code__", None)
        package = _package_of(call)
        # This is a line of the project if the project defines the handler. It is None for a library, or for a function in C.
        definition = code and self._sources.line(code, 0, getattr(call.func, "__globals__", {}))
        # A handler is test code if a test file defines it. One from a library is test code if a test file registers it directly.
        if definition:
            is_of_tests = definition.in_test
        else:
            # Frame 2 is the caller of the patched `register` or `finalize`.
            is_of_tests = bool(lines) and lines[0].in_test and lines[0].code is sys._getframe(2).f_code
        # Without lines of the project on the stack, a plugin or pytest is registering it.
        is_trusted = is_of_tests or not lines or package in HARNESS
        may_flush = bool(definition) or package in _FLUSHING or package not in sys.stdlib_module_names
        # The handlers of these libraries flush nothing.
        only_closes = package in ("certifi", "httpx")
        is_early = code is not None and may_flush and not only_closes and not is_trusted
        if self._is_disturbed():
            sender = ContactMaker.REPEAT_EXIT_HANDLER
        elif is_of_tests:
            sender = ContactMaker.TEST_EXIT_HANDLER
        else:
            sender = ContactMaker.PLUGIN_EXIT_HANDLER if is_trusted else ContactMaker.OTHER_EXIT_HANDLER
        handler = _Handler(function, call, is_early, sender)
        self._handlers[next(self._numbers)] = handler
        return handler

    @property
    def _registered(self) -> list[_Handler]:
        return [handler for each in self._handlers.valuerefs() if (handler := each()) is not None]

    @property
    def has_early(self) -> bool:
        return any(each.is_due_early for each in self._registered)

    def run_early(self) -> None:
        """Run the handlers of libraries and of the code under test, the latest first."""
        for handler in reversed(self._registered):
            if handler.is_due_early:
                self._run_early(handler)

    def _run_early(self, handler: _Handler) -> None:
        """Run one handler. If that ends a thread, note the handler's queues, which may now have no worker."""
        threads, function = threading.enumerate(), handler.call.func
        with Patches(_keep_usable).applied():
            reached = _run_exit_handler(handler)
        if not all(each.is_alive() for each in threads):
            self.unserved_queues += [each for each in reached if type(each) is Queue]
        if handler.is_done:
            self.finished.add(f"{function.__module__}.{getattr(function, '__qualname__', '')}")

    def sender(self) -> ContactMaker:
        """Name the sender of a contact that the exiting process has."""
        handler = next((each for each in self._registered if each.is_running), None)
        if handler is not None:
            return handler.sender
        # It is `__del__`, or a handler that was registered before the recording began. The outermost frame tells which.
        frames = ((module, frame.f_code.co_name) for frame, module in outer_frames())
        outermost = [(module, name) for module, name in frames if module != "weakref"][-1:]
        is_older = any(module in self._older_modules and name != "__del__" for module, name in outermost)
        return ContactMaker.PLUGIN_EXIT_HANDLER if is_older else ContactMaker.OTHER_EXIT_HANDLER


def may_have_buffers(module: str) -> bool:
    """Whether a module belongs to the project or a library, and not to Python or the test tools."""
    return str(module).partition(".")[0] not in _WITHOUT_BUFFERS


def _package_of(call: functools.partial[Any]) -> str:
    return str(getattr(call.func, "__module__", "")).partition(".")[0]


def _keep_usable(patches: Patches) -> None:
    """Keep thread pools and httpx clients open. The calls still need them, and they do not open again by themselves."""

    def shut_down(original: Any, pool: ThreadPoolExecutor, wait: bool = True, **named: Any) -> None:
        if wait:
            original(pool, **named)  # it finishes the work of the ordinary run
            reopen(pool)

    async def stay_open(_: object) -> None:
        pass

    patches.wrap(ThreadPoolExecutor, "shutdown", shut_down)
    httpx: Any = sys.modules.get("httpx")
    if is_real(httpx):
        patches.set(httpx.Client, "close", lambda _: None)
        patches.set(httpx.AsyncClient, "aclose", stay_open)


def _run_exit_handler(handler: _Handler) -> list[Any]:
    """Run a handler now, and return its objects. If it begins by deleting a file or sending a signal, leave it for the exit.

    A listener watches the handler's contacts, and raises `_Postponed` before such a cleanup. If the handler has sent
    something first, it is a flush that tidies up, and may go on. It must never end the process (`END`).
    """
    thread, call = threading.current_thread(), handler.call
    has_flushed = is_postponed = False
    roots = call.func, call.args, call.keywords, getattr(call.func, "__globals__", None)
    objects = Snapshot.of(roots, may_have_buffers, OBJECTS_MAX)

    def on_contact(contact: Contact) -> None:
        nonlocal has_flushed, is_postponed
        if threading.current_thread() is not thread:
            return
        if contact == END or (contact.releases and not has_flushed):
            is_postponed = True  # the handler may catch the error
            raise _Postponed
        has_flushed |= contact.reach is ContactReach.OUTSIDE

    listeners.append(on_contact)
    try:
        handler()
    except _Postponed, pytest.fail.Exception:  # the watchdog ends a handler that waits too long
        is_postponed = True
    except Exception, SystemExit:  # noqa: BLE001  # Python only prints it too
        traceback.print_exc()
    finally:
        listeners.remove(on_contact)
    handler.is_done = not is_postponed
    if is_postponed and not has_flushed:
        objects.restore()  # otherwise a flag such as `closed` would skip the cleanup at exit
    return objects.reached
