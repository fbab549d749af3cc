"""Shapes of strings, numbers, timestamps and booleans in requests; see `trinamo.model.requests.shapes`."""

import re
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any, Final

from trinamo.model.requests.json_types import bind_boolean, bind_string, scalar_error
from trinamo.model.requests.limits import TABLE_ARN_LENGTH_MAX, TABLE_NAME_LENGTH_MAX, TABLE_NAME_LENGTH_MIN
from trinamo.model.requests.violations import Violation
from trinamo.model.values.sizes import NeedsFullValidation

Accept = Callable[[Any], Any]
"""Returns the value of valid JSON, and raises `NeedsFullValidation` for any other."""

NAME_PATTERN: Final = "[a-zA-Z0-9_.-]+"
_NAME = re.compile(NAME_PATTERN)
_TABLE_ARN = re.compile(r"arn:aws[a-z-]*:dynamodb:[a-z0-9-]+:[0-9]{12}:table/([a-zA-Z0-9_.-]{3,255})")
_ANY_TABLE_ARN = re.compile(r"arn:aws[a-z-]*:([^:]*):([^:]*):([^:]*):table/([^/]{3,255})")
_ARN_FORMAT: Final = (
    "Valid ARN format is 'arn:<awsPartition>:<vendor>:<region>:<subscriber>:resourceType/resourceName',"
    f" where Resource name must have length less than or equal to {TABLE_NAME_LENGTH_MAX},"
    f" Resource name must have length greater than or equal to {TABLE_NAME_LENGTH_MIN},"
    f" Resource name must satisfy regular expression pattern: {NAME_PATTERN}"
)
INVALID_VENDOR: Final = "Invalid vendor code"
INVALID_REGION: Final = "Invalid AWS region"


class String:
    """A string; its length, pattern or values may be constrained.

    `newer_text` is the newer text for a value that is not `one_of` the allowed ones, if it has a form of its own.
    `matched_by` is a faster equivalent of the `pattern` that errors show.
    """

    java = "java.lang.String"
    nested = False

    def __init__(
        self,
        length_min: int = 0,
        length_max: int | None = None,
        pattern: str | None = None,
        one_of: tuple[str, ...] = (),
        newer_text: str | None = None,
        matched_by: str | None = None,
    ) -> None:
        self._min = length_min
        self._max = length_max
        self._pattern = pattern
        self._matches = None if pattern is None else re.compile(matched_by or pattern).fullmatch
        self._one_of = one_of
        self._newer_text = newer_text
        self.accept = self._compiled()

    def _compiled(self) -> Accept:
        if self._one_of:
            return _accept_enum(frozenset(self._one_of))
        if self._min == 0 and self._max is None and self._matches is None:
            return _accept_string
        return self._accept_constrained

    def _accept_constrained(self, raw: Any) -> str:
        if type(raw) is not str or any(self.violations(raw, "")):
            raise NeedsFullValidation
        return raw

    def bind(self, raw: Any, *, inside: bool = False) -> str:
        return bind_string(raw)

    def violations(self, value: str, path: str) -> Iterator[Violation]:
        if len(value) < self._min:
            constraint = f"Member must have length greater than or equal to {self._min}"
            yield Violation(value, path, constraint, is_length=True)
        if self._max is not None and len(value) > self._max:
            constraint = f"Member must have length less than or equal to {self._max}"
            yield Violation(value, path, constraint, is_length=True)
        if self._matches is not None and value and not self._matches(value):
            yield Violation(value, path, f"Member must satisfy regular expression pattern: {self._pattern}")
        if self._one_of and value not in self._one_of:
            constraint = f"Member must satisfy enum value set: [{', '.join(self._one_of)}]"
            yield Violation(value, path, constraint, self._newer_text)

    def render(self, value: str) -> str:
        return value


class TableName(String):
    """The name of a table, or its ARN. `empty_min` is the minimal length that the error of an empty name shows."""

    def __init__(self, empty_min: int = 1) -> None:
        super().__init__(TABLE_NAME_LENGTH_MIN, TABLE_NAME_LENGTH_MAX, NAME_PATTERN)
        self._empty = String(empty_min)
        self.accept = self._accept_name

    def _accept_name(self, raw: Any) -> str:
        if type(raw) is str and self._min <= len(raw) <= TABLE_NAME_LENGTH_MAX and _is_name(raw):
            return raw
        if type(raw) is str and is_table_arn(raw):
            return raw
        raise NeedsFullValidation

    def violations(self, value: str, path: str) -> Iterator[Violation]:
        if not value:
            return self._empty.violations(value, path)
        if not is_like_arn(value):
            return super().violations(value, path)
        if is_table_arn(value):
            return iter(())
        return iter([Violation(value, path, _arn_constraint(value), reworded=_newer_arn_constraint(value))])


def _newer_arn_constraint(arn: str) -> str | None:
    if re.fullmatch(r"arn:aws[a-z-]*:dynamodb:[^:]+:[^:]+:(?!table/)[^/]+/[^/]{3,255}", arn):
        return "Invalid resource type"
    return _ARN_FORMAT if re.match("arn:[^:]*::", arn) else None


def _arn_constraint(arn: str) -> str:
    """Return the first constraint that an invalid ARN of a table violates."""
    found = _ANY_TABLE_ARN.fullmatch(arn)
    if found is None:
        return _ARN_FORMAT
    vendor, region, _, name = found.groups()
    if vendor != "dynamodb":
        return INVALID_VENDOR
    if not re.fullmatch("[a-z0-9-]+", region):
        return INVALID_REGION
    if not _NAME.fullmatch(name):
        return f"Table name of ARN must satisfy regular expression pattern: {NAME_PATTERN}"
    return "Invalid subscriber ID"


@lru_cache(1_024)  # most requests name one of a few tables
def _is_name(text: str) -> bool:
    return _NAME.fullmatch(text) is not None


def is_like_arn(text: str) -> bool:
    """Whether a TableName is checked as an ARN, and not as a name."""
    return text.startswith("arn:") and len(text) <= TABLE_ARN_LENGTH_MAX


def is_table_arn(text: str) -> bool:
    """Whether a text is the ARN of a table."""
    return len(text) <= TABLE_ARN_LENGTH_MAX and _TABLE_ARN.fullmatch(text) is not None


def _accept_string(raw: Any) -> str:
    if type(raw) is not str:
        raise NeedsFullValidation
    return raw


def _accept_enum(members: frozenset[str]) -> Accept:
    def accept(raw: Any) -> str:
        if type(raw) is not str or raw not in members:
            raise NeedsFullValidation
        return raw

    return accept


_LARGEST: Final = {"Integer": (1 << 31) - 1, "Long": (1 << 63) - 1}


class Integer:
    """A whole number; its range may be constrained.

    As in the service, the fraction of a JSON number is dropped, and a number that is too large counts as the largest one.
    """

    nested = False

    def __init__(self, minimum: int | None = None, maximum: int | None = None, kind: str = "Integer") -> None:
        self._min = minimum
        self._max = maximum
        self._kind = kind
        self._largest = _LARGEST[kind]
        self._lowest = -1 - self._largest if minimum is None else minimum
        self._highest = self._largest if maximum is None else maximum
        self.java = f"java.lang.{kind}"
        self.accept: Accept = self._accept_integer

    def _accept_integer(self, raw: Any) -> int:
        if type(raw) is not int or not self._lowest <= raw <= self._highest:
            raise NeedsFullValidation
        return raw

    def bind(self, raw: Any, *, inside: bool = False) -> int:
        if type(raw) is int or type(raw) is float:
            return max(-1 - self._largest, min(int(raw), self._largest))
        raise scalar_error(raw, self._kind, self.java)

    def violations(self, value: int, path: str) -> Iterator[Violation]:
        if self._min is not None and value < self._min:
            yield Violation(str(value), path, f"Member must have value greater than or equal to {self._min}")
        if self._max is not None and value > self._max:
            yield Violation(str(value), path, f"Member must have value less than or equal to {self._max}")

    def render(self, value: int) -> str:
        return str(value)


def long(minimum: int | None = None, maximum: int | None = None) -> Integer:
    """Return the shape of a `Long`."""
    return Integer(minimum, maximum, "Long")


class Double:
    """A number, which may have a fraction."""

    java = "java.lang.Double"
    kind = "Double"
    nested = False

    def __init__(self) -> None:
        self.accept: Accept = self._accept_number

    def _accept_number(self, raw: Any) -> float:
        if type(raw) is not int and type(raw) is not float:
            raise NeedsFullValidation
        return float(raw)

    def bind(self, raw: Any, *, inside: bool = False) -> float:
        if type(raw) is int or type(raw) is float:
            return float(raw)
        raise scalar_error(raw, self.kind, self.java)

    def violations(self, value: float, path: str) -> Iterator[Violation]:
        return iter(())

    def render(self, value: float) -> str:
        return str(value)


class Timestamp(Double):
    """A time: seconds since 1970, which may have a fraction."""

    java = "java.util.Date"
    kind = "Date"


class Boolean:
    """True or false."""

    java = "java.lang.Boolean"
    nested = False

    def __init__(self) -> None:
        self.accept: Accept = self._accept_boolean

    def _accept_boolean(self, raw: Any) -> bool:
        if type(raw) is not bool:
            raise NeedsFullValidation
        return raw

    def bind(self, raw: Any, *, inside: bool = False) -> bool:
        return bind_boolean(raw)

    def violations(self, value: bool, path: str) -> Iterator[Violation]:
        return iter(())

    def render(self, value: bool) -> str:
        return "true" if value else "false"
