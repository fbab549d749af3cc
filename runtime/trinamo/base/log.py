"""Loggers that import structlog with their first event.

Its import takes a tenth of a second, and most runs of a cluster log nothing.
"""

from collections.abc import Callable
from typing import Any

_WARNING = 30  # logging.WARNING, without the import
_preparations: list[Callable[[], None]] = []


class Logger:
    """Stands for the result of `structlog.get_logger` with these arguments."""

    def __init__(self, *names: str, **context: Any) -> None:
        self._names = names
        self._context = context

    def __getattr__(self, method: str) -> Any:
        if method.startswith("_"):  # tools that inspect modules ask for such names
            raise AttributeError(method)
        structlog = load_structlog()
        if structlog.is_configured():
            return getattr(structlog.get_logger(*self._names, **self._context), method)
        # The default traceback draws all local variables: keys, and requests so large that it takes minutes.
        *steps, _ = structlog.get_config()["processors"]
        plain = structlog.dev.ConsoleRenderer(colors=False, exception_formatter=structlog.dev.plain_traceback)
        # Events below a warning are routine retries. They would appear at random in the output of a user's program.
        warnings = structlog.make_filtering_bound_logger(_WARNING)
        return getattr(structlog.wrap_logger(None, [*steps, plain], warnings, **self._context), method)


def before_first_event(configure: Callable[[], None]) -> None:
    """Have structlog configured by a function before the next event."""
    _preparations.append(configure)


def load_structlog() -> Any:
    """Return the module, configured."""
    while _preparations:
        _preparations.pop()()
    import structlog

    return structlog
