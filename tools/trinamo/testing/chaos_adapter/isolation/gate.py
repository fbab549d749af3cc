"""Keeps what repeats have queued from leaving the process (docs/design/finding-bugs.md#the-gate).

A repeat can leave data in the buffer of any library, and chaos cannot take it out again. So the gate closes when the
ordinary run has ended, and never opens. It stops each contact that `gate_rules.permits` does not name, in every thread and at exit.

This module gathers the facts for those rules: the `Phase` of the process, and the `ContactMaker` of each contact.

The sensors of side effects call `_on_contact` before each contact. The gate stops one by raising `Stopped`. For a write to
a log it raises `Dropped`, which `logs.py` catches. A *watch* is the record of the running test's side effects. It stops the
contacts of repeats itself, so the gate judges only those of all other code.

Before the gate closes, chaos waits up to five seconds for the project's threads, runs the exit handlers of libraries and of
the code under test, and flushes the handlers of `logging`. A second process would need no flush. But Windows cannot fork,
and a new process would repeat the effects of all imports, and the time of collection.
"""

import atexit
import os
import sys
import threading
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from weakref import WeakSet

import pytest

from trinamo.testing.callers.causes import before_thread_start, current_caller
from trinamo.testing.callers.stacks import ProjectSources
from trinamo.testing.chaos_adapter.isolation import queues
from trinamo.testing.chaos_adapter.isolation.exit_handlers import ExitHandlers, Stopped
from trinamo.testing.chaos_adapter.isolation.fixtures import Fixtures, destination_of
from trinamo.testing.chaos_adapter.isolation.gate_notices import GateNotices
from trinamo.testing.chaos_adapter.isolation.gate_rules import (
    ContactFacts,
    ContactMaker,
    History,
    Phase,
    needs_notice,
    permits,
)
from trinamo.testing.chaos_adapter.isolation.hook_buffers import HookBuffers, project_hooks
from trinamo.testing.chaos_adapter.isolation.logs import discard_logs
from trinamo.testing.pytest_hooks.marks import allows_all_effects
from trinamo.testing.pytest_hooks.notices import notices_of
from trinamo.testing.side_effects.contacts import Contact, ContactReach, Dropped, listeners
from trinamo.testing.side_effects.origins import present_fixture
from trinamo.testing.side_effects.watch import SideEffect, SideEffects


class Gate:
    """A plugin of pytest. Create it before the project is imported, so that it sees who starts each thread."""

    def __init__(self, config: pytest.Config, sources: ProjectSources, effects: SideEffects) -> None:
        self.history = History()
        self.exit_handlers = ExitHandlers(sources, self._is_disturbed)
        self.senders = WeakSet[threading.Thread]()
        """The threads that have had a contact with the outside."""
        self.contacts = 0
        """Counts the contacts of the ordinary run. With `senders`, it tells `leftovers.py` whether threads are still sending."""
        self._hosts = WeakSet(_threads_of_hosts(config, sources))
        """The threads that ran before pytest, for a plugin or for the program that has called `pytest.main`."""
        self.threads_of_tools = WeakSet([threading.current_thread(), *self._hosts])
        """The threads of pytest, its plugins and Trinamo."""
        self._runner = threading.current_thread()
        """The thread in which pytest runs the tests."""
        self._config = config
        self._sources = sources
        self._effects = effects
        self._phase = Phase.OPEN
        self._is_hidden_execution = is_hidden_execution()
        self._buffers = HookBuffers(config, sources)
        self._fixtures = Fixtures(self._buffers)
        self._stopped = WeakSet[threading.Thread]()
        """The threads in which the gate has raised an error."""
        self._notices = GateNotices(self._show)
        before_thread_start.append(self._note_thread)
        listeners.append(self._on_contact)
        config.pluginmanager.register(self._fixtures, "trinamo-gate-fixtures")
        config.add_cleanup(self._end_session)
        if self._is_hidden_execution:
            discard_logs(effects.files, self._hides_logs)
            queues.skip_joins_of_abandoned_queues()  # no exit handler runs early here, so workers live on

    @contextmanager
    def second_pass(self) -> Iterator[None]:
        """Close the gate. After the block, pytest's own thread writes logs again."""
        self._close()
        try:
            with (
                self._buffers.restored_afterward(),
                queues.emptied_afterward(self.exit_handlers.unserved_queues),
            ):
                yield
        finally:
            self._phase = Phase.REPORTING

    def name_early_handlers(self, *, has_failures: bool) -> None:
        """Say which exit handlers have run, if a test or a reporter of the project may miss what they have closed."""
        if self.exit_handlers.finished and (has_failures or self._has_reporter()):
            self._notices.ran_early(self.exit_handlers.finished)

    def _has_reporter(self) -> bool:
        return bool(self.reporters())

    def reporters(self) -> list[Any]:
        """Return the hooks of the project that get the reports of tests."""
        return project_hooks(self._config, self._sources, "pytest_runtest_logreport")

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        """Close the gate of a hidden execution at its first test. Also note a rerun, which can fill buffers as a repeat does."""
        if self._is_hidden_execution:
            self._close()
        if (watch := self._effects.watch) is not None:
            self.history.has_repeated |= watch.is_rerun
            self.history.has_made_up |= watch.is_made_up

    def pytest_sessionfinish(self) -> None:
        if self._phase is not Phase.OPEN:
            self._phase = Phase.FINISHING

    def _close(self) -> None:
        if self._phase is not Phase.OPEN:
            return
        self._phase = Phase.HIDDEN
        if not self._is_hidden_execution:  # otherwise the constructor has done it
            discard_logs(self._effects.files, self._hides_logs)
        previous = threading.excepthook
        # pytest would warn of a thread that the gate has ended, and that can fail the run.
        threading.excepthook = lambda error: None if error.thread in self._stopped else previous(error)

    def _end_session(self) -> None:
        """A closed gate stays until the process exits. One that has never closed stops listening."""
        if self._phase is not Phase.OPEN:
            self._phase = Phase.ENDED
            atexit.register(setattr, self, "_phase", Phase.EXITING)  # the latest handler runs first
        else:
            listeners.remove(self._on_contact)
            before_thread_start.remove(self._note_thread)

    def _is_disturbed(self) -> bool:
        """Whether a repeat or a rerun is running."""
        watch = self._effects.watch
        return current_caller.get() is not None or (watch is not None and watch.is_rerun)

    def _note_thread(self, thread: threading.Thread) -> None:
        """Note whether a new thread belongs to the tools. It does if a tool's thread starts it, and not for a test."""
        # The thread "trinamo-caller" makes a repeat, so it runs the project's code.
        is_ours = thread.name.startswith("trinamo") and thread.name != "trinamo-caller"
        has_tool_as_parent = (
            threading.current_thread() in self.threads_of_tools and self._phase is not Phase.EXITING
        )
        if is_ours or (has_tool_as_parent and (self._is_reporting or not self._sources.stack().lines)):
            self.threads_of_tools.add(thread)

    @property
    def _is_reporting(self) -> bool:
        """Whether the tests are over, so that the project's code runs only in hooks of pytest."""
        return self._phase >= Phase.REPORTING

    def _hides_logs(self) -> bool:
        """Whether this thread's logs are dropped now. After the second pass, only the tools may log again."""
        if self._is_hidden_execution or self._phase is Phase.HIDDEN:
            return True
        return self._is_reporting and threading.current_thread() not in self.threads_of_tools

    def _on_contact(self, contact: Contact) -> None:
        """The listener. While the gate is open, it only records who makes contacts."""
        __tracebackhide__ = True
        thread = threading.current_thread()
        if self._phase is Phase.OPEN:
            self.senders.add(thread)
            self.contacts += 1
        if contact.reach is ContactReach.LOG and self._hides_logs():
            raise Dropped(f"chaos discarded a log: the code {contact.text}")
        if contact.reach is not ContactReach.OUTSIDE or current_caller.get() is not None:
            return  # it stays within the test, or it is a contact of a repeat, which the watch has judged
        # Until the first repeat, a fixture's contacts are those that it has without chaos, so it may have them again later.
        if not self.history.has_repeated:
            self._fixtures.note_ordinary_contact()
        if self._phase is not Phase.OPEN:
            self._judge(contact)

    def _judge(self, contact: Contact) -> None:
        """Raises `Stopped` unless the rules permit the contact."""
        __tracebackhide__ = True
        effect = self._effects.effect_of(contact)
        facts = ContactFacts(
            self.history,
            is_allowed=effect.is_allowed,
            are_all_allowed=allows_all_effects(self._config),
            releases=contact.releases,
            uses_connection=effect.uses_connection,
            in_fixture=effect.in_fixture,
            in_code_under_test=effect.entry is not None,
        )
        thread, sender = threading.current_thread(), self._sender(contact, effect)
        if not permits(self._phase, sender, facts):
            self._stopped.add(thread)
            self._notices.stopped(sender, str(effect))
            if self._is_hidden_execution and sender is ContactMaker.LIBRARY_THREAD:
                # The stopped worker will never finish its queue, so a final flush must not wait for it.
                queues.abandon_queues_of(thread)
            raise Stopped(f"chaos stopped a side effect: the code {effect}")
        if needs_notice(self._phase, sender, facts):
            function = effect.lines[0].code if effect.lines else None
            self._notices.passed(sender, str(effect), destination_of(contact), function)
        if thread is self._runner and self._phase is Phase.HIDDEN:
            self._fixtures.note_permitted_contact(contact)

    def _sender(self, contact: Contact, effect: SideEffect) -> ContactMaker:
        """Name the sender of this thread's present contact.

        `effect.lines` are the project's lines on the stack. `effect.entry` is None if none of them is in the code under
        test.
        """
        thread = threading.current_thread()
        # At exit, the main thread runs only exit handlers, which are judged by who has registered them.
        if self._phase is Phase.EXITING and thread is threading.main_thread():
            return self.exit_handlers.sender()
        # Such a thread is older than pytest, so no repeat has started it.
        if thread in self._hosts:
            return ContactMaker.HOST
        if thread is not self._runner:
            return self._sender_in_thread(thread, effect)
        # `pytest.main` has returned, so its thread runs the calling program again.
        if self._phase >= Phase.ENDED:
            return ContactMaker.HOST
        return self._sender_in_pytest(contact, effect)

    def _sender_in_thread(self, thread: threading.Thread, effect: SideEffect) -> ContactMaker:
        """Name the sender in a thread that has started after pytest."""
        # A plugin may lend its thread to a test, and the thread then counts as the project's.
        runs_test = bool(effect.lines) and not self._is_reporting
        if thread in self.threads_of_tools and not runs_test:
            return ContactMaker.PLUGIN_THREAD
        # Only libraries are on the stack, so the thread probably empties a buffer.
        if not effect.lines:
            return ContactMaker.LIBRARY_THREAD
        # Test code alone may be sending the reports that a hook of the project has queued.
        may_report = effect.entry is None and self._has_reporter()
        return ContactMaker.REPORTER_THREAD if may_report else ContactMaker.PROJECT_THREAD

    def _sender_in_pytest(self, contact: Contact, effect: SideEffect) -> ContactMaker:
        """Name the sender in the thread that runs tests, fixtures and hooks."""
        fixture, _ = present_fixture()
        # The fixture has had contacts without chaos, and its tests need them again.
        if fixture in self._fixtures.with_effects:
            return ContactMaker.FIXTURE_WITH_EFFECTS
        # What has been prepared behind the gate must also be cleaned up.
        if self._fixtures.is_cleanup(contact):
            return ContactMaker.CLEANUP
        # Outside fixtures and the test's body, this thread runs only hooks.
        is_of_body = self._fixtures.is_in_body and not effect.in_fixture
        return ContactMaker.TEST if fixture is not None or is_of_body else ContactMaker.HOOK

    def _show(self, text: str) -> None:
        """Show a notice in pytest's summary, or on standard error if it is too late for that."""
        if self._phase >= Phase.FINISHING:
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
    # The first is set when pytest is to examine its calls, and the second for reruns of whole tests.
    return bool(os.environ.get("TRINAMO_HANDOVER") or os.environ.get("TRINAMO_GUARD_EFFECTS"))
