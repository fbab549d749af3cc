"""Turns what a call returns or raises into a `Result`, which is plain data that the engine can compare between runs.

The value is converted at once, because later repeats change the objects in it.
"""

import datetime
import dis
import enum
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final
from uuid import UUID

from trinamo.bugs.chaos.records.results import Result
from trinamo.testing.callers.stacks import ProjectSources

DEPTH_MAX: Final = 12

_NOISE: Final = frozenset({"ResponseMetadata", "ConsumedCapacity"})
"""The members of an SDK's response that describe the request, and not its result."""
_STATUS: Final = ("statusCode", "status_code", "status", "code")
"""The attributes in which an error of a web framework may have its HTTP status."""
_SCALARS: Final = (int, float, Decimal, UUID, datetime.date, enum.Enum, type(None))
_CRASHES: Final = (
    TypeError,
    LookupError,
    AttributeError,
    NameError,
    ValueError,
    ArithmeticError,
    StopIteration,
)
"""The errors that Python raises when code meets a value that it does not expect."""
_INVALID: Final = ("ParamValidationError", "ValidationException", "SerializationException")
"""The errors with which the SDK or DynamoDB rejects a malformed request."""


def result_of(value: Any) -> Result:
    """Return the result for a returned value.

    `state_changes` counts all attributes that are set, because even a private one may keep a cursor.
    """
    return Result(
        plain(value), state_changes=sum(each is not None for each in getattr(value, "__dict__", {}).values())
    )


def result_of_error(error: BaseException, sources: ProjectSources) -> Result:
    """Return the result for an error. It is a crash if a request was malformed, or if the code did not mean to raise it."""
    kind, value = type(error), plain(error)
    is_invalid = any(name in f"{kind.__name__} {value}" for name in _INVALID)
    is_of_python = isinstance(error, _CRASHES) and kind.__module__ in ("builtins", "decimal")
    is_crash = is_invalid or (is_of_python and not _is_deliberate(error, sources))
    return Result(value, kind.__name__, is_crash, has_cause=error.__cause__ is not None)


def _is_deliberate(error: BaseException, sources: ProjectSources) -> bool:
    """Whether an error began at a `raise` statement of the project."""
    last = error.__traceback__
    assert last is not None
    while last.tb_next is not None:
        last = last.tb_next
    code = last.tb_frame.f_code
    is_own = sources.line(code, last.tb_lineno, last.tb_frame.f_globals) is not None
    # `tb_lasti` is the instruction that has failed in the innermost frame. This one is that of a `raise` statement.
    return is_own and dis.opname[code.co_code[last.tb_lasti]] == "RAISE_VARARGS"


def plain(value: Any) -> Any:
    """Return a value as dicts, lists and scalars, or the name of its class if it cannot be read."""
    try:
        return _plain(value, DEPTH_MAX)
    except Exception:  # noqa: BLE001  # an object of the project or a library that cannot be read
        return type(value).__name__


def _plain(value: Any, depth: int) -> Any:
    """Return a value as dicts, lists and scalars."""
    if isinstance(value, bytes):
        value = value.decode(errors="replace")
    if isinstance(value, str):
        return value
    if isinstance(value, Decimal) and value.is_finite():
        return int(value) if value == value.to_integral_value() else float(value)
    if isinstance(value, _SCALARS):
        return value if isinstance(value, int | float | None) else str(value)
    if depth == 0:
        return "..."
    if isinstance(value, Mapping):
        return {str(name): _plain(each, depth - 1) for name, each in value.items() if name not in _NOISE}
    if isinstance(value, list | tuple | set | frozenset):
        return [_plain(each, depth - 1) for each in value]
    members = _members(value)
    return _plain(members, depth - 1) if members else type(value).__name__


def _members(value: Any) -> Mapping[str, Any]:
    """Return the data of an object by name. Mocks and the objects of boto3 have none that is worth comparing."""
    kind = type(value)
    if isinstance(value, BaseException):
        status = {name: getattr(value, name) for name in _STATUS if hasattr(value, name)}
        return {"message": str(value), **status}
    if kind.__module__.startswith(("unittest.", "boto")):
        return {}
    if hasattr(value, "status_code"):  # a response of Flask, Starlette or Django
        bodies = (getattr(value, name) for name in ("data", "body", "content") if hasattr(value, name))
        return {"status_code": value.status_code, "body": next(bodies, None)}
    names = [*getattr(value, "__dict__", ()), *getattr(kind, "__slots__", ())]
    members = {name: getattr(value, name, None) for name in names if not name.startswith("__")}
    public = {name: each for name, each in members.items() if not name.startswith("_")}
    # A class that has only properties keeps its data in private attributes.
    return public or {
        name: each for name, each in members.items() if type(each) in (dict, list, str, int, bool, Decimal)
    }
