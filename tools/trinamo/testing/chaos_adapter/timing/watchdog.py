"""Ends a test that hangs when chaos runs it again.

A thread checks the deadline of the present phase. When that has passed, it interrupts the test with a signal, whose handler
fails the test. Where signals are not available, it raises the error in the test's thread. If the test ignores
`INTERRUPTS_MAX` interrupts, the process ends.

It replaces pytest-timeout in those runs. That plugin would count the repeats, and its thread method ends the whole process.
"""

import os
import signal
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Final

import pytest

from trinamo.testing.clusters.frozen_time import UnfrozenClock
from trinamo.testing.patches.interpreter import raise_in

# A phase of a hidden run may take `HANG_FACTOR` times its ordinary duration, plus the extra time for a call or for fixtures.
HANG_FACTOR: Final = 3
HANG_EXTRA_S: Final = 10.0
FIXTURES_EXTRA_S: Final = 30.0
REPEAT_MAX_S: Final = 120.0  # a run has two callers, and each is abandoned after 30 seconds
POLL_S: Final = 0.5
CLEANUP_S: Final = 2.0  # for the `finally` blocks of an interrupted test
INTERRUPTS_MAX: Final = 30

_PHASES: Final = (
    "pytest_runtest_setup",
    "pytest_runtest_call",
    "pytest_runtest_teardown",
    "_run_exit_handler",
)
"""The functions that catch the error of an interrupt. The signal's handler raises it only within one of them."""


class Watchdog:
    """`give_up` is called in another thread, just before the process ends because a test ignores all interrupts."""

    def __init__(self, give_up: Callable[[], None]) -> None:
        self.has_interrupted = False
        """Whether it has ended a phase since this was last cleared."""
        self._give_up = give_up
        self._now = UnfrozenClock().current_time
        self._limit_s = 0.0
        self._deadline: float | None = None
        self._interrupts = 0

    @contextmanager
    def running(self) -> Iterator[None]:
        """Watch the present thread in this block. Only `limited` and `restart` set a deadline."""
        ended = threading.Event()
        has_signals = (
            hasattr(signal, "pthread_kill") and threading.current_thread() is threading.main_thread()
        )
        # SIGURG is ignored by default, so one that arrives after this block does no harm.
        previous = signal.signal(signal.SIGURG, self._interrupt) if has_signals else None
        arguments = ended, threading.get_ident(), has_signals
        threading.Thread(target=self._watch, args=arguments, name="trinamo-watchdog", daemon=True).start()
        try:
            yield
        finally:
            ended.set()
            if has_signals:
                signal.signal(signal.SIGURG, previous or signal.SIG_DFL)

    @contextmanager
    def limited(self, seconds: float) -> Iterator[None]:
        """Interrupt the block if it takes longer than this."""
        self._limit_s = seconds
        self.restart()
        try:
            yield
        finally:
            self._deadline = None

    def restart(self, seconds: float | None = None) -> None:
        """Give the present phase its whole time again, or `seconds`."""
        self._deadline, self._interrupts = self._now() + (seconds or self._limit_s), 0

    def _is_overdue(self) -> bool:
        deadline = self._deadline
        return deadline is not None and self._now() > deadline

    def _watch(self, ended: threading.Event, tested: int, has_signals: bool) -> None:
        """The loop of the watchdog's thread. `tested` is the ID of the thread that runs the test."""
        while not ended.wait(POLL_S):
            if self._is_overdue():
                self._interrupts += 1
                if self._interrupts > INTERRUPTS_MAX:
                    self._give_up()
                    os._exit(pytest.ExitCode.INTERNAL_ERROR)
                if has_signals:
                    signal.pthread_kill(tested, signal.SIGURG)
                else:
                    self._note_interrupt()
                    raise_in(tested, pytest.fail.Exception)

    def _interrupt(self, _: int, frame: FrameType | None) -> None:
        """The signal's handler, which runs in the test's thread. It fails the test if one of `_PHASES` is on the stack."""
        __tracebackhide__ = True
        while frame is not None and frame.f_code.co_name not in _PHASES:
            frame = frame.f_back
        if frame is not None and self._is_overdue():  # elsewhere the error would end the whole session
            self._note_interrupt()
            pytest.fail("the test hangs")

    def _note_interrupt(self) -> None:
        """Give the test time to clean up before the next interrupt, unless its phase has just ended."""
        self.has_interrupted = True
        self._deadline = self._deadline and self._now() + CLEANUP_S
