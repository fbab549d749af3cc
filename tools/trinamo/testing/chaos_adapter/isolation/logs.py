"""Lets a repeat or a rerun go on as if it had written its logs.

Records of `logging` are dropped before they reach a handler. If code opens a log file itself, the gate raises `Dropped`. The
patched `open` catches that error, and returns a *sink* instead: a temporary file that nobody reads.

A *log* is a file named like `app.log` or `app.log.1`, or what a logging library or X-Ray writes to a file or straight to a
socket. It is no side effect in the ordinary run.
"""

import builtins
import functools
import io
import logging
import os
import tempfile
from collections.abc import Callable
from typing import Any

from trinamo.testing.callers.causes import current_caller
from trinamo.testing.patches.sensing import unsensed
from trinamo.testing.patches.support import replace
from trinamo.testing.side_effects.contacts import Dropped
from trinamo.testing.side_effects.files import Files
from trinamo.testing.side_effects.paths import realpath


def discard_logs(files: Files, is_hidden: Callable[[], bool]) -> None:
    """Install the patches, which stay for the life of the process. `is_hidden` says whether the gate drops logs at present."""
    handle = logging.Handler.handle

    def leads_outside(handler: logging.Handler) -> bool:
        """Whether a handler writes to a lasting file, or is one of `logging.handlers`, which send to sockets, queues and
        servers."""
        if isinstance(handler, logging.FileHandler):
            return not files.is_temporary(realpath(handler.baseFilename))
        return any(each.__module__ == "logging.handlers" for each in type(handler).__mro__)

    @replace(logging.Handler, "handle")
    def handle_unless_hidden(handler: logging.Handler, record: logging.LogRecord) -> Any:
        """The test's own run still reaches the handlers that it may assert on, such as that of `caplog`."""
        is_dropped = current_caller.get() is not None or (is_hidden() and leads_outside(handler))
        return not is_dropped and handle(handler, record)

    _redirect_opening()


@functools.cache
def _redirect_opening() -> None:
    """Patch `open` and `os.open`, so that they return a sink when the gate drops the opening of a log."""
    open_file, open_descriptor = io.open, os.open

    @functools.wraps(open_file)
    def file_or_sink(*arguments: Any, **named: Any) -> Any:
        __tracebackhide__ = True
        try:
            return open_file(*arguments, **named)
        except Dropped:
            # `open` takes its descriptor from the opener. `unsensed` keeps the gate from dropping this second attempt too.
            named["opener"] = lambda *_: _new_sink()
            with unsensed():
                return open_file(*arguments, **named)

    @functools.wraps(open_descriptor)
    def descriptor_or_sink(*arguments: Any, **named: Any) -> int:
        __tracebackhide__ = True
        try:
            return open_descriptor(*arguments, **named)
        except Dropped:
            with unsensed():
                return _new_sink()

    vars(builtins)["open"] = vars(io)["open"] = file_or_sink
    vars(os)["open"] = descriptor_or_sink
    # Libraries look up `os.open` in this set, to learn whether it takes `dir_fd`.
    if open_descriptor in os.supports_dir_fd:
        os.supports_dir_fd.add(descriptor_or_sink)


def _new_sink() -> int:
    """Return the descriptor of a file without a name. The null device would reject `fsync` and `truncate`."""
    with tempfile.TemporaryFile() as file:
        return os.dup(file.fileno())
