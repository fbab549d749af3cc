"""The keys of an entity in one index, and the rule for which objects are in that index. Pure."""

import inspect
from collections.abc import Callable, Mapping
from typing import TYPE_CHECKING, Any

import attrs

from trinamo.client.codec.records import Field

if TYPE_CHECKING:
    from trinamo.client.entities.templates import Template


IndexKey = Mapping[str, str] | tuple[Mapping[str, str], Mapping[str, str]]
"""The templates of an index. A pair has those of the partition key, and those of the sort key."""


@attrs.frozen
class Sparse:
    """The key templates of an index that contains only the objects for which `when` returns true.

    The parameters of `when` are named after fields: `Sparse({"gpk": "OPEN"}, when=lambda status: status == "open")`.
    """

    key: IndexKey
    when: Callable[..., object] = attrs.field(kw_only=True)

    @property
    def names(self) -> tuple[str, ...]:
        """The fields that `when` depends on."""
        return tuple(inspect.signature(self.when).parameters)


@attrs.frozen
class IndexKeys:
    """The templates of an index, for its partition key and its sort key. `deciding` has the parameters of `when`."""

    name: str
    partition: "tuple[Template, ...]"
    sort: "tuple[Template, ...]"
    when: Callable[..., object] | None
    deciding: Mapping[str, Field]

    @property
    def templates(self) -> "tuple[Template, ...]":
        """All templates, the partition key first."""
        return self.partition + self.sort

    @property
    def names(self) -> list[str]:
        """The fields in the templates."""
        return [name for template in self.templates for name in template.names]

    @property
    def is_sparse(self) -> bool:
        """Whether some objects are not in the index."""
        slots = [slot for template in self.templates for slot in template.slots]
        return self.when is not None or any(slot.field.is_optional for slot in slots)

    def excludes(self, values: Mapping[str, Any]) -> bool:
        """Return whether these values, which may be only some of an object's, keep the object out of the index."""
        if any(name in values and values[name] is None for name in self.names):
            return True
        if self.when is None or not all(name in values for name in self.deciding):
            return False
        return not self.when(**{name: _as_read(field, values[name]) for name, field in self.deciding.items()})


def _as_read(field: Field, value: Any) -> Any:
    """Return a value as a read would, so that `Set("state", "open")` decides as the enum's member does."""
    return value if value is None or field.omits(value) else field.load(field.dump(value))
