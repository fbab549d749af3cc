"""The log of the cluster during a run: part of the trace, and a failure if it is an error."""

import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import structlog
from structlog.typing import EventDict, WrappedLogger

from trinamo.sim.world.trace import Trace

_ERRORS = frozenset({"error", "critical", "exception"})


@contextmanager
def logs_to(trace: Trace, failed: Callable[[str], None]) -> Iterator[None]:
    """Send log events to `trace`, and errors to `failed` as well.

    Events of all levels are taken, however logging is configured. Other threads keep their logging.
    """
    here, configured = threading.get_ident(), structlog.get_config()["wrapper_class"]
    everything: Any = structlog.make_filtering_bound_logger(0)

    def take(_: WrappedLogger, level: str, event: EventDict) -> Any:
        error = event.pop("exc_info", None)
        values = " ".join(f"{key}={value}" for key, value in sorted(event.items()) if key != "event")
        line = f"{event['event']} {values}" + (f": {error!r}" if isinstance(error, BaseException) else "")
        trace.note(f"log {level}: {line}")
        if level in _ERRORS:
            failed(line)
        raise structlog.DropEvent

    def wrap(logger: WrappedLogger, processors: Any, context: Any) -> Any:
        if threading.get_ident() == here:
            return everything(logger, [take], context)
        return configured(logger, processors, context)

    structlog.configure(wrapper_class=wrap)  # type: ignore[arg-type]  # structlog only calls it
    try:
        yield
    finally:
        structlog.configure(wrapper_class=configured)
