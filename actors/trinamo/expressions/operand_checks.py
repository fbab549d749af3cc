"""Checks of operands that need no item, such as the types of values.

A check is a function of the values of a request. The checks of an expression are compiled once for each text.
"""

from collections.abc import Callable, Sequence
from typing import Final

from trinamo.expressions import errors
from trinamo.expressions.paths import Values
from trinamo.expressions.syntax import (
    Action,
    Between,
    Comparison,
    FunctionCall,
    Node,
    Operand,
    Path,
    ResolvedPath,
    Sum,
    Value,
    children,
    print_resolved,
)
from trinamo.model.values.items import AttributeValue, order, type_of

type Check = Callable[[Values], None]

_ORDERED: Final = frozenset({"S", "N", "B"})
_PREFIXES: Final = frozenset({"S", "B"})
_SIZED: Final = frozenset({"S", "B", "SS", "NS", "BS", "L", "M"})
_STRING: Final = frozenset({"S"})
_NUMBER: Final = frozenset({"N"})
_LIST: Final = frozenset({"L"})
_SETS: Final = frozenset({"SS", "NS", "BS"})
_ADDENDS: Final = _SETS | _NUMBER
_RESULTS: Final = {"size": "N", "list_append": "L"}  # functions whose results have one type

_ATTRIBUTE_TYPES: Final = frozenset({"B", "NULL", "SS", "BOOL", "L", "BS", "N", "NS", "S", "M"})
_LONG_NAMES: Final = {
    "S": "STRING",
    "N": "NUMBER",
    "B": "BINARY",
    "BOOL": "BOOLEAN",
    "NULL": "NULL",
    "L": "LIST",
    "M": "MAP",
}
_DISTINCT_CALLS: Final = frozenset({"contains", "begins_with"})


def value_checks(found: Sequence[Node], paths: dict[Path, ResolvedPath]) -> tuple[Check, ...]:
    """Return the checks of these nodes, in order of writing."""
    return tuple(check for node in found for check in _checks_of(node, paths))


def values_of(found: Sequence[Node]) -> tuple[str, ...]:
    """Return the value placeholders in these nodes, in order of writing."""
    return tuple(dict.fromkeys(node.placeholder for node in found if isinstance(node, Value)))


def names_of(found: Sequence[Node]) -> tuple[str, ...]:
    """Return the name placeholders in these nodes, in order of writing."""
    paths = (node for node in found if isinstance(node, Path))
    steps = (step for path in paths for step in path.elements)
    return tuple(dict.fromkeys(step for step in steps if isinstance(step, str) and step[0] == "#"))


def check_distinct(found: Sequence[Node], paths: dict[Path, ResolvedPath]) -> None:
    """Check that the first operand of each operator is not repeated as another operand. Raises `ExpressionError`."""
    for node in found:
        operator: str
        match node:
            case Comparison():
                operator = node.operator
            case Between():
                operator = "BETWEEN"
            case FunctionCall() if node.function in _DISTINCT_CALLS:
                operator = node.function
            case _:
                continue
        first, *others = children(node)
        if isinstance(first, Path):
            path = paths[first]
            if any(isinstance(other, Path) and paths[other] == path for other in others):
                raise errors.indistinct_operands(operator, print_resolved(path))


def _checks_of(node: Node, paths: dict[Path, ResolvedPath]) -> list[Check]:
    match node:
        case Comparison() if node.operator not in ("=", "<>"):
            return _types(node.operator, (node.left, node.right), _ORDERED)
        case Between():
            checks = _types("BETWEEN", (node.operand, node.lower, node.upper), _ORDERED)
            return [*checks, *_bounds(node.lower, node.upper)]
        case FunctionCall():
            return _checks_of_call(node, paths)
        case Sum():
            return _types(node.operator, (node.left, node.right), _NUMBER)
        case Action() if node.section in ("ADD", "DELETE"):
            return [_section_type(node)]
        case _:
            return []


def _checks_of_call(call: FunctionCall, paths: dict[Path, ResolvedPath]) -> list[Check]:
    match call.function:
        case "size":
            return _types("size", call.arguments, _SIZED)
        case "begins_with":
            return _types("begins_with", call.arguments, _PREFIXES)
        case "list_append":
            return _types("list_append", call.arguments, _LIST)
        case "attribute_type":
            first, code = call.arguments
            return [*_types("attribute_type", (code,), _STRING), *_attribute_type(first, code, paths)]
        case _:
            return []


def _types(operator: str, operands: Sequence[Operand], allowed: frozenset[str]) -> list[Check]:
    """Return the checks of the operands whose type is known without an item."""
    return [_type(operator, operand, allowed) for operand in operands if _has_known_type(operand)]


def _has_known_type(operand: Operand) -> bool:
    return isinstance(operand, Value | Sum) or (
        isinstance(operand, FunctionCall) and operand.function in _RESULTS
    )


def _type(operator: str, operand: Operand, allowed: frozenset[str]) -> Check:
    def check(values: Values) -> None:
        code = _known_type(operand, values)
        if code not in allowed:
            raise errors.operand_type(operator, code)

    return check


def _known_type(operand: Operand, values: Values) -> str:
    if isinstance(operand, Value):
        return type_of(values[operand.placeholder])
    return _RESULTS[operand.function] if isinstance(operand, FunctionCall) else "N"


def _attribute_type(first: Operand, operand: Operand, paths: dict[Path, ResolvedPath]) -> list[Check]:
    def check(values: Values) -> None:
        if not isinstance(operand, Value):
            error = errors.operand_type("attribute_type", errors.ATTRIBUTE_TYPES)
            path = paths.get(first) if isinstance(first, Path) else None
            if path is not None and isinstance(operand, Path) and paths[operand] == path:
                error.newer = errors.indistinct_operands("attribute_type", print_resolved(path)).text
            raise error
        code = values[operand.placeholder]["S"]
        if code not in _ATTRIBUTE_TYPES:
            raise errors.unknown_attribute_type(code)

    return [check]


def _bounds(lower: Operand, upper: Operand) -> list[Check]:
    if not isinstance(lower, Value) or not isinstance(upper, Value):
        return []

    def check(values: Values) -> None:
        low, high = values[lower.placeholder], values[upper.placeholder]
        found = order(low, high)
        if found is None:
            raise errors.bounds_of_different_types(_literal(low), _literal(high))
        if found > 0:
            raise errors.bounds_out_of_order(_literal(low), _literal(high))

    return [check]


def _literal(value: AttributeValue) -> str:
    [(code, content)] = value.items()
    return f"{{{code}:{content}}}"


def _section_type(action: Action) -> Check:
    operand = action.operand
    assert isinstance(operand, Value)
    allowed = _ADDENDS if action.section == "ADD" else _SETS

    def check(values: Values) -> None:
        code = type_of(values[operand.placeholder])
        if code not in allowed:
            raise errors.section_operand_type(action.section, _LONG_NAMES[code])

    return check
