"""The expressions of a request, checked in the service's order.

1. expressions mixed with legacy parameters                                   `check_mixing`
2. names or values without an expression that could use them                  `check_placeholders`
3. the entries of the two maps, names before values
4. an empty expression, then an expression that is too long                   `Expressions.read`
5. each expression, in the order of the operation: syntax, undefined names, paths, undefined values, types of values
6. names, then values, that no expression uses

Operations make other checks between these steps.

If the only invalid expression is a Query's key condition, its error is reported later, after the checks of Select. So it
is stored until `check_key_condition` or `key_condition` is called. A request with such an error is not checked for unused
placeholders.
"""

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from trinamo.base import immutable
from trinamo.expressions import errors
from trinamo.expressions.errors import ExpressionError
from trinamo.expressions.key_conditions import KeyCondition, check_partition_terms, key_condition
from trinamo.expressions.limits import PLACEHOLDER_SIZE_MAX, PLACEHOLDERS_MAX, PLACEHOLDERS_SIZE_MAX, SIZE_MAX
from trinamo.expressions.paths import Values
from trinamo.expressions.plans import (
    Condition,
    KeyTerms,
    Names,
    Plan,
    Projection,
    Update,
    check_each_term,
    condition_plan,
    key_plan,
    projection_plan,
    update_plan,
)
from trinamo.model.requests.errors import ApiError, request_error
from trinamo.model.requests.limits import ATTRIBUTE_NAME_SIZE_MAX
from trinamo.model.tables.keys import KeyAttribute
from trinamo.model.values.validation import EMPTY_NAME, Attributes

CONDITION: Final = "ConditionExpression"
FILTER: Final = "FilterExpression"
KEY_CONDITION: Final = "KeyConditionExpression"
PROJECTION: Final = "ProjectionExpression"
SEARCH_CONDITION: Final = "SearchConditionExpression"
UPDATE: Final = "UpdateExpression"
NAMES: Final = "ExpressionAttributeNames"
VALUES: Final = "ExpressionAttributeValues"

type Parameters = Mapping[str, str | None]

_SHORT: Final = SIZE_MAX // 4  # characters, of up to 4 bytes each
_PLACEHOLDER: Final = re.compile(r"[A-Za-z0-9_]+")


@immutable
class Expressions:
    """The checked expressions of a request, with their values. `filter` is also the condition of a search."""

    condition: Condition | None = None
    filter: Condition | None = None
    projection: Projection | None = None
    update: Update | None = None
    key_terms: KeyTerms | None = None
    _key_error: ApiError | None = None

    @classmethod
    def read(cls, parameters: Parameters, names: Names | None, values: Values | None) -> Expressions:
        """Do steps 4 to 6 and return the expressions of a request. Raises `ApiError`.

        `parameters` has all expression parameters of the operation in the order of its checks: update before condition; key
        condition, filter, projection. Those that the request does not have are None.
        """
        texts = {parameter: text for parameter, text in parameters.items() if text is not None}
        for text in texts.values():
            if not 0 < len(text) <= _SHORT or text.isspace():
                _check_sizes(texts)
        plans: Plans = {}
        key_error = None
        for parameter, text in texts.items():
            try:
                plans[parameter] = _checked_plan(parameter, text, names, values or {})
            except ExpressionError as error:
                if parameter != KEY_CONDITION:
                    raise key_error or error.api_error(parameter) from None
                key_error = error.api_error(parameter)
        if key_error is None:
            if names:
                _check_unused(NAMES, names, [plan.names for plan in plans.values()])
            if values:
                _check_unused(VALUES, values, [plan.values for plan in plans.values()])
        return _assembled(plans, values or {}, key_error)

    def check_key_condition(self) -> None:
        """Raise the stored `ApiError` of the key condition, if it is invalid."""
        if self._key_error is not None:
            raise self._key_error

    @property
    def has_key_condition(self) -> bool:
        """Whether the request has a key condition, even an invalid one."""
        return self.key_terms is not None or self._key_error is not None

    def with_legacy(
        self,
        *,
        condition: Condition | None = None,
        filter: Condition | None = None,
        projection: Projection | None = None,
        update: Update | None = None,
        key_terms: KeyTerms | None = None,
    ) -> Expressions:
        """Return these expressions together with those from legacy parameters. A request never has both for one purpose."""
        if not (condition or filter or projection or update or key_terms):
            return self
        return Expressions(
            condition or self.condition,
            filter or self.filter,
            projection or self.projection,
            update or self.update,
            key_terms or self.key_terms,
            self._key_error,
        )

    def check_partition_terms(self, partition: Sequence[KeyAttribute], sort: Sequence[KeyAttribute]) -> None:
        """Check what the key condition says about the partition key. Raises `ApiError`.

        DynamoDB does this before it checks a starting key, and the rest of the condition afterwards.
        """
        terms = self.key_terms
        assert terms is not None, "the request has a key condition"
        check_partition_terms(terms.plan.compiled, terms.values, partition, sort)

    def key_condition(
        self, partition: Sequence[KeyAttribute], sort: Sequence[KeyAttribute] = ()
    ) -> KeyCondition:
        """Return the key condition for keys with these attributes. Raises `ApiError` if it is invalid."""
        self.check_key_condition()
        terms = self.key_terms
        assert terms is not None, "the request has a key condition"
        return key_condition(terms.plan.compiled, terms.values, partition, sort)


def check_mixing(parameters: Parameters, legacy: Sequence[str]) -> None:
    """Check that a request does not have both expressions and legacy parameters. Raises `ApiError`."""
    if not legacy:
        return
    given = [parameter for parameter, text in parameters.items() if text is not None]
    if given:
        newer = _mixing_text(
            sorted(legacy, key=lambda name: name in ("ConditionalOperator", "KeyConditions")),
            sorted(given, key=lambda name: name != PROJECTION),
        )
        raise request_error(_mixing_text(legacy, given), newer)


def _mixing_text(legacy: Sequence[str], expressions: Sequence[str]) -> str:
    return (
        "Can not use both expression and non-expression parameters in the same request:"
        f" Non-expression parameters: {{{', '.join(legacy)}}}"
        f" Expression parameters: {{{', '.join(expressions)}}}"
    )


def check_placeholders(parameters: Parameters, names: Names | None, values: Attributes | None) -> None:
    """Check the maps of names and values. Raises `ApiError` if one is invalid, or if no expression can use it."""
    if names is not None and all(text is None for text in parameters.values()):
        raise request_error(f"{NAMES} can only be specified when using expressions")
    if values is not None:
        _check_values_usable(parameters)
    if names is not None and len(names) > PLACEHOLDERS_MAX:
        raise _too_many(NAMES, len(names))
    if values is not None and len(values.tree) > PLACEHOLDERS_MAX:
        raise _too_many(VALUES, len(values.tree))
    if names is not None:
        _check_names(names)
    if values is not None:
        _check_values(values)
    size = 0 if values is None else values.size
    if names:
        size += sum(map(len, names)) + sum(map(len, names.values()))
    if size > PLACEHOLDERS_SIZE_MAX:  # the service's text is known only if the values alone are too large
        ours = f"{NAMES} and {VALUES} exceed {PLACEHOLDERS_SIZE_MAX} bytes together"
        is_known = values is not None and values.size > PLACEHOLDERS_SIZE_MAX
        raise request_error(ours, f"{VALUES} exceeds max size" if is_known else None)


def _too_many(parameter: str, count: int) -> ApiError:
    return request_error(
        f"{parameter} has {count} entries, more than {PLACEHOLDERS_MAX}"
    )  # this text is ours


def _check_values_usable(parameters: Parameters) -> None:
    for parameter, given in parameters.items():
        if given is not None and parameter != PROJECTION:
            return
    if KEY_CONDITION in parameters:
        missing = f"{FILTER} and {KEY_CONDITION} are null"
    else:
        missing = " and ".join(f"{parameter} is null" for parameter in parameters if parameter != PROJECTION)
    text = f"{VALUES} can only be specified when using expressions"
    raise request_error(f"{text}: {missing}", text)


def _check_names(names: Names) -> None:
    if not names:
        raise request_error(f"{NAMES} must not be empty")
    _check_keys(NAMES, names, "#")
    for placeholder, name in names.items():
        if not name or len(name.encode()) > ATTRIBUTE_NAME_SIZE_MAX:
            problem = f"Attribute name exceeds {ATTRIBUTE_NAME_SIZE_MAX} bytes" if name else EMPTY_NAME
            raise request_error(f"{NAMES} contains invalid value: {problem} for key {placeholder}")


def _check_values(values: Attributes) -> None:
    if not values.tree:
        raise request_error(f"{VALUES} must not be empty")
    _check_keys(VALUES, values.tree, ":")
    error = values.error
    if error is None:
        return
    wrapped = f"{VALUES} contains invalid value: {error.text} for key {error.entry}"
    raise request_error(error.text if error.nested_too_deep else wrapped, error.newer_text)


def _check_keys(parameter: str, placeholders: Mapping[str, object], first: str) -> None:
    for key in placeholders:
        if key[:1] != first or not _PLACEHOLDER.fullmatch(key, 1):
            raise _invalid_key(parameter, key, "Syntax error")
        if len(key) > PLACEHOLDER_SIZE_MAX:
            raise _invalid_key(parameter, key, "The key is too long")


def _invalid_key(parameter: str, key: str, problem: str) -> ApiError:
    """The newer wording reports a key's length before its syntax."""
    prefix, size = f"{parameter} contains invalid key:", len(key.encode())
    too_long = f"{prefix} The expression attribute map contains a key that is too long; size of key: {size}"
    return request_error(
        f'{prefix} {problem}; key: "{key}"', too_long if size > PLACEHOLDER_SIZE_MAX else None
    )


def _check_sizes(texts: Mapping[str, str]) -> None:
    for parameter, text in texts.items():
        is_blank = text.isspace() and parameter != UPDATE  # observed: a blank update is a syntax error
        if not text or is_blank:
            raise errors.empty().api_error(parameter)
    for parameter, text in texts.items():
        size = len(text) if text.isascii() else len(text.encode())
        if size > SIZE_MAX:
            raise errors.too_long(None if parameter == UPDATE else size).api_error(parameter)


type Plans = dict[str, Plan[Any]]
_PLANS: Final[Mapping[str, Callable[[str, Names | None], Plan[Any]]]] = {
    CONDITION: condition_plan,
    FILTER: condition_plan,
    KEY_CONDITION: key_plan,
    PROJECTION: projection_plan,
    SEARCH_CONDITION: condition_plan,
    UPDATE: update_plan,
}


def _checked_plan(parameter: str, text: str, names: Names | None, values: Values) -> Plan[Any]:
    plan = _PLANS[parameter](text, names)
    try:
        plan.check_values(values)
    except ExpressionError:
        if parameter == KEY_CONDITION:
            check_each_term(text, values)
        raise
    return plan


def _assembled(plans: Plans, values: Values, key_error: ApiError | None) -> Expressions:
    condition, filter_, update = plans.get(CONDITION), plans.get(FILTER), plans.get(UPDATE)
    if filter_ is None:
        filter_ = plans.get(SEARCH_CONDITION)
    projection, terms = plans.get(PROJECTION), plans.get(KEY_CONDITION)
    return Expressions(
        None if condition is None else Condition(condition, values),
        None if filter_ is None else Condition(filter_, values),
        None if projection is None else Projection(projection),
        None if update is None else Update(update, values),
        None if terms is None else KeyTerms(terms, values),
        key_error,
    )


def _check_unused(parameter: str, given: Mapping[str, object], used: Sequence[frozenset[str]]) -> None:
    left = set(given).difference(*used)
    if left:
        unused = ", ".join(placeholder for placeholder in given if placeholder in left)
        raise request_error(f"Value provided in {parameter} unused in expressions: keys: {{{unused}}}")
