"""Reduces the result of a call to facts (`trinamo.chaos.facts`), so that two repeats can be compared."""

import datetime
import enum
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final, NamedTuple
from uuid import UUID

import orjson

from trinamo.chaos.facts import Facts, facts_in, shortened

DEPTH_MAX: Final = 12

_NOISE: Final = frozenset({"ResponseMetadata", "ConsumedCapacity"})
_STATUS: Final = ("statusCode", "status_code", "status", "code")
_SCALARS: Final = (int, float, Decimal, UUID, datetime.date, enum.Enum, type(None))


class Ending(NamedTuple):
    """How a call has ended. `status` is the HTTP status in its result, if it has one."""

    facts: Facts
    text: str
    error: BaseException | None
    status: int | None
    is_empty: bool
    attributes: int = 0
    """Counts the attributes of the result that are set, also private ones, which `facts` leaves out."""

    @property
    def failed(self) -> bool:
        """Whether it tells its caller of a failure."""
        return self.error is not None or (self.status or 0) >= 400


def ending_of(value: Any, *, raised: bool) -> Ending:
    """Read a result at once, since later repeats change the objects in it."""
    try:
        plain = _plain(value, DEPTH_MAX)
    except Exception:  # noqa: BLE001  # an object of the project or a library that cannot be read
        plain = type(value).__name__
    text = f"raises {type(value).__name__}: {plain['message']}" if raised and isinstance(plain, dict) else ""
    return Ending(
        Counter(facts_in(("result",), plain)),
        shortened(text or f"{'raises' if raised else 'returns'} {plain!r}"),
        value if raised else None,
        _status_of(plain),
        not plain,
        sum(each is not None for each in getattr(value, "__dict__", {}).values()),
    )


def _plain(value: Any, depth: int) -> Any:
    """Return a value as dicts, lists and scalars."""
    if isinstance(value, bytes):
        value = value.decode(errors="replace")
    if isinstance(value, str):
        with suppress(orjson.JSONDecodeError):  # such as the body of a Lambda function's response
            return orjson.loads(value) if value.startswith(("{", "[")) else value
        return value
    if isinstance(value, Decimal) and value == value.to_integral_value():
        return int(value)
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
    kind = type(value)
    if isinstance(value, BaseException):
        status = {name: getattr(value, name) for name in _STATUS if hasattr(value, name)}
        return {"exception": kind.__name__, "message": str(value), **status}
    if kind.__module__.startswith(("unittest.", "boto")):
        return {}
    if hasattr(value, "status_code"):  # a response of Flask, Starlette or Django
        bodies = (getattr(value, name) for name in ("data", "body", "content") if hasattr(value, name))
        return {"status_code": value.status_code, "body": next(bodies, None)}
    names = [*getattr(value, "__dict__", ()), *getattr(kind, "__slots__", ())]
    return {name: getattr(value, name, None) for name in names if not name.startswith("_")}


def _status_of(plain: Any) -> int | None:
    found = [plain.get(name) for name in _STATUS] if isinstance(plain, dict) else []
    if isinstance(plain, list) and len(plain) in (2, 3) and not isinstance(plain[0], int):
        found = [plain[1]]  # a view of Flask returns a body and a status
    return next((each for each in found if isinstance(each, int) and 200 <= each < 600), None)
