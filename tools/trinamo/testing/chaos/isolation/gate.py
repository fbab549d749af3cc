"""Keeps what repeats have queued from leaving the process (docs/design/finding-bugs.md#the-gate).

A repeat can leave data in the buffer of any library, and chaos cannot take it out again. So the gate closes when the
ordinary run has ended, and never opens. It stops each contact that `Gate._permits` does not name, in every thread and at exit.
"""

import atexit
import os
import sys
import threading
import traceback
from collections import deque
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from types import CodeType, FunctionType
from typing import Any, Final
from weakref import WeakSet

import pytest

from trinamo.base.text import printable
from trinamo.testing.callers.causes import before_thread_start, current_caller
from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos.isolation.exit_handlers import ExitHandlers, Stopped, may_have_buffers
from trinamo.testing.chaos.isolation.logs import discard_logs
from trinamo.testing.pytest_hooks.marks import allows_all_effects
from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.side_effects.contacts import Contact, Dropped, Reach, listeners
from trinamo.testing.side_effects.objects import Snapshot
from trinamo.testing.side_effects.origins import outer_frames, present_fixture
from trinamo.testing.side_effects.watch import SideEffect, SideEffects

NOTICES_MAX: Final = 10

_LAST_HOOKS: Final = ("pytest_sessionfinish", "pytest_terminal_summary", "pytest_unconfigure")


class Gate:
    """A plugin of pytest. Create it before the project is imported, so that it sees who starts each thread."""

    def __init__(self, config: pytest.Config, sources: ProjectSources, effects: SideEffects) -> None:
        self.has_repeated = False
        self.has_made_up = False
        """Whether a run has had made-up input, which not even an allowed effect may send."""
        self.exit_handlers = ExitHandlers(sources, self._is_disturbed)
        self.senders = WeakSet[threading.Thread]()
        """The threads that have had a contact with the outside."""
        self.contacts = 0
        self._hosts = WeakSet(_threads_of_hosts(config, sources))
        self.threads_of_tools = WeakSet([threading.current_thread(), *self._hosts])
        """The threads of pytest, its plugins and Trinamo."""
        self._runner = threading.current_thread()
        self._config = config
        self._sources = sources
        self._effects = effects
        self._fixtures_with_effects: set[object] = set()
        self._factories: dict[CodeType, object] = {}
        """The fixtures whose value is a function, by its code. Its effects count as those of their setup."""
        self._buffers: list[Any] = []
        self._arranged: list[tuple[Any, object]] = []
        """What a setup with effects has added to a buffer, such as a container that a hook stops."""
        self._stopped = WeakSet[threading.Thread]()
        self._notices: set[str] = set()
        self._is_closed = self._is_hidden = self._is_in_body = False
        self._has_reported = self._has_ended = self._is_exiting = False
        before_thread_start.append(self._note_thread)
        listeners.append(self._on_contact)
        config.add_cleanup(self._end_session)
        if is_hidden_execution():
            self._hide_logs()

    @contextmanager
    def second_pass(self) -> Iterator[None]:
        """Close the gate. After the block, pytest's own thread writes logs again."""
        self._close()
        self._buffers = self._buffers_of_hooks()
        buffers = Snapshot(self._buffers)
        try:
            yield
        finally:
            kept = [(each, item) for each, item in self._arranged if id(item) in map(id, list(each))]
            buffers.restore()
            for each, item in kept:
                each.append(item)
            self._buffers, self._arranged = [], []
            self._is_hidden = is_hidden_execution()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        if self._is_hidden:
            self._close()
        if (watch := self._effects.watch) is not None:
            self.has_repeated |= watch.is_rerun
            self.has_made_up |= watch.is_made_up

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_call(self) -> Generator[None, object, object]:
        __tracebackhide__ = True
        self._is_in_body = True
        try:
            return (yield)
        finally:
            self._is_in_body = False

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: Any) -> Generator[None, object, object]:
        __tracebackhide__ = True
        sizes = [(each, len(each)) for each in self._buffers if fixturedef in self._fixtures_with_effects]
        try:
            value = yield
        finally:
            self._arranged += [(each, item) for each, size in sizes for item in list(each)[size:]]
        if type(value) is FunctionType:
            self._factories[value.__code__] = fixturedef
        return value

    def pytest_sessionfinish(self) -> None:
        self._has_reported = True

    def _buffers_of_hooks(self) -> list[Any]:
        """Return the lists that the project's last hooks could flush. Those hooks may send, because they may upload results."""
        hooks = (
            each.function for name in _LAST_HOOKS for each in getattr(self._config.hook, name).get_hookimpls()
        )
        modules = [
            getattr(each, "__globals__", {})
            for each in hooks
            if self._sources.is_own(str(getattr(each, "__module__", "")))
        ]
        own = {id(value) for module in modules for value in module.values()}  # such as the results so far
        reached = Snapshot.of(modules, may_have_buffers).reached
        return [each for each in reached if type(each) in (list, deque) and id(each) not in own]

    def _hide_logs(self) -> None:
        self._is_hidden = True
        discard_logs(self._effects.files, self._hides_logs)

    def _close(self) -> None:
        if self._is_closed:
            return
        self._is_closed = True
        if not self._is_hidden:
            self._hide_logs()
        previous = threading.excepthook
        # pytest would warn of a thread that the gate has ended, and that can fail the run.
        threading.excepthook = lambda error: None if error.thread in self._stopped else previous(error)

    def _end_session(self) -> None:
        self._has_ended = True
        if self._is_closed:
            atexit.register(setattr, self, "_is_exiting", True)  # the latest handler runs first
        else:
            listeners.remove(self._on_contact)
            before_thread_start.remove(self._note_thread)

    def _is_disturbed(self) -> bool:
        watch = self._effects.watch
        return current_caller.get() is not None or (watch is not None and watch.is_rerun)

    def _note_thread(self, thread: threading.Thread) -> None:
        is_ours = thread.name.startswith("trinamo") and thread.name != "trinamo-caller"
        has_tool_as_parent = threading.current_thread() in self.threads_of_tools and not self._is_exiting
        if is_ours or (has_tool_as_parent and (self._is_reporting or not self._sources.stack().lines)):
            self.threads_of_tools.add(thread)

    @property
    def _is_reporting(self) -> bool:
        """Whether the tests are over, so that the project's code runs only in hooks of pytest."""
        return self._has_reported or (self._is_closed and not self._is_hidden)

    def _hides_logs(self) -> bool:
        is_behind_gate = self._is_closed and threading.current_thread() not in self.threads_of_tools
        return self._is_hidden or is_behind_gate

    def _on_contact(self, contact: Contact) -> None:
        __tracebackhide__ = True
        thread = threading.current_thread()
        if not self._is_closed:
            self.senders.add(thread)
            self.contacts += 1
        if contact.reach is Reach.LOG and self._hides_logs():
            raise Dropped(f"chaos discarded a log: the code {contact.text}")
        if contact.reach is not Reach.OUTSIDE or current_caller.get() is not None:
            return  # the watch has judged the contacts of a repeat
        fixture, is_setup = present_fixture()
        if not self.has_repeated:
            factories = (self._factories.get(frame.f_code) for frame, _ in outer_frames())
            self._fixtures_with_effects.update(filter(None, [is_setup and fixture, *factories]))
        if self._is_closed and not self._permits(
            contact, effect := self._effects.effect_of(contact), fixture
        ):
            self._stopped.add(thread)
            self._notify(effect)
            raise Stopped(f"chaos stopped a side effect: the code {effect}")

    def _permits(self, contact: Contact, effect: SideEffect, fixture: Any) -> bool:
        thread = threading.current_thread()
        may_send_leftovers = self.has_repeated and (effect.uses_connection or effect.entry is not None)
        if self._is_exiting and thread is threading.main_thread():
            return self.exit_handlers.permits(contact, effect)
        if thread in self._hosts or (thread is self._runner and self._has_ended):
            return True  # the program that has called `pytest.main` goes on
        if thread is not self._runner:
            if thread in self.threads_of_tools and (self._is_reporting or not effect.lines):
                return True
            if effect.lines:
                return effect.is_allowed or effect.in_fixture or not may_send_leftovers
            return allows_all_effects(self._config) and not self.has_made_up
        is_of_test = fixture is not None or (self._is_in_body and not effect.in_fixture)
        is_arranging = contact.releases or fixture in self._fixtures_with_effects
        return effect.is_allowed or is_arranging or not (is_of_test and may_send_leftovers)

    def _notify(self, effect: SideEffect) -> None:
        text = printable(f"chaos stopped code that {effect}, because that could pass on the data of repeats")
        if text not in self._notices and len(self._notices) < NOTICES_MAX:
            self._notices.add(text)
            if self._has_reported:
                sys.stderr.write(f"trinamo: {text}\n")
            else:
                notices_of(self._config).add(text)


def _threads_of_hosts(config: pytest.Config, sources: ProjectSources) -> Iterator[threading.Thread]:
    """Yield the other threads that already run code of a plugin, or of the program that has called `pytest.main`."""
    plugins = (str(getattr(each, "__name__", "")) for each in config.pluginmanager.get_plugins())
    packages = {
        "__main__",
        *(each.partition(".")[0] for each in plugins if each and not sources.is_own(each)),
    }
    frames = sys._current_frames()
    for thread in threading.enumerate():
        if thread is not threading.current_thread() and thread.ident in frames:
            modules = (
                each.f_globals.get("__name__") for each, _ in traceback.walk_stack(frames[thread.ident])
            )
            if any(str(each).partition(".")[0] in packages for each in modules):
                yield thread


def is_hidden_execution() -> bool:
    """Whether `trinamo run --chaos` has started this process after the ordinary execution."""
    return bool(os.environ.get("TRINAMO_HANDOVER") or os.environ.get("TRINAMO_GUARD_EFFECTS"))
