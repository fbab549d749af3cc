"""Decides from the stack whether a CreateTable request that AWS would reject may be corrected.

Only test code that just needs the table gets a correction. There are two other senders, for which the request must fail:

* The application, because its request would fail on AWS too.
* A test that expects the rejection, as in `with pytest.raises(ClientError)`.
"""

import ast
import functools
import linecache
import re
from collections.abc import Sequence
from itertools import dropwhile
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from trinamo.testing.callers.stacks import Line

_EXPECTS_ERROR: Final = re.compile(
    r"[\w.()]*\b(?:raises|assertRaises\w*)\([\w.]*\b(?:ClientError|TableError|Exception)\b"
)


def is_correctable(lines: Sequence["Line"]) -> bool:
    """`lines` are the project's lines that led to the request, the innermost first. A line is `in_test` if it is test code."""
    if not lines or not lines[0].in_test:
        return False
    # If the stack goes from test code to the application and back, the application is the sender. The inner test code
    # is only a wrapper around the client.
    if any(each.in_test for each in dropwhile(lambda line: line.in_test, lines)):
        return False
    return not any(each.number in _expecting_rejection(each.code.co_filename) for each in lines)


@functools.cache
def _expecting_rejection(filename: str) -> frozenset[int]:
    """Return the numbers of the lines within `pytest.raises(ClientError)` and the like.

    A function that mentions ResourceInUse is left out. It creates a table twice, and expects that error instead of a rejection.
    """
    text = "".join(linecache.getlines(filename))
    try:
        tree = ast.parse(text if "aises" in text else "")  # as in `raises` and `assertRaises`
    except SyntaxError:  # the file has changed since its import
        return frozenset()
    numbers: set[int] = set()
    for function in ast.walk(tree):
        if not isinstance(function, ast.FunctionDef | ast.AsyncFunctionDef):
            continue
        expecting = [
            node for node in ast.walk(function) if isinstance(node, ast.stmt) and _expects_error(node)
        ]
        if expecting and "ResourceInUse" not in ast.unparse(function):
            for node in expecting:
                numbers.update(range(node.lineno, (node.end_lineno or node.lineno) + 1))
    return frozenset(numbers)


def _expects_error(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.With):
        return any(_EXPECTS_ERROR.match(ast.unparse(item.context_expr)) for item in statement.items)
    return isinstance(statement, ast.Expr) and _EXPECTS_ERROR.match(ast.unparse(statement)) is not None
