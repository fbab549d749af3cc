"""Classifies and describes what a function has returned or raised. Pure."""

import dis
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from trinamo.testing.callers.lines import ProjectFiles
from trinamo.testing.patches.frames import is_infrastructure

_INTERRUPTIONS: Final = frozenset({"Exit", "KeyboardInterrupt", "SkipTest", "Skipped", "XFailed"})
"""The names of the exceptions with which a test ends the search. pytest may not be installed."""
_PROGRAMMING_ERRORS: Final = frozenset(
    {AttributeError, IndexError, KeyError, NameError, TypeError, UnboundLocalError, ZeroDivisionError}
)


def is_programming_error(error: BaseException, files: ProjectFiles) -> bool:
    """Whether an error is a slip such as a `NameError`, and was not raised on purpose.

    Subclasses do not count, because an application raises its own `NotFound(KeyError)` on purpose.
    """
    return any(
        type(each) in _PROGRAMMING_ERRORS and not _is_deliberate(each, files) for each in leaves(error)
    )


def _is_deliberate(error: BaseException, files: ProjectFiles) -> bool:
    """Whether a `raise` statement of the project is the error's origin.

    A library's `raise` reports misuse, except for a `KeyError`, with which a cache or store says that it lacks a key.
    """
    place = error.__traceback__
    if place is None:
        return False
    while place.tb_next is not None:
        place = place.tb_next
    frame = place.tb_frame
    # Look at the innermost frame's last instruction. Any other than `raise` means that Python itself has raised it.
    if dis.opname[frame.f_code.co_code[place.tb_lasti]] != "RAISE_VARARGS":
        return False
    is_of_project = files.line(frame.f_code, place.tb_lineno, frame.f_globals) is not None
    return is_of_project or (isinstance(error, KeyError) and not is_infrastructure(frame))


def leaves(error: BaseException | None) -> Iterator[BaseException]:
    """Yield the error itself, or the errors in an exception group."""
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from leaves(each)
    elif error is not None:
        yield error


def is_assertion(error: BaseException) -> bool:
    """Whether an error is a failed assertion. That includes the `Failed` of `pytest.fail` and `pytest.raises`."""
    is_of_pytest = type(error).__name__ == "Failed" and not isinstance(error, Exception)
    return isinstance(error, AssertionError) or is_of_pytest


def interrupts(error: BaseException) -> bool:
    """Whether an error ends the whole search, as a skip or Ctrl-C does."""
    package = type(error).__module__.partition(".")[0].lstrip("_")
    return package in ("builtins", "pytest", "unittest") and type(error).__name__ in _INTERRUPTIONS


def shown(value: object) -> str:
    """Describe a result or an error for the timeline.

    Only plain values show their repr. That of another object could send requests, or contain a memory address.
    """
    if isinstance(value, BaseException):
        text = str(value).partition("\n")[0]
        return f"{type(value).__name__}: {text}" if text else type(value).__name__
    if isinstance(value, list | tuple) and any(map(_status_of, value[:1])):  # it begins with an HTTP response
        return ", ".join(map(shown, value))
    if status := _status_of(value):
        return f"a {type(value).__name__} with status {status}"
    if type(value) is dict and "statusCode" in value:  # of a Lambda handler, whose body may be cut off
        value = {"statusCode": value["statusCode"], **value}
    is_plain = value is None or type(value) in (bool, int, float, str, bytes, list, tuple, dict)
    try:
        return repr(value) if is_plain or type(value).__module__ == "decimal" else f"a {type(value).__name__}"
    except Exception:  # noqa: BLE001 - of an element
        return f"a {type(value).__name__}"


def outcome_of(result: object) -> str | None:
    """Return what tells a success from a failure: the status, or else the whole result. None for the status of an error."""
    status = result.get("statusCode") if type(result) is dict else _status_of(result)
    if not isinstance(status, int):
        return shown(result)
    return f"status {status}" if status < 400 else None


def _status_of(value: object) -> int | None:
    """Return the HTTP status of a response object.

    In other objects, `status` may be a field that loads itself, so it is not read.
    """
    for name in ("status_code", "status") if "Response" in type(value).__name__ else ("status_code",):
        with suppress(Exception):
            is_declared = hasattr(type(value), name) or name in vars(value)  # `__getattr__` could do anything
            status = getattr(value, name) if is_declared else None
            if isinstance(status, int):
                return int(status)
    return None
