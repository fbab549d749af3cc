"""What the main process of pytest does for the second pass: it shows the progress, and notices a worker that dies.

Every process has a `Supervision`. A worker of xdist only writes its ledger, into a folder that its controller has named. The
controller reads these ledgers. Without workers, one process does both, and keeps its status in memory.
"""

import os
import shutil
import sys
import tempfile
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, TextIO

import pytest

from trinamo.base.text import printable
from trinamo.testing.chaos_adapter.reports.ledger import Ledger, held_in, status_in
from trinamo.testing.chaos_adapter.reports.progress import Progress, Status

_FOLDER: Final = "dynamodb_chaos_ledger"  # in the input of a worker of xdist


class Supervision:
    """A plugin of pytest. `problems` gets the reasons why the run must fail."""

    def __init__(self, config: pytest.Config, problems: list[str]) -> None:
        self._config = config
        self._problems = problems
        self._is_worker = hasattr(config, "workerinput")
        # xdist gives a worker this dict, which the controller has filled in `pytest_configure_node`.
        given = getattr(config, "workerinput", {})
        # Under `trinamo run --chaos`, that command reads the ledgers too, from its own folder.
        handover = os.environ.get("TRINAMO_HANDOVER")
        folder = given.get(_FOLDER) or (handover and os.path.join(handover, "ledger"))
        self._folder = Path(folder) if folder else None
        self._has_workers = False
        self._progress: Progress | None = None
        self._terminal: TextIO | None = None
        self.ledger = Ledger(self._folder, given.get("workerid") or str(os.getpid()))
        config.add_cleanup(self.ledger.close)

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node: Any) -> None:
        """In the controller, tell a new worker the folder for its ledger."""
        if self._folder is None:
            folder = self._folder = Path(tempfile.mkdtemp(prefix="trinamo-"))
            self._config.add_cleanup(lambda: shutil.rmtree(folder, ignore_errors=True))
        node.workerinput[_FOLDER], self._has_workers = str(self._folder), True

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any, error: object) -> None:
        """If a worker has died, publish its held reports. If that happened in its second pass, also fail the run."""
        if error is None or self._folder is None:
            return
        name = node.workerinput["workerid"]
        if (status := status_in(self._folder, name)) is not None:
            test = f" in {status.present}" if status.present else ""
            self._problems.append(printable(f"the worker {name} died while chaos was working{test}: {error}"))
        for serialized in held_in(self._folder, name):
            report = self._config.hook.pytest_report_from_serializable(config=self._config, data=serialized)
            report.node = node
            self._config.hook.pytest_runtest_logreport(report=report)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Generator[None, object, object]:
        """In the controller, show the workers' progress. Without workers, the second pass calls `showing_progress` itself."""
        if not self._has_workers:
            return (yield)
        with self.showing_progress():
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_logreport(self) -> Generator[None, object, object]:
        with self._writing():
            return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_logstart(self) -> Generator[None, object, object]:
        with self._writing():
            return (yield)

    @contextmanager
    def _writing(self) -> Iterator[None]:
        """Remove the progress bar before pytest prints the result of a test."""
        if self._progress is not None:
            self._progress.make_room(leaves_line_open=True)
        yield

    @contextmanager
    def showing_progress(self) -> Iterator[None]:
        """Show the progress during the block. It goes to a copy of standard output, because pytest captures the original."""
        try:
            descriptor = None if self._is_worker else os.dup(sys.stdout.fileno())
        except OSError, ValueError:  # pytest runs inside another program
            descriptor = None
        if descriptor is None:
            yield
            return
        with open(descriptor, "w", encoding=sys.stdout.encoding, errors="replace") as self._terminal:
            self._progress = Progress(self._terminal, self._status)
            self._progress.make_room(leaves_line_open=True)
            try:
                with self._progress.shown():
                    yield
            finally:
                self._progress = self._terminal = None

    def give_up(self) -> None:
        """Say why the watchdog is about to end the process. For a worker, its controller does that."""
        if self._progress is not None and self.ledger.status is not None:
            self._progress.make_room()
            text = f"trinamo: chaos cannot end {self.ledger.status.present}, which hangs when it runs again;"
            print(
                f"\n{printable(text)} mark it with dynamodb_chaos(exempt=True)",
                file=self._terminal,
                flush=True,
            )

    def _status(self) -> Status | None:
        status = status_in(self._folder) if self._has_workers and self._folder else self.ledger.status
        return status if status is not None and status.done < status.total else None
