"""Conditions, compiled to functions of an item.

A tree with its names becomes a predicate: nested functions of the item and the values of a request. It is compiled
once, so an evaluation only looks up and compares values.

A path that does not exist in the item has no value (None). A comparison without a value is false, except for `<>`,
which is true unless both sides have equal values. Unlike in SQL, there is no third truth value. `<`, `<=`, `>`, `>=` and BETWEEN are false unless both values are S, N or B.
"""

from collections.abc import Callable, Mapping, Sequence
from operator import itemgetter
from typing import Final

from trinamo.expressions.comparisons import (
    DIRECT_MAX,
    Comparisons,
    DirectComparisons,
    RememberedComparisons,
)
from trinamo.expressions.paths import Operand, Values, path_operand, resolve
from trinamo.expressions.syntax import (
    And,
    Between,
    Comparison,
    ConditionTree,
    FunctionCall,
    In,
    Node,
    Not,
    Or,
    Path,
    Sum,
    Value,
    nodes,
)
from trinamo.expressions.syntax import Operand as OperandTree
from trinamo.model.values.binaries import begins_with, binary_size
from trinamo.model.values.items import AttributeValue, Item, order, type_of

type Predicate = Callable[[Item, Values], bool]
type Names = Mapping[str, str]

_ORDERS: Final = {
    "<": frozenset({-1}),
    "<=": frozenset({-1, 0}),
    ">": frozenset({1}),
    ">=": frozenset({1, 0}),
}
_COLLECTIONS: Final = ("L", "M", "SS", "NS", "BS")
_DIRECT: Final = DirectComparisons()


def predicate(tree: ConditionTree, names: Names) -> Predicate:
    """Return the function that evaluates a checked condition."""
    if sum(map(_comparison_count, nodes(tree))) <= DIRECT_MAX:
        return _predicate(tree, names, _DIRECT)
    comparisons = RememberedComparisons()
    condition = _predicate(tree, names, comparisons)

    def holds(item: Item, values: Values) -> bool:
        try:
            return condition(item, values)
        finally:
            comparisons.forget()

    return holds


def _comparison_count(node: Node) -> int:
    match node:
        case Comparison(operator="=" | "<>") | FunctionCall(function="contains"):
            return 1
        case In():
            return len(node.candidates)
        case _:
            return 0


def _predicate(tree: ConditionTree, names: Names, comparisons: Comparisons) -> Predicate:
    match tree:
        case And():
            return _all([_predicate(term, names, comparisons) for term in tree.terms])
        case Or():
            return _any([_predicate(term, names, comparisons) for term in tree.terms])
        case Not():
            return _not(tree, names, comparisons)
        case Comparison():
            return _comparison(tree, names, comparisons)
        case Between():
            return _between(
                operand(tree.operand, names), operand(tree.lower, names), operand(tree.upper, names)
            )
        case In():
            return _in(tree, names, comparisons)
        case FunctionCall():
            return _call(tree, names, comparisons)


def operand(tree: OperandTree, names: Names) -> Operand:
    """Return the function that finds the value of an operand, or None."""
    match tree:
        case Path():
            return path_operand(resolve(tree, names))
        case Value():
            placeholder = tree.placeholder
            return lambda _item, values: values[placeholder]
        case FunctionCall():
            assert tree.function == "size", "no other function is an operand of a condition"
            return _size(operand(tree.arguments[0], names))
        case Sum():
            raise AssertionError("conditions have no arithmetic")


def _all(terms: Sequence[Predicate]) -> Predicate:
    def holds(item: Item, values: Values) -> bool:
        for term in terms:  # noqa: SIM110 - all() would make a generator per evaluation
            if not term(item, values):
                return False
        return True

    return holds


def _any(terms: Sequence[Predicate]) -> Predicate:
    def holds(item: Item, values: Values) -> bool:
        for term in terms:  # noqa: SIM110 - any() would make a generator per evaluation
            if term(item, values):
                return True
        return False

    return holds


def _not(tree: Not, names: Names, comparisons: Comparisons) -> Predicate:
    negated = True
    inner = tree.term
    while isinstance(inner, Not):
        negated = not negated
        inner = inner.term
    term = _predicate(inner, names, comparisons)
    return (lambda item, values: not term(item, values)) if negated else term


def _comparison(tree: Comparison, names: Names, comparisons: Comparisons) -> Predicate:
    left, right = operand(tree.left, names), operand(tree.right, names)
    if tree.operator == "=":
        return _equal(left, right, comparisons)
    if tree.operator == "<>":
        return _unequal(left, right, comparisons)
    return _ordered(left, right, _ORDERS[tree.operator])


def _equal(left: Operand, right: Operand, comparisons: Comparisons) -> Predicate:
    equal = comparisons.equal

    def holds(item: Item, values: Values) -> bool:
        a, b = left(item, values), right(item, values)
        return a is not None and b is not None and equal(a, b)

    return holds


def _unequal(left: Operand, right: Operand, comparisons: Comparisons) -> Predicate:
    equal = comparisons.equal

    def holds(item: Item, values: Values) -> bool:
        a, b = left(item, values), right(item, values)
        return a is None or b is None or not equal(a, b)

    return holds


def _ordered(left: Operand, right: Operand, outcomes: frozenset[int]) -> Predicate:
    def holds(item: Item, values: Values) -> bool:
        a, b = left(item, values), right(item, values)
        return a is not None and b is not None and order(a, b) in outcomes

    return holds


def _between(middle: Operand, lower: Operand, upper: Operand) -> Predicate:
    not_below, not_above = _ordered(middle, lower, _ORDERS[">="]), _ordered(middle, upper, _ORDERS["<="])
    return lambda item, values: not_below(item, values) and not_above(item, values)


def _in(tree: In, names: Names, comparisons: Comparisons) -> Predicate:
    sought = operand(tree.operand, names)
    one_by_one = _any([_equal(sought, operand(each, names), comparisons) for each in tree.candidates])
    placeholders = [each.placeholder for each in tree.candidates if isinstance(each, Value)]
    if not 1 < len(placeholders) == len(tree.candidates):
        return one_by_one
    candidates = itemgetter(*placeholders)

    def holds(item: Item, values: Values) -> bool:
        value = sought(item, values)
        if value is None:
            return False
        if type_of(value) in _COLLECTIONS:  # their comparisons may take long, so they must be remembered
            return one_by_one(item, values)
        return value in candidates(values)

    return holds


# --- functions


def _call(tree: FunctionCall, names: Names, comparisons: Comparisons) -> Predicate:
    match tree.function, tree.arguments:
        case "attribute_exists", (Path() as path,):
            return _exists(path, names)
        case "attribute_not_exists", (Path() as path,):
            return _not_exists(path, names)
        case "contains", (whole, part):
            return _test(comparisons.contains)(operand(whole, names), operand(part, names))
        case function, (first, second):
            return _TESTS[function](operand(first, names), operand(second, names))
    raise AssertionError(f"{tree.function} is no condition")


def _exists(path: Path, names: Names) -> Predicate:
    find = operand(path, names)
    return lambda item, values: find(item, values) is not None


def _not_exists(path: Path, names: Names) -> Predicate:
    find = operand(path, names)
    return lambda item, values: find(item, values) is None


def _test(holds: Callable[[AttributeValue, AttributeValue], bool]) -> Callable[[Operand, Operand], Predicate]:
    """Return a function of two operands from one of two values; it is false if an operand has no value."""

    def of_operands(first: Operand, second: Operand) -> Predicate:
        def of_item(item: Item, values: Values) -> bool:
            a, b = first(item, values), second(item, values)
            return a is not None and b is not None and holds(a, b)

        return of_item

    return of_operands


def _has_type(value: AttributeValue, code: AttributeValue) -> bool:
    return type_of(value) == code.get("S")


def _begins_with(value: AttributeValue, beginning: AttributeValue) -> bool:
    code = type_of(beginning)
    if code not in ("S", "B") or code not in value:
        return False
    if code == "B":
        return begins_with(value["B"], beginning["B"])
    begins: bool = value["S"].startswith(beginning["S"])
    return begins


_TESTS: Final = {
    "attribute_type": _test(_has_type),
    "begins_with": _test(_begins_with),
}


def _size(of: Operand) -> Operand:
    def size(item: Item, values: Values) -> AttributeValue | None:
        value = of(item, values)
        return None if value is None else size_of(value)

    return size


def size_of(value: AttributeValue) -> AttributeValue | None:
    """Return the result of `size`: UTF-16 code units of S, bytes of B, elements of collections; None for other types."""
    [(code, content)] = value.items()
    if code == "S":
        return {"N": str(len(content) if content.isascii() else len(content.encode("utf-16-le")) // 2)}
    if code == "B":
        return {"N": str(binary_size(content))}
    if code in _COLLECTIONS:
        return {"N": str(len(content))}
    return None
