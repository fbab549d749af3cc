"""Reads from the source of a test's wrapper whether it leaves a response as it is.

    def query(**kwargs):                        def query(**kwargs):
        response = real(**kwargs)                   response = real(**kwargs)
        log.info(response["Count"])                 response.pop("LastEvaluatedKey", None)
        return response                             return response

The left wrapper leaves the response unchanged. The right one edits it, and could drop what chaos has injected, such as the cursor
of a short page. The application would then be blamed.

The analysis finds the *place* where the wrapper keeps the response, such as the variable `response`. Every later `return` must
return that place or a copy of it, and no later use may edit it. The response and its parts are followed through variables and
the functions of the same file. Other functions, such as a logger's, count as readers.
"""

import ast
import functools
from collections.abc import Iterator, Mapping
from typing import Final

Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
_Place = ast.Name | ast.Attribute | ast.Subscript

_EDITING_METHODS: Final = (
    "append",
    "extend",
    "insert",
    "remove",
    "pop",
    "popitem",
    "clear",
    "update",
    "setdefault",
)
_PART_METHODS: Final = ("get", "values", "items")
"""They return a part of the response, so an edit of their result is an edit of the response."""
_COPIERS: Final = ("dict", "copy", "deepcopy", "copy.copy", "copy.deepcopy")
_METADATA: Final = ("ResponseMetadata", "ConsumedCapacity")  # chaos injects nothing here


class ResponseUses:
    """What one function does with the results of its calls. `helpers` are the functions of its file."""

    def __init__(self, function: Definition, helpers: Mapping[str, Definition]) -> None:
        self._helpers = helpers
        self._source_of = functools.cache(ast.unparse)
        self._parents = {child: node for node in ast.walk(function) for child in ast.iter_child_nodes(node)}
        """The parent of each node of the function. Its keys also serve as the list of all those nodes."""

    def is_unchanged(self, result: ast.expr) -> bool:
        """Whether the function returns the value of the expression `result` without an edit. An unknown use counts as an edit."""
        match self._parents[result]:
            case ast.Return() | ast.Lambda():
                return True
            case ast.Await() | ast.IfExp() | ast.BoolOp() as outer:
                return self.is_unchanged(outer)
            # `asyncio.wait_for`, `asyncio.shield` and `typing.cast` pass on the value of their argument.
            case ast.Call(func=ast.Attribute(attr="wait_for" | "shield") | ast.Name(id="cast")) as outer:
                return self.is_unchanged(outer)
            case ast.Call() as outer if _without_copy(outer) is result:
                return self.is_unchanged(outer)
            case ast.Assign(targets=[target]) | ast.AnnAssign(target=target) if isinstance(target, _Place):
                return self._is_kept_in(ast.unparse(target), result)
            # After `seen.append(real(**kwargs))`, the place is `seen[-1]`.
            case ast.Call(func=ast.Attribute(value=responses, attr="append")):
                return self._is_kept_in(f"{ast.unparse(responses)}[-1]", result)
            case ast.Expr():  # the response is dropped, so the function must not return another value
                return self._is_kept_in("", result)
        return False

    def _is_kept_in(self, place: str, result: ast.expr) -> bool:
        """Whether the code after `result` leaves the response as it is. `place` is the source of its place, such as `seen[-1]`."""
        for node in self._nodes_after(result):
            if not self._keeps(place, node):
                return False
            if isinstance(node, ast.Return) and self._ends_branch(node, result):
                break  # the rest belongs to another branch
        return True

    def _ends_branch(self, statement: ast.Return, result: ast.expr) -> bool:
        """Whether a `return` is in the same block as `result`, so that no later code can use the result. A `finally` still could."""
        if any(isinstance(each, ast.Try) and each.finalbody for each in self._parents):
            return False
        blocks = (getattr(self._parents[statement], name, []) for name in ("body", "orelse"))
        return any(result in ast.walk(each) for block in blocks if statement in block for each in block)

    def _nodes_after(self, result: ast.expr) -> list[_Place | ast.Return]:
        """Return the possible places and the `return` statements that follow `result`, in the order of the source."""
        end = result.end_lineno or 0, result.end_col_offset or 0
        nodes = (each for each in self._parents if isinstance(each, _Place | ast.Return))
        return sorted((each for each in nodes if _start_of(each) >= end), key=_start_of)

    def _keeps(self, place: str, node: ast.AST) -> bool:
        """Whether a node neither edits the response in its place nor returns something else."""
        if isinstance(node, ast.Return) and node.value is not None:
            return ast.unparse(_without_copy(node.value)) == place
        if isinstance(node, _Place) and self._source_of(node) == place:
            return not (isinstance(node.ctx, ast.Store) or self._is_edited(node, set()))
        return True

    def _is_edited(self, value: ast.AST, seen: set[ast.AST]) -> bool:
        """Whether the code around `value`, which is the response or a part of it, edits it. `seen` prevents endless loops."""
        if value in seen:
            return False
        seen.add(value)
        match parent := self._parents[value]:
            case ast.AugAssign():  # value += …
                return value is parent.target
            case ast.Subscript() if value is parent.value and not _is_metadata(parent.slice):  # value[key]
                # An assignment or a `del` is an edit. A read yields a part, which is followed in turn.
                return not isinstance(parent.ctx, ast.Load) or self._is_edited(parent, seen)
            case ast.Attribute(attr=method) if isinstance(call := self._parents[parent], ast.Call):
                # As in value.pop(…).
                if any(map(_is_metadata, call.args[:1])):
                    return False
                return method in _EDITING_METHODS or (method in _PART_METHODS and self._is_edited(call, seen))
            case ast.BoolOp() | ast.IfExp():
                return self._is_edited(parent, seen)
            case (
                ast.Assign(targets=[target])
                | ast.AnnAssign(target=target)
                | ast.NamedExpr(target=target)
                | ast.For(target=target)
            ):
                # The value gets another name, through which it may be edited.
                names = (each for each in ast.walk(target) if isinstance(each, ast.Name))
                return any(self._edits(each.id, seen) for each in names if isinstance(each.ctx, ast.Store))
            case ast.Call(func=ast.Attribute(value=ast.Name(id="dict" | "list"), attr=method)):
                # As in dict.update(value, …).
                return method in _EDITING_METHODS
        return any(uses._edits(name, seen) for uses, name in self._receivers(value))

    def _edits(self, name: str, seen: set[ast.AST]) -> bool:
        """Whether the function edits the value of a variable."""
        uses = (each for each in self._parents if isinstance(each, ast.Name) and each.id == name)
        return any(self._is_edited(each, seen) for each in uses)

    def _receivers(self, value: ast.AST) -> Iterator[tuple[ResponseUses, str]]:
        """If a value is an argument, yield the helper and the parameter that get it."""
        parent = self._parents[value]
        match call := self._parents[parent] if isinstance(parent, ast.keyword) else parent:
            case ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name)) if name in self._helpers:
                helper = self._helpers[name]
                names = [each.arg for each in (*helper.args.posonlyargs, *helper.args.args)]
                if isinstance(call.func, ast.Attribute) and names[:1] in (["self"], ["cls"]):
                    del names[0]
                named = ((each.arg, each.value) for each in call.keywords if each.arg)
                for parameter, argument in (*zip(names, call.args, strict=False), *named):
                    if argument is value:
                        yield ResponseUses(helper, self._helpers), parameter


def _start_of(node: ast.expr | ast.stmt) -> tuple[int, int]:
    return node.lineno, node.col_offset


def _without_copy(value: ast.expr) -> ast.expr:
    """Return `x` for `dict(x)`, `x.copy()` and the like, and any other expression as it is."""
    match value:
        case ast.Call(func=function, args=[original], keywords=[]) if ast.unparse(function) in _COPIERS:
            return original
        case ast.Call(func=ast.Attribute(value=original, attr="copy"), args=[]):
            return original
    return value


def _is_metadata(key: ast.expr) -> bool:
    return isinstance(key, ast.Constant) and key.value in _METADATA
