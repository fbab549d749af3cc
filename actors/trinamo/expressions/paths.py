"""Document paths with resolved names, and trees of paths.

A resolved path is a tuple of names (`str`) and list indexes (`int`) that begins with a name. A name is one attribute,
whatever characters it has: if `#n` stands for `a.b`, it is not the path `a.b`.

A `PathTree` merges paths with a common beginning:

    a.b, a.c[2], d   →   {a: {b: leaf, c: {2: leaf}}, d: leaf}

1. No path in it is the beginning of another.
2. List indexes are in ascending order.
3. The steps at one place are all names or all indexes.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Any

from trinamo.expressions import errors
from trinamo.expressions.errors import ExpressionError
from trinamo.expressions.syntax import Path, ResolvedPath, print_resolved
from trinamo.model.requests.errors import invalid_parameters, validation
from trinamo.model.values.items import AttributeValue, Item

type Values = Item
type Operand = Callable[[Item, Values], AttributeValue | None]


class PathTree[L](dict[str | int, "PathTree[L] | L"]):
    """The subtree or leaf below each step."""

    __slots__ = ()


def resolve(path: Path, names: Mapping[str, str]) -> ResolvedPath:
    """Return the path with resolved names. Raises `ExpressionError` for an undefined placeholder."""
    return tuple([_resolve_step(step, names) for step in path.elements])


def _resolve_step(step: str | int, names: Mapping[str, str]) -> str | int:
    if isinstance(step, int) or step[0] != "#":
        return step
    name = names.get(step)
    if name is None:
        raise errors.undefined_name(step)
    return name


def path_operand(path: ResolvedPath) -> Operand:
    """Return the function that finds the value at a path in an item, or None."""
    name, *steps = path
    assert isinstance(name, str)
    if not steps:
        return lambda item, _values: item.get(name)

    def look_up(item: Item, _values: Values) -> AttributeValue | None:
        value = item.get(name)
        for step in steps:
            if value is None:
                return None
            value = child(value, step)
        return value

    return look_up


def child(value: AttributeValue, step: str | int) -> AttributeValue | None:
    """Return the value of a map by name, or of a list by index; None if there is none."""
    if isinstance(step, str):
        members = value.get("M")
        return None if members is None else members.get(step)
    elements = value.get("L")
    return None if elements is None or step >= len(elements) else elements[step]


# --- trees of paths


def path_tree[L](leaves: Sequence[tuple[ResolvedPath, L]], *, longer_first: bool) -> PathTree[L]:
    """Return the tree of these paths. Raises `ExpressionError` if two of them overlap or conflict.

    The error names two paths in order of writing. For an update, the older wording has the `longer_first`.
    """
    root: PathTree[Any] = PathTree()
    origins: dict[int, ResolvedPath] = {}  # by id of a subtree: the first path through it
    for path, leaf in leaves:
        node = root
        for depth, step in enumerate(path[:-1], 1):
            _check_conflict(node, step, origins, path)
            below = node.get(step)
            if below is None:
                below = node[step] = PathTree()
                origins[id(below)] = path
            elif not isinstance(below, PathTree):
                raise _overlap(path[:depth], path, longer_first=longer_first)
            node = below
        _check_conflict(node, path[-1], origins, path)
        if path[-1] in node:
            earlier = origins.get(id(node[path[-1]]), path)  # a leaf there has the same path
            raise _overlap(earlier, path, longer_first=longer_first)
        node[path[-1]] = leaf
    return _in_order(root)


def _check_conflict(
    node: PathTree[Any], step: str | int, origins: Mapping[int, ResolvedPath], path: ResolvedPath
) -> None:
    """Check that two paths both have a name or both have an index at this place. Raises `ExpressionError`."""
    if node and isinstance(next(iter(node)), int) != isinstance(step, int):
        raise errors.conflicting_paths(print_resolved(origins[id(node)]), print_resolved(path))


def _overlap(earlier: ResolvedPath, later: ResolvedPath, *, longer_first: bool) -> ExpressionError:
    swaps = longer_first and len(earlier) < len(later)
    return errors.overlapping_paths(print_resolved(earlier), print_resolved(later), older_swaps=swaps)


def _in_order(root: PathTree[Any]) -> PathTree[Any]:
    """Return the tree with list indexes in ascending order."""
    waiting = [root]
    while waiting:
        node = waiting.pop()
        indexes = sorted(step for step in node if isinstance(step, int))
        for index in indexes:
            node[index] = node.pop(index)
        waiting += [below for below in node.values() if isinstance(below, PathTree)]
    return root


def project_item(item: Item, root: PathTree[Any]) -> Item:
    """Return the parts of an item at the paths of a tree, in the lists and maps that contain them."""
    found: Item = {}
    for name, below in root.items():
        assert isinstance(name, str)
        value = item.get(name)
        if value is not None:
            kept = project_value(value, below) if isinstance(below, PathTree) else value
            if kept is not None:
                found[name] = kept
    return found


def project_value(value: AttributeValue, node: PathTree[Any]) -> AttributeValue | None:
    """Return the parts of a map or list at the paths of a tree, None if there are none."""
    members: dict[str, AttributeValue] = {}
    elements: list[AttributeValue] = []
    for step, below in node.items():
        kept = child(value, step)
        if kept is not None and isinstance(below, PathTree):
            kept = project_value(kept, below)
        if kept is not None and isinstance(step, str):
            members[step] = kept
        elif kept is not None:
            elements.append(kept)
    if members:
        return {"M": members}
    return {"L": elements} if elements else None


# --- paths and keys


def check_key_paths(
    paths: Sequence[ResolvedPath], keys: Sequence[str], index_keys: Collection[str] = ()
) -> None:
    """Check that no path leads into a key attribute of the table or of an index. Raises `ApiError`."""
    for path in paths:
        if len(path) > 1 and (path[0] in keys or path[0] in index_keys):
            kind = "Key" if path[0] in keys else "IndexKey"
            raise validation(
                "Key attributes must be scalars;"
                f" list random access '[]' and map lookup '.' are not allowed: {kind}: {path[0]}"
            )


def check_filter_paths(filter_name: str, paths: Sequence[ResolvedPath], keys: Sequence[str]) -> None:
    """Check that a Query filter uses no key attribute. Raises `ApiError`, which names the filter `filter_name`."""
    for path in paths:
        if path[0] in keys:
            raise validation(
                f"{filter_name} can only contain non-primary key attributes: Primary key attribute: {path[0]}"
            )


def check_updated_paths(paths: Sequence[ResolvedPath], keys: Sequence[str]) -> None:
    """Check that an update changes no key attribute. Raises `ApiError`."""
    for path in paths:
        if path[0] in keys:
            raise invalid_parameters(f"Cannot update attribute {path[0]}. This attribute is part of the key")
