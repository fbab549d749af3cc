"""The Condition of a statement: its operators, and whether a request meets them."""

import operator
from base64 import b64decode
from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from decimal import Decimal
from ipaddress import ip_address, ip_network
from typing import Any, Final, NamedTuple

from trinamo.base import frozen
from trinamo.permissions.condition_keys import origin_of
from trinamo.permissions.errors import BadPolicy, Undecided
from trinamo.permissions.patterns import Text, Values, is_like, read_text

FOR_ALL: Final = "ForAllValues"
FOR_ANY: Final = "ForAnyValue"
_IF_EXISTS: Final = "IfExists"
_NULL: Final = "Null"


class Operator(NamedTuple):
    """`test` gets a value of the request and one of the policy, after `read`. That raises `ValueError` for one of another type."""

    read: Callable[[str], Any]
    test: Callable[[Any, Any], bool] = operator.eq
    negated: bool = False
    has_wildcards: bool = False


def _number(text: str) -> Decimal:
    try:
        number = Decimal(text)
    except ArithmeticError:
        raise ValueError(text) from None
    if not number.is_finite():
        raise ValueError(text)
    return number


def _moment(text: str) -> float:
    if text.isdecimal():
        return float(text)
    moment = datetime.fromisoformat(text)
    return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).timestamp()


def _truth(text: str) -> bool:
    return bool(("false", "true").index(text.lower()))


def _is_in_network(address: Any, network: Any) -> bool:
    return ip_address(address.network_address) in network


def _is_arn_like(arn: str, pattern: str) -> bool:
    parts, patterns = arn.split(":", 5), pattern.split(":", 5)
    return all(map(is_like, parts, patterns)) if len(parts) == len(patterns) else is_like(arn, pattern)


def _operators() -> Iterator[tuple[str, Operator]]:
    for kind, name, positive in (
        ("String", "Equals", Operator(str)),
        ("String", "EqualsIgnoreCase", Operator(str.lower)),
        ("String", "Like", Operator(str, is_like, has_wildcards=True)),
        ("Numeric", "Equals", Operator(_number)),
        ("Date", "Equals", Operator(_moment)),
        ("Arn", "Equals", Operator(str, _is_arn_like, has_wildcards=True)),
        ("Arn", "Like", Operator(str, _is_arn_like, has_wildcards=True)),
        ("", "IpAddress", Operator(lambda text: ip_network(text, strict=False), _is_in_network)),
    ):
        yield kind + name, positive
        yield f"{kind}Not{name}", positive._replace(negated=True)
    for kind, read in (("Numeric", _number), ("Date", _moment)):
        yield f"{kind}LessThan", Operator(read, operator.lt)
        yield f"{kind}LessThanEquals", Operator(read, operator.le)
        yield f"{kind}GreaterThan", Operator(read, operator.gt)
        yield f"{kind}GreaterThanEquals", Operator(read, operator.ge)
    yield "Bool", Operator(_truth)
    yield "BinaryEquals", Operator(lambda text: b64decode(text, validate=True))
    yield _NULL, Operator(_truth)


_OPERATORS: Final = dict(_operators())


@frozen
class Condition:
    """One key under one operator. `name` is the operator without `quantifier` and `IfExists`."""

    key: str
    name: str
    quantifier: str
    if_exists: bool
    wanted: tuple[Text, ...]

    @property
    def keys(self) -> list[str]:
        """Its key, and those of its variables."""
        return [self.key, *(key for text in self.wanted for key in text.keys)]

    def holds(self, values: Values, *, denies: bool) -> bool:
        """Whether a request meets it. Raises `Undecided`.

        IAM does not define several values without a quantifier. So an Allow needs all of them, and one is enough for a Deny.
        """
        found, kind = values(self.key.lower()), _OPERATORS[self.name]
        if self.name == _NULL:
            return any(_truth(text.written) != bool(found) for text in self.wanted)
        if not found:
            # After a quantifier, IfExists applies to each value, so ForAnyValue is false without one.
            return self.quantifier == FOR_ALL if self.quantifier else self.if_exists or kind.negated
        filled = [text.filled(values, as_pattern=kind.has_wildcards) for text in self.wanted]
        wanted = {kind.read(each) for each in filled if each is not None}
        results = (_matches(kind, value, wanted) != kind.negated for value in found)
        return (
            any(results) if self.quantifier == FOR_ANY or (denies and not self.quantifier) else all(results)
        )


@frozen
class Unevaluable:
    """A condition that would be refused now, in a policy that an earlier release has stored."""

    reason: str
    keys = ()

    def holds(self, values: Values, *, denies: bool) -> bool:
        raise Undecided(self.reason)


def _matches(kind: Operator, value: str, wanted: set[Any]) -> bool:
    try:
        read = kind.read(value)
    except ValueError:
        return False
    return read in wanted if kind.test is operator.eq else any(kind.test(read, each) for each in wanted)


def read_conditions(tree: Any, *, variables: bool) -> Iterator[Condition]:
    """Yield the conditions in the Condition of a statement. Raises `BadPolicy`."""
    if not isinstance(tree, dict) or not all(isinstance(keys, dict) for keys in tree.values()):
        raise BadPolicy('a Condition must be an object such as {"StringEquals": {"key": "value"}}')
    for written, keys in tree.items():
        quantifier, _, rest = str(written).rpartition(":")
        name = rest.removesuffix(_IF_EXISTS)
        if name not in _OPERATORS or quantifier not in ("", FOR_ALL, FOR_ANY) or _NULL == name != written:
            raise BadPolicy(f"the condition operator {written} is unknown")
        for key, given in keys.items():
            wanted = _read_values(name, str(key), given, variables=variables)
            condition = Condition(str(key), name, quantifier, name != rest, wanted)
            check_keys(condition.keys)
            yield condition


def _read_values(name: str, key: str, given: Any, *, variables: bool) -> tuple[Text, ...]:
    texts = texts_of(given)
    if not texts:
        raise BadPolicy(f"{key} needs a value, or a list of values")
    for text in texts:
        try:
            _OPERATORS[name].read(text)
        except ValueError, OverflowError:
            raise BadPolicy(f"{name} cannot compare {key} with {text!r}") from None
    return tuple(
        read_text(text, variables=variables and name.startswith(("String", "Arn"))) for text in texts
    )


def texts_of(given: Any) -> list[str] | None:
    """Return a scalar or a list of scalars as texts, None for anything else."""
    values = given if isinstance(given, list) else [given]
    if not all(isinstance(each, str | int | float) for each in values):
        return None
    return [str(each).lower() if isinstance(each, bool) else str(each) for each in values]


def check_keys(keys: Sequence[str]) -> None:
    """Check that condition keys are known. Raises `BadPolicy`."""
    for key in keys:
        if origin_of(key.lower()) is None:
            raise BadPolicy(f"the condition key {key} cannot be evaluated here")
