"""Makes old names stand for new ones (docs/reference/upgrading.md).

No alias warns: many projects run their tests with warnings as errors, and a test that passed must still pass.
"""

import functools
from typing import Any


def alias_method(owner: type, old: str, new: str) -> None:
    """Give the method `new` of a class its old name too."""
    setattr(owner, old, getattr(owner, new))


def alias_attribute(owner: type, old: str, new: str) -> None:
    """Let `old` read and set the attribute `new` of a class's instances."""
    alias = property(
        lambda self: getattr(self, new),
        lambda self, value: setattr(self, new, value),
        doc=f"Deprecated: use `{new}`.",
    )
    setattr(owner, old, alias)


def alias_parameters(owner: type, method: str, **new_by_old: str) -> None:
    """Let a method also take keyword arguments by their old names. It must not be a coroutine function."""
    function = getattr(owner, method)

    @functools.wraps(function)
    def call(*arguments: Any, **keywords: Any) -> Any:
        for old in new_by_old.keys() & keywords.keys():
            if new_by_old[old] in keywords:
                raise TypeError(
                    f"{function.__qualname__}() got both {new_by_old[old]} and its old name {old}"
                )
            keywords[new_by_old[old]] = keywords.pop(old)
        return function(*arguments, **keywords)

    vars(call)["renamed_parameters"] = new_by_old  # for the test of the public surface
    setattr(owner, method, call)
