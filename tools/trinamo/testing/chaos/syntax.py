"""Reads from the source of the code under test what it does with an answer. Variables are followed by name alone."""

import ast
import inspect
import re
from collections.abc import Callable, Collection, Iterator

from trinamo.testing.chaos.trial import Sent
from trinamo.testing.stacks import Line

Matches = Callable[[ast.AST], bool]


def nodes_of(sent: Sent) -> list[ast.AST]:
    """Return the syntax of the functions under test that have led to a request."""
    return [node for line, _ in _callers(sent) if not line.in_test for node in _nodes(line)]


def name_of(node: ast.AST) -> object:
    """Return the name of an attribute, or the value of a constant."""
    return node.value if isinstance(node, ast.Constant) else getattr(node, "attr", None)


def returns_answer(sent: Sent) -> bool:
    """Whether the test gets the answer as it is, and does not discard it."""
    for line, is_result in _callers(sent):
        nodes = _nodes(line)
        if line.in_test:
            return not any(isinstance(node, ast.Expr) and is_result(node.value) for node in nodes)
        if not _returns_whole(nodes, is_result):
            return False
    return True


def returns_member(sent: Sent, names: Collection[str]) -> bool:
    """Whether the test gets something that is derived from a member of the answer."""
    is_taken = False
    for line, is_result in _callers(sent):
        if line.in_test:
            break
        nodes = _nodes(line)
        if _returns_derived(nodes, is_result if is_taken else lambda node: name_of(node) in names):
            is_taken = True
        elif is_taken or not _returns_whole(nodes, is_result):
            return False
    return is_taken


def _callers(sent: Sent) -> Iterator[tuple[Line, Matches]]:
    """Yield the lines of a request up to the first of a test, each with a test for the call that it is making."""
    callee = re.sub(r"(?<=.)(?=[A-Z])", "_", sent.call.operation).lower()
    for line in sent.place.lines:
        yield line, _is_call_of(callee)
        if line.in_test:
            return
        callee = line.function


def _is_call_of(function: str) -> Matches:
    def matches(node: ast.AST) -> bool:
        call = node.value if isinstance(node, ast.Await) else node
        return isinstance(call, ast.Call) and function in (name_of(call.func), getattr(call.func, "id", None))

    return matches


def _nodes(line: Line) -> list[ast.AST]:
    try:
        source = inspect.getsource(line.code)
        # A method with a text at the margin cannot be dedented.
        return list(ast.walk(ast.parse(f"if 1:\n{source}" if source[0].isspace() else source)))
    except (OSError, SyntaxError):  # such as a lambda in the middle of a statement
        return []


def _returns_whole(nodes: list[ast.AST], is_result: Matches) -> bool:
    names = {
        target.id
        for targets, value in _assignments(nodes)
        for target in targets
        if is_result(value) and isinstance(target, ast.Name)
    }
    return any(is_result(value) or getattr(value, "id", None) in names for value in _returned(nodes))


def _returns_derived(nodes: list[ast.AST], is_source: Matches) -> bool:
    names: set[str] = set()

    def is_derived(value: ast.AST) -> bool:
        return any(is_source(node) or getattr(node, "id", None) in names for node in ast.walk(value))

    while True:
        targets = [each for targets, value in _assignments(nodes) if is_derived(value) for each in targets]
        found = {node.id for each in targets for node in ast.walk(each) if isinstance(node, ast.Name)}
        if found <= names:
            return any(map(is_derived, _returned(nodes)))
        names |= found


def _assignments(nodes: list[ast.AST]) -> Iterator[tuple[list[ast.expr], ast.expr]]:
    """Yield targets with the value that goes into them."""
    for node in nodes:
        match node:
            case ast.Assign(targets, value):
                yield targets, value
            case ast.AugAssign() | ast.AnnAssign() | ast.NamedExpr() if node.value is not None:
                yield [node.target], node.value
            case ast.For(target, value):
                yield [target], value
            case ast.Call(ast.Attribute(target, "append" | "extend" | "add" | "update"), [value]):
                yield [target], value


def _returned(nodes: list[ast.AST]) -> list[ast.expr]:
    return [node.value for node in nodes if isinstance(node, ast.Return | ast.Yield) and node.value]
