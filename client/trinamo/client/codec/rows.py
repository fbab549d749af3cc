"""The shape of a `NamedTuple`."""

import functools
import typing
from collections.abc import Iterable, Mapping
from typing import Any

from trinamo.client.codec import hints
from trinamo.client.codec.containers import TupleOf
from trinamo.client.codec.plain import AttributeValue
from trinamo.client.codec.records import Aliases
from trinamo.client.codec.shape import Shape, Shapes


class Row(Shape):
    """A `NamedTuple`, stored as a list like any tuple."""

    is_class = True

    def __init__(self, codec: Shapes, hint: Any, marks: Iterable[Any]) -> None:
        super().__init__(codec)
        self._hint = hint
        self._aliases = [mark for mark in marks if isinstance(mark, Aliases)]
        self._class = typing.get_origin(hint) or hint
        self.name = self._class.__name__

    @functools.cached_property
    def _tuple(self) -> TupleOf:
        found = hints.class_hints(self._hint)
        return TupleOf(
            self.codec,
            [self.codec.shape(found.get(name, Any), self._aliases) for name in self._class._fields],
        )

    def holds(self, value: Any) -> bool:
        return isinstance(value, self._class)

    def dump(self, value: Any) -> AttributeValue:
        return self._tuple.dump(value) if isinstance(value, tuple) else self.codec.value(value)

    def load(self, stored: Mapping[str, Any]) -> Any:
        if "NULL" in stored:
            return None
        return self._class._make(self._tuple.load(stored))

    def check(self, stored: Mapping[str, Any]) -> None:
        if "NULL" not in stored:
            self._tuple.check(stored)

    def parts(self) -> Iterable[Shape]:
        return [self._tuple]

    def child(self, step: str | int) -> Shape | None:
        return self._tuple.child(step)
