"""The origin of an initial table: the resource that declares it. It identifies the table when a project's files change."""

import os
from collections.abc import Mapping
from itertools import takewhile
from pathlib import Path
from typing import Any

import attrs


@attrs.frozen
class Shape:
    """The names of a table's key attributes and GSIs."""

    keys: tuple[str, ...]
    indexes: tuple[str, ...]

    @classmethod
    def of(cls, table: Mapping[str, Any]) -> Shape:
        """Return the shape of a TableDescription, or of a CreateTable request that may be invalid."""
        indexes = sorted(_names(table.get("GlobalSecondaryIndexes"), "IndexName"))
        return cls(_names(table.get("KeySchema"), "AttributeName"), tuple(indexes))

    def extends(self, other: Shape) -> bool:
        """Whether this shape has the key and all GSIs of the other."""
        return self.keys == other.keys and set(self.indexes) >= set(other.indexes)


@attrs.frozen
class Origin:
    """A table's place in a project. `file` declares the table, and is either `stack` or included by it. Both are absolute."""

    stack: str
    file: str
    invented: str | None
    """The name that an unnamed table gets if its stack is read alone. It ends with the logical ID."""
    shape: Shape
    is_generated: bool = False
    """Whether the stack may be a tool's output for another file."""

    @property
    def logical_id(self) -> str | None:
        return self.invented and self.invented.rpartition("-")[2]

    def succeeds(self, earlier: Origin) -> bool:
        """Whether this may be the earlier declaration, perhaps in a file that was moved or generated from it."""
        if self.file == earlier.file:
            return True
        is_moved = not os.path.exists(earlier.file)
        if is_moved and _shared_ending(self.file, earlier.file) > 1:
            return True
        is_replaced = is_moved or self.stack == earlier.stack or self._is_output != earlier._is_output
        return is_replaced and self.shape.extends(earlier.shape)

    def competes_with(self, earlier: Origin) -> bool:
        """Whether another stack that still exists has declared a table of this name, with a key or GSI that this one lacks."""
        is_other_stack = self.stack != earlier.stack and self._is_output == earlier._is_output
        return is_other_stack and os.path.exists(earlier.file) and not self.shape.extends(earlier.shape)

    def likeness(self, earlier: Origin) -> tuple[int, ...]:
        """Return a rank among the successors of an earlier declaration. The greatest rank is the best."""
        return (
            self.file == earlier.file,
            self.stack == earlier.stack,
            _shared_ending(self.file, earlier.file),
            self.invented == earlier.invented,
            self.shape == earlier.shape,
        )

    @property
    def _is_output(self) -> bool:
        return self.is_generated or not {".aws-sam", ".serverless"}.isdisjoint(Path(self.stack).parts)

    def __str__(self) -> str:
        file = Path(self.file)
        shown = file.relative_to(Path.cwd()) if file.is_relative_to(Path.cwd()) else file
        return f"{self.logical_id} in {shown}" if self.invented else str(shown)


def _names(elements: object, member: str) -> tuple[str, ...]:
    if not isinstance(elements, list):
        return ()
    return tuple(str(each.get(member)) for each in elements if isinstance(each, dict))


def _shared_ending(path: str, other: str) -> int:
    """Return how many last components two paths have in common."""
    pairs = zip(reversed(Path(path).parts), reversed(Path(other).parts), strict=False)
    return len(list(takewhile(lambda pair: pair[0] == pair[1], pairs)))
