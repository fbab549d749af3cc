"""What a class knows about one path in its items, and what a request does with a value there."""

import contextvars
import enum
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Self

import attrs

from trinamo.client.codec.rules import Rules

if TYPE_CHECKING:  # a program with only dicts never needs shapes
    from trinamo.client.codec.shape import Shape

Steps = tuple[str | int, ...]
IS_STORING = contextvars.ContextVar("is_storing", default=False)


def path_text(steps: Steps) -> str:
    """Return a path as in `address.lines[0]`."""
    return "".join(f"[{step}]" if isinstance(step, int) else f".{step}" for step in steps).removeprefix(".")


def storing[T](dump: Callable[[Any], T], value: Any) -> T:
    """Dump a value that a request will store, so that `skipped` checks its converters."""
    token = IS_STORING.set(True)
    try:
        return dump(value)
    finally:
        IS_STORING.reset(token)


class Use(enum.Enum):
    """What a request does with a value."""

    STORE = enum.auto()
    GUARD = enum.auto()
    """It decides a write, as in a condition."""
    FIND = enum.auto()
    """It is in a key or in a read."""


@attrs.frozen
class Place:
    """What a class knows about a path. `steps` has the stored names, and `field` is the `Field` at its end, if any."""

    label: str
    steps: Steps
    shape: "Shape"
    field: Any
    rules: Rules | None
    field_label: str
    """The label of the last declared field on the path. The steps after it may be data, such as the keys of a dict."""
    trusts_serializer: bool = False
    """Whether a serializer is used even if `rules` cannot read its output."""
    use: Use = Use.STORE

    @property
    def needs_object(self) -> bool:
        """Whether only a whole object shows the stored form of a value."""
        return self.rules is not None and self.rules.needs_object

    def used_for(self, use: Use) -> Self:
        """Return the place for another use of its values. Only serializers depend on the use."""
        if self.rules is None or not self.rules.serializes or use is self.use:
            return self
        return attrs.evolve(self, use=use)

    def omits(self, value: Any) -> bool:
        """Return whether a put would leave this value out."""
        return self.field is not None and self.field.omits(value)
