"""Reads from the source of a test's wrapper whether it leaves a response as it is.

A wrapper that edits or replaces a response could drop what chaos has injected, such as unprocessed keys. The application would
then be blamed. So any use of a response counts as an edit, unless it is known to only read.
"""

import ast
from typing import Final

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda

_READING_FUNCTIONS: Final = ("len", "bool", "str", "repr", "print", "deepcopy")
_RECORDING_METHODS: Final = ("append", "extend", "add", "debug", "info", "dumps", "deepcopy")


class ResponseUses:
    """What one function does with the results of its calls."""

    def __init__(self, function: Definition) -> None:
        self._parents = {child: node for node in ast.walk(function) for child in ast.iter_child_nodes(node)}

    def is_unchanged(self, result: ast.expr) -> bool:
        match self._parents[result]:
            case ast.Return() | ast.Lambda():
                return True
            case ast.Await() | ast.IfExp() | ast.BoolOp() as outer:
                return self.is_unchanged(outer)
            case ast.Call(func=ast.Attribute(attr="wait_for" | "shield") | ast.Name(id="cast")) as outer:
                return self.is_unchanged(outer)
            case ast.Assign(targets=[ast.Name(id=name)]) | ast.AnnAssign(target=ast.Name(id=name)):
                return all(self._keeps(name, each) for each in self._nodes_after(result))
            case ast.Expr():
                return all(self._keeps("", each) for each in self._nodes_after(result))
        return False

    def _nodes_after(self, result: ast.expr) -> list[ast.AST]:
        end = result.end_lineno or 0, result.end_col_offset or 0
        nodes = (each for each in self._parents if isinstance(each, ast.Name | ast.Return))
        return [each for each in nodes if (each.lineno, each.col_offset) >= end]

    def _keeps(self, name: str, node: ast.AST) -> bool:
        """Whether a node neither edits the response in a variable nor returns something else."""
        if isinstance(node, ast.Return) and node.value is not None:
            return isinstance(node.value, ast.Name) and node.value.id == name
        if isinstance(node, ast.Name) and node.id == name:
            return self._is_only_read(node)
        return True

    def _is_only_read(self, value: ast.AST) -> bool:
        match parent := self._parents[value]:
            case ast.Return() | ast.Compare() | ast.Assert() | ast.If() | ast.FormattedValue():
                return True
            case ast.AugAssign():
                return value is parent.value
            case ast.Subscript() | ast.Tuple() | ast.Dict() | ast.BoolOp() | ast.UnaryOp():
                return self._is_only_read(parent)
            case ast.Attribute(attr="get"):
                return self._is_only_read(self._parents[parent])
            case ast.Call(func=ast.Name(id=function)):
                return function in _READING_FUNCTIONS
            case ast.Call(func=ast.Attribute(attr=method)):
                return method in _RECORDING_METHODS
        return False
