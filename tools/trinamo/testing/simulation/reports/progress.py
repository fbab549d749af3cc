"""Shows that a search is working, and says how far it has come if it is interrupted."""

import os
import signal
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final

from trinamo.testing.simulation.runner import RealClock

FIRST_LINE_S: Final = 5.0
LINE_EVERY_S: Final = 15.0


class Progress:
    """`status` describes the search so far, and `show` prints a line at once."""

    def __init__(self, show: Callable[[str], None]) -> None:
        self.status: Callable[[], str] = lambda: "0 runs"
        self._show = show
        self._began = _real_seconds()
        self._next_line_s = FIRST_LINE_S

    @property
    def seconds(self) -> float:
        return _real_seconds() - self._began

    def tick(self) -> None:
        if self.seconds >= self._next_line_s:
            self._next_line_s = self.seconds + LINE_EVERY_S
            self._show(f"has searched for {self.seconds:.0f} s: {self.status()}")

    @contextmanager
    def reporting_interruptions(self) -> Iterator[None]:
        """Print the status if Ctrl-C, SIGTERM, `pytest.exit` or the signal of pytest-timeout ends the block."""
        __tracebackhide__ = True
        process = os.getpid()

        def terminate(number: int, _: object) -> None:
            """Report, and then die of the signal as usual. A forked child inherits this handler, and reports nothing."""
            signal.signal(number, signal.SIG_DFL)
            try:
                if os.getpid() == process:
                    self._report()
            finally:
                signal.raise_signal(number)

        is_main = threading.current_thread() is threading.main_thread()
        handles_signal = is_main and signal.getsignal(signal.SIGTERM) is signal.SIG_DFL
        if handles_signal:
            signal.signal(signal.SIGTERM, terminate)
        try:
            yield
        except BaseException as error:
            if type(error).__name__ in ("KeyboardInterrupt", "Exit", "SystemExit") or is_timeout(error):
                self._report()
            raise
        finally:
            if handles_signal and signal.getsignal(signal.SIGTERM) is terminate:
                signal.signal(signal.SIGTERM, signal.SIG_DFL)

    def _report(self) -> None:
        self._show(f"was INTERRUPTED after {self.seconds:.0f} s: {self.status()}")


def is_skip(error: BaseException) -> bool:
    """Whether an error skips the test. It compares names, because pytest may not be installed."""
    return type(error).__name__ in ("SkipTest", "Skipped", "XFailed")


def is_timeout(error: BaseException | None) -> bool:
    """Whether pytest-timeout has raised it. Trio wraps an exception that its own code receives."""
    if error is None:
        return False
    modules = (frame.f_globals.get("__name__") for frame, _ in traceback.walk_tb(error.__traceback__))
    return "pytest_timeout" in modules or is_timeout(error.__cause__)


def _real_seconds() -> float:
    seconds: float = RealClock.read()
    return seconds
