"""Classifies and describes what a function has returned or raised. Pure."""

from collections.abc import Iterator
from typing import Final

_INTERRUPTIONS: Final = frozenset({"Exit", "KeyboardInterrupt", "SkipTest", "Skipped", "XFailed"})
"""The names of the exceptions with which a test ends the search. pytest may not be installed."""
_PROGRAMMING_ERRORS: Final = frozenset(
    {AttributeError, IndexError, KeyError, NameError, TypeError, UnboundLocalError, ZeroDivisionError}
)


def is_programming_error(error: BaseException) -> bool:
    """Subclasses do not count, because an application raises its own `NotFound(KeyError)` on purpose."""
    return any(type(each) in _PROGRAMMING_ERRORS for each in leaves(error))


def leaves(error: BaseException | None) -> Iterator[BaseException]:
    if isinstance(error, BaseExceptionGroup):
        for each in error.exceptions:
            yield from leaves(each)
    elif error is not None:
        yield error


def is_assertion(error: BaseException) -> bool:
    """`pytest.fail` and `pytest.raises` raise `Failed`."""
    is_of_pytest = type(error).__name__ == "Failed" and not isinstance(error, Exception)
    return isinstance(error, AssertionError) or is_of_pytest


def interrupts(error: BaseException) -> bool:
    package = type(error).__module__.partition(".")[0].lstrip("_")
    return package in ("builtins", "pytest", "unittest") and type(error).__name__ in _INTERRUPTIONS


def shown(value: object) -> str:
    """The repr of other objects could send requests, or contain an address."""
    if isinstance(value, BaseException):
        text = str(value).partition("\n")[0]
        return f"{type(value).__name__}: {text}" if text else type(value).__name__
    is_plain = value is None or type(value) in (bool, int, float, str, bytes, list, tuple, dict)
    try:
        return repr(value) if is_plain or type(value).__module__ == "decimal" else f"a {type(value).__name__}"
    except Exception:  # noqa: BLE001 - of an element
        return f"a {type(value).__name__}"
