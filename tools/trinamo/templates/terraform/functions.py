"""Those of Terraform's functions that compute names, keys and tags.

`try` and `can` are part of the expressions. Functions with results far larger than their arguments are in `expansion`.
"""

import base64
import csv
import hashlib
import io
import json
import math
import posixpath
import re
from collections.abc import Callable, Iterator, Mapping
from itertools import islice
from typing import Any, Final

from trinamo.templates.reading import STEPS_MAX
from trinamo.templates.terraform.values import Set, boolean, exact, flatten, known, number, pairs, text

_RANGE_MAX: Final = 1024  # Terraform's


def _rows(content: str) -> list[dict[str, str]]:
    try:
        names, *rows = filter(None, csv.reader(io.StringIO(content)))
    except csv.Error as error:
        raise ValueError(error) from None
    if any(len(row) != len(names) for row in rows):
        raise ValueError("a row has a different number of fields than the header")
    return [dict(zip(names, row, strict=True)) for row in rows]


def _substring(subject: Any, offset: Any, length: Any) -> str:
    rest = text(subject)[int(number(offset)) :]
    return rest if number(length) < 0 else rest[: int(number(length))]


def _slice(values: list[Any], start: Any, end: Any) -> list[Any]:
    if not 0 <= number(start) <= number(end) <= len(values):
        raise ValueError("the indexes are outside the list")
    return values[int(number(start)) : int(number(end))]


def _first(values: Iterator[Any]) -> Any:
    for each in values:
        return each
    raise ValueError("all arguments are empty")


def _range(*bounds: Any) -> list[int]:
    found = range(*(int(number(each)) for each in bounds))
    if len(found) > _RANGE_MAX:
        raise ValueError(f"more than {_RANGE_MAX} values")
    return list(found)


def _bounded(values: Iterator[Any]) -> list[Any]:
    """Return the values, or so many of them that the caller finds them beyond its limit."""
    return list(islice(values, STEPS_MAX + 1))


def _lookup(collection: Mapping[str, Any], key: Any, *default: Any) -> Any:
    return collection[text(key)] if text(key) in collection or not default else default[0]


def _difference(values: list[Any], others: list[Any]) -> Set:
    excluded = {repr(known(each)) for each in others}
    return Set(each for each in values if repr(known(each)) not in excluded)


def _unless_null(convert: Callable[[Any], Any]) -> Callable[[Any], Any]:
    return lambda value: None if value is None else convert(value)


def _digest(algorithm: str) -> Callable[[Any], str]:
    return lambda value: hashlib.new(algorithm, text(value).encode(), usedforsecurity=False).hexdigest()


FUNCTIONS: Final[dict[str, Callable[..., Any]]] = {
    "abs": lambda value: number(abs(exact(value))),
    "alltrue": lambda values: all(map(boolean, values)),
    "anytrue": lambda values: any(map(boolean, values)),
    "base64encode": lambda value: base64.b64encode(text(value).encode()).decode(),
    "basename": posixpath.basename,
    "ceil": lambda value: math.ceil(exact(value)),
    "chomp": lambda value: value.rstrip("\r\n"),
    "coalesce": lambda *values: _first(each for each in values if known(each) not in (None, "")),
    "coalescelist": lambda *values: _first(each for each in values if known(each)),
    "compact": lambda values: [each for each in values if known(each) not in (None, "")],
    "concat": lambda *lists: [each for values in lists for each in values],
    "contains": lambda values, value: value in map(known, values),
    "csvdecode": _rows,
    "dirname": posixpath.dirname,
    "element": lambda values, index: values[int(number(index)) % len(values)],
    "endswith": str.endswith,
    "flatten": lambda values: _bounded(flatten(values)),
    "floor": lambda value: math.floor(exact(value)),
    "index": lambda values, value: [known(each) for each in values].index(value),
    "jsondecode": json.loads,
    "keys": sorted,
    "length": len,
    "list": lambda *values: list(values),
    "lookup": _lookup,
    "lower": lambda value: text(value).lower(),
    "map": lambda *values: dict(zip(values[::2], values[1::2], strict=True)),
    "max": lambda *values: max(map(number, values)),
    "md5": _digest("md5"),
    "merge": lambda *maps: {key: each[key] for each in maps if each is not None for key in known(each)},
    "min": lambda *values: min(map(number, values)),
    "nonsensitive": known,
    "one": lambda values: values[0] if len(values) == 1 else _first(iter([] if values else [None])),
    "range": _range,
    "reverse": lambda values: values[::-1],
    "sensitive": known,
    "setsubtract": _difference,
    "setunion": lambda *sets: Set(each for values in sets for each in values),
    "sha1": _digest("sha1"),
    "sha256": _digest("sha256"),
    "slice": _slice,
    "sort": lambda values: sorted(map(text, values)),
    "split": lambda separator, value: text(value).split(separator) if separator else list(text(value)),
    "startswith": str.startswith,
    "strcontains": lambda value, part: text(part) in text(value),
    "substr": _substring,
    "sum": lambda values: number(sum(map(exact, values))),
    "title": lambda value: re.sub(r"\b\w", lambda match: match[0].upper(), value),
    "tobool": _unless_null(boolean),
    "tolist": _unless_null(list),
    "tomap": _unless_null(dict),
    "tonumber": _unless_null(number),
    "toset": _unless_null(Set),
    "tostring": _unless_null(text),
    "trim": lambda value, characters=None: str.strip(value, characters and "".join(set(characters))),
    "trimprefix": str.removeprefix,
    "trimspace": str.strip,
    "trimsuffix": str.removesuffix,
    "upper": lambda value: text(value).upper(),
    "values": lambda collection: [value for _, value in pairs(collection)],
    "zipmap": lambda keys, values: dict(zip(map(text, keys), values, strict=True)),
}
