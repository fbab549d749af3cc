"""Checks of a syntax tree that need neither names nor values, so they run once for each text.

The order of the checks: reserved words and lengths of paths, unknown functions, functions of other expressions, misplaced
functions, numbers of arguments, document paths, operands of IN, number of operators. Each check reports the first error in order of
writing.
"""

from collections.abc import Iterator
from typing import Final

from trinamo.expressions import errors
from trinamo.expressions.functions import FUNCTIONS, Use
from trinamo.expressions.limits import CANDIDATES_MAX, OPERATORS_MAX
from trinamo.expressions.reserved import is_reserved
from trinamo.expressions.syntax import (
    And,
    Between,
    Comparison,
    FunctionCall,
    In,
    Node,
    Not,
    Or,
    Path,
    Sum,
    SyntaxTree,
    UpdateTree,
    children,
    nodes,
)
from trinamo.model.requests.limits import NESTING_LEVELS_MAX

_CONNECTIVES: Final = (And, Or, Not)


def check_syntax_tree(tree: SyntaxTree) -> None:
    """Check a tree. Raises `ExpressionError` for the first error."""
    found = nodes(tree)
    _check_paths(found)
    calls = [node for node in found if isinstance(node, FunctionCall)]
    if calls:
        _check_functions(tree, found, calls)
    check_counts(found)


def check_counts(found: list[Node]) -> None:
    """Check the numbers of operators, and of operands of IN, in the nodes of a tree. Raises `ExpressionError`."""
    for node in found:
        if isinstance(node, In) and len(node.candidates) > CANDIDATES_MAX:
            raise errors.too_many_candidates(len(node.candidates))
    count = sum(map(_operators, found))
    if count > OPERATORS_MAX:
        raise errors.too_many_operators(count)


def _check_paths(found: list[Node]) -> None:
    for node in found:
        if isinstance(node, Path):
            for step in node.elements:
                if isinstance(step, str) and is_reserved(step):
                    raise errors.reserved_word(step)
            if len(node.elements) > NESTING_LEVELS_MAX:
                raise errors.path_too_long(len(node.elements))


def _check_functions(tree: SyntaxTree, found: list[Node], calls: list[FunctionCall]) -> None:
    for call in calls:
        if call.function not in FUNCTIONS:
            raise errors.unknown_function(call.function)
    language = "update" if isinstance(tree, UpdateTree) else "condition"
    for call in calls:
        if FUNCTIONS[call.function].expression != language:
            raise errors.function_of_other_expressions(call.function)
    for call, use in _uses(tree, found):
        if use not in FUNCTIONS[call.function].used_as:
            raise errors.misplaced_function(call.function)
    for call in calls:
        if len(call.arguments) != FUNCTIONS[call.function].arity:
            raise errors.operand_count(call.function, len(call.arguments))
    for call in calls:
        if FUNCTIONS[call.function].takes_path and not isinstance(call.arguments[0], Path):
            raise errors.path_required(call.function)


def _uses(tree: SyntaxTree, found: list[Node]) -> Iterator[tuple[FunctionCall, Use]]:
    """Yield each call and where it stands."""
    if isinstance(tree, FunctionCall):
        yield tree, "condition"
    for node in found:
        use: Use = "argument" if isinstance(node, FunctionCall) else "operand"
        if isinstance(node, _CONNECTIVES):
            use = "condition"
        for child in children(node):
            if isinstance(child, FunctionCall):
                yield child, use


def _operators(node: Node) -> int:
    """Return how many operators and functions a node counts for, without its children."""
    match node:
        case And() | Or():
            return len(node.terms) - 1
        case Comparison() | Between() | In() | Not() | FunctionCall() | Sum():
            return 1
        case _:
            return 0
