"""Expected, KeyConditions, QueryFilter and ScanFilter as syntax trees of condition expressions.

A legacy condition has a test for each of some top-level attributes, joined with AND or OR. A test has an operator,
which also exists in expressions, and arguments, which are values:

    EQ NE LE LT GE GT                   = <> <= < >= >
    BETWEEN, IN, BEGINS_WITH, CONTAINS  the same; IN takes as many arguments as there are
    NOT_CONTAINS                        attribute_exists AND NOT contains
    NULL, NOT_NULL                      attribute_not_exists, attribute_exists; not about the type NULL

In Expected, Value without an operator means EQ, and Exists false means NULL.

Each attribute is checked in this order: the members of the entry, the number of arguments, whether they have one type,
whether the operator allows this type, the bounds of BETWEEN.
"""

from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from trinamo.expressions.limits import CANDIDATES_MAX
from trinamo.expressions.placeholders import Placeholders
from trinamo.expressions.syntax import (
    And,
    Between,
    Comparator,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Not,
    Or,
    Path,
    Value,
)
from trinamo.model.requests.errors import (
    INVALID_PARAMETERS,
    ApiError,
    newer_texts,
    request_error,
    validation,
)
from trinamo.model.values.items import AttributeValue, order, type_of

type Entry = Mapping[str, Any]
"""The members of an attribute's condition."""

_COMPARATORS: Final[Mapping[str, Comparator]] = {
    "EQ": "=",
    "NE": "<>",
    "LE": "<=",
    "LT": "<",
    "GE": ">=",
    "GT": ">",
}
_ORDERED: Final = frozenset({"S", "N", "B"})
_ALLOWED_TYPES: Final[Mapping[str, frozenset[str]]] = {
    **dict.fromkeys(("LE", "LT", "GE", "GT", "IN", "BETWEEN"), _ORDERED),
    **dict.fromkeys(("CONTAINS", "NOT_CONTAINS"), _ORDERED | {"BOOL", "NULL"}),
    "BEGINS_WITH": frozenset({"S", "B"}),
}
_ARGUMENTS: Final[Mapping[str, int]] = {
    "NULL": 0,
    "NOT_NULL": 0,
    "BETWEEN": 2,
}  # all other operators have one
_KEY_OPERATORS: Final = frozenset({"EQ", "LE", "LT", "GE", "GT", "BEGINS_WITH", "BETWEEN"})


class AttributeTest(NamedTuple):
    """The condition on one attribute."""

    attribute: str
    operator: str
    arguments: Sequence[AttributeValue]


def expected_tests(expected: Mapping[str, Entry]) -> list[AttributeTest]:
    """Return the tests of Expected. Raises `ApiError` for an invalid entry."""
    return [_expected(attribute, entry) for attribute, entry in expected.items()]


def filter_tests(conditions: Mapping[str, Entry]) -> list[AttributeTest]:
    """Return the tests of QueryFilter or ScanFilter. Raises `ApiError` for an invalid entry."""
    return [
        _checked(AttributeTest(attribute, entry["ComparisonOperator"], entry.get("AttributeValueList", ())))
        for attribute, entry in conditions.items()
    ]


def key_tests(conditions: Mapping[str, Entry], *, of_index: bool = False) -> list[AttributeTest]:
    """Return the tests of KeyConditions. Raises `ApiError` for an entry that is invalid with every key schema.

    A table has at most two key attributes, an index can have more.
    """
    tests = filter_tests(conditions)
    if not tests or (len(tests) > 2 and not of_index):
        raise validation("Conditions can be of length 1 or 2 only")
    if any(test.operator not in _KEY_OPERATORS for test in tests):
        text = "Attempted conditional constraint is not an indexable operation"
        raise request_error(text, INVALID_PARAMETERS + text)
    return tests


# --- checks


def _expected(attribute: str, entry: Entry) -> AttributeTest:
    operator = entry.get("ComparisonOperator")
    if operator is None:
        return _expected_value(attribute, entry)
    if "Exists" in entry:
        raise _invalid(f"Exists and ComparisonOperator cannot be used together for Attribute: {attribute}")
    if "Value" in entry and "AttributeValueList" in entry:
        raise _value_and_list(attribute)
    arguments = [entry["Value"]] if "Value" in entry else entry.get("AttributeValueList")
    if arguments is None:
        if _ARGUMENTS.get(operator) != 0:
            raise _invalid(
                "Value or AttributeValueList must be used with ComparisonOperator:"
                f" {operator} for Attribute: {attribute}"
            )
        arguments = ()
    return _checked(AttributeTest(attribute, operator, arguments))


def _expected_value(attribute: str, entry: Entry) -> AttributeTest:
    """Return the test of an entry without ComparisonOperator."""
    if "AttributeValueList" in entry:
        if "Value" in entry:
            raise _value_and_list(attribute)
        raise _invalid(
            f"AttributeValueList can only be used with a ComparisonOperator for Attribute: {attribute}"
        )
    exists = entry.get("Exists")
    if exists is False:
        if "Value" in entry:
            raise _invalid(f"Value cannot be used when Exists is false for Attribute: {attribute}")
        return AttributeTest(attribute, "NULL", ())
    if "Value" not in entry:
        shown = "null" if exists is None else "true"
        raise _invalid(f"Value must be provided when Exists is {shown} for Attribute: {attribute}")
    return AttributeTest(attribute, "EQ", (entry["Value"],))


def _value_and_list(attribute: str) -> ApiError:
    return _invalid(f"Value and AttributeValueList cannot be used together for Attribute: {attribute}")


def _invalid(text: str) -> ApiError:
    return request_error(INVALID_PARAMETERS + text)


def _checked(test: AttributeTest) -> AttributeTest:
    """Return the test. Raises `ApiError` if its operator does not allow its arguments."""
    operator, arguments = test.operator, test.arguments
    count = len(arguments)
    if count < 1 if operator == "IN" else count != _ARGUMENTS.get(operator, 1):
        raise _invalid(f"Invalid number of argument(s) for the {operator} ComparisonOperator")
    types = {type_of(argument): None for argument in arguments}
    if len(types) > 1:
        raise _invalid("AttributeValues inside AttributeValueList must be of same type")
    allowed = _ALLOWED_TYPES.get(operator)
    for code in types:
        if allowed is not None and code not in allowed:
            raise _invalid(f"ComparisonOperator {operator} is not valid for {code} AttributeValue type")
    if operator == "BETWEEN" and order(*arguments) == 1:
        text = (
            "The BETWEEN condition was provided a range where the lower bound is greater than the upper bound"
        )
        newer = newer_texts(text) | {"Scan": INVALID_PARAMETERS + text}  # observed only in ScanFilter
        raise ApiError("ValidationException", text, newer=newer)
    return test


# --- trees


def condition_tree(
    tests: Sequence[AttributeTest], placeholders: Placeholders, *, any_of: bool = False
) -> ConditionTree:
    """Return the condition that all tests, or `any_of` them, are true; there is at least one test."""
    terms = [_term(test, placeholders) for test in tests]
    return _joined(Or if any_of else And, terms)


def _joined(join: type[And | Or], terms: Sequence[ConditionTree]) -> ConditionTree:
    return terms[0] if len(terms) == 1 else join(tuple(terms))


def _term(test: AttributeTest, placeholders: Placeholders) -> ConditionTree:
    path = placeholders.path(test.attribute)
    values = [placeholders.value(argument) for argument in test.arguments]
    match test.operator:
        case "NULL":
            return FunctionCall("attribute_not_exists", (path,))
        case "NOT_NULL":
            return FunctionCall("attribute_exists", (path,))
        case "IN":
            return _in(path, values)
        case "BETWEEN":
            return Between(path, *values)
        case "BEGINS_WITH":
            return FunctionCall("begins_with", (path, *values))
        case "CONTAINS":
            return FunctionCall("contains", (path, *values))
        case "NOT_CONTAINS":
            return And(
                (FunctionCall("attribute_exists", (path,)), Not(FunctionCall("contains", (path, *values))))
            )
        case operator:
            return Comparison(path, _COMPARATORS[operator], *values)


def _in(path: Path, candidates: Sequence[Value]) -> ConditionTree:
    """Return an IN; if it has more candidates than an expression allows, several joined with OR."""
    starts = range(0, len(candidates), CANDIDATES_MAX)
    return _joined(Or, [In(path, tuple(candidates[start : start + CANDIDATES_MAX])) for start in starts])
