"""Shows that chaos is working: a bar on a terminal, and an occasional line anywhere else."""

import itertools
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Final, NamedTuple, TextIO

from trinamo.base.text import printable

TICK_S: Final = 0.25
LINE_EVERY_S: Final = 20.0  # some CI services end a job that is silent for minutes


class Status(NamedTuple):
    """`done` and `total` count tests, or whatever `unit` names. `present` is what chaos is working on."""

    done: int
    total: int
    present: str = ""
    unit: str = "tests"

    def __str__(self) -> str:
        return printable(f"{self.done:,} of {self.total:,} {self.unit}{self.present and f'; {self.present}'}")


class Progress:
    """A thread calls `read` for the status, so a test that hangs does not stop the display. None shows nothing."""

    def __init__(
        self, stream: TextIO, read: Callable[[], Status | None], *, line_every_s: float = LINE_EVERY_S
    ) -> None:
        self._stream = stream
        self._read = read
        self._ticks_per_line = max(round(line_every_s / TICK_S), 1)
        self._bar = _Bar(stream) if stream.isatty() else None
        self._lock = threading.Lock()
        self._is_line_open = False

    @contextmanager
    def shown(self) -> Iterator[None]:
        ended = threading.Event()
        thread = threading.Thread(target=self._follow, args=[ended], name="trinamo-progress", daemon=True)
        thread.start()
        try:
            yield
        finally:
            ended.set()
            thread.join()
            self.make_room()

    def make_room(self, *, leaves_line_open: bool = False) -> None:
        """Remove the bar before other output. The bar returns with the next tick.

        `leaves_line_open` says that this output ends without a newline, as pytest's dots do. The next tick then begins a new line.
        """
        with self._lock:
            self._is_line_open = leaves_line_open
            if self._bar is not None:
                self._bar.hide()

    def tick(self, number: int) -> None:
        """Show the status. `number` counts the ticks from 1."""
        is_due = self._bar is not None or number % self._ticks_per_line == 0
        if not is_due or (status := self._read()) is None:
            return
        with self._lock:
            if self._is_line_open:
                self._is_line_open = False
                print(file=self._stream, flush=True)
            if self._bar is None:
                print(f"trinamo: chaos has finished {status}", file=self._stream, flush=True)
            else:
                self._bar.show(status)

    def _follow(self, ended: threading.Event) -> None:
        for number in itertools.count(1):
            if ended.wait(TICK_S):
                return
            self.tick(number)


class _Bar:
    """The bar on a terminal. It is drawn only by `show`, and leaves standard output alone, which pytest captures."""

    def __init__(self, stream: TextIO) -> None:
        from rich import progress
        from rich.console import Console
        from rich.table import Column

        text = Column(no_wrap=True, overflow="ellipsis", ratio=1)
        self._rich = progress.Progress(
            progress.SpinnerColumn(),
            progress.TextColumn("chaos"),
            progress.BarColumn(20),
            progress.TextColumn("{task.description}", markup=False, table_column=text),
            console=Console(file=stream),
            auto_refresh=False,
            transient=True,
            expand=True,
            redirect_stdout=False,
            redirect_stderr=False,
        )
        self._task = self._rich.add_task("")

    def show(self, status: Status) -> None:
        self._rich.update(self._task, description=str(status), completed=status.done, total=status.total)
        self._rich.start()
        self._rich.refresh()

    def hide(self) -> None:
        if self._rich.live.is_started:
            self._rich.stop()
