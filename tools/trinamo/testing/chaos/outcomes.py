"""Reduces results and items to facts that two runs of a call can be compared by.

A fact is a value with its path, such as `(("orders", "total"), "12")`. Facts are counted, so the order of lists and items
does not matter. Ids and timestamps are masked by their form. Other random values are found by running a call again: the values
of a path that differs then are ignored. Each of these steps can hide a difference, but none can invent one.
"""

import datetime
import enum
import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from decimal import Decimal
from typing import Any, Final, NamedTuple
from uuid import UUID

import orjson

from trinamo.model.values.items import Item

Path = tuple[str, ...]
Facts = Counter[tuple[Path, str]]

DEPTH_MAX: Final = 12
TEXT_MAX: Final = 160

_GENERATED: Final = re.compile(
    r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"  # a UUID
    r"|\d{4}-?\d\d-?\d\d[T _-]?\d\d:?\d\d(:?\d\d)?([.,]?\d+)?(Z|[+-]\d\d:?\d\d)?"  # ISO 8601
    r"|(?<![\d.])[12]\d{9}(\d{3}){0,3}(\.\d+)?(?!\d)"  # seconds to nanoseconds since 1970
    r"|\b[0-9A-HJKMNP-TV-Z]{26}\b|[0-9a-f]{24,}"  # a ULID, and hexadecimal tokens
)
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
        Counter(_facts(("result",), plain)),
        shortened(text or f"{'raises' if raised else 'returns'} {plain!r}"),
        value if raised else None,
        _status_of(plain),
        not plain,
        sum(each is not None for each in getattr(value, "__dict__", {}).values()),
    )


def facts_of(table: str, item: Item | None) -> Facts:
    return Counter(() if item is None else _facts((table,), untyped(item)))


def untyped(item: Mapping[str, Any]) -> dict[str, Any]:
    """Return an item without DynamoDB's type descriptors."""
    return {name: _untyped(value) for name, value in item.items()}


def differing(left: Facts, right: Facts, volatile: Collection[Path] = ()) -> set[Path]:
    """Return the paths whose facts differ. For a `volatile` path, only the number of its values counts."""
    balance: Facts = Counter()
    for sign, facts in ((1, left), (-1, right)):
        for (path, value), count in facts.items():
            balance[path, "" if path in volatile else value] += sign * count
    return {path for (path, _), count in balance.items() if count}


def shortened(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."


def _untyped(value: Mapping[str, Any]) -> Any:
    ((kind, content),) = value.items()
    if kind == "M":
        return untyped(content)
    if kind == "L":
        return list(map(_untyped, content))
    if kind == "N":
        return int(content) if content.lstrip("-").isdecimal() else float(content)
    return None if kind == "NULL" else content


def _facts(path: Path, plain: Any) -> Iterator[tuple[Path, str]]:
    if isinstance(plain, dict):
        for name, each in plain.items():
            yield from _facts((*path, _GENERATED.sub("*", name)), each)
    elif isinstance(plain, list):
        for each in plain:
            yield from _facts(path, each)
    else:
        yield path, _GENERATED.sub("*", str(plain))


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
