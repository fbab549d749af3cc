"""Reduces items and results to facts by which two runs can be compared.

A fact is a value with its path, such as `(("orders", "total"), "12")`. Facts are counted, so the order of lists and items
does not matter. Ids and timestamps are masked by their form. Other random values are found by running the code again: the values
of a path that differs then are ignored. Each of these steps can hide a difference, but none can invent one.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping
from typing import Any, Final

from trinamo.model.values.items import Item

Path = tuple[str, ...]
Facts = Counter[tuple[Path, str]]

TEXT_MAX: Final = 160

GENERATED: Final = re.compile(
    r"[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"  # a UUID
    r"|\d{4}-?\d\d-?\d\d[T _-]?\d\d:?\d\d(:?\d\d)?([.,]?\d+)?(Z|[+-]\d\d:?\d\d)?"  # ISO 8601
    r"|(?<![\d.])[12]\d{9}(\d{3}){0,3}(\.\d+)?(?!\d)"  # seconds to nanoseconds since 1970
    r"|\b[0-9A-HJKMNP-TV-Z]{26}\b|[0-9a-f]{24,}"  # a ULID, and hexadecimal tokens
)


def facts_of(table: str, item: Item | None) -> Facts:
    return Counter(() if item is None else facts_in((table,), untyped(item)))


def facts_in(path: Path, plain: Any) -> Iterator[tuple[Path, str]]:
    if isinstance(plain, dict):
        for name, each in plain.items():
            yield from facts_in((*path, GENERATED.sub("*", name)), each)
    elif isinstance(plain, list):
        for each in plain:
            yield from facts_in(path, each)
    else:
        yield path, GENERATED.sub("*", str(plain))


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
