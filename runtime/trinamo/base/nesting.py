"""The depth of JSON that users give us. Code that walks a deeper tree, even `repr`, would exceed Python's recursion limit."""

from collections.abc import Callable
from typing import Any, AnyStr, Final

import orjson

DEPTH_MAX: Final = 200  # a request to the control API may wrap a template, which has up to 100

_CONTAINERS: Final = (dict, list)


class TooDeep(orjson.JSONDecodeError):
    """A JSON text is nested too deeply. Whoever handles invalid JSON handles this too."""

    def __str__(self) -> str:
        return self.msg


def load_json[AnyStr: (bytes, str)](text: AnyStr, loads: Callable[[AnyStr], Any] = orjson.loads) -> Any:
    """Return the tree of a JSON text. Raises `TooDeep`, and the errors of `loads`."""
    try:
        tree = loads(text)
    except RecursionError:
        pass
    else:
        if not is_deeper(tree, DEPTH_MAX):
            return tree
    raise TooDeep(f"arrays and objects may be nested only {DEPTH_MAX} levels deep", "", 0)


def is_deeper(tree: Any, levels: int) -> bool:
    """Return whether a tree has more than so many levels of arrays and objects."""
    level = [tree] if type(tree) in _CONTAINERS else []
    for _ in range(levels):
        if not level:
            break
        level = [
            inner
            for each in level
            for inner in (each.values() if type(each) is dict else each)
            if type(inner) in _CONTAINERS
        ]
    return bool(level)
